# Amazon EKS with Amazon Linux 2023 nodes. For Bottlerocket, use bottlerocket.yaml.
# containerd 2.1 takes the default config_path, a list, as one directory: set it to /etc/containerd/certs.d in the NodeConfig.
credentialProviders:
  config: /etc/eks/image-credential-provider/config.json
  binDir: /etc/eks/image-credential-provider
# For S3 through IRSA. With EKS Pod Identity, set instanceRole: true on the bucket instead.
# serviceAccount: { annotations: { eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/waggle" } }
# Cluster Autoscaler knows a startup taint by its prefix:
# startupTaint: startup-taint.cluster-autoscaler.kubernetes.io/waggle
#
# Instance storage, for a role of the nodes that have it. With localStorage.strategy RAID0 in the NodeConfig:
# cache: { disks: [/mnt/k8s-disks/0/waggle] }
# With the strategy Mount, the disks are numbered from 1:
# cache: { disks: [/mnt/k8s-disks/1/waggle, /mnt/k8s-disks/2/waggle] }
