"""Segments reach other nodes while the store is still sending them."""

import contextlib
import hashlib
import http.client
import os

from harness.clients.s3_client import path_of
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes, wait_cached, wait_same_index

SEGMENT, EARLY = 8 * MIB, 4 * MIB


class HalfRead:
    """Three nodes have given their clients half of a segment, and the store holds the first node's response."""

    def __init__(self, context):
        self.store = Store(context.scratch)
        self.content = self.store.put("key", os.urandom(SEGMENT))
        self.cluster = start_nodes(context, 3, self.store)
        self.store.relay.hold(after_bytes=EARLY + MIB)
        stack = contextlib.ExitStack()
        context.scratch.defer(stack.close)
        self.responses = [stack.enter_context(s3(node).open("GET", path_of(BACKED, "key"))) for node in self.cluster.nodes]
        for node, response in zip(self.cluster.nodes, self.responses, strict=True):
            expect(response.read(EARLY) == self.content[:EARLY], f"the first half on {node.name}")


def complete_blobs(node):
    return [blob["digest"] for blob in node.api("blobs")["blobs"] if blob["complete"] and blob["size"] == SEGMENT]


@case("nodes read a segment while it arrives, keep it under its digest, and serve it after a restart")
def _(context):
    read = HalfRead(context)
    first, *others = read.cluster.nodes
    for node in others:
        expect(node.source_bytes()["peer"] >= EARLY - MIB, f"{node.name} took the first half from the store")
    read.store.relay.hold(None)
    for node, response in zip(read.cluster.nodes, read.responses, strict=True):
        expect(response.read() == read.content[EARLY:], f"the second half on {node.name}")
        wait_cached(node, SEGMENT)
        expect_equal(complete_blobs(node), ["sha256:" + hashlib.sha256(read.content).hexdigest()], f"{node.name}'s segments")
    for node in read.cluster.nodes:
        node.stop()
    late = read.cluster.add()
    for node in (*others, late):
        node.start()
    for node in (*others, late):
        wait_for(lambda node=node: node.ready() and node.alive_members() == 3, 30, f"{node.name} has joined without {first.name}")
    wait_same_index([*others, late])
    for node in (*others, late):
        expect(s3(node).read(BACKED, "key") == read.content, f"{node.name} after the restart")
    expect(read.store.relay.sent_bytes() < 2 * SEGMENT, "the store sent the segment again")


@case("when the fetcher of a relayed segment is killed, another node fetches the rest, and no file is left behind")
def _(context):
    read = HalfRead(context)
    fetcher = read.cluster.nodes[0]
    fetcher.kill9()
    before = len(read.store.relay.requests)
    read.store.relay.hold(None)
    expect(all(response.read() == read.content[EARLY:] for response in read.responses[1:]), "the second half")
    expect_equal([each for each in read.store.relay.requests[before:] if each.range.startswith("bytes=0-")], [], "new starts")
    fetcher.start().wait_ready()
    paths = [os.path.join(folder, name) for folder, _, names in os.walk(f"{fetcher.home}/data") for name in names]
    expect_equal([path for path in paths if "/partial/" in path or ("/midstates/" in path and ".tmp" in path)], [], "leftovers")


@case("a relayed segment is never completed from the version that has replaced it")
def _(context):
    read = HalfRead(context)
    newer = read.store.put("key", os.urandom(SEGMENT))
    read.cluster.nodes[0].kill9()
    read.store.relay.hold(None)
    for node, response in zip(read.cluster.nodes[1:], read.responses[1:], strict=True):
        rest = b""
        with contextlib.suppress(ConnectionError, http.client.IncompleteRead):
            while block := response.read1(MIB):
                rest += block
        expect(len(rest) < SEGMENT - EARLY and read.content.startswith(rest, EARLY), f"{node.name} mixed two versions")
        expect_equal(complete_blobs(node), [], f"{node.name}'s segments")
    expect(s3(read.cluster.nodes[1]).read(BACKED, "key") == newer, "the next read")


@case("a read fetches its segments in order, whichever of their directory lookups ends first")
def _(context):
    store = Store(context.scratch)
    content = os.urandom(8 * SEGMENT)
    for node in start_nodes(context, 3, store, {"upstream": {"in_flight_per_host": 1}}).nodes:
        store.put(node.name, content)
        before = len(store.relay.requests)
        expect(s3(node).read(BACKED, node.name) == content, "the object")
        # After a late first byte, one request covers several segments.
        ranges = [map(int, each.range.removeprefix("bytes=").split("-")) for each in store.relay.requests[before:]]
        segments = [index for first, last in ranges for index in range(first // SEGMENT, last // SEGMENT + 1)]
        expect_equal(list(dict.fromkeys(segments)), list(range(8)), "the order of the segments")
