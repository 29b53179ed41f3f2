{{/* The `objects` values and their port, with defaults: `helm upgrade --reuse-values` from chart 0.1 brings none. */}}
{{- define "waggle.objects" -}}
{{- $defaults := dict "port" (.Values.ports.objects | default 30006) "buckets" dict "replicas" 2
  "service" (dict "enabled" false "port" 80) "accessKeys" (dict "existingSecret" "" "key" "access-keys")
  "tls" (dict "existingSecret" "") -}}
{{- mustMergeOverwrite $defaults (.Values.objects | default dict | deepCopy) | toYaml -}}
{{- end -}}

{{/* waggled's `objects` section. The default address is left unset, so that waggled starts even if it is taken. */}}
{{- define "waggle.objectsConfig" -}}
{{- $objects := include "waggle.objects" . | fromYaml -}}
{{- if $objects.service.enabled }}
{{- if not $objects.accessKeys.existingSecret }}
{{- fail "objects.accessKeys.existingSecret: pods sign their requests, so name a Secret with ACCESS_KEY:SECRET lines" }}
{{- end }}
bind: ["0.0.0.0:{{ $objects.port }}"]
{{- else if ne (int $objects.port) 30006 }}
bind: ["127.0.0.1:{{ $objects.port }}"]
{{- end }}
{{- if ne (int $objects.replicas) 2 }}
replicas: {{ $objects.replicas }}
{{- end }}
{{- with $objects.domains }}
domains: {{ toJson . }}
{{- end }}
{{- with $objects.uploadExpiry }}
upload_expiry: {{ quote . }}
{{- end }}
{{- if $objects.accessKeys.existingSecret }}
access_keys_file: /etc/waggle/objects/access-keys
{{- end }}
{{- if $objects.tls.existingSecret }}
tls_cert: /etc/waggle/objects/tls.crt
tls_key: /etc/waggle/objects/tls.key
{{- end }}
{{- with $objects.grants }}
grants: {{ toJson . }}
{{- end }}
{{- with $objects.buckets }}
buckets:
  {{- range $name, $bucket := . }}
  {{- $config := pick $bucket "provider" "endpoint" "bucket" "region" "revalidate" "addressing" }}
  {{- with $bucket.staleIfError }}{{ $_ := set $config "stale_if_error" . }}{{ end }}
  {{- if hasKey $bucket "keepUploads" }}{{ $_ := set $config "keep_uploads" $bucket.keepUploads }}{{ end }}
  {{- if $bucket.readOnly }}{{ $_ := set $config "read_only" true }}{{ end }}
  {{- if $bucket.instanceRole }}{{ $_ := set $config "instance_role" true }}{{ end }}
  {{- if $bucket.anonymous }}{{ $_ := set $config "anonymous" true }}{{ end }}
  {{- if $bucket.existingSecret }}{{ $_ := set $config "credentials_file" (printf "/etc/waggle/objects/buckets/%s" $name) }}{{ end }}
  {{ quote $name }}: {{ toJson $config }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The sources of the projected volume at /etc/waggle/objects; empty if no Secret is named. */}}
{{- define "waggle.objectsSecrets" -}}
{{- $objects := include "waggle.objects" . | fromYaml -}}
{{- with $objects.accessKeys.existingSecret }}
- secret: { name: {{ quote . }}, items: [{ key: {{ quote $objects.accessKeys.key }}, path: access-keys }] }
{{- end }}
{{- with $objects.tls.existingSecret }}
- secret: { name: {{ quote . }}, items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }] }
{{- end }}
{{- range $name, $bucket := $objects.buckets }}
{{- with $bucket.existingSecret }}
- secret: { name: {{ quote . }}, items: [{ key: {{ $bucket.key | default "credentials" | quote }}, path: "buckets/{{ $name }}" }] }
{{- end }}
{{- end }}
{{- end -}}
