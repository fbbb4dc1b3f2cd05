{{- /* SPDX-License-Identifier: GPL-2.0-or-later */}}
{{- with .Values.metrics }}
{{- if .enabled }}
{{- /* The rules tell clusters apart by the label "job". */}}
{{- $job := print $.Release.Namespace "/" (include "kbroker.name" $) }}
{{- $rules := $.Files.Get "files/alerts.yml" }}
{{- if .operator }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "kbroker.metadata" (list $ "") | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "kbroker.brokers" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: web
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "kbroker.metadata" (list $ "") | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- $rules | replace `job="kbroker"` (printf "job=%q" $job) | trim | nindent 2 }}
{{- else }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kbroker.metadata" (list $ "-alerts") | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  alerts.yml: |
    {{- $rules | trim | nindent 4 }}
{{- end }}
{{- if .dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kbroker.metadata" (list $ "-dashboard") | nindent 2 }}
    {{- with .dashboardLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  kbroker.json: |
    {{- $.Files.Get "files/grafana.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
