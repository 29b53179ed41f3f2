# waggled's configuration. Keys that are not set have their defaults: waggle.yaml(5) lists every key.
# `waggled --check` validates this file; `systemctl restart waggled` applies it.

cluster:
  # Addresses of some members, the same on every node: ["10.0.0.1:7947", "10.0.0.2:7947"].
  # All members have the same /etc/waggle/cluster.key.
  join: []
