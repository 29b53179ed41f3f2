# Talos Linux. It enforces Pod Security: first label the namespace pod-security.kubernetes.io/enforce=privileged.
containerd:
  hostsDir: /etc/cri/conf.d/hosts
  configFile: /etc/cri/conf.d/cri.toml
# Talos mounts each UserVolumeConfig at /var/mnt/NAME. For a role of the nodes that have them:
# cache: { disks: [/var/mnt/nvme0/waggle, /var/mnt/nvme1/waggle] }
