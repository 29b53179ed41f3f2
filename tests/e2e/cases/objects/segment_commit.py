"""Around its commit, a node offers a segment both in the relay and as a finished blob. A reader must take only one of them."""

import contextlib

from harness.clients.s3_client import path_of
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.nodes.sync_gate import SyncGate
from harness.origins.image import MIB
from harness.runner.cases import ExcessTraffic, case, expect, expect_copies, expect_equal
from harness.servers.objects import BACKED, idle_nodes, s3, wait_cached, wait_same_index

SEGMENT = 8 * MIB


class Uncommitted:
    """The fetcher has read an object, and its disk holds back all segments until commit()."""

    def __init__(self, context, segments):
        self._dataset = Dataset(1, segments * SEGMENT)
        self.key, self.content = self._dataset.key(0), self._dataset.content(0)
        self._store = SyntheticStore(context.scratch, self._dataset)
        cluster = idle_nodes(context, 2, config=self._store.config(revalidate="5m"))
        self._fetcher, self.reader = cluster.nodes
        gate = SyncGate(self._fetcher)
        self._fetcher.start(gate.environment)
        self.reader.start()
        cluster.wait_joined()
        self._held = contextlib.ExitStack()
        context.scratch.defer(self._held.close)
        self._held.enter_context(gate.closed("/midstates/e3b0c442"))  # where a blob lies until its digest is known
        self.read(self._fetcher)
        gate.wait_reached()

    def read(self, node):
        expect(s3(node).read(BACKED, self.key) == self.content, f"the object on {node.name}")

    def commit(self):
        blobs = self._fetcher.api("blobs")["blobs"]
        expect_equal([blob for blob in blobs if blob["complete"] and blob["size"] == SEGMENT], [], "segments before the commit")
        self._held.close()
        wait_cached(self._fetcher, len(self.content))

    def expect_taken_once(self):
        size = len(self.content)
        wait_cached(self.reader, size)
        wait_same_index([self._fetcher, self.reader])
        self.read(self.reader)
        taken = self.reader.source_bytes()["peer"]
        if taken != size:
            raise ExcessTraffic(f"the reader took {taken} bytes from its peer, for an object of {size}")
        expect_copies(self._store.counts()["object_bytes"] / size, "the object")

    def surplus_bytes(self):
        """What the fetcher has sent beyond one copy. Single chunks may be both relayed and requested."""
        return self._fetcher.api("status")["bytes"]["uploaded"] - len(self.content)


@case("segments that are read before their fetcher's commit come once")
def _(context):
    pair = Uncommitted(context, 2)
    pair.read(pair.reader)
    pair.commit()
    pair.expect_taken_once()
    expect(pair.surplus_bytes() < SEGMENT, f"the fetcher sent {pair.surplus_bytes()} bytes twice")


@case("segments that are committed while a response reads ahead are taken once")
def _(context):
    pair = Uncommitted(context, 6)
    with s3(pair.reader).open("GET", path_of(BACKED, pair.key)) as response:
        first = response.read(1)
        pair.commit()
        expect(first + response.read() == pair.content, "the object")
    pair.expect_taken_once()
    expect(pair.surplus_bytes() < SEGMENT, f"the fetcher sent {pair.surplus_bytes()} bytes twice")
