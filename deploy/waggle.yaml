# waggled's configuration keys with their defaults. Copy only the keys that you change.
#
#   waggled --config /etc/waggle/waggle.yaml --check     validates: exit 0, or 2 with file:line and key
#
# Each key is also an environment variable: cluster.bind is WAGGLE_CLUSTER_BIND, upstream.connect_timeout is
# WAGGLE_UPSTREAM_CONNECT_TIMEOUT. Values are YAML flow values ('["a", "b"]', '{ x: 1 }'); lists of plain values may be
# comma-separated. A variable overrides the file. An unknown key is an error, an unknown variable a warning.
#
# Sizes: 64MiB, 10Gi (1024), 2GB (1000), plain bytes. Durations: 250ms, 1m30s, 7d. A single value is accepted for a list.

node:
  name: ""                      # shown in member and holder lists; "" = the host name; at most 64 bytes
  data_dir: /var/lib/waggle     # node identity and cache; one daemon per directory (locked)
  zone: ""                      # rack or zone; downloads stay inside it where they can
  stop_timeout: 0s              # the time between SIGTERM and SIGKILL, which running downloads may use; 0s = unknown
  load_balanced: false          # a TCP load balancer may lead each connection of a remote client to another node
  host_names: []                # further names under which a browser may reach this node's ports

cluster:
  name: waggle                  # 1-64 characters; nodes with different names form different clusters, even with the same key
  key_files: [/etc/waggle/cluster.key]   # 1 or 2 files from `waggle keygen FILE`; the first key encrypts, both are accepted
  bind: ["[::]:7947"]           # UDP (gossip) and TCP (transfer) on one port: address:port, if:NAME:port or CIDR:port
  advertise: []                 # up to 4 address:port for other nodes to use; [] = the bound address, or for a wildcard
                                # the address that routes to the first seed address, else that of the default route
  join: []                      # seed addresses: "10.0.0.1:7947", "dns:peers.example:7947" (resolved again every 30 s),
                                # "multicast:239.255.79.47:7947", "k8s:NAMESPACE/SERVICE"
  broadcast: auto               # auto | relay | unicast | multicast
  packet_bytes: 1400            # largest UDP packet with IP and UDP headers, 576..1400; below 1280 counts as 1280

transfer:
  max_upload: 0                 # bytes per second to peers, 0 = no limit
  max_download: 0               # bytes per second from peers and upstream, 0 = no limit
  link_rate: 0                  # bytes per second of this node's link, 0 = measured with a short test
  threads: 0                    # workers for hashing and disk, at most 256; 0 = one per usable CPU, 2 to 32
  max_memory: 0                 # for the buffers of transfers, at least 384MiB; 0 = 96MiB per worker, within a quarter of the memory
  connections_per_peer: 8       # the most TCP connections to one node, up to 32; more than one only while that is faster
  cross_zone: once              # once: content enters each zone one time | origin: each zone takes its own copy from the origin
  relay: true                   # pass bytes on while they arrive; false: only verified chunks, and send no multicast
  mesh_members: 64              # up to this cluster size, every pair of nodes keeps a session open; 0: connect on demand
  multicast: ""                 # group:port, such as 239.255.79.48:7948, to send new chunks once to all nodes; needs a multicast switch
  dscp: 0                       # DSCP value of transfer packets
  early_bytes: members          # members | own: before a blob is verified, clients get only bytes that this node fetched from upstream

upstream:
  allow: ["*"]                  # globs of hosts that clients may name in ns= and /blobs/, and that redirects may lead to
  allow_local: []               # host[:port] globs that may resolve to loopback, link-local, multicast or metadata addresses
  in_flight_per_host: 64        # most requests that the whole cluster has open at one registry host, 1 to 4096; the same on all nodes
  connect_timeout: 3s           # for each of DNS, TCP, proxy and TLS
  idle_timeout: 10s             # for the response headers, then between two reads; a multiple of it for clients without a fallback
  docker_config: ""             # a docker config.json with credentials; read again whenever a registry refuses one
  credential_provider_config: ""   # kubelet's --image-credential-provider-config; its providers are asked last
  credential_provider_dir: ""   # kubelet's --image-credential-provider-bin-dir
  certs_dirs: [/etc/containerd/certs.d, /etc/docker/certs.d, /etc/containers/certs.d]   # runtimes' CAs and client certificates, by registry
  registries: {}                # settings by registry name; these endpoints are always allowed. For example:
  #  docker.io: { endpoint: "https://registry-1.docker.io", username: me, password_file: /etc/waggle/hub.pass }
  #  "registry.local:5000": { endpoint: "http://10.0.0.9:5000" }
  #  quay.io: { endpoint: "https://harbor.example/v2/quay-proxy" }   # a path that contains v2 is the API root; otherwise /v2 is appended
  #  private.example: { ca_file: /etc/waggle/ca.pem, insecure: false }

