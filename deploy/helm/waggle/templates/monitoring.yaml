{{- $apis := list }}
{{- if .Values.monitoring.enabled }}{{ $apis = append $apis "monitoring.coreos.com/v1" }}{{ end }}
{{- /* Azure's managed Prometheus has the same kind under a name of its own. */}}
{{- if and .Values.metrics.aksAutoDiscovery (.Capabilities.APIVersions.Has "azmonitoring.coreos.com/v1") }}
{{- $apis = append $apis "azmonitoring.coreos.com/v1" }}
{{- end }}
{{- range $apis }}
---
apiVersion: {{ . }}
kind: PodMonitor
metadata:
  name: {{ include "waggle.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
    {{- with $.Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "waggle.selector" $ | nindent 6 }}
      app.kubernetes.io/component: node
  podMetricsEndpoints:
    - { port: ops, path: /metrics, interval: {{ $.Values.monitoring.interval }} }
{{- end }}
{{- /* `helm upgrade --reuse-values` from an older chart has neither `alerts` nor `dashboard`, nor their defaults. */}}
{{- if (.Values.monitoring.alerts).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "waggle.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/prometheus-alerts.yaml" | trim | nindent 2 }}
{{- end }}
{{- if (.Values.monitoring.dashboard).enabled }}
{{- $dashboard := .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "waggle.fullname" . }}-dashboard
  namespace: {{ $dashboard.namespace | default .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
    {{- range $name, $value := $dashboard.labels | default (dict "grafana_dashboard" "1") }}
    {{ $name }}: {{ $value | quote }}
    {{- end }}
  {{- with $dashboard.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  waggle.json: |
    {{- .Files.Get "files/grafana-dashboard.json" | trim | nindent 4 }}
{{- end }}
