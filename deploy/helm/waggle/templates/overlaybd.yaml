{{- with .Values.overlaybd }}
{{- if .enabled }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "waggle.fullname" $ }}-overlaybd
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
    app.kubernetes.io/component: overlaybd
spec:
  selector:
    matchLabels:
      {{- include "waggle.selector" $ | nindent 6 }}
      app.kubernetes.io/component: overlaybd
  # An upgrade of waggle does not restart overlaybd.
  updateStrategy: { type: OnDelete }
  template:
    metadata:
      labels:
        {{- include "waggle.selector" $ | nindent 8 }}
        app.kubernetes.io/component: overlaybd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostPID: {{ .restart }}
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- include "waggle.affinity" dict | nindent 8 }}
      containers:
        - name: overlaybd
          image: {{ include "waggle.image" $ | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              file=/overlaybd/overlaybd.json
              change() {
                before=$(cat $file)
                waggle overlaybd --file=$file --address=http://localhost:{{ $.Values.ports.mirror }}/blobs "$1" || exit 1
                if [ "$before" = "$(cat $file)" ]; then return; fi
                {{- if .restart }}
                nsenter -t 1 -m -u -i -n -p -- systemctl restart {{ join " " .services }}
                {{- else }}
                echo "restart {{ join " and " .services }} on this node"
                {{- end }}
              }
              trap 'change revert; exit 0' TERM
              change apply
              while sleep 86400 & wait $!; do :; done
          resources:
            requests: { cpu: 1m, memory: 4Mi }
            limits: { memory: 64Mi }
          securityContext:
            {{- if .restart }}
            # The node's own systemctl is asked, in the node's namespaces.
            privileged: true
            readOnlyRootFilesystem: true
            runAsUser: 0
            {{- else }}
            {{- include "waggle.nodeFiles" $ | nindent 12 }}
            {{- end }}
          volumeMounts:
            - { name: overlaybd, mountPath: /overlaybd }
      volumes:
        - name: overlaybd
          hostPath: { path: {{ .configDir }}, type: Directory }
{{- end }}
{{- end }}
