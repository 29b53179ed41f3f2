# Azure Kubernetes Service. Its containerd reads the default hostsDir.
metrics: { aksAutoDiscovery: true }
# `startupTaint` needs a node initialization taint (az aks create --node-init-taints): only AKS's API removes a pool's other taints.
# The autoscaler knows it by its prefix:
# startupTaint: startup-taint.cluster-autoscaler.kubernetes.io/waggle
#
# For Azure Blob through workload identity:
# podLabels: { azure.workload.identity/use: "true" }
# serviceAccount: { annotations: { azure.workload.identity/client-id: CLIENT_ID } }
# objects: { buckets: { models: { provider: azure, endpoint: "https://ACCOUNT.blob.core.windows.net" } } }
#
# For `preload` from ACR. The provider reads azure.json, which only root may read on the node, so put a copy in a Secret:
# credentialProviders: { config: /var/lib/kubelet/credential-provider-config.yaml, binDir: /var/lib/kubelet/credential-provider }
# extraVolumes: [{ name: azure, secret: { secretName: azure-json } }]
# extraVolumeMounts: [{ name: azure, mountPath: /etc/kubernetes, readOnly: true }]
#
# The temporary disk, for a role of the nodes whose VM size has one. For other local disks, mount them first.
# cache: { disks: [/mnt/waggle] }
