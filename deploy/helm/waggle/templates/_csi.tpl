{{/* The `csi` values with defaults: `helm upgrade --reuse-values` from an older chart brings none. */}}
{{- define "waggle.csi" -}}
{{- mustMergeOverwrite (dict "enabled" false "kubeletDir" "/var/lib/kubelet") (.Values.csi | default dict | deepCopy) | toYaml -}}
{{- end -}}

{{/* The driver's container. It shares waggled's socket, and sees the cache and its disks at the same paths. */}}
{{- define "waggle.csiContainer" -}}
{{- $kubelet := (include "waggle.csi" . | fromYaml).kubeletDir | clean -}}
- name: csi
  image: {{ include "waggle.image" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command:
    - waggle-csi
    - {{ printf "--endpoint=unix://%s/plugins/csi.waggle.dev/csi.sock" $kubelet | quote }}
    - {{ printf "--registration=%s/plugins_registry/csi.waggle.dev-reg.sock" $kubelet | quote }}
    - --node-id=$(NODE)
  env:
    - { name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
  resources:
    requests: { cpu: 5m, memory: 16Mi }
    limits: { memory: 128Mi }
  # Kubernetes lets only a privileged container make mounts that the node sees.
  securityContext: { privileged: true, runAsUser: 0, runAsNonRoot: false, readOnlyRootFilesystem: true }
  volumeMounts:
    - { name: run, mountPath: /run/waggle }
    - { name: cache, mountPath: /var/lib/waggle, readOnly: true }
    {{- with include "waggle.diskMounts" (dict "cache" .Values.cache "writable" false) | trim }}
    {{- . | nindent 4 }}
    {{- end }}
    - { name: csi-pods, mountPath: {{ printf "%s/pods" $kubelet | quote }}, mountPropagation: Bidirectional }
    - { name: csi-socket, mountPath: {{ printf "%s/plugins/csi.waggle.dev" $kubelet | quote }} }
    - { name: csi-registry, mountPath: {{ printf "%s/plugins_registry" $kubelet | quote }} }
{{- end -}}

{{- define "waggle.csiVolumes" -}}
{{- $kubelet := (include "waggle.csi" . | fromYaml).kubeletDir | clean -}}
- name: csi-pods
  hostPath: { path: {{ printf "%s/pods" $kubelet | quote }}, type: Directory }
- name: csi-socket
  hostPath: { path: {{ printf "%s/plugins/csi.waggle.dev" $kubelet | quote }}, type: DirectoryOrCreate }
- name: csi-registry
  hostPath: { path: {{ printf "%s/plugins_registry" $kubelet | quote }}, type: Directory }
{{- end -}}
