# RKE2, with its default data directory. It rewrites its hosts.toml files when it starts; waggle repairs them within 30 s.
containerd:
  hostsDir: /var/lib/rancher/rke2/agent/etc/containerd/certs.d
  contentStore: /var/lib/rancher/rke2/agent/containerd/io.containerd.content.v1.content
# Installed from RPMs, it confines pods with SELinux, and the default type may not write the host's directories.
podSecurityContext: { seLinuxOptions: { type: spc_t } }
