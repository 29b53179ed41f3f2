{{- /* `helm upgrade --reuse-values` from an older chart leaves priorityQuota out. */}}
{{- if and (ne (toString .Values.priorityQuota) "false") (hasPrefix "system-" (toString .Values.priorityClassName)) (ne .Release.Namespace "kube-system") }}
# GKE creates pods of this priority class only in namespaces that have a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ include "waggle.fullname" . }}-priority
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  hard: { pods: 1M }
  scopeSelector:
    matchExpressions:
      - { scopeName: PriorityClass, operator: In, values: [{{ .Values.priorityClassName }}] }
{{- end }}