mirror:
  bind: ["127.0.0.1:30000"]     # the OCI registry API, and /blobs for overlaybd, for this node's clients
  allow: []                     # client CIDRs, in addition to loopback and the node's own addresses
  allow_members: false          # also admit the addresses of the cluster's members
  on_miss: fetch                # fetch: the cluster pulls it once | not_found: answer 404, so that the client falls back to the registry
  access: open                  # open | challenge: the registry must authorize each caller
  default_registry: docker.io   # for requests without ns=
  tags: upstream                # upstream: ask the registry every time | peers: prefer the cluster's last answer | off: answer 404
  first_byte: 8s                # the longest a client waits for its first byte, and for any later one
  prefetch: { chunk: 1MiB, workers: 50 }   # read-ahead of /blobs (overlaybd)
  lazy_reads: peers             # peers | upstream: source of /blobs ranges before the blob is verified
  signature_parameters: []      # NAME or HOST_GLOB:NAME: query parameters of /blobs URLs that only authorize, and never select content
  tls_cert: ""                  # PEM; with tls_key, callers off loopback must use https
  tls_key: ""

huggingface:
  bind: ["127.0.0.1:30002"]     # for clients with HF_ENDPOINT=http://127.0.0.1:30002
  allow: []                     # client CIDRs, in addition to loopback and the node's own addresses
  allow_members: false          # also admit the addresses of the cluster's members
  endpoint: https://huggingface.co
  token_file: ""                # the node's token; it is sent with reads only
  tls_cert: ""                  # PEM; with tls_key, callers from other machines must use https
  tls_key: ""
  access: open                  # open: loopback callers without a token use the node's | challenge: every caller needs its own
  revalidate: 5s                # how long the cluster caches the commit of a branch or tag
  xet: true                     # serve the xet protocol to clients that gain by it
  xet_hosts: []                 # also offer it at these values of the Host header, such as a name with https or another port

objects:
  bind: ["127.0.0.1:30006"]     # the S3 API; [] turns it off
  access: open                  # open: loopback callers need no key | challenge: every caller signs
  access_keys_file: ""          # the keys that callers sign with, ACCESS:SECRET on each line
  domains: []                   # host names of this API; BUCKET.<domain> names a bucket, as BUCKET.localhost does
  tls_cert: ""                  # PEM; with tls_key, callers from other machines must use https
  tls_key: ""
  replicas: 2                   # copies of each object of a local bucket
  repair_after: 10s             # how long a node may be down before its copies are replaced
  upload_expiry: 7d             # a multipart upload without a new part for this long is aborted
  buckets: {}                   # backed buckets, by the name that clients use
  # buckets:
  #   weights:
  #     provider: s3            # or gcs, which needs no endpoint, or azure
  #     endpoint: https://s3.us-east-1.amazonaws.com
  #     bucket: ""              # at the store; "": the same name
  #     region: us-east-1
  #     credentials_file: ""    # "": the AWS_* variables, or unsigned requests
  #     instance_role: false    # true: the container's or the instance's role may be used
  #     anonymous: false        # true: no credentials are sent, for a public bucket
  #     read_only: false        # true: every write gets 403
  #     revalidate: 1s          # how late a write past waggle may be seen; 0 = always check, never = there are none
  #     stale_if_error: 0s      # how much longer cached objects are served while the store fails
  #     keep_uploads: true      # false: an upload is cached only when it is read
  #     addressing: auto        # auto | path | virtual: whether the bucket goes into the store's host name
  grants: {}                    # rights by access key; a key that is not listed opens everything
  # grants:
  #   trainer:                  # BUCKET or BUCKET/PREFIX; write includes read
  #     read: ["data", "weights/llama/"]
  #     write: ["scratch/team-a/"]

ops:
  bind: ["0.0.0.0:30004"]       # health and metrics for everyone, the API for loopback
  expose: health                # health | all: also the read-only API and the web page for everyone who reaches ops.bind
  socket: /run/waggle/waggle.sock   # the full API, including calls that change state; mode 0660; "" = none
  user_socket: ""               # for every local user, such as /run/waggle/user.sock; "" = none

cache:
  disks: []                     # directories for content, one on each disk; none: node.data_dir
  max_bytes: 20%                # cache quota: a size, or a share of the file systems
  max_user_bytes: 25%           # what one user's mounts and publications may hold: a size, or a share of the quota
  min_free: 20%                 # space to leave free on each disk, even if other programs fill it
  # Serve containerd's blobs to the cluster, and drop waggle's copy of them after `own_copy`; content_store "" = off.
  containerd: { content_store: /var/lib/containerd/io.containerd.content.v1.content, own_copy: 10m }
  scrub: 7d                     # period in which every blob is reread and verified; 0 = never

kubernetes:                     # events on waggled's pod; empty names are taken from the service account's token
  events: auto                  # auto | on | off
  namespace: ""
  pod: ""
  node: ""
  startup_taint: ""             # the key of a taint that is removed from the Node once waggled is ready
  bypass_file: ""               # the file of `waggle containerd apply --bypass-file`
  pins: false                   # follow the resource Pin
  pin_quota: 50%                # what the Pins of one namespace may hold: a size, or a share of the cache's quota
  pins_wait: 0                  # how long after the start startup_taint waits for this node's Pins and preload
  preload: ""                   # a JSON list of what is fetched at each start and kept pinned: '["hf:Qwen/Qwen3-8B"]'
  zone_label: ""                # the Node's label that fills an empty node.zone, such as topology.kubernetes.io/zone

log:
  level: info                   # trace | debug | info | warn | error | critical | off; a reload applies it
  modules: {}                   # level by module, such as { gossip: debug, cache: warn }: node, config, gossip, transfer,
                                # upstream, mirror, huggingface, objects, cache, commands, kubernetes
  format: text                  # text | json, to standard error
