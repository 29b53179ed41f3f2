"""Three nodes in a private network, of which the last can be cut off from the others, but not from the store or clients."""

import contextlib

from ..cluster import GOSSIP_PORT
from ..namespace import enter_private_network
from ..process import wait_for
from ..shaping import run
from .testbed import DEADLINE, Testbed

# All nodes connect from 127.0.0.1, so the last node's connections are recognised by the group of its process.
GROUP = 4242


def _add_table(name, hook, rules):
    lines = [f"table inet {name} {{", "chain rules {", f"type filter hook {hook} priority 0", *rules, "}", "}", ""]
    run("nft", "-f", "-", text="\n".join(lines))


class PartitionTestbed(Testbed):
    def __init__(self, context, **settings):
        self._scratch = context.scratch
        enter_private_network(self._scratch)
        self._scratch.prefix = []  # no names are resolved, and programs keep their working directory
        _add_table("marks", "output", [f"meta skgid {GROUP} tcp dport {GOSSIP_PORT} ct mark set 1"])
        super().__init__(context, 3, **settings)

    def start(self):
        self._scratch.prefix = ["setpriv", f"--regid={GROUP}", "--keep-groups", "--pdeathsig=keep"]
        self.nodes[-1].start()
        self._scratch.prefix = []
        for node in self.nodes[:-1]:
            node.start()
        self.cluster.wait_joined(DEADLINE)
        return self

    @contextlib.contextmanager
    def cut(self):
        address = self.nodes[-1].address
        _add_table("cut", "input", ["ct mark 1 drop", f"ip saddr {address} th sport {GOSSIP_PORT} drop",
                                    f"ip daddr {address} th dport {GOSSIP_PORT} drop"])
        try:
            yield
        finally:
            run("nft", "delete", "table", "inet", "cut")

    def wait_apart(self):
        """Waits until the others have declared the last node faulty, and it counts none of them as alive."""
        self.wait_members(self.nodes[:-1])
        wait_for(lambda: self.nodes[-1].alive_members() == 1, DEADLINE, "the last node misses the others", every=0.1)
