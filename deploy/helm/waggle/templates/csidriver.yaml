{{- if (include "waggle.csi" . | fromYaml).enabled }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.waggle.dev
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  attachRequired: false
  # The files are shared with the cache, so kubelet must not change their owner.
  fsGroupPolicy: None
  volumeLifecycleModes: [Ephemeral]
{{- end }}
