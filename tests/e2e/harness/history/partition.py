"""Cuts a node off from the other nodes, but not from the store or clients."""

import contextlib

from ..network.namespace import enter_private_network
from ..nodes.cluster import GOSSIP_PORT
from ..runner.process import wait_for
from ..shaping import run
from .testbed import DEADLINE, Testbed

# All nodes connect from 127.0.0.1, so a node's connections are recognised by the group of its process.
FIRST_GROUP = 4242


def _add_table(name, hook, rules):
    lines = [f"table inet {name} {{", "chain rules {", f"type filter hook {hook} priority 0", *rules, "}", "}", ""]
    run("nft", "-f", "-", text="\n".join(lines))


class Partitions:
    """A private network. Create it before any server or node."""

    def __init__(self, scratch):
        self._scratch, self._groups = scratch, {}
        enter_private_network(scratch)
        scratch.prefix = []  # no names are resolved, and programs keep their working directory

    def start(self, node):
        """Starts `node` so that it can be cut off."""
        group = self._groups.setdefault(node, FIRST_GROUP + len(self._groups))
        _add_table("marks", "output", [f"meta skgid {group} tcp dport {GOSSIP_PORT} ct mark set {group}"])
        self._scratch.prefix = ["setpriv", f"--regid={group}", "--keep-groups", "--pdeathsig=keep"]
        node.start()
        self._scratch.prefix = []
        return node

    def cut(self, node):
        _add_table("cut", "input", [f"ct mark {self._groups[node]} drop", f"ip saddr {node.address} th sport {GOSSIP_PORT} drop",
                                    f"ip daddr {node.address} th dport {GOSSIP_PORT} drop"])

    def heal(self):
        run("nft", "delete", "table", "inet", "cut")


class PartitionTestbed(Testbed):
    """Three nodes, of which the last can be cut off."""

    def __init__(self, context, **settings):
        self._partitions = Partitions(context.scratch)
        super().__init__(context, 3, **settings)

    def start(self):
        self._partitions.start(self.nodes[-1])
        for node in self.nodes[:-1]:
            node.start()
        self.cluster.wait_joined(DEADLINE)
        return self

    @contextlib.contextmanager
    def cut(self):
        self._partitions.cut(self.nodes[-1])
        try:
            yield
        finally:
            self._partitions.heal()

    def wait_apart(self):
        """Waits until the others have declared the last node faulty, and it counts none of them as alive."""
        self.wait_members(self.nodes[:-1])
        wait_for(lambda: self.nodes[-1].alive_members() == 1, DEADLINE, "the last node misses the others", every=0.1)
