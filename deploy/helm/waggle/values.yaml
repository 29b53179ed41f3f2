# Values of the waggle chart. Each works as it stands; docs/guide/kubernetes.md walks through the usual changes.

nameOverride: ""
fullnameOverride: ""

image:
  repository: localhost/waggle   # where your nodes find the image that `./dev image` made; none is published yet
  tag: ""                        # "" = the chart's appVersion
  digest: ""                     # "sha256:..." wins over the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []             # [{ name: regcred }], for waggle's own image

# The cluster key: who has it is a member.
key:
  existingSecret: ""             # a Secret of yours with the files below; "" = made at the first install, kept over upgrades
  files: [cluster.key]           # names in the Secret; the first seals, all open (two while the key changes)

# true: every caller needs a credential of its own for private images, models and objects (`access: challenge`).
# false: pods and users that reach a node's loopback share the cache and the nodes' credentials.
multiTenant: false

# Names under which a browser may reach a node, beside addresses, localhost and the node's own name.
hostNames: []

# Keys of deploy/waggle.yaml, laid over what the chart sets. For example:
#   upstream: { registries: { "registry.example:5000": { endpoint: "https://registry.example:5000" } } }
#   transfer: { max_upload: 100MB }
config: {}

# Registries that containerd asks waggle for, like [mcr.microsoft.com, ghcr.io]; [] = every registry.
registries: []
containerd:
  configure: true                # write hosts.toml files when a pod starts, take them out again when it ends
  hostsDir: /etc/containerd/certs.d   # `config_path` of containerd's configuration (k3s: /var/lib/rancher/k3s/agent/etc/containerd/certs.d)
  configFile: ""                 # containerd's configuration, which is checked; "" = config.toml beside hostsDir
  # More directories with certificates, mounted read-only and created if missing: the rest of `config_path`.
  # null = [/etc/docker/certs.d] with the default hostsDir, else none.
  otherCertsDirs: null
  resolveTags: false             # true: waggle resolves tags also where hosts.toml names another mirror (docs/guide/runtimes.md)
  version: ""                    # containerd's, as "1.7"; "" = judged by its config.toml
  contentStore: /var/lib/containerd/io.containerd.content.v1.content   # mounted read-only; "" = not mounted

# Credentials for upstream registries: a Secret of type kubernetes.io/dockerconfigjson.
registryCredentials:
  existingSecret: ""

# kubelet's credential providers give `preload` and `waggle warm` the node's registry logins. The paths are those of
# kubelet's --image-credential-provider-config and --image-credential-provider-bin-dir.
credentialProviders: { config: "", binDir: "" }

# The Hugging Face mirror always listens on 127.0.0.1. With the Service, a pod reaches the mirror of its own node at
# HF_ENDPOINT=http://waggle-huggingface.waggle, and sends its own token for gated and private repositories.
huggingface:
  service:
    enabled: false
    port: 80
    allow: []                    # CIDRs of the pods, needed with hostNetwork: [10.244.0.0/16]
  token:                         # the nodes' token, for `preload`, `waggle warm` and clients on 127.0.0.1
    existingSecret: ""
    key: token                   # with this default, the key HF_TOKEN works too
  tls:
    existingSecret: ""           # of type kubernetes.io/tls; pods then use https

