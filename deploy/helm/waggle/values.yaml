# The values of the waggle chart. docs/guide/kubernetes.md walks through the usual changes.
# A comment that begins with `--` is also the value's description in README.md, which `./dev docs` generates.

# -- Replaces the chart's name in the names of its objects.
nameOverride: ""
# -- Replaces the whole name of the objects.
fullnameOverride: ""

image:
  # -- Where your nodes find the image that `./dev image` made. None is published yet.
  repository: localhost/waggle
  # -- Empty: the chart's `appVersion`.
  tag: ""
  # -- A digest such as `sha256:...` wins over the tag.
  digest: ""
  # -- The pull policy of waggle's own image.
  pullPolicy: IfNotPresent
# -- Secrets for waggle's own image, such as `[{ name: regcred }]`.
imagePullSecrets: []

key:
  # -- Your Secret with the cluster key. Whoever has that key is a member. Empty: the first install makes one, and upgrades keep it.
  existingSecret: ""
  # -- The names in that Secret. A rotation has two, of which the first encrypts.
  files: [cluster.key]

# -- [Separates tenants](docs/guide/access.md#on-kubernetes): every caller needs its own credential for private images,
# models and objects (`access: challenge`). Otherwise, all who reach a node's loopback share the cache and the nodes' credentials.
multiTenant: false

# -- Names under which a browser may reach a node, beside addresses, localhost and the node's own name.
hostNames: []

# -- [waggled's keys](docs/reference/configuration.md), merged over the chart's, such as `{ transfer: { max_upload: 100MB } }`.
config: {}

# -- The registries that containerd asks waggle for, such as `[mcr.microsoft.com, ghcr.io]`. Empty: all.
registries: []
containerd:
  # -- Write `hosts.toml` files when a pod starts, and take them out again when it ends.
  configure: true
  # -- containerd's `config_path`. On k3s it is `/var/lib/rancher/k3s/agent/etc/containerd/certs.d`.
  hostsDir: /etc/containerd/certs.d
  # -- containerd's configuration, which is checked. Its directory is mounted read-only. Empty: `containerd/config.toml` beside `hostsDir`.
  configFile: ""
  # -- More directories with certificates: the rest of `config_path`. They are mounted read-only, and created if missing.
  # `null` means `/etc/docker/certs.d` with the default `hostsDir`, and otherwise none.
  otherCertsDirs: null
  # -- Resolve tags also where `hosts.toml` names another mirror.
  resolveTags: false
  # -- If true, waggle never resolves tags.
  # (unset) pullOnly
  # -- containerd's version, such as `"1.7"`. Empty: inferred from `config.toml`.
  version: ""
  # -- containerd's content store, which is mounted read-only. Empty: not mounted.
  contentStore: /var/lib/containerd/io.containerd.content.v1.content

registryCredentials:
  # -- A `kubernetes.io/dockerconfigjson` Secret with credentials for upstream registries.
  existingSecret: ""

credentialProviders:
  # -- kubelet's `--image-credential-provider-config`. Its [providers](docs/guide/clouds.md#registry-logins) give `preload`
  # and `waggle warm` the node's registry logins.
  config: ""
  # -- kubelet's `--image-credential-provider-bin-dir`.
  binDir: ""

huggingface:
  service:
    # -- A Service that leads each pod to its node's Hugging Face mirror, at `HF_ENDPOINT=http://waggle-huggingface.waggle`.
    # A pod sends its own token for gated and private repositories. The mirror always listens on 127.0.0.1 too.
    enabled: false
    # -- The Service's port.
    port: 80
    # -- The CIDRs of those pods, such as `[10.244.0.0/16]`. Required with `hostNetwork`.
    allow: []
  token:
    # -- A Secret with the nodes' Hub token, for `preload`, `waggle warm` and clients on 127.0.0.1.
    existingSecret: ""
    # -- The token's key in that Secret. With the default, `HF_TOKEN` works too.
    key: token
  tls:
    # -- A `kubernetes.io/tls` Secret for the Hugging Face mirror. Pods then use https.
    existingSecret: ""

