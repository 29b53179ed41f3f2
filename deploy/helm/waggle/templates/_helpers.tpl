{{- define "waggle.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "waggle.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- else if contains (include "waggle.name" .) .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "waggle.name" .) | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "waggle.selector" -}}
app.kubernetes.io/name: {{ include "waggle.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* For kubectl's --selector: waggled's DaemonSets and pods, of all roles. */}}
{{- define "waggle.nodeLabels" -}}
app.kubernetes.io/instance={{ .Release.Name }},app.kubernetes.io/component=node
{{- end -}}

{{- define "waggle.labels" -}}
{{ include "waggle.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end -}}

{{- define "waggle.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}{{ .repository }}@{{ .digest }}{{- else -}}{{ .repository }}:{{ .tag | default $.Chart.AppVersion }}{{- end -}}
{{- end -}}
{{- end -}}

{{- define "waggle.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (ternary (include "waggle.fullname" .) "default" .Values.serviceAccount.create) -}}
{{- end -}}

{{- define "waggle.keySecret" -}}
{{- .Values.key.existingSecret | default (printf "%s-key" (include "waggle.fullname" .)) -}}
{{- end -}}

{{- define "waggle.dataDir" -}}/var/lib/waggle/data{{- end -}}

{{/* `helm upgrade --reuse-values` from an older chart leaves the value out. */}}
{{- define "waggle.zoneLabel" -}}
{{- ternary .Values.zoneLabel "topology.kubernetes.io/zone" (hasKey .Values "zoneLabel") -}}
{{- end -}}

{{/* What every container may do: nothing beyond its own files. */}}
{{- define "waggle.locked" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end -}}

{{/* Steps that change files of the node are root there, without any capability. */}}
{{- define "waggle.nodeFiles" -}}
runAsUser: 0
runAsNonRoot: false
{{ include "waggle.locked" . }}
{{- end -}}

{{/* The node's directories that are mounted read-only beside hostsDir, as JSON: {"config": DIR or "", "certs": [DIR]}.
config.toml lies beside certs.d in containerd's own layout and in that of k3s and RKE2. Others set configFile. */}}
{{- define "waggle.containerdDirs" -}}
{{- $c := .Values.containerd -}}
{{- $parent := dir (clean $c.hostsDir) -}}
{{- $certs := $c.otherCertsDirs -}}
{{- if kindIs "invalid" $certs -}}
{{- $certs = ternary (list "/etc/docker/certs.d") list (and $c.configure (eq $parent "/etc/containerd")) -}}
{{- end -}}
{{- $config := ternary $parent "" (and $c.configure (eq (base $parent) "containerd")) -}}
{{- if and $c.configure $c.configFile }}{{ $config = dir $c.configFile }}{{ end -}}
{{- dict "config" $config "certs" (ternary (without $certs $c.hostsDir) $certs $c.configure | uniq) | toJson -}}
{{- end -}}

{{/* Their mounts, that of hostsDir and that of the bypass file: (dict "root" $ "writable" BOOL) */}}
{{- define "waggle.containerdMounts" -}}
{{- $c := .root.Values.containerd -}}
{{- $dirs := include "waggle.containerdDirs" .root | fromJson -}}
{{- with $dirs.config }}
- { name: containerd-config, mountPath: {{ . }}, readOnly: true }
- { name: bypass, mountPath: /run/waggle-bypass{{ if not $.writable }}, readOnly: true{{ end }} }
{{- end }}
{{- if $c.configure }}
- { name: containerd-hosts, mountPath: {{ $c.hostsDir }}{{ if not .writable }}, readOnly: true{{ end }} }
{{- end }}
{{- range $index, $dir := $dirs.certs }}
- { name: certs-{{ $index }}, mountPath: {{ $dir }}, readOnly: true }
{{- end }}
{{- end -}}

{{/* Where `apply` tells waggled why containerd would not use it. Empty if containerd's configuration is not mounted. */}}
{{- define "waggle.bypassFile" -}}
{{- if (include "waggle.containerdDirs" . | fromJson).config }}/run/waggle-bypass/causes{{ end -}}
{{- end -}}

{{/* The words of `waggle containerd apply`, as a JSON list. */}}
{{- define "waggle.containerdApply" -}}
{{- $c := .Values.containerd -}}
{{- $words := list "waggle" "containerd" (printf "--hosts-dir=%s" $c.hostsDir) (printf "--mirror=http://127.0.0.1:%v" .Values.ports.mirror) -}}
{{- with (include "waggle.containerdDirs" . | fromJson).config }}{{ $words = append $words (printf "--config=%s/%s" . (base ($c.configFile | default "config.toml"))) }}{{ end -}}
{{- with $c.version }}{{ $words = append $words (printf "--containerd-version=%s" .) }}{{ end -}}
{{- $words = concat $words (list "apply" "--in-container") -}}
{{- if $c.pullOnly }}{{ $words = append $words "--pull-only" }}{{ else if $c.resolveTags }}{{ $words = append $words "--resolve-tags" }}{{ end -}}
{{- concat $words .Values.registries | toJson -}}
{{- end -}}

{{/* The chart's values with a role's laid over them: (dict "root" $ "role" NAME), "" for all other nodes.
A role's `preload` is added to the common one, unless it is empty. */}}
{{- define "waggle.roleValues" -}}
{{- $common := omit .root.Values "roles" | deepCopy -}}
{{- $own := get .root.Values.roles .role | default dict | deepCopy -}}
{{- if ($own.image).tag }}{{ $_ := unset $common.image "digest" }}{{ end -}}
{{- with $own.preload }}{{ $_ := set $own "preload" (concat ($common.preload | default list) . | uniq) }}{{ end -}}
{{- mustMergeOverwrite $common $own | toYaml -}}
{{- end -}}

{{- define "waggle.roleName" -}}
{{- include "waggle.fullname" .root }}{{ with .role }}-{{ . }}{{ end -}}
{{- end -}}

{{/* waggled's configuration: (dict "root" $ "values" VALUES-OF-THE-ROLE) */}}
{{- define "waggle.config" -}}
{{- $v := .values -}}
{{- $name := include "waggle.fullname" .root -}}
{{- $mirror := printf "127.0.0.1:%v" $v.ports.mirror -}}
{{- $config := dict
  "node" (dict "data_dir" (include "waggle.dataDir" .root))
  "cluster" (dict
    "name" $name
    "bind" (list (printf "[::]:%v" $v.ports.cluster))
    "join" (list (printf "dns:%s-peers.%s.svc:%v" $name .root.Release.Namespace $v.ports.cluster)))
  "mirror" (dict "bind" (list $mirror))
  "ops" (dict "bind" (list (printf "0.0.0.0:%v" $v.ports.ops)))
  "cache" (dict "max_bytes" .values.cache.maxBytes "min_free" .values.cache.minFree
    "containerd" (dict "content_store" $v.containerd.contentStore))
  "kubernetes" (dict "events" (ternary "auto" "off" $v.events)) -}}
{{- $keys := list -}}
{{- range $v.key.files }}{{ $keys = append $keys (printf "/etc/waggle/keys/%s" .) }}{{ end -}}
{{- $_ := set $config.cluster "key_files" $keys -}}
{{- with $v.hostNames }}{{ $_ := set $config.node "host_names" . }}{{ end -}}
{{- with $v.warmDirectories }}{{ $_ := set $config.cluster "warm_directories" . }}{{ end -}}
{{- if $v.registryCredentials.existingSecret -}}
{{- $_ := set $config "upstream" (dict "docker_config" "/etc/waggle/registry/.dockerconfigjson") -}}
{{- end -}}
{{- $certs := (include "waggle.containerdDirs" (dict "Values" $v) | fromJson).certs -}}
{{- with ternary (prepend $certs $v.containerd.hostsDir) $certs $v.containerd.configure -}}
{{- $_ := set $config "upstream" (set (get $config "upstream" | default dict) "certs_dirs" .) -}}
{{- end -}}
{{- if or $v.clientService.enabled (not $v.hostNetwork) -}}
{{- /* Whoever comes from outside the node's own loopback gets what the registry would give to him. */ -}}
{{- $_ := set $config.mirror "bind" (list (printf "0.0.0.0:%v" $v.ports.mirror)) -}}
{{- $_ := set $config.mirror "access" "challenge" -}}
{{- $_ := set $config.mirror "allow" (ternary $v.clientService.allow (list "0.0.0.0/0" "::/0") $v.hostNetwork) -}}
{{- end -}}
{{- if (($v.mirror).tls).existingSecret -}}
{{- if and (not $v.hostNetwork) (or $v.containerd.configure $v.overlaybd.enabled) -}}
{{- fail "mirror.tls needs hostNetwork: through a hostPort, the node's plain HTTP does not come from loopback and would be refused" -}}
{{- end -}}
{{- $_ := set $config.mirror "tls_cert" "/etc/waggle/mirror-tls/tls.crt" -}}
{{- $_ := set $config.mirror "tls_key" "/etc/waggle/mirror-tls/tls.key" -}}
{{- end -}}
{{- with include "waggle.huggingfaceConfig" .root | fromYaml }}{{ $_ := set $config "huggingface" . }}{{ end -}}
{{- with include "waggle.objectsConfig" .root | fromYaml }}{{ $_ := set $config "objects" . }}{{ end -}}
{{- $config = mustMergeOverwrite $config (deepCopy .values.config) -}}
{{- if $v.multiTenant -}}
{{- range $protocol := list "mirror" "huggingface" "objects" -}}
{{- $section := get $config $protocol | default dict -}}
{{- if ne ($section.access | default "challenge" | toString | lower) "challenge" -}}
{{- fail (printf "multiTenant needs access: challenge for every protocol; remove config.%s.access, also from the roles" $protocol) -}}
{{- end -}}
{{- range $v.extraEnv -}}
{{- if eq (toString .name) (printf "WAGGLE_%s_ACCESS" (upper $protocol)) -}}
{{- fail (printf "multiTenant sets %s.access; remove %s from extraEnv" $protocol .name) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $config $protocol (set $section "access" "challenge") -}}
{{- end -}}
{{- end -}}
{{- toYaml $config -}}
{{- end -}}

{{/* Keys that are set by variables, because an older image refuses an unknown key in its file. `config` and `extraEnv` win. */}}
{{- define "waggle.configEnv" -}}
{{- $v := .Values -}}
{{- $hasProviders := not (empty ($v.credentialProviders).config) -}}
{{- $pins := include "waggle.pins" . | fromYaml -}}
{{- $failover := include "waggle.failoverPorts" . | fromJsonArray -}}
{{- /* A pod that is led to another node's address may be masqueraded as its own node. */ -}}
{{- $masqueraded := ternary $failover list $v.hostNetwork -}}
{{- range $key, $value := dict
  "cache.disks" ((include "waggle.disks" $v.cache | fromJson).listed | join ",")
  "huggingface.allow_members" (has "huggingface" $masqueraded)
  "huggingface.xet_hosts" (include "waggle.xetHosts" .)
  "kubernetes.bypass_file" (include "waggle.bypassFile" .)
  "kubernetes.pin_quota" $pins.quota
  "kubernetes.pins" $pins.enabled
  "kubernetes.pins_wait" $pins.startupWait
  "kubernetes.preload" (include "waggle.preload" .)
  "kubernetes.startup_taint" $v.startupTaint
  "kubernetes.zone_label" (include "waggle.zoneLabel" .)
  "mirror.allow_members" (has "mirror" $masqueraded)
  "node.load_balanced" (not (empty $failover))
  "node.stop_timeout" (printf "%ds" ($v.terminationGracePeriodSeconds | default 30 | int))
  "upstream.credential_provider_config" (ternary "/etc/waggle/providers/config" "" $hasProviders)
  "upstream.credential_provider_dir" (ternary "/etc/waggle/providers/bin" "" $hasProviders) }}
{{- $name := print "WAGGLE_" (replace "." "_" $key | upper) }}
{{- $section := get ($v.config | default dict) (splitList "." $key | first) | default dict }}
{{- if and $value (not (hasKey $section (splitList "." $key | last))) (not (contains (quote $name) (toJson $v.extraEnv))) }}
{{- if eq $key "node.stop_timeout" }}
# Keep this equal to terminationGracePeriodSeconds{{ if $failover }}, less the sleep of preStop{{ end }}.
{{- end }}
- { name: {{ $name }}, value: {{ quote $value }} }
{{- end }}
{{- end }}
{{- end -}}
