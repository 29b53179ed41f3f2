# GKE Standard. Autopilot allows neither the host's network nor writes to its directories.
# containerd reads hostsDir only in node pools whose containerd configuration (--containerd-config-from-file) has `registryHosts`.
containerd:
  hostsDir: /etc/containerd/hosts.d
credentialProviders:
  config: /etc/srv/kubernetes/cri_auth_config.yaml
  binDir: /home/kubernetes/bin
# Pods on the host's network use the node's service account. For Workload Identity, set hostNetwork: false.
# objects: { buckets: { weights: { provider: gcs, instanceRole: true } } }
# Cluster Autoscaler knows a startup taint by its prefix:
# startupTaint: startup-taint.cluster-autoscaler.kubernetes.io/waggle
#
# Local SSDs, for a role of the nodes that have them. With --ephemeral-storage-local-ssd, they are one array:
# cache: { disks: [/mnt/stateful_partition/kube-ephemeral-ssd/waggle] }
# With --local-ssd-count, each has a file system:
# cache: { disks: [/mnt/disks/ssd0/waggle, /mnt/disks/ssd1/waggle] }