objects:
  service:
    # -- A Service that leads each pod to its node's [S3 API](docs/guide/objects.md), at `http://waggle-objects.waggle`.
    # A pod signs its requests with one of the access keys. The API always listens on 127.0.0.1 too.
    enabled: false
    # -- The Service's port.
    port: 80
    ingress:
      # -- An Ingress for that Service, for clients outside the cluster. It requires access keys.
      enabled: false
      # -- Its `ingressClassName`.
      className: ""
      # -- Its host name.
      host: ""
      # -- The Secret with its certificate.
      tlsSecret: ""
      # -- Its annotations.
      annotations: {}
  accessKeys:
    # -- A Secret with `ACCESS_KEY:SECRET` lines. Required with the Service.
    existingSecret: ""
    # -- The key of those lines in the Secret.
    key: access-keys
  tls:
    # -- A `kubernetes.io/tls` Secret for the S3 API. Pods then use https.
    existingSecret: ""
  # -- Host names for [virtual-hosted requests](docs/guide/s3-access.md#addressing). Each needs a wildcard in your DNS.
  domains: []
  # -- Copies of each object of a local bucket.
  replicas: 2
  # -- A multipart upload to a local bucket is aborted after this long without a new part, such as `36h`. Empty: `7d`.
  uploadExpiry: ""
  # -- Backed buckets, by the name that clients use, such as
  # `weights: { endpoint: "https://s3.eu-west-1.amazonaws.com", region: eu-west-1, existingSecret: s3-weights }`.
  # Each may have `provider`, `endpoint`, `bucket`, `region`, `revalidate`, `staleIfError`, `addressing`, `keepUploads`, `readOnly`,
  # `instanceRole` and `anonymous`. Its `existingSecret` holds a credentials file under `key`, by default `credentials`.
  # For workload identity, see `serviceAccount.annotations`.
  buckets: {}
  # -- [Rights](docs/reference/grants.md) by access key, such as `trainer: { read: ["data"], write: ["scratch/team-a/"] }`.
  # `write` includes `read`. A key that is not listed opens everything.
  grants: {}

pins:
  # -- The resource [`Pin`](docs/guide/pins.md), with which a team keeps a model or an image on the nodes that it selects.
  # It adds a ClusterRole to watch Pins and Nodes.
  enabled: false
  # -- Install the resource's definition. Set it to false if an administrator has applied `files/pin-crd.yaml`.
  installCRD: true
  # -- Allow a Pin's `spec.labelNodes`, for which each pod may patch its Node.
  labelNodes: true
  # -- What the Pins of one namespace may hold on a node: a size, or a share of the cache. Empty: 50%.
  quota: ""
  # -- How long `startupTaint` waits for a node's Pins and `preload`, such as `10m`. Empty: not at all.
  startupWait: ""

# -- Models or images that each node fetches when its pod starts, and pins while they are listed. An item is a name such as
# `hf:Qwen/Qwen3-8B`, or has `name`, `include` and `exclude`: `{ name: "hf:openai/gpt-oss-20b@main", exclude: ["original/*"] }`.
preload: []

# -- Directories of the node below which `waggle warm --to` and `--mount` may write. User 65532 needs write access to them.
warmDirectories: []

csi:
  # -- The CSI driver `csi.waggle.dev`, with which pods [mount models](docs/guide/pod-volumes.md) by name.
  # It is a privileged container beside waggled, and needs `cache.type: hostPath`.
  enabled: false
  # -- kubelet's directory. MicroK8s has `/var/snap/microk8s/common/var/lib/kubelet`, and k0s `/var/lib/k0s/kubelet`.
  kubeletDir: /var/lib/kubelet

