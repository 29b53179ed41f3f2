{{- with .Values.bench }}
{{- if .enabled }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed: other values make another one.
  name: {{ include "waggle.fullname" $ }}-bench-{{ toJson . | sha256sum | trunc 8 }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
    app.kubernetes.io/component: bench
spec:
  parallelism: {{ .nodes }}
  completions: {{ .nodes }}
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "waggle.selector" $ | nindent 8 }}
        app.kubernetes.io/component: bench
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      securityContext: { runAsUser: 65532, runAsGroup: 65532, runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      nodeSelector: {{ toJson $.Values.nodeSelector }}
      affinity:
        {{- include "waggle.nodeAffinity" $ | nindent 8 }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "waggle.selector" $ | nindent 18 }}
                  app.kubernetes.io/component: bench
      containers:
        - name: bench
          image: {{ include "waggle.image" $ | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - waggle
            - --json
            - bench
            - --mirror=http://127.0.0.1:{{ $.Values.ports.mirror }}
            {{- range .args }}
            - {{ . | quote }}
            {{- end }}
            - {{ .verb }}
            - {{ required "bench.image is required: name the image to read, such as docker.io/library/nginx:latest" .image | quote }}
          securityContext:
            {{- include "waggle.locked" $ | nindent 12 }}
{{- end }}
{{- end }}
