{{- /* SPDX-License-Identifier: GPL-2.0-or-later */}}
# The members are not in the pods' template, so that scaling restarts no broker.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kbroker.metadata" (list . "") | nindent 2 }}
data:
  brokers: {{ int .Values.brokers | quote }}
  members: {{ include "kbroker.members" . | quote }}
  zones: {{ toJson .Values.zones.nodes | quote }}
  setup: {{ quote .Values.setup }}
