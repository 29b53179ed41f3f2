# OpenShift. Its runtime is CRI-O: deliver the registries.conf drop-in of docs/guide/podman.md with a MachineConfig.
containerd: { configure: false, contentStore: "" }
# The only built-in SCC that allows the host's network, its directories and an init container that runs as root.
rbac: { securityContextConstraints: privileged }
podSecurityContext: { seLinuxOptions: { type: spc_t } }
# Mount local disks below /var with a MachineConfig. Then, for a role of those nodes:
# cache: { disks: [/var/mnt/nvme0/waggle, /var/mnt/nvme1/waggle] }
