# Copy it, fill it in from the worksheet in docs/guide/ansible.md, and pass it with -i.
waggle:
  hosts:
    node-01: { ansible_host: 10.0.0.1 }
    node-02: { ansible_host: 10.0.0.2 }
    node-03: { ansible_host: 10.0.0.3, waggle_zone: rack-2 }
  vars:
    ansible_become: true
    waggle_package: "{{ playbook_dir }}/../../build/waggle_0.6.0_amd64.deb"
    waggle_key: "{{ inventory_dir }}/cluster.key"     # made when it is not there; keep it secret (ansible-vault works)
    waggle_settings:                                  # what goes into /etc/waggle/waggle.yaml beside cluster.join
      transfer: { max_upload: 1GB }
    # waggle_disk: /dev/nvme1n1                       # formatted when it is empty, and mounted for the cache
    # waggle_mtu: { interface: ens5, bytes: 9000 }
