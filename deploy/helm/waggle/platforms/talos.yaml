# Talos Linux. It enforces Pod Security: first label the namespace pod-security.kubernetes.io/enforce=privileged.
containerd:
  hostsDir: /etc/cri/conf.d/hosts
  configFile: /etc/cri/conf.d/cri.toml