cache:
  # -- `hostPath`, `claim` or `emptyDir`. The last two end with the pod, and so cannot keep local buckets.
  type: hostPath
  # -- The directory on the node.
  hostPath: /var/lib/waggle
  # -- A directory for content on each of the node's [disks](docs/guide/kubernetes-nodes.md#local-disks), such as
  # `[/mnt/nvme0/waggle, /mnt/nvme1/waggle]`. Identity and pins stay in `cache.hostPath`. To keep content there too,
  # add its subdirectory `data`.
  disks: []
  # -- The cache's quota: a size, or a share of the file system. With `cache.disks`, it is for their sum.
  maxBytes: 20%
  # -- The space to leave free on each disk, in the same forms.
  minFree: 20%
  claim:
    # -- The size of the volume of type `claim`.
    size: 100Gi
    # -- Its storage class.
    storageClassName: ""
    # -- Its access modes.
    accessModes: [ReadWriteOnce]

# -- A DaemonSet for each role, such as `store: { cache: { hostPath: /mnt/nvme/waggle, maxBytes: 80% } }` for the nodes with the label
# `waggle/role=store`. A role may have its own `cache`, `config`, `resources`, `nodeSelector`, `preload`, `containerd`,
# `credentialProviders`, `image`, `extraVolumes` and `extraVolumeMounts`. Its `preload` is added to the common one; `[]` gives it none.
roles: {}
# -- The node label that names the role.
roleLabel: waggle/role

# -- If false, the pods are on the pod network, and the mirror is a `hostPort` on 127.0.0.1.
hostNetwork: true
ports:
  # -- The registry mirror.
  mirror: 30000
  # -- The Hugging Face mirror.
  huggingface: 30002
  # -- Health, metrics and the web page.
  ops: 30004
  # -- The S3 API.
  objects: 30006
  # -- Traffic between nodes, by TCP and UDP.
  cluster: 7947

# -- As in a pod. The default tolerates every taint.
tolerations: [{ operator: Exists }]
# -- As in a pod.
nodeSelector: { kubernetes.io/os: linux }
# -- As in a pod. Fargate and virtual-kubelet nodes are always excluded.
affinity: {}
# -- The key of a [taint](docs/guide/kubernetes-nodes.md#new-nodes) that each pod removes from its Node once it is ready.
# It allows the pods to patch Nodes.
startupTaint: ""
# -- As in a pod.
priorityClassName: system-node-critical
# -- A ResourceQuota for a `system-` class, without which GKE creates no pod.
priorityQuota: true
resources:
  # -- The requests of waggled's container.
  requests: { cpu: 100m, memory: 256Mi }
  # -- Its limits. The memory includes the page cache: add a model's size, and its first load needs no disk.
  limits: { memory: 1Gi }
  # -- Its resource claims.
  # (unset) claims
updateStrategy:
  # -- How many pods are replaced at a time.
  maxUnavailable: 10%
# -- How long running downloads may delay the end of a pod. An idle pod ends at once.
terminationGracePeriodSeconds: 300
# -- While a node's pod is not ready, the Services [lead its clients to other nodes](docs/guide/rollouts.md), and `allow`
# also admits the nodes' addresses. If false, they lead to a client's own node only. `null` means true from Kubernetes 1.34.
preferSameNode: null
# -- The CSI driver and containerd's set-up stay until waggled has exited. `null` means true from Kubernetes 1.29;
# every kubelet needs that version too.
nativeSidecars: null
# -- Added to the pods' annotations.
podAnnotations: {}
# -- Added to the pods' labels.
podLabels: {}
# -- Merged over the chart's. Where SELinux enforces, set `{ seLinuxOptions: { type: spc_t } }`.
podSecurityContext: {}
# -- Further variables, such as `[{ name: HTTPS_PROXY, value: "http://proxy:3128" }]`.
extraEnv: []
# -- Added to the pods' volumes.
extraVolumes: []
# -- Added to the mounts of waggled's container.
extraVolumeMounts: []

serviceAccount:
  # -- Create the pods' account.
  create: true
  # -- The account's name.
  name: ""
  # -- Its annotations. For web identity on EKS: `{ eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/waggle" }`.
  annotations: {}
rbac:
  # -- A Role for Events and EndpointSlices in the namespace.
  create: true
  # -- Also a ClusterRole to `get` Nodes, unless `zoneLabel` is empty.
  readNodes: true
  # -- The OpenShift SCC that the pods may use.
  securityContextConstraints: ""