# The S3 API always listens on 127.0.0.1. With the Service, a pod reaches that of its own node at
# http://waggle-objects.waggle, and signs its requests with one of the access keys.
objects:
  service:
    enabled: false
    port: 80
    ingress: { enabled: false, className: "", host: "", tlsSecret: "", annotations: {} }   # for clients outside the cluster
  accessKeys:                    # a Secret with ACCESS_KEY:SECRET lines; the Service needs it
    existingSecret: ""
    key: access-keys
  tls:
    existingSecret: ""           # of type kubernetes.io/tls; pods then use https
  domains: []                    # BUCKET.<domain> names a bucket; needs a wildcard in your DNS
  replicas: 2                    # copies of each object of a local bucket
  uploadExpiry: ""               # a multipart upload without a new part for this long is aborted, as 36h; "" = 7d
  # Backed buckets, by the name that clients use. Of each: provider (s3, gcs or azure), endpoint, bucket, region, revalidate,
  # staleIfError, addressing, keepUploads, readOnly, instanceRole, anonymous, and existingSecret with a credentials file under `key`
  # (credentials). For workload identity, see serviceAccount.
  #   weights: { endpoint: "https://s3.eu-west-1.amazonaws.com", region: eu-west-1, existingSecret: s3-weights }
  buckets: {}
  # Rights by access key; a key that is not listed opens everything. `write` does not include `read`.
  #   trainer: { read: ["data"], write: ["scratch/team-a/"] }
  grants: {}

# The resource Pin, with which a team keeps a model or an image on the nodes that it selects: docs/guide/pins.md.
pins:
  enabled: false
  installCRD: true               # false: an administrator has applied files/pin-crd.yaml
  labelNodes: true               # allows `spec.labelNodes`, for which each pod may patch its Node
  quota: ""                      # what the Pins of one namespace may hold on a node: a size, or a share of the cache; "" = 50%
  startupWait: ""                # how long startupTaint waits for a node's Pins and `preload`, as 10m; "" = not at all

# Models or images that each node fetches when its pod starts, and pins while they are listed. For example:
#   - hf:Qwen/Qwen3-8B
#   - { name: "hf:openai/gpt-oss-20b@main", exclude: ["original/*", "metal/*"] }
preload: []

# Directories of the node below which `waggle warm --to` and `--mount` may write. User 65532 needs write access to them.
warmDirectories: []

# The CSI driver csi.waggle.dev, with which a pod mounts a model by its name. It is a privileged container beside waggled, and
# needs a cache of type hostPath.
csi:
  enabled: false
  kubeletDir: /var/lib/kubelet   # MicroK8s: /var/snap/microk8s/common/var/lib/kubelet; k0s: /var/lib/k0s/kubelet

cache:
  type: hostPath                 # hostPath | claim | emptyDir; the last two end with their pod
  hostPath: /var/lib/waggle
  # Where content lies, if not in hostPath: a directory in each disk's mount point, such as [/mnt/nvme0/waggle, /mnt/nvme1/waggle].
  # Identity and pins stay in hostPath. To keep content there too, add its subdirectory `data`.
  disks: []
  maxBytes: 20%                  # a size, or a share of the file system; with disks, of their sum
  minFree: 20%                   # on each disk
  claim: { size: 100Gi, storageClassName: "", accessModes: [ReadWriteOnce] }

# Nodes with a label get settings of their own: a DaemonSet per role. For example, with `kubectl label node N waggle/role=store`:
#   store: { cache: { hostPath: /mnt/nvme/waggle, maxBytes: 80%, minFree: 5% } }
#   cache-only: { cache: { maxBytes: 10GiB } }
# Of each role: cache, config, resources, nodeSelector, preload, containerd, credentialProviders, image, extraVolumes,
# extraVolumeMounts. A role's preload is added to the common one; `preload: []` gives the role none.
roles: {}
roleLabel: waggle/role

hostNetwork: true                # false: pods on the pod network; the mirror is published to its node alone (hostPort on 127.0.0.1)
ports: { mirror: 30000, huggingface: 30002, ops: 30004, objects: 30006, cluster: 7947 }

tolerations: [{ operator: Exists }]
nodeSelector: { kubernetes.io/os: linux }
affinity: {}                     # Fargate and virtual-kubelet nodes are always excluded
startupTaint: ""                 # the key of a taint that each pod removes from its Node once it is ready; allows patching Nodes
priorityClassName: system-node-critical
priorityQuota: true              # a ResourceQuota for a system- class, without which GKE creates no pod
resources:
  requests: { cpu: 100m, memory: 256Mi }
  limits: { memory: 1Gi }        # includes the page cache: add a model's size, and its first load needs no disk
