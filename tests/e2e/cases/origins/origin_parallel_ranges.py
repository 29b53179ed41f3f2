"""Clients that download a whole blob in parallel ranges: the blob is committed, and the origin sends it once."""

import concurrent.futures
import http.client
import random
import threading
import urllib.parse

from harness.clients.runtimes import Containerd2WithCri
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import mock_with_image
from harness.mocks.mock_registry import MockRegistry
from harness.origins.content import HubFile, Layer
from harness.origins.image import MIB
from harness.origins.limiter import TokenBucket
from harness.runner.cases import Skip, alone, case, expect, expect_copies, expect_equal, long_case
from harness.runner.process import wait_for

CONTAINERD = {"User-Agent": "containerd/v2.4.0"}
OLLAMA = {"User-Agent": "ollama/0.24.0"}
OLLAMA_PART_BYTES_MIN = 100_000_000
OLLAMA_PARTS = 16


def spans_of(size, step):
    return [range(start, min(start + step, size)) for start in range(0, size, step)]


def at_once(function, items, width=16):
    with concurrent.futures.ThreadPoolExecutor(width) as pool:
        list(pool.map(function, items))


def read_and_leave(content, node, count, headers):
    """Asks for all of the content, and closes the connection after `count` bytes."""
    url = urllib.parse.urlsplit(content.url(node))
    connection = http.client.HTTPConnection(url.netloc, timeout=30)
    connection.request("GET", url.path, headers=headers)
    with connection.getresponse() as response:
        expect(response.status in (200, 206), f"status {response.status}")
        expect(response.read(count) == content.body[:count], "wrong first bytes")
    connection.close()


def wait_announced(nodes, digest, count):
    for node in nodes:
        wait_for(lambda node=node: len(node.holders(digest)) >= count, 20,
                 f"{node.name} knows {count} holders of {digest}")


def before_each_piece(registry, action):
    """Calls `action(offset in the blob)` before each 256 KiB that the registry sends."""
    def install(request, proceed):
        response = proceed(request)
        first = int(request.headers.get("range", "bytes=0-").removeprefix("bytes=").partition("-")[0])
        response.before_piece = lambda offset: action(first + offset)
        return response
    registry.filters.append(install)


def limit_link(registry, rate):
    bucket = TokenBucket(rate)
    before_each_piece(registry, lambda _: bucket.take(256 * 1024))


@case("a layer is committed and shared if its last reader leaves before most of it is hashed")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 64 * MIB)
    node, later = nodes = context.cluster(registry, 2).nodes
    gap, is_open = range(MIB, 2 * MIB), threading.Event()  # hashing cannot pass the gap
    context.scratch.defer(is_open.set)
    before_each_piece(registry, lambda offset: offset not in gap or is_open.wait())
    for span in [range(MIB), *reversed(spans_of(layer.size, MIB)[2:])]:
        layer.expect_read(node, span)
    is_open.set()
    for span in spans_of(gap.stop, MIB // 4)[4:]:
        layer.expect_read(node, span, headers=CONTAINERD)
    wait_announced(nodes, layer.digest, 1)
    registry.stop()
    layer.expect_read(later)


@case("layers and Hub files that are read in shuffled ranges after an abandoned request are committed")
def _(context):
    registry, hub = MockRegistry(context.scratch), MockHub(context.scratch)
    nodes = context.cluster(registry, 2, hub.config()).nodes

    def expect_committed(content, digest, step):
        spans = spans_of(content.size, step)
        random.Random(step).shuffle(spans)
        for count, node in enumerate(nodes, 1):
            read_and_leave(content, node, 0, {})
            at_once(lambda span, node=node: content.expect_read(node, span), spans, 3)
            wait_announced(nodes, digest, count)

    for step in (700_001, 5_000_000):
        layer, file = Layer(registry, 20 * MIB), HubFile(hub, 20 * MIB, f"org/model-{step}")
        expect_committed(layer, layer.digest, step)
        expect_committed(file, "sha256:" + file.lfs.sha256, step)


@long_case("three containerd 2 that fetch in parallel ranges take one copy, which all their nodes commit")
@alone
def _(context):
    if not Containerd2WithCri.can_be_tried():
        raise Skip("needs root and dev.d/tools/containerd2.sh")
    registry, image = mock_with_image(context, 96 * MIB, 40 * MIB, 24 * MIB, 5 * MIB)
    nodes = context.cluster(registry, 3).nodes
    clients = [Containerd2WithCri(context.scratch, node.name).start() for node in nodes]
    for client, node in zip(clients, nodes, strict=True):
        client.use_mirror(node.mirror, registry.endpoint)
    at_once(lambda client: client.pull_by_cri(image, ":v1"), clients)
    for blob in image.blobs:
        wait_announced(nodes, blob.digest, len(nodes))
    expect_equal(registry.blob_bytes("containerd"), 0, "bytes that containerd fetched itself")
    expect_copies(registry.blob_bytes() / image.blob_bytes, "three pulls")


@case("containerd 2 pulls a layer whose later ranges wait for longer than first_byte")
def _(context):
    if not Containerd2WithCri.can_be_tried():
        raise Skip("needs root and dev.d/tools/containerd2.sh")
    registry, image = mock_with_image(context, 24 * MIB)
    node = context.cluster(registry, 1, {"mirror": {"first_byte": "1s"}}).nodes[0]
    client = Containerd2WithCri(context.scratch, node.name).start()
    client.use_mirror(node.mirror, registry.endpoint)
    resumed = threading.Event()
    pause = threading.Timer(3, resumed.set)
    before_each_piece(registry, lambda offset: offset < 12 * MIB or resumed.wait())
    pause.start()
    client.pull_by_cri(image, ":v1")
    expect_equal(registry.blob_bytes("containerd"), 0, "bytes that containerd fetched itself")


def expect_one_copy_for_ollama(context, rate):
    registry = MockRegistry(context.scratch)
    limit_link(registry, rate)
    layer = Layer(registry, 420_000_000)
    nodes = context.cluster(registry, 3).nodes

    def read_part(node, span):
        url = urllib.parse.urlsplit(layer.url(node))
        connection = http.client.HTTPConnection(url.netloc, timeout=30)
        connection.request("GET", url.path, headers={"Range": f"bytes={span[0]}-{span[-1]}"})
        with connection.getresponse() as response:
            expect_equal(response.status, 206, f"status of {span}")
            for start in span[::MIB]:
                expect(response.read(MIB) == layer.body[start:min(start + MIB, span.stop)], f"wrong or no bytes at {start}")
        connection.close()

    def pull(node):
        read_and_leave(layer, node, 0, OLLAMA)
        at_once(lambda span: read_part(node, span), spans_of(layer.size, max(OLLAMA_PART_BYTES_MIN, layer.size // OLLAMA_PARTS)))

    at_once(pull, nodes)
    wait_announced(nodes, layer.digest, len(nodes))
    expect_copies(layer.origin_bytes() / layer.size, "three pulls")


@long_case("three nodes that read in Ollama's ranges take one copy from a fast registry")
@alone
def _(context):
    expect_one_copy_for_ollama(context, None)


@long_case("three nodes that read in Ollama's ranges take one copy from a registry that sends 12 MB/s")
@alone
def _(context):
    expect_one_copy_for_ollama(context, 12e6)