# -- The Node's label that gives its [zone](docs/guide/kubernetes-nodes.md#zones), unless `config` sets `node.zone`. Empty: none.
zoneLabel: topology.kubernetes.io/zone
# -- Report `P2PConnected` and other events on the pods.
events: true

mirror:
  tls:
    # -- A `kubernetes.io/tls` Secret for the registry mirror. Callers off loopback must then use https, and so must an Ingress
    # towards its backend. It needs `hostNetwork` if the nodes' runtimes use the mirror.
    existingSecret: ""

clientService:
  # -- A Service that offers the registry mirror to clients that are not nodes. The registry must then authorize each of them
  # (`mirror.access: challenge`).
  enabled: false
  # -- `ClusterIP`, with which a pod reaches the waggled of its own node, `NodePort` or `LoadBalancer`.
  type: ClusterIP
  # -- The Service's port.
  port: 80
  # -- The CIDRs of those clients, such as `[10.244.0.0/16]`. Required.
  allow: []
  # -- As in a Service.
  loadBalancerSourceRanges: []
  # -- The Service's annotations.
  annotations: {}
  ingress:
    # -- An Ingress for that Service.
    enabled: false
    # -- Its `ingressClassName`.
    className: ""
    # -- Its host name.
    host: ""
    # -- The Secret with its certificate.
    tlsSecret: ""
    # -- Its annotations.
    annotations: {}

networkPolicy:
  # -- A NetworkPolicy for the pods. It needs `hostNetwork: false`.
  enabled: false
  # -- The peers, as in a NetworkPolicy, that may use the mirrors beside the nodes themselves.
  clients: []
  # -- The peers that may read metrics. Empty: all.
  monitoring: []

metrics:
  # -- Let Azure Monitor's managed Prometheus scrape the pods.
  aksAutoDiscovery: false
monitoring:
  # -- A PodMonitor for the Prometheus operator.
  enabled: false
  # -- The time between scrapes.
  interval: 30s
  # -- Labels of the PodMonitor and the PrometheusRule, such as `{ release: prometheus }`.
  labels: {}
  alerts:
    # -- A PrometheusRule with the [alerts](docs/reference/alerts.md).
    enabled: false
  dashboard:
    # -- A ConfigMap with the [dashboard](docs/guide/monitoring.md#dashboard), for Grafana's sidecar.
    enabled: false
    # -- The namespace in which the sidecar looks. Empty: the release's.
    namespace: ""
    # -- The labels of that ConfigMap.
    labels: { grafana_dashboard: "1" }
    # -- Its annotations, such as `{ grafana_folder: Infrastructure }`.
    annotations: {}

overlaybd:
  # -- Let overlaybd on the nodes read through waggle. Its services are restarted when you turn this on or off,
  # which running streams notice.
  enabled: false
  # -- The directory of overlaybd's configuration.
  configDir: /etc/overlaybd
  # -- The nodes that have overlaybd.
  nodeSelector: { kubernetes.io/os: linux }
  # -- Restart its services from a privileged container. If false, restart them yourself.
  restart: true
  # -- The services to restart.
  services: [overlaybd-tcmu, overlaybd-snapshotter]

# -- Instead of running waggled, delete each node's cache and mirror entries. Use it before `helm uninstall` to leave nothing behind.
# A node that may hold objects of local buckets keeps its data directory, unless it was
# [drained](docs/guide/remove-node.md).
cleanUp: false
# -- With `cleanUp`, delete those directories too, and with them the local buckets.
cleanUpObjects: false

bench:
  # -- Read an image from its registry and through waggle, on some nodes at once, and print both speeds.
  enabled: false
  # -- The image, such as `docker.io/library/nginx:latest`.
  image: ""
  # -- `pull`, `random` or `scan`.
  verb: pull
  # -- How many nodes read at once.
  nodes: 3
  # -- More arguments of `waggle bench`, such as `[--endpoint=http://registry.example:5000]`.
  args: []

# -- For a parent chart. This chart does not use it.
# (unset) global
# -- For a parent chart's `condition`. This chart does not use it.
# (unset) enabled
