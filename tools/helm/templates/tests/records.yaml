{{- /* SPDX-License-Identifier: GPL-2.0-or-later */}}
apiVersion: v1
kind: Pod
metadata:
  {{- include "kbroker.metadata" (list . "-test") | nindent 2 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "kbroker.client" (list . "test" dict) | nindent 2 }}
