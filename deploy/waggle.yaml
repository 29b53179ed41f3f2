# The keys of waggled's configuration with their defaults. Copy what you change; the rest may stay away.
#
#   waggled --config /etc/waggle/waggle.yaml --check     validates: exit 0, or 2 with file:line and key
#
# Each key is also an environment variable: cluster.bind is WAGGLE_CLUSTER_BIND, upstream.connect_timeout is
# WAGGLE_UPSTREAM_CONNECT_TIMEOUT. Values are YAML flow values ('["a", "b"]', '{ x: 1 }'); lists of plain values may be
# comma-separated. A variable wins over the file. An unknown key is an error, an unknown variable a warning.
#
# Sizes: 64MiB, 10Gi (1024), 2GB (1000), plain bytes. Durations: 250ms, 1m30s, 7d. A plain value may stand where a list does.

node:
  name: ""                      # shown in lists and holders; "" = the host name; at most 64 bytes
  data_dir: /var/lib/waggle     # identity, incarnation, the cache; one daemon per directory (locked)
  zone: ""                      # rack or zone: most bytes stay within it

cluster:
  name: waggle                  # 1-64 characters; another name is another cluster, even with the same key
  key_files: [/etc/waggle/cluster.key]   # 1 or 2 files of base64, 32 bytes (`waggle keygen FILE`); the first seals, all open
  bind: ["[::]:7947"]           # UDP (gossip) and TCP (transfer) on one port: address:port, if:NAME:port or CIDR:port
  advertise: []                 # address:port others shall use, at most 4; [] = bind if specific, else the address towards
                                # the first hint, else towards the default route
  join: []                      # hints: "10.0.0.1:7947", "dns:peers.example:7947" (resolved again every 30 s),
                                # "multicast:239.255.79.47:7947", "k8s:NAMESPACE/SERVICE"
  broadcast: auto               # auto | relay | unicast | multicast
  packet_bytes: 1400            # largest UDP packet with IP and UDP headers, 576..1400; below 1280 counts as 1280

transfer:
  max_upload: 0                 # bytes per second to peers, 0 = no limit
  max_download: 0               # bytes per second from peers, 0 = no limit
  threads: 0                    # workers for hashing and disk, at most 256; 0 = one per usable CPU, 2 to 16
  relay: true                   # pass on chunks while they arrive from upstream; false: whole proven chunks, on request
  mesh_members: 64              # in a cluster of up to so many, all keep a session with each other; 0: dial when needed
  multicast: ""                 # group:port, as 239.255.79.48:7948: fresh chunks leave once for all nodes; their switch must carry it
  dscp: 0                       # traffic class of transfer packets

upstream:
  allow: ["*"]                  # globs of hosts that clients may name in ns= and /blobs/, and that redirects may lead to
  allow_local: []               # host[:port] globs for which loopback, link-local, multicast and metadata addresses are not refused
  in_flight_per_host: 64        # requests that the whole cluster has open at one registry host, 1 to 4096; the same on all nodes
  connect_timeout: 3s           # each of: DNS, TCP, proxy, TLS
  idle_timeout: 10s             # until the response head, then between two reads
  docker_config: ""             # a docker config.json with credentials; read again whenever a registry refuses one
  certs_dirs: [/etc/containerd/certs.d, /etc/docker/certs.d, /etc/containers/certs.d]   # runtimes' CAs and client certificates, by registry
  registries: {}                # by the name in ns=; these endpoints are always allowed. For example:
  #  docker.io: { endpoint: "https://registry-1.docker.io", username: me, password_file: /etc/waggle/hub.pass }
  #  "registry.local:5000": { endpoint: "http://10.0.0.9:5000" }
  #  quay.io: { endpoint: "https://harbor.example/v2/quay-proxy" }   # a path with v2 is the API root; to any other /v2 is added
  #  private.example: { ca_file: /etc/waggle/ca.pem, insecure: false }

mirror:
  bind: ["127.0.0.1:30000"]     # the OCI registry API, and /blobs for overlaybd, for this node's clients
  allow: []                     # CIDRs that may ask, beside loopback and the node's own addresses
  on_miss: fetch                # fetch: the cluster pulls it once | not_found: 404 at once, the client goes upstream itself
  access: open                  # open | challenge: the registry is asked whether the caller may have it
  default_registry: docker.io   # for requests without ns=
  tags: upstream                # upstream: HEAD each time | peers: the cluster's names first | off: 404
  first_byte: 8s                # the longest a reader waits for its first byte, and for any later one
  prefetch: { chunk: 1MiB, workers: 50 }   # read-ahead of /blobs (overlaybd)
  lazy_reads: peers             # peers | upstream: where ranges of a blob that is not proven yet may come from (/blobs)

huggingface:
  bind: ["127.0.0.1:30002"]     # for clients with HF_ENDPOINT=http://127.0.0.1:30002
  allow: []                     # CIDRs that may ask, beside loopback and the node's own addresses
  endpoint: https://huggingface.co
  token_file: ""                # the node's token
  access: open                  # open: loopback callers without a token use the node's | challenge: never
  revalidate: 5s                # how long the cluster trusts what a branch names

objects:
  bind: ["127.0.0.1:30006"]     # the S3 API, path style; [] turns it off
  access: open                  # open: loopback callers need no key | challenge: every caller signs
  access_keys_file: ""          # the keys that callers sign with, ACCESS:SECRET on each line
  tls_cert: ""                  # PEM; with tls_key, callers off loopback must use https
  tls_key: ""
  replicas: 2                   # copies of each object of a local bucket
  repair_after: 10s             # how long a holder may be away before its copies are replaced
  buckets: {}                   # backed buckets, by the name that clients use
  # buckets:
  #   weights:
  #     endpoint: https://s3.us-east-1.amazonaws.com
  #     bucket: ""              # at the store; "": the same name
  #     region: us-east-1
  #     credentials_file: ""    # "": the AWS_* variables, or unsigned requests
  #     instance_role: false    # true: the container's or the instance's role may be used
  #     revalidate: 1s          # how long an object's version is trusted; 0, or never

ops:
  bind: ["0.0.0.0:30004"]       # health and metrics for everyone, the API for loopback
  expose: health                # health | all: the reading API for everyone who reaches ops.bind, too
  socket: /run/waggle/waggle.sock   # the same API and the changing calls; mode 0660; "" = none

cache:
  max_bytes: 20%                # quota of everything in the store: a size, or a share of the file system
  min_free: 20%                 # the file system keeps at least this much free, whoever filled it
  # Share what containerd has, and keep no second copy of it after `own_copy`; content_store "": off.
  containerd: { content_store: /var/lib/containerd/io.containerd.content.v1.content, own_copy: 10m }
  scrub: 7d                     # one checking pass over everything per period; 0: never

kubernetes:                     # events on the own pod; names by default from the service account's token
  events: auto                  # auto | on | off
  namespace: ""
  pod: ""
  node: ""

log:
  level: info                   # trace | debug | info | warn | error | critical | off; SIGHUP re-reads it
  format: text                  # text | json, to standard error
