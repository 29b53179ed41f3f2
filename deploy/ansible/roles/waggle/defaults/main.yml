# What to install: a .deb, an .rpm, or the tarball for other systems, on the machine that runs Ansible.
waggle_package: ""
# The cluster's key, on the machine that runs Ansible. Made when it is not there.
waggle_key: "{{ inventory_dir }}/cluster.key"
# Where the nodes have it; two files only while the key changes.
waggle_key_files: [/etc/waggle/cluster.key]

# The address that other nodes reach this one by, and the members that every node is told of.
waggle_address: "{{ ansible_host | default(inventory_hostname) }}"
waggle_join_hosts: "{{ groups['waggle'][:3] }}"
waggle_zone: ""
waggle_data_dir: /var/lib/waggle
# Where content lies, if not in waggle_data_dir: a directory in each disk's mount point, such as
# [/mnt/nvme0/waggle, /mnt/nvme1/waggle]. Mount the disks first. The list may include waggle_data_dir.
waggle_cache_disks: []
# Lets uninstall.yml delete the data of local buckets on nodes that were not drained.
waggle_delete_objects: false
# Any key of waggle.yaml(5): { transfer: { max_upload: 1GB }, mirror: { access: challenge } }
waggle_settings: {}

# Puts waggle in front of containerd's registries: all that it knows, or those named.
waggle_containerd: true
waggle_registries: []
waggle_overlaybd: false
