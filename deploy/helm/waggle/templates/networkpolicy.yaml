{{- if and .Values.networkPolicy.enabled (not .Values.hostNetwork) }}
{{- $nodes := dict "podSelector" (dict "matchLabels" (include "waggle.selector" . | fromYaml)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "waggle.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "waggle.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Each other; a pod's own node always reaches it.
    - from: [{{ toJson $nodes }}]
      ports:
        - { port: cluster }
        - { port: cluster-udp, protocol: UDP }
        - { port: ops }
    - ports: [{ port: ops }]
      {{- with .Values.networkPolicy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.clients }}
    - ports: [{ port: mirror }
      {{- range list "huggingface" "objects" }}{{ if (include (print "waggle." .) $ | fromYaml).service.enabled }}, { port: {{ . }} }{{ end }}{{ end }}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
