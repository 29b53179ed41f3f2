# Bottlerocket. Pods cannot change containerd's files there, so name the mirror in the nodes' user data:
#   [[settings.container-registry.mirrors]]
#   registry = "*"
#   endpoint = ["http://127.0.0.1:30000"]
containerd: { configure: false, contentStore: "" }
credentialProviders: { config: "" }   # as a role beside eks.yaml
# Instance storage, for a role of the nodes that have it. Their bootstrap commands must run `apiclient ephemeral-storage init`
# and `apiclient ephemeral-storage bind --dirs /mnt/local`:
# cache: { disks: [/mnt/local/waggle] }
