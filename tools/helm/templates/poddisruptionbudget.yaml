{{- /* SPDX-License-Identifier: GPL-2.0-or-later */}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kbroker.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "kbroker.brokers" . | nindent 6 }}
