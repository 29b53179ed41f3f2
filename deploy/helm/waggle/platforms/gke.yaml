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
