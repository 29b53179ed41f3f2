"""A node that reads parts of a file receives little more than those parts."""

import concurrent.futures
import os

from harness.clients.basic import http_get
from harness.clients.hub_clients import file_url, in_background
from harness.clients.s3_client import path_of
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.origins.image import MIB
from harness.runner.cases import ExcessTraffic, case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, OBJECTS_PORT, Store, start_nodes, wait_cached, wait_same_index

SEGMENT = 8 * MIB


class File:
    """Random content at an origin, and running nodes that have not read it."""

    def read(self, node, offset, size):
        answer = http_get(self.url(node), {"Range": f"bytes={offset}-{offset + size - 1}"}, timeout=90)
        expect_equal(answer.status, 206, f"the status on {node.name}")
        expect(answer.body == self.content[offset:offset + size], f"{size} bytes at {offset} on {node.name}")

    def download(self, node):
        expect(http_get(self.url(node), timeout=90).body == self.content, f"the file on {node.name}")
        wait_cached(node, len(self.content))


class HubFile(File):
    def __init__(self, context, node_count, size):
        self.content, self.hub = os.urandom(size), MockHub(context.scratch)
        self._repo = self.hub.add("org/model", {"weights": Lfs(self.content)})
        self.nodes = context.cluster(self.hub, node_count, self.hub.config()).nodes

    def url(self, node):
        return file_url(node.huggingface, self._repo, "weights")

    def copies(self):
        return self.hub.file_bytes() / len(self.content)


class S3File(File):
    def __init__(self, context, node_count, size):
        self._store = Store(context.scratch)
        self.content = self._store.put("weights", os.urandom(size))
        self.nodes = start_nodes(context, node_count, self._store).nodes

    def url(self, node):
        return f"http://{node.address}:{OBJECTS_PORT}{path_of(BACKED, 'weights')}"

    def copies(self):
        """Counts what was requested, which includes responses that are still under way."""
        return self._store.relay.requested_bytes(len(self.content)) / len(self.content)


def at_once(function, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        list(pool.map(function, items))


def expect_received(node, bytes_max):
    sources = node.source_bytes()
    if sources["peer"] + sources["upstream"] > bytes_max:
        raise ExcessTraffic(f"{node.name} received {sources}; at most {bytes_max:.0f} bytes from peers and upstream")


def expect_only_slices(file, ranks):
    """The ranks read the file between them, interleaved in 1 MiB."""
    def read_slices(node):
        for offset in range(ranks.index(node) * MIB, len(file.content), len(ranks) * MIB):
            file.read(node, offset, MIB)

    at_once(read_slices, ranks)
    for node in ranks:
        expect_received(node, 1.3 * len(file.content) / len(ranks))
    expect_copies(file.copies(), "the file", 1.1)


def expect_only_slices_cold_and_held(file):
    expect_only_slices(file, file.nodes[:2])
    holder, *ranks = file.nodes[1:]
    file.download(holder)
    wait_same_index(file.nodes)
    expect_only_slices(file, ranks)


@case("ranks receive only their slices of a Hub file, cold and from a holder")
def _(context):
    expect_only_slices_cold_and_held(HubFile(context, 4, 3 * SEGMENT))


@case("ranks receive only their slices of an object, cold and from a holder")
def _(context):
    expect_only_slices_cold_and_held(S3File(context, 4, 3 * SEGMENT))


@case("a node that reads a header does not receive the file that another node downloads")
def _(context):
    file = HubFile(context, 2, 3 * SEGMENT)
    downloader, reader = file.nodes
    file.hub.hold_beyond(4 * MIB)
    download = in_background(file.download, downloader)
    wait_for(lambda: downloader.source_bytes()["upstream"] >= MIB, 30, "the download has begun")
    file.read(reader, 0, 64 * 1024)
    file.hub.release()
    download.result()
    expect_received(reader, 2 * MIB)


@case("a range of 1 % of an object fetches at most 2 %")
def _(context):
    file = S3File(context, 1, 100 * MIB)
    file.read(file.nodes[0], 2 * SEGMENT, MIB)
    file.nodes[0].stop()  # so that requests after the response count too
    expect_copies(file.copies(), "the object", 0.02)


@case("ranges before and after a restart add up to a cached segment")
def _(context):
    file = S3File(context, 1, SEGMENT)
    node, half = file.nodes[0], SEGMENT // 2
    file.read(node, half, half)
    node.stop()
    expect_copies(file.copies(), "one half", 0.55)
    node.start().wait_ready()
    file.read(node, 0, half)
    wait_cached(node, SEGMENT)
    file.download(node)
    expect_copies(file.copies(), "both halves")


@case("parallel ranges that straddle chunks and segments come from the store once")
def _(context):
    file = S3File(context, 1, 4 * SEGMENT)
    node, size = file.nodes[0], 3_000_001
    offsets = range(0, len(file.content), size)
    for batch in (offsets[1::2], offsets[::2]):
        at_once(lambda offset: file.read(node, offset, size), batch)
    file.download(node)
    expect_copies(file.copies(), "the object")
