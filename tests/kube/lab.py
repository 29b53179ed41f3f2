"""A network with a registry and some machines that have containerd and waggle's image."""

import os

from harness.clients.basic import HOST
from harness.network.lan import Lan
from harness.servers.registry import Registry
from machine import IMAGE, Machine

NET = "10.77.0"
REGISTRY, CONTROL = f"{NET}.2:5000", f"{NET}.10"


class Lab:
    """Hosts of one switch: the registry on NET.2, the control plane on NET.10, nodes n1.. from NET.11 on."""

    def __init__(self, context, nodes, rate=None):
        if not os.path.exists(IMAGE):
            raise AssertionError(f"{IMAGE} is missing: run ./dev image")
        self.scratch, self.lan = context.scratch, Lan(context.scratch)
        self.lan.switch("lan")
        self._start_registry(rate)
        self.control_host = self.host("control", CONTROL)
        self.addresses = {f"n{number}": f"{NET}.{10 + number}" for number in range(1, nodes + 1)}
        self.nodes = []

    def host(self, name, address):
        host = self.lan.host(name, ("lan", [f"{address}/24"]))
        host.ip("route", "add", "default", "dev", "eth0")  # what looks for its own address wants one
        return host

    def _start_registry(self, rate):
        """The harness' registry stays on its loopback; its port is led there."""
        host = self.host("registry", REGISTRY.partition(":")[0])
        with host.inside():
            self.registry = Registry(self.scratch, rate)
        host.run("sysctl", "-qw", "net.ipv4.conf.all.route_localnet=1")
        port = self.registry.endpoint.rpartition(":")[2]
        host.run("nft", "-f", "-", input="table ip registry {\n  chain in {\n"
                 "    type nat hook prerouting priority -100;\n"
                 f"    tcp dport 5000 dnat to 127.0.0.1:{port}\n  }}\n}}\n")
        self._registry_host = host

    def push(self, image):
        with self._registry_host.inside():
            self.registry.push(image)

    def start_nodes(self, kind=Machine, count=None, **options):
        """The next `count` nodes, or all the others. Returns all that run."""
        for name, address in list(self.addresses.items())[len(self.nodes):][:count]:
            node = kind(self.host(name, address)).start(**options)
            hosts = node.path(f"/etc/containerd/certs.d/{HOST}")
            os.makedirs(hosts)
            with open(os.path.join(hosts, "hosts.toml"), "w") as file:
                # containerd 1.6 refuses a file without any host.
                file.write(f'server = "http://{REGISTRY}"\n[host."http://{REGISTRY}"]\n'
                           '  capabilities = ["pull", "resolve"]\n')
            self.nodes.append(node)
        return self.nodes


def pull(node, image, reference=":v1", **options):
    """As the node's own containerd does it by its configuration; every digest is checked by it."""
    name = f"{HOST}/{image.repo}{reference}"
    node.ctr("images", "pull", "--hosts-dir", "/etc/containerd/certs.d", name, **options)
    store = node.path("/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256")
    lacking = [digest for digest in image.digests if not os.path.exists(os.path.join(store, digest[7:]))]
    if lacking:
        raise AssertionError(f"{node.name} lacks {lacking} after a pull")
