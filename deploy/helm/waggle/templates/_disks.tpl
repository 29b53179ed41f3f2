{{/* cache.disks, checked, as JSON. The argument is the role's `cache`.
  listed  the entries as waggled sees them
  own     those that are not the data directory, each {"path": ENTRY, "above": DIR}
  mounts  the node's directories that the containers get, under the same paths
`above` is the directory above the disk's mount point, unless that is a system directory. With the mount point itself as
the volume, a dead disk would keep the pod from starting, and the pod would keep a disk that the node has unmounted. */}}
{{- define "waggle.disks" -}}
{{- $system := list "/" "/home" "/run" "/tmp" "/var" "/var/lib" "/var/log" -}}
{{- $data := printf "%s/data" .hostPath | clean -}}
{{- $seen := list }}{{ $listed := list }}{{ $own := list }}{{ $tops := list }}{{ $mounts := list -}}
{{- if and .disks (ne .type "hostPath") -}}
{{- fail "cache.disks needs cache.type hostPath: the node's identity must last as long as its disks" -}}
{{- end -}}
{{- range $entry := .disks -}}
{{- if not (hasPrefix "/" $entry) }}{{ fail (printf "cache.disks: %q is not an absolute path" $entry) }}{{ end -}}
{{- if not (regexMatch "^[A-Za-z0-9/._@+=-]+$" $entry) -}}
{{- fail (printf "cache.disks: %q may have only letters, digits and /._@+=-" $entry) -}}
{{- end -}}
{{- $path := clean $entry -}}
{{- range $seen -}}
{{- if eq . $path }}{{ fail (printf "cache.disks: %s is listed twice" $path) }}{{ end -}}
{{- if or (hasPrefix (print . "/") $path) (hasPrefix (print $path "/") .) -}}
{{- fail (printf "cache.disks: %s and %s are nested" . $path) -}}
{{- end -}}
{{- end -}}
{{- $seen = append $seen $path -}}
{{- if eq $path $data -}}
{{- $listed = append $listed (include "waggle.dataDir" $) -}}
{{- else -}}
{{- if or (hasPrefix (print $path "/") $data) (hasPrefix (print $data "/") $path) -}}
{{- fail (printf "cache.disks: %s overlaps the data directory; to keep content there too, list %s" $path $data) -}}
{{- end -}}
{{- if regexMatch "^/(bin|dev|etc|lib|lib64|proc|sbin|sys|usr|run/waggle|var/run|var/lib/waggle)(/|$)" $path -}}
{{- fail (printf "cache.disks: %s lies in a directory that waggle's container needs for itself" $path) -}}
{{- end -}}
{{- if has (dir $path) $system -}}
{{- fail (printf "cache.disks: name a directory inside the disk's mount point, such as %s" (clean (print $path "/waggle"))) -}}
{{- end -}}
{{- $above := ternary (dir $path) (dir (dir $path)) (has (dir (dir $path)) $system) -}}
{{- $listed = append $listed $path -}}
{{- $own = append $own (dict "path" $path "above" $above) -}}
{{- $tops = append $tops $above -}}
{{- end -}}
{{- end -}}
{{- range $top := uniq $tops -}}
{{- $isCovered := false -}}
{{- range $tops }}{{ if hasPrefix (print . "/") $top }}{{ $isCovered = true }}{{ end }}{{ end -}}
{{- if not $isCovered }}{{ $mounts = append $mounts $top }}{{ end -}}
{{- end -}}
{{- dict "listed" $listed "own" $own "mounts" $mounts | toJson -}}
{{- end -}}

{{/* (dict "cache" CACHE "writable" BOOL) */}}
{{- define "waggle.diskMounts" -}}
{{- range $index, $dir := (include "waggle.disks" .cache | fromJson).mounts }}
- { name: disks-{{ $index }}, mountPath: {{ quote $dir }}, mountPropagation: HostToContainer{{ if not $.writable }}, readOnly: true{{ end }} }
{{- end }}
{{- end -}}

{{/* Without a type, kubelet checks nothing, and the runtime creates a directory that is missing. */}}
{{- define "waggle.diskVolumes" -}}
{{- range $index, $dir := (include "waggle.disks" . | fromJson).mounts }}
- name: disks-{{ $index }}
  hostPath: { path: {{ quote $dir }} }
{{- end }}
{{- end -}}

{{/* The init container that gives waggled's group a directory on each disk. It never fails: waggled judges the disks. */}}
{{- define "waggle.disksContainer" -}}
- name: disks
  image: {{ include "waggle.image" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command:
    - sh
    - -c
    - |
      prepare() { # DIRECTORY, and a directory that is on the same file system only if the disk is not mounted
        if [ -e "$1/waggle-disk" ]; then return; fi
        if [ -d "$1" ]; then place=$1; else place=${1%/*}; fi
        if ! device=$(stat -L -c %d "$place") || [ "$device" = "$(stat -L -c %d "$2")" ]; then
          echo "$1 was not prepared: no working disk is mounted there"
        elif [ "$place" != "$1" ]; then
          mkdir -m 2770 "$1"
        elif [ -O "$1" ] && ! ls -A "$1" | grep -qvx lost+found; then
          busybox chgrp "$(id -g)" "$1" && chmod 2770 "$1"
        fi
      }
      {{- range (include "waggle.disks" .Values.cache | fromJson).own }}
      prepare {{ .path }} {{ ternary "/var/lib/waggle" .above (eq .above (dir .path)) }}
      {{- end }}
      exit 0
  securityContext:
    runAsGroup: 65532
    {{- include "waggle.nodeFiles" . | nindent 4 }}
  volumeMounts:
    - { name: cache, mountPath: /var/lib/waggle, readOnly: true }
    {{- include "waggle.diskMounts" (dict "cache" .Values.cache "writable" true) | trim | nindent 4 }}
{{- end -}}
