{{- /* SPDX-License-Identifier: GPL-2.0-or-later */}}
{{- if not .Values.existingSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (include "kbroker.token" .) | dig "data" dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "kbroker.metadata" (list . "-token") | nindent 2 }}
  annotations:
    # The claims outlive the release, and their disks start only with this token.
    helm.sh/resource-policy: keep
# A tool that only renders the chart makes another token each time, and must not replace this one.
immutable: true
data:
  cluster-token: {{ get $old "cluster-token" | default (randAlphaNum 64 | b64enc) }}
---
{{- $old = lookup "v1" "Secret" .Release.Namespace (include "kbroker.name" .) | dig "data" dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "kbroker.metadata" (list . "") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- $keys := list "web-token" "admin-password" }}
  {{- range .Values.sasl.users }}
  {{- if not .secretName }}{{ $keys = append $keys (print .name "-password") }}{{ end }}
  {{- end }}
  {{- range $keys }}
  {{ quote . }}: {{ get $old . | default (randAlphaNum 32 | b64enc) }}
  {{- end }}
{{- end }}
