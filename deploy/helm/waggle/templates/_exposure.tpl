{{/* The values that one key has on the nodes of all roles, in lower case, as a JSON list. extraEnv overrides the file. */}}
{{- define "waggle.settings" -}}
{{- $found := list -}}
{{- range $role := prepend (keys .root.Values.roles) "" -}}
{{- $values := include "waggle.roleValues" (dict "root" $.root "role" $role) | fromYaml -}}
{{- $config := include "waggle.config" (dict "root" $.root "values" $values) | fromYaml -}}
{{- $value := get (get $config $.section | default dict) $.key -}}
{{- range $.root.Values.extraEnv -}}
{{- if eq (toString .name) (printf "WAGGLE_%s_%s" $.section $.key | upper) }}{{ $value = .value }}{{ end -}}
{{- end -}}
{{- $found = append $found ($value | toString | lower) -}}
{{- end -}}
{{- uniq $found | toJson -}}
{{- end -}}

{{/* For the install notes: who can read what, on the nodes of any role. */}}
{{- define "waggle.exposure" -}}
{{- $values := include "waggle.roleValues" (dict "root" . "role" "") | fromYaml -}}
{{- $config := include "waggle.config" (dict "root" . "values" $values) | fromYaml -}}
{{- $open := list -}}
{{- range $protocol, $exposed := dict
  "mirror" "read every cached image, also private ones, without a pull secret"
  "huggingface" "read cached models, and gated or private ones with the nodes' Hub token"
  "objects" "read every bucket, and change those that are not readOnly, with the nodes' credentials" -}}
{{- if without (include "waggle.settings" (dict "root" $ "section" $protocol "key" "access") | fromJsonArray) "challenge" -}}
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
To make every caller show a credential of its own, set multiTenant=true. See docs/guide/access.md.
{{- else }}
Tenants are separated: every caller needs a credential of its own for private images and models.
{{- if $config.objects.access_keys_file }}
Every S3 access key opens every bucket, so give keys only to tenants that may share them all.
{{- else }}
The S3 API refuses every request until you set objects.accessKeys.existingSecret.
{{- end }}
{{- end }}
{{- if has "all" (include "waggle.settings" (dict "root" . "section" "ops" "key" "expose") | fromJsonArray) }}
With ops.expose: all, everyone who reaches port {{ .Values.ports.ops }} sees the names of all content.
{{- end }}
{{- end -}}
