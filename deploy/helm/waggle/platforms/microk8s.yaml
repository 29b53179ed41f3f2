# MicroK8s.
containerd:
  hostsDir: /var/snap/microk8s/current/args/certs.d
  contentStore: /var/snap/microk8s/common/var/lib/containerd/io.containerd.content.v1.content
  # To have containerd's configuration checked, name both paths with the snap's revision in place of `current`, as it does:
  # configFile: /var/snap/microk8s/REVISION/args/containerd.toml
csi: { kubeletDir: /var/snap/microk8s/common/var/lib/kubelet }
