{{/* The rest of a pod that removes what waggle keeps on its node: (dict "root" $ "cache" CACHE-OF-THE-ROLE).
The DaemonSet's update ends waggled on the node before this begins there. A data directory that may hold objects of local
buckets stays whole, unless cleanUpObjects is set. */}}
{{- define "waggle.cleanUp" -}}
{{- $v := .root.Values -}}
{{- $image := include "waggle.image" .root | quote -}}
{{- $onNode := eq .cache.type "hostPath" -}}
{{- $disks := list }}{{ range (include "waggle.disks" .cache | fromJson).own }}{{ $disks = append $disks .path }}{{ end -}}
{{- $csi := include "waggle.csi" .root | fromYaml -}}
{{- $hasDockerCerts := has "/etc/docker/certs.d" (include "waggle.containerdDirs" .root | fromJson).certs -}}
{{- if or $onNode $v.containerd.configure $hasDockerCerts -}}
initContainers:
{{- end }}
  {{- if $onNode }}
  - name: cache
    image: {{ $image }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    env:
      - { name: WAGGLE_DELETE_OBJECTS, value: {{ if $v.cleanUpObjects }}"1"{{ else }}"0"{{ end }} }
    command:
      - sh
      - -c
      - |
        cd {{ include "waggle.dataDir" .root }} || exit 0
        if grep -qs kubernetes.io~csi volumes/*.mount; then
          echo "kept {{ .cache.hostPath }}/data: pods have volumes there. Install waggle again, delete those pods, and repeat the clean-up." >/report/kept
          exec cat /report/kept
        fi
        # A directory that this user cannot enter may have a journal too.
        undrained=$(find . -name objects -prune | while read -r objects; do
          if [ -e "$objects/drained" ]; then continue; fi
          if [ -e "$objects/journal" ] || { [ -d "$objects" ] && [ ! -x "$objects" ]; }; then echo "$objects"; fi
        done)
        if [ -z "$undrained" ] || [ "$WAGGLE_DELETE_OBJECTS" = 1 ]; then
          {{- with $disks }}
          for disk in {{ join " " . }}; do
            if [ -e $disk/waggle-disk ]; then
              find $disk/volumes -type d -exec chmod u+w {} + 2>/dev/null
              find $disk/ -mindepth 1 -maxdepth 1 -user "$(id -u)" -exec rm -rf {} +
            fi
            if [ ! -d $disk ] || [ -e $disk/waggle-disk ]; then
              echo "kept $disk, if it exists: its disk is missing, failed or read-only. Delete it on the node." >>/report/kept
            fi
          done
          {{- end }}
          if [ -d volumes ]; then find volumes -type d -exec chmod u+w {} +; fi
          exec rm -rf ..?* .[!.]* *
        fi
        {
          echo "kept {{ .cache.hostPath }}/data: this node may hold the only copies of objects in local buckets, and it was not drained."
          echo "To use them again, install waggle again. To delete them for good, set cleanUpObjects=true"
          echo "(without Helm, apply deploy/kustomize/clean-up-objects), or delete that directory on the node."
        } >/report/kept
        cat /report/kept
    securityContext:
      {{- include "waggle.locked" .root | nindent 6 }}
    volumeMounts:
      - { name: cache, mountPath: /var/lib/waggle }
      - { name: report, mountPath: /report }
      {{- with include "waggle.diskMounts" (dict "cache" .cache "writable" true) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
  - name: directories
    image: {{ $image }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    command: [sh, -c, "rmdir {{ range $disks }}{{ . }} {{ end }}/parent/{{ base .cache.hostPath }}/data /parent/{{ base .cache.hostPath }} || true"]
    securityContext:
      {{- include "waggle.nodeFiles" .root | nindent 6 }}
    volumeMounts:
      - { name: parent, mountPath: /parent }
      {{- with include "waggle.diskMounts" (dict "cache" .cache "writable" true) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
  {{- end }}
  {{- if $v.containerd.configure }}
  - name: containerd
    image: {{ $image }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    command: [waggle, containerd, "--hosts-dir={{ $v.containerd.hostsDir }}", revert]
    securityContext:
      {{- include "waggle.nodeFiles" .root | nindent 6 }}
    volumeMounts:
      - { name: containerd-hosts, mountPath: {{ $v.containerd.hostsDir }} }
  {{- end }}
  {{- if or $hasDockerCerts $csi.enabled }}
  # kubelet has created these directories for waggle's pod. Certificates stay.
  - name: mount-points
    image: {{ $image }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    command: [sh, -c, "rm -f /plugins/csi.waggle.dev/csi.sock; rmdir /plugins/csi.waggle.dev /docker/certs.d 2>/dev/null || true"]
    securityContext:
      {{- include "waggle.nodeFiles" .root | nindent 6 }}
    volumeMounts:
      {{- if $hasDockerCerts }}
      - { name: docker, mountPath: /docker }
      {{- end }}
      {{- if $csi.enabled }}
      - { name: plugins, mountPath: /plugins }
      {{- end }}
  {{- end }}
containers:
  - name: waggled
    image: {{ $image }}
    imagePullPolicy: {{ $v.image.pullPolicy }}
    command: [sh, -c, "trap 'exit 0' TERM; cat /report/kept 2>/dev/null || echo this node is clean; while sleep 86400 & wait $!; do :; done"]
    securityContext:
      {{- include "waggle.locked" .root | nindent 6 }}
    volumeMounts:
      - { name: report, mountPath: /report, readOnly: true }
volumes:
  - name: report
    emptyDir: { medium: Memory, sizeLimit: 1Mi }
  {{- if $v.containerd.configure }}
  - name: containerd-hosts
    hostPath: { path: {{ $v.containerd.hostsDir }}, type: DirectoryOrCreate }
  {{- end }}
  {{- if $hasDockerCerts }}
  - name: docker
    hostPath: { path: /etc/docker, type: DirectoryOrCreate }
  {{- end }}
  {{- if $csi.enabled }}
  - name: plugins
    hostPath: { path: {{ printf "%s/plugins" (clean $csi.kubeletDir) | quote }}, type: DirectoryOrCreate }
  {{- end }}
  {{- if $onNode }}
  - name: cache
    hostPath: { path: {{ .cache.hostPath }}, type: DirectoryOrCreate }
  - name: parent
    hostPath: { path: {{ dir .cache.hostPath }}, type: Directory }
  {{- with include "waggle.diskVolumes" .cache | trim }}
  {{- . | nindent 2 }}
  {{- end }}
  {{- end }}
{{- end -}}
