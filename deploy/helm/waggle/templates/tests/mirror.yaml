{{- $peers := printf "%s-peers.%s.svc" (include "waggle.fullname" .) .Release.Namespace }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "waggle.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 60
  automountServiceAccountToken: false
  enableServiceLinks: false
  # As containerd does, from a node's own loopback.
  hostNetwork: true
  dnsPolicy: ClusterFirstWithHostNet
  securityContext: { runAsUser: 65532, runAsGroup: 65532, runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  affinity:
    {{- include "waggle.nodeAffinity" . | nindent 4 }}
  containers:
    - name: test
      image: {{ include "waggle.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - sh
        - -ec
        - |
          echo "the nodes' common name leads to one that is ready:"
          wget -q -O - http://{{ $peers }}:{{ .Values.ports.ops }}/readyz
          echo "this node's mirror answers on loopback:"
          wget -q -O - http://127.0.0.1:{{ .Values.ports.mirror }}/v2/
          echo "containerd is set up to use waggle on every node:"
          check() {
            name=$1 && shift
            for address; do
              metrics=$(timeout 2 wget -q -O - "http://${address%:*}:{{ .Values.ports.ops }}/metrics" 2>/dev/null) || continue
              if echo "$metrics" | grep -qx 'waggle_runtime_bypassed 1'; then echo "$name"; fi
              return
            done
            echo "$name was not checked: its port {{ .Values.ports.ops }} cannot be reached from here" >&2
          }
          set -f
          # Only loopback may read the members. Without hostNetwork, the Service has the pods' addresses.
          if members=$(wget -q -O - http://127.0.0.1:{{ .Values.ports.ops }}/api/v1/members 2>/dev/null); then
            members=$(echo "$members" | tr -d ' \n"' | tr '{,' '\n ' |
              sed -n 's/.* name:\([^ ]*\) state:alive addresses:.\(.*\). path:.*/\1 \2/p')
          else
            members=$(nslookup {{ include "waggle.fullname" . }}-peers | sed -n '/^Name:/{n;s/^Address: *//p;}' |
              sed 's/.*:.*/[&]/; s/.*/& &:0/')
            echo "checking the $(echo "$members" | grep -c .) addresses that one DNS answer holds"
          fi
          bypassed=$(echo "$members" |
            while read -r member; do
              check $member &
              if [ $((started = (started + 1) % 64)) = 0 ]; then wait; fi
            done)
          if [ -n "$bypassed" ]; then
            echo "image pulls bypass waggle on" $bypassed
            echo "for the cause, run: kubectl -n {{ .Release.Namespace }} get events --field-selector reason=P2PBypassed"
            exit 1
          fi
          echo "ok"
      securityContext:
        {{- include "waggle.locked" . | nindent 8 }}