updateStrategy: { maxUnavailable: 10% }
terminationGracePeriodSeconds: 300   # running downloads may use it; an idle pod ends at once
# While a node's pod is not ready, the Services lead its clients to other nodes, and `allow` also admits the nodes' addresses.
# false: to their own node only. null = true from Kubernetes 1.34.
preferSameNode: null
# The CSI driver and containerd's set-up stay until waggled has exited. null = true from Kubernetes 1.29; every kubelet needs that too.
nativeSidecars: null
podAnnotations: {}
podLabels: {}
podSecurityContext: {}           # laid over the chart's; where SELinux enforces: { seLinuxOptions: { type: spc_t } }
extraEnv: []                     # as [{ name: HTTPS_PROXY, value: "http://proxy:3128" }]
extraVolumes: []
extraVolumeMounts: []            # of the container waggled

# For web identity on EKS: annotations: { eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/waggle" }
serviceAccount: { create: true, name: "", annotations: {} }
rbac:
  create: true                   # Events and EndpointSlices of this namespace
  readNodes: true                # also a ClusterRole to get Nodes, for zoneLabel
  securityContextConstraints: "" # OpenShift: the SCC that the pods may use
zoneLabel: topology.kubernetes.io/zone   # the Node's label that gives node.zone unless config sets it; "" = none
events: true                     # P2PConnected and others on the pods

mirror:
  tls: { existingSecret: "" }    # a kubernetes.io/tls Secret; callers off loopback must then use https. Needs hostNetwork

# The mirror for clients that are not on the nodes themselves. Each answer then needs the registry's leave for that very
# client (mirror.access: challenge).
clientService:
  enabled: false
  type: ClusterIP                # ClusterIP: a pod reaches the waggled of its own node | NodePort | LoadBalancer
  port: 80
  allow: []                      # CIDRs of those clients, needed: [10.244.0.0/16]
  loadBalancerSourceRanges: []
  annotations: {}
  ingress: { enabled: false, className: "", host: "", tlsSecret: "", annotations: {} }

networkPolicy:                   # only with hostNetwork: false, where policies hold
  enabled: false
  clients: []                    # peers as in a NetworkPolicy that may use the mirror, beside the nodes themselves
  monitoring: []                 # and that may read metrics; [] = everybody

metrics:
  aksAutoDiscovery: false        # for Azure Monitor's managed Prometheus
monitoring:
  enabled: false                 # a PodMonitor for the Prometheus operator
  interval: 30s
  labels: {}                     # for the PodMonitor and the PrometheusRule, such as { release: prometheus }
  alerts:
    enabled: false               # a PrometheusRule with files/prometheus-alerts.yaml
  dashboard:
    enabled: false               # a ConfigMap with files/grafana-dashboard.json, for Grafana's dashboard sidecar
    namespace: ""                # where the sidecar looks; "" = the release's namespace
    labels: { grafana_dashboard: "1" }
    annotations: {}              # such as { grafana_folder: Infrastructure }

# Artifact streaming: let overlaybd on the nodes read through waggle. Its services are restarted, once now and once when
# this is switched off, which running streams notice.
overlaybd:
  enabled: false
  configDir: /etc/overlaybd
  nodeSelector: { kubernetes.io/os: linux }   # nodes that have it
  restart: true                  # needs the right to enter the node's namespaces (privileged); false: restart them yourself
  services: [overlaybd-tcmu, overlaybd-snapshotter]

# Instead of waggled each node runs what removes its cache and its entries in containerd's configuration: the step before
# `helm uninstall` for those who want no trace of it left.
cleanUp: false
# With cleanUp, a node that may hold objects of local buckets keeps its data directory, unless it was drained or this is true.
cleanUpObjects: false

# Reads an image from its registry and through waggle, on some nodes at once, and prints both speeds.
bench:
  enabled: false
  image: ""                      # docker.io/library/nginx:latest
  verb: pull                     # pull | random | scan
  nodes: 3
  args: []                       # of `waggle bench`, as [--endpoint=http://registry.example:5000]
