{{/* The `huggingface` values and their port, with defaults: `helm upgrade --reuse-values` from chart 0.1 brings none. */}}
{{- define "waggle.huggingface" -}}
{{- $defaults := dict "port" (.Values.ports.huggingface | default 30002)
  "service" (dict "enabled" false "port" 80 "allow" list) "token" (dict "existingSecret" "" "key" "token")
  "tls" (dict "existingSecret" "") -}}
{{- mustMergeOverwrite $defaults (.Values.huggingface | default dict | deepCopy) | toYaml -}}
{{- end -}}

{{/* waggled's `huggingface` section. The default address is left unset, so that waggled starts even if it is taken. */}}
{{- define "waggle.huggingfaceConfig" -}}
{{- $hub := include "waggle.huggingface" . | fromYaml -}}
{{- if $hub.service.enabled }}
{{- if and .Values.hostNetwork (not $hub.service.allow) }}
{{- fail "huggingface.service.allow is required: list the networks of the pods, such as [10.244.0.0/16]" }}
{{- end }}
bind: ["0.0.0.0:{{ $hub.port }}"]
allow: {{ $hub.service.allow | default (list "0.0.0.0/0" "::/0") | toJson }}
{{- else if ne (int $hub.port) 30002 }}
bind: ["127.0.0.1:{{ $hub.port }}"]
{{- end }}
{{- if $hub.token.existingSecret }}
token_file: /etc/waggle/huggingface/token
{{- end }}
{{- if $hub.tls.existingSecret }}
tls_cert: /etc/waggle/huggingface-tls/tls.crt
tls_key: /etc/waggle/huggingface-tls/tls.key
{{- end }}
{{- end -}}

{{/* The names of the Service. No proxy hides TLS behind them. */}}
{{- define "waggle.xetHosts" -}}
{{- $hub := include "waggle.huggingface" . | fromYaml -}}
{{- if and $hub.service.enabled (not $hub.tls.existingSecret) -}}
{{- $service := print (include "waggle.fullname" .) "-huggingface" -}}
{{- $hosts := list -}}
{{- range list $service (print $service "." .Release.Namespace) (print $service "." .Release.Namespace ".svc*") -}}
{{- $hosts = concat $hosts (list . (print . ":" $hub.service.port)) -}}
{{- end -}}
{{- join "," $hosts -}}
{{- end -}}
{{- end -}}

{{/* The `pins` values, with defaults: `helm upgrade --reuse-values` from chart 0.5 brings none. */}}
{{- define "waggle.pins" -}}
{{- $defaults := dict "enabled" false "installCRD" true "labelNodes" true "quota" "" "startupWait" "" -}}
{{- mustMergeOverwrite $defaults (.Values.pins | default dict | deepCopy) | toYaml -}}
{{- end -}}

{{/* `preload` as the value of a variable, in which Kubernetes takes `$$` for `$`. Empty without entries. */}}
{{- define "waggle.preload" -}}
{{- with .Values.preload }}{{ toJson . | replace "$" "$$" }}{{ end -}}
{{- end -}}
