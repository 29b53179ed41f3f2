{{- $name := include "waggle.fullname" . }}
{{- $objects := include "waggle.objects" . | fromYaml }}
{{- $ingresses := list }}
{{- if and .Values.clientService.enabled .Values.clientService.ingress.enabled }}
{{- $ingresses = append $ingresses (dict "key" "clientService.ingress" "values" .Values.clientService.ingress "service" $name "port" "mirror") }}
{{- end }}
{{- with $objects.service.ingress }}
{{- if .enabled }}
{{- if not (and $objects.service.enabled $objects.accessKeys.existingSecret) }}
{{- fail "objects.service.ingress needs objects.service.enabled and objects.accessKeys.existingSecret: clients outside the cluster must sign their requests" }}
{{- end }}
{{- $ingresses = append $ingresses (dict "key" "objects.service.ingress" "values" . "service" (print $name "-objects") "port" "objects" "domains" $objects.domains) }}
{{- end }}
{{- end }}
{{- range $ingress := $ingresses }}
{{- $host := required (printf "%s.host is required: set it to the host name that clients use" .key) .values.host }}
{{- $hosts := ternary (list $host (print "*." $host)) (list $host) (has $host (.domains | default list)) }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .service }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
  {{- with .values.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .values.className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - hosts: {{ toJson $hosts }}
      secretName: {{ required (printf "%s.tlsSecret is required: name a TLS Secret for %s.host" .key .key) .values.tlsSecret }}
  rules:
    {{- range $hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: { service: { name: {{ $ingress.service }}, port: { name: {{ $ingress.port }} } } }
    {{- end }}
{{- end }}
