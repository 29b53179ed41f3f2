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

{{/* The script of the preload container, for a list of names or of { name, include, exclude }. */}}
{{- define "waggle.preloadScript" -}}
trap 'exit 0' TERM
retry() {
  for pause in 2 4 8 16 32; do "$@" && return; sleep $pause; done
  until "$@"; do sleep 120; done
}
{{- range . }}
{{- $item := ternary (dict "name" .) . (kindIs "string" .) }}
{{- $words := list $item.name }}
{{- range $item.include }}{{ $words = append $words (print "--include=" .) }}{{ end }}
{{- range $item.exclude }}{{ $words = append $words (print "--exclude=" .) }}{{ end }}
retry waggle warm --pin{{ range $words }} '{{ replace "'" "'\\''" . }}'{{ end }} &
{{- end }}
while sleep 86400 & wait $!; do :; done
{{- end -}}
