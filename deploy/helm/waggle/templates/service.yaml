{{- $name := include "waggle.fullname" . }}
# How the nodes find each other, also before anyone is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "waggle.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: cluster, port: {{ .Values.ports.cluster }}, targetPort: cluster }
    - { name: cluster-udp, port: {{ .Values.ports.cluster }}, targetPort: cluster-udp, protocol: UDP }
{{- range $port := list "huggingface" "objects" }}
{{- with (include (print "waggle." $port) $ | fromYaml).service }}
{{- if .enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $port }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
spec:
  {{- /* An Ingress controller must not be given pods that are not ready. */}}
  {{- if or (include "waggle.preferSameNode" $) (not (.ingress).enabled) }}
  {{- include "waggle.ownNode" $ | nindent 2 }}
  {{- end }}
  selector:
    {{- include "waggle.selector" $ | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: {{ $port }}, port: {{ .port }}, targetPort: {{ $port }} }
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.clientService }}
{{- if .enabled }}
{{- if and $.Values.hostNetwork (not .allow) }}
{{- fail "clientService.allow is required: list the networks of the clients, such as [10.244.0.0/16]" }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  {{- if and (eq .type "ClusterIP") (not .ingress.enabled) }}
  {{- include "waggle.ownNode" $ | nindent 2 }}
  {{- end }}
  {{- if eq .type "LoadBalancer" }}
  externalTrafficPolicy: Local
  {{- with .loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "waggle.selector" $ | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - { name: mirror, port: {{ .port }}, targetPort: mirror }
{{- end }}
{{- end }}
