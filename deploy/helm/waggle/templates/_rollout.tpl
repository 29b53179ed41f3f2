{{/* "true" if a feature is used, else "": (dict "root" $ "value" NAME "since" VERSION). An unset value follows the cluster's version. */}}
{{- define "waggle.feature" -}}
{{- $value := index .root.Values .value -}}
{{- if kindIs "invalid" $value }}{{ $value = semverCompare (printf ">=%s-0" .since) .root.Capabilities.KubeVersion.Version }}{{ end -}}
{{- if $value }}true{{ end -}}
{{- end -}}

{{- define "waggle.nativeSidecars" -}}
{{- include "waggle.feature" (dict "root" . "value" "nativeSidecars" "since" "1.29.0") -}}
{{- end -}}

{{- define "waggle.preferSameNode" -}}
{{- include "waggle.feature" (dict "root" . "value" "preferSameNode" "since" "1.34.0") -}}
{{- end -}}

{{/* The ports whose Service leads to another node while a pod's own is not ready, as a JSON list. */}}
{{- define "waggle.failoverPorts" -}}
{{- $ports := list -}}
{{- if include "waggle.preferSameNode" . -}}
{{- range $port := list "huggingface" "objects" -}}
{{- if (include (print "waggle." $port) $ | fromYaml).service.enabled }}{{ $ports = append $ports $port }}{{ end -}}
{{- end -}}
{{- with .Values.clientService -}}
{{- if and .enabled (eq .type "ClusterIP") (not .ingress.enabled) }}{{ $ports = append $ports "mirror" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $ports -}}
{{- end -}}

{{/* The fields of a Service that leads a pod to the waggled of its own node. */}}
{{- define "waggle.ownNode" -}}
{{- if include "waggle.preferSameNode" . -}}
trafficDistribution: PreferSameNode
{{- else -}}
internalTrafficPolicy: Local
# A stopping pod is not ready, but still serves the rest of a download, and its node has no other.
publishNotReadyAddresses: true
{{- end -}}
{{- end -}}

{{/* The containers that serve the node for as long as waggled does. Native sidecars are stopped only after it has exited. */}}
{{- define "waggle.sidecars" -}}
{{- $v := .Values -}}
{{- $isNative := include "waggle.nativeSidecars" . -}}
{{- if $v.containerd.configure }}
# Takes waggle out of containerd's configuration when the pod ends, for whatever reason it does. Until then it
# refreshes waggle's files, which would hide a certificate or mirror that the node gets later.
- name: containerd-revert
  image: {{ include "waggle.image" . | quote }}
  imagePullPolicy: {{ $v.image.pullPolicy }}
  command:
    - sh
    - -c
    - trap 'exec waggle containerd --hosts-dir={{ $v.containerd.hostsDir }} revert' TERM; while sleep 30 & wait $!; do "$@" --refresh; done
    - sh
    {{- include "waggle.containerdApply" . | fromJsonArray | toYaml | nindent 4 }}
  {{- with include "waggle.bypassFile" . }}
  env: [{ name: WAGGLE_KUBERNETES_BYPASS_FILE, value: {{ . }} }]
  {{- end }}
  resources:
    requests: { cpu: 1m, memory: 4Mi }
    limits: { memory: 32Mi }
  securityContext:
    runAsGroup: 0
    {{- include "waggle.nodeFiles" . | nindent 4 }}
  volumeMounts:
    {{- include "waggle.containerdMounts" (dict "root" . "writable" true) | trim | nindent 4 }}
  {{- if $isNative }}
  restartPolicy: Always
  {{- end }}
{{- end }}
{{- if (include "waggle.csi" . | fromYaml).enabled }}
{{ include "waggle.csiContainer" . }}
  {{- if $isNative }}
  restartPolicy: Always
  {{- end }}
{{- end }}
{{- end -}}
