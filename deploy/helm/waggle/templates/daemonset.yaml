{{- $hub := include "waggle.huggingface" . | fromYaml }}
{{- $objects := include "waggle.objects" . | fromYaml }}
{{- $objectsSecrets := include "waggle.objectsSecrets" . | trim }}
{{- $csi := include "waggle.csi" . | fromYaml }}
{{- $nativeSidecars := include "waggle.nativeSidecars" . }}
{{- $stopDelay := ternary 5 0 (and (not .Values.cleanUp) (ne (include "waggle.failoverPorts" .) "[]")) }}
{{- $roles := keys .Values.roles | sortAlpha }}
{{- range $role := prepend $roles "" }}
{{- $at := dict "root" $ "role" $role }}
{{- $v := include "waggle.roleValues" $at | fromYaml }}
{{- $root := dict "Values" $v "Chart" $.Chart "Release" $.Release "Capabilities" $.Capabilities }}
{{- $sidecars := include "waggle.sidecars" $root | trim }}
{{- $cache := $v.cache }}
{{- $disks := include "waggle.disks" $cache | fromJson }}
{{- $providers := $v.credentialProviders | default dict }}
{{- if and $csi.enabled (ne $cache.type "hostPath") }}
{{- fail "csi.enabled needs cache.type hostPath: the files of running pods must outlast waggle's pod" }}
{{- end }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "waggle.roleName" $at }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "waggle.labels" $ | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  selector:
    matchLabels:
      {{- include "waggle.selector" $ | nindent 6 }}
      app.kubernetes.io/component: node
      waggle/role: {{ $role | default "default" }}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      {{- ternary (dict "maxUnavailable" "100%") $v.updateStrategy $v.cleanUp | toYaml | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "waggle.selector" $ | nindent 8 }}
        app.kubernetes.io/component: node
        waggle/role: {{ $role | default "default" }}
        {{- with $v.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: waggled
        # Another configuration restarts the pods, a few at a time.
        waggle/config: {{ include "waggle.config" (dict "root" $ "values" $v) | sha256sum | trunc 16 | quote }}
        {{- if $v.metrics.aksAutoDiscovery }}
        prometheus.io/scrape: "true"
        prometheus.io/path: /metrics
        prometheus.io/port: {{ $v.ports.ops | quote }}
        {{- end }}
        {{- with $v.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "waggle.serviceAccount" $ }}
      automountServiceAccountToken: true
      # Kubernetes' variables for a Service called waggle would be taken for configuration keys.
      enableServiceLinks: false
      hostNetwork: {{ $v.hostNetwork }}
      dnsPolicy: {{ ternary "ClusterFirstWithHostNet" "ClusterFirst" $v.hostNetwork }}
      priorityClassName: {{ $v.priorityClassName | quote }}
      terminationGracePeriodSeconds: {{ add ($v.terminationGracePeriodSeconds | default 30) $stopDelay }}
      securityContext:
        {{- $security := dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "runAsNonRoot" true
          "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
        {{- mustMergeOverwrite $security (deepCopy $v.podSecurityContext) | toYaml | nindent 8 }}
      {{- with $v.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $tolerations := $v.tolerations | default list }}
      {{- with $v.startupTaint }}{{ $tolerations = append $tolerations (dict "key" . "operator" "Exists") }}{{ end }}
      {{- with $tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- /* Each node has one role: its label's, or none of them. */}}
      {{- $label := dict "key" $v.roleLabel "operator" (ternary "In" "NotIn" (ne $role "")) "values" (ternary (list $role) $roles (ne $role "")) }}
      affinity:
        {{- include "waggle.affinity" (dict "affinity" $v.affinity "also" (and $roles (list $label))) | nindent 8 }}
      {{- if $v.cleanUp }}
      {{- include "waggle.cleanUp" (dict "root" $root "cache" $cache) | nindent 6 }}
      {{- else }}
      {{- if or $v.containerd.configure (eq $cache.type "hostPath") }}
      initContainers:
        {{- if eq $cache.type "hostPath" }}
        # The node's directory belongs to root; in there waggled gets one that its group may write.
        - name: data-dir
          image: {{ include "waggle.image" $root | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command: [mkdir, -p, -m, "2770", {{ include "waggle.dataDir" $ }}]
          securityContext:
            runAsGroup: 65532
            {{- include "waggle.nodeFiles" $ | nindent 12 }}
          volumeMounts:
            - { name: cache, mountPath: /var/lib/waggle }
        {{- end }}
        {{- if $disks.own }}
        {{- include "waggle.disksContainer" $root | nindent 8 }}
        {{- end }}
        {{- if $v.containerd.configure }}
        - name: containerd
          image: {{ include "waggle.image" $root | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command:
            {{- include "waggle.containerdApply" $root | fromJsonArray | toYaml | nindent 12 }}
          {{- with include "waggle.bypassFile" $root }}
          env: [{ name: WAGGLE_KUBERNETES_BYPASS_FILE, value: {{ . }} }]
          {{- end }}
          securityContext:
            runAsGroup: 0
            {{- include "waggle.nodeFiles" $ | nindent 12 }}
          volumeMounts:
            {{- include "waggle.containerdMounts" (dict "root" $root "writable" true) | trim | nindent 12 }}
        {{- end }}
        {{- if and $sidecars $nativeSidecars }}
        {{- $sidecars | nindent 8 }}
        {{- end }}
      {{- end }}
      containers:
        - name: waggled
          image: {{ include "waggle.image" $root | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args: [--config, /etc/waggle/config/waggle.yaml]
          env:
            - { name: WAGGLE_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: WAGGLE_KUBERNETES_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: WAGGLE_KUBERNETES_POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: WAGGLE_KUBERNETES_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- include "waggle.configEnv" $root | trim | nindent 12 }}
            {{- with $v.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: cluster, containerPort: {{ $v.ports.cluster }} }
            - { name: cluster-udp, containerPort: {{ $v.ports.cluster }}, protocol: UDP }
            - { name: ops, containerPort: {{ $v.ports.ops }} }
            {{- if $v.hostNetwork }}
            - { name: mirror, containerPort: {{ $v.ports.mirror }} }
            {{- else }}
            # From the node itself only.
            - { name: mirror, containerPort: {{ $v.ports.mirror }}, hostPort: {{ $v.ports.mirror }}, hostIP: 127.0.0.1 }
            {{- end }}
            {{- if $hub.service.enabled }}
            - { name: huggingface, containerPort: {{ $hub.port }} }
            {{- end }}
            {{- if $objects.service.enabled }}
            - { name: objects, containerPort: {{ $objects.port }} }
            {{- end }}
          {{- with $stopDelay }}
          # An idle waggled would exit before kube-proxy has taken it out of the Services.
          lifecycle: { preStop: { sleep: { seconds: {{ . }} } } }
          {{- end }}
          startupProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml $v.resources | nindent 12 }}
          securityContext:
            {{- include "waggle.locked" $ | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/waggle/config, readOnly: true }
            - { name: key, mountPath: /etc/waggle/keys, readOnly: true }
            - { name: cache, mountPath: /var/lib/waggle }
            {{- with include "waggle.diskMounts" (dict "cache" $cache "writable" true) | trim }}
            {{- . | nindent 12 }}
            {{- end }}
            - { name: run, mountPath: /run/waggle }
            {{- if $v.registryCredentials.existingSecret }}
            - { name: registry, mountPath: /etc/waggle/registry, readOnly: true }
            {{- end }}
            {{- if $hub.token.existingSecret }}
            - { name: huggingface, mountPath: /etc/waggle/huggingface, readOnly: true }
            {{- end }}
            {{- if (($v.mirror).tls).existingSecret }}
            - { name: mirror-tls, mountPath: /etc/waggle/mirror-tls, readOnly: true }
            {{- end }}
            {{- if $hub.tls.existingSecret }}
            - { name: huggingface-tls, mountPath: /etc/waggle/huggingface-tls, readOnly: true }
            {{- end }}
            {{- if $objectsSecrets }}
            - { name: objects, mountPath: /etc/waggle/objects, readOnly: true }
            {{- end }}
            {{- range $index, $dir := $v.warmDirectories }}
            {{- if not (has (clean $dir) $disks.mounts) }}
            - { name: warm-{{ $index }}, mountPath: {{ quote $dir }} }
            {{- end }}
            {{- end }}
            {{- if $v.containerd.contentStore }}
            - { name: containerd-content, mountPath: {{ $v.containerd.contentStore }}, readOnly: true }
            {{- end }}
            {{- if $providers.config }}
            - { name: providers-config, mountPath: /etc/waggle/providers/config, readOnly: true }
            - { name: providers-bin, mountPath: /etc/waggle/providers/bin, readOnly: true }
            {{- end }}
            {{- with $v.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- with include "waggle.containerdMounts" (dict "root" $root "writable" false) | trim }}
            {{- . | nindent 12 }}
            {{- end }}
        {{- if and $sidecars (not $nativeSidecars) }}
        {{- $sidecars | nindent 8 }}
        {{- end }}
      volumes:
        {{- if $csi.enabled }}
        {{- include "waggle.csiVolumes" $ | nindent 8 }}
        {{- end }}
        - name: config
          configMap: { name: {{ include "waggle.roleName" $at }} }
        - name: key
          secret: { secretName: {{ include "waggle.keySecret" $ }}, defaultMode: 0400 }
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: cache
          {{- if eq $cache.type "hostPath" }}
          hostPath: { path: {{ $cache.hostPath }}, type: DirectoryOrCreate }
          {{- else if eq $cache.type "claim" }}
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: {{ toJson $cache.claim.accessModes }}
                {{- with $cache.claim.storageClassName }}
                storageClassName: {{ . }}
                {{- end }}
                resources: { requests: { storage: {{ $cache.claim.size }} } }
          {{- else }}
          emptyDir: {}
          {{- end }}
        {{- with include "waggle.diskVolumes" $cache | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- if $v.containerd.configure }}
        - name: containerd-hosts
          hostPath: { path: {{ $v.containerd.hostsDir }}, type: DirectoryOrCreate }
        {{- end }}
        {{- $dirs := include "waggle.containerdDirs" $root | fromJson }}
        {{- with $dirs.config }}
        - name: bypass
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: containerd-config
          hostPath: { path: {{ . }}, type: DirectoryOrCreate }
        {{- end }}
        {{- range $index, $dir := $dirs.certs }}
        - name: certs-{{ $index }}
          hostPath: { path: {{ $dir }}, type: DirectoryOrCreate }
        {{- end }}
        {{- if $v.containerd.contentStore }}
        - name: containerd-content
          hostPath: { path: {{ $v.containerd.contentStore }}, type: DirectoryOrCreate }
        {{- end }}
        {{- with $v.registryCredentials.existingSecret }}
        - name: registry
          secret: { secretName: {{ . }}, defaultMode: 0400 }
        {{- end }}
        {{- range $index, $dir := $v.warmDirectories }}
        - name: warm-{{ $index }}
          hostPath: { path: {{ quote $dir }}, type: DirectoryOrCreate }
        {{- end }}
        {{- with $hub.token.existingSecret }}
        - name: huggingface
          {{- if eq $hub.token.key "token" }}
          # The file `token` has the Secret's key of that name, or else HF_TOKEN: the later source wins.
          projected:
            defaultMode: 0400
            sources:
              - secret: { name: {{ quote . }}, optional: true, items: [{ key: HF_TOKEN, path: token }] }
              - secret: { name: {{ quote . }} }
          {{- else }}
          secret: { secretName: {{ quote . }}, defaultMode: 0400, items: [{ key: {{ quote $hub.token.key }}, path: token }] }
          {{- end }}
        {{- end }}
        {{- with (($v.mirror).tls).existingSecret }}
        - name: mirror-tls
          secret: { secretName: {{ quote . }}, defaultMode: 0400 }
        {{- end }}
        {{- with $hub.tls.existingSecret }}
        - name: huggingface-tls
          secret: { secretName: {{ quote . }}, defaultMode: 0400 }
        {{- end }}
        {{- with $providers.config }}
        - name: providers-config
          hostPath: { path: {{ quote . }} }
        - name: providers-bin
          hostPath: { path: {{ required "credentialProviders.binDir is required: give kubelet's --image-credential-provider-bin-dir" $providers.binDir | quote }} }
        {{- end }}
        {{- with $v.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with $objectsSecrets }}
        - name: objects
          projected:
            defaultMode: 0400
            sources:
              {{- . | nindent 14 }}
        {{- end }}
      {{- end }}
{{- end }}
