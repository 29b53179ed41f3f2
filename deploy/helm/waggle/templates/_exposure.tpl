{{/* For the install notes: who can read what, by the configuration of the nodes without a role. */}}
{{- define "waggle.exposure" -}}
{{- $values := include "waggle.roleValues" (dict "root" . "role" "") | fromYaml -}}
{{- $config := include "waggle.config" (dict "root" . "values" $values) | fromYaml -}}
{{- $open := list -}}
{{- range $protocol, $exposed := dict
  "mirror" "read every cached image, also private ones, without a pull secret"
  "huggingface" "read cached models, and gated or private ones with the nodes' Hub token"
  "objects" "read every bucket, and change those that are not readOnly, with the nodes' credentials" -}}
{{- if ne ((get $config $protocol | default dict).access | toString | lower) "challenge" -}}
{{- $open = append $open $exposed -}}
{{- end -}}
{{- end -}}
{{- if $open }}
Access is open, which suits a cluster with one tenant.
{{ ternary "Every user of a node and every pod with hostNetwork" "Whoever can enter a waggle pod or forward its ports" .Values.hostNetwork }} can:
{{- range $open }}
  - {{ . }}
{{- end }}
  - list the names of that content on port {{ .Values.ports.ops }}
To make every caller show a credential of its own, set multiTenant=true. See docs/guide/kubernetes.md.
{{- else }}
Tenants are separated: every caller needs a credential of its own for private images and models.
{{- if $config.objects.access_keys_file }}
Every S3 access key opens every bucket, so give keys only to tenants that may share them all.
{{- else }}
The S3 API refuses every request until you set objects.accessKeys.existingSecret.
{{- end }}
{{- end }}
{{- if eq ($config.ops.expose | toString | lower) "all" }}
With ops.expose: all, everyone who reaches port {{ .Values.ports.ops }} sees the names of all content.
{{- end }}
{{- end -}}
