"""Ranges of content that no node holds completely, as lazy snapshotters and column readers ask for them."""

import concurrent.futures
import email
import http.client

from harness.clients.hub_clients import in_background
from harness.mocks.mock_hub import MockHub, Response
from harness.mocks.mock_registry import MockRegistry
from harness.origins.content import HubFile, Layer, expect_at_most
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

SHORT = 50_000
CHUNK_BYTES_MAX = 4 * MIB


def short_range(first):
    return range(first, first + SHORT)


def expect_short_ranges_cost_little(content, node):
    spans = [short_range(first) for first in (content.size - SHORT, 17 * MIB + 1, 5 * MIB + 1)]
    for count, span in enumerate(spans, 1):
        content.expect_read(node, span)
        expect_at_most(content.origin_bytes(), count * CHUNK_BYTES_MAX, f"bytes from the origin after range {count}")


@case("short ranges of a cold layer take at most a chunk each from the registry")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 32 * MIB)
    expect_short_ranges_cost_little(layer, context.cluster(registry, 1).nodes[0])
    expect_at_most(len(layer.requests()), 6, "requests for three ranges")


@case("short ranges of a cold Hub file take at most a chunk each from the Hub")
def _(context):
    hub = MockHub(context.scratch)
    expect_short_ranges_cost_little(HubFile(hub, 32 * MIB), context.cluster(hub, 1, hub.config()).nodes[0])
    expect_at_most(hub.count(kind="cdn"), 6, "requests for three ranges")


@case("a short range is kept and shared, and a reader that goes on in sequence has the rest fetched")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 32 * MIB)
    first, second = context.cluster(registry, 2).nodes
    for node in (first, first, second):
        layer.expect_read(node, range(20 * MIB, 22 * MIB))
    expect(second.source_bytes()["peer"] >= MIB, f"the second node's sources: {second.source_bytes()}")
    expect_at_most(layer.origin_bytes(), 5 * MIB, "bytes from the registry for one range")
    for start in range(0, 12 * MIB, 2 * MIB):
        layer.expect_read(first, range(start, start + 2 * MIB))
    wait_for(lambda: layer.origin_bytes() >= 18 * MIB, 10, "the node reads ahead")


@case("two ranges in one request get a multipart response or 400, not the whole layer")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 16 * MIB)
    node = context.cluster(registry, 1).nodes[0]
    spans = [short_range(MIB), short_range(13 * MIB)]
    answer = layer.get(node, headers={"Range": "bytes=" + ",".join(f"{span[0]}-{span[-1]}" for span in spans)})
    expect(answer.status in (206, 400), f"status {answer.status} with {len(answer.body)} bytes")
    expect_at_most(layer.origin_bytes(), len(spans) * CHUNK_BYTES_MAX, "bytes from the registry")
    if answer.status == 206:  # RFC 9110, section 14.6
        message = email.message_from_bytes(f"Content-Type: {answer.headers['content-type']}\r\n\r\n".encode() + answer.body)
        expect_equal(message.get_content_type(), "multipart/byteranges", "content type")
        for span, part in zip(spans, message.get_payload(), strict=True):
            expect_equal(part["Content-Range"], f"bytes {span[0]}-{span[-1]}/{layer.size}", "range of a part")
            expect(part.get_payload(decode=True) == layer.body[span.start:span.stop], f"wrong bytes in {span}")


@case("readers get the footer of a Hub file while its download stalls in the middle")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 16 * MIB)
    nodes = context.cluster(hub, 2, hub.config()).nodes
    hub.hold_beyond(4 * MIB, end=8 * MIB)
    download = in_background(file.expect_read, nodes[0])
    wait_for(lambda: file.origin_bytes() >= 4 * MIB, 10, "the download reaches the stall")
    for node in (None, *nodes):
        file.expect_read(node, short_range(file.size - SHORT), timeout=5)
    hub.release()
    download.result()


def read_or_none(file, node, span=None):
    """The body, or None if the client sees a failure."""
    try:
        answer = file.get(node, span)
    except (http.client.IncompleteRead, ConnectionError):
        return None
    return answer.body if answer.status in (200, 206) else None


@case("a corrupt Hub file does not complete if each of its ranges is read through another node")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 6 * MIB)
    hub.corrupt(file.lfs, MIB, times=100)
    first, second = context.cluster(hub, 2, hub.config()).nodes
    read_or_none(file, first, range(4 * MIB))
    expect(read_or_none(file, second, range(4 * MIB, file.size)) is None, "the last range succeeded")


@case("a corrupt Hub file does not complete if a client begins without a range and takes the rest in ranges, as aria2 does")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 24 * MIB)
    hub.corrupt(file.lfs, MIB, times=100)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    hub.hold_beyond(8 * MIB)
    in_background(read_or_none, file, node)
    wait_for(lambda: node.have_bytes("sha256:" + file.lfs.sha256) >= 4 * MIB, 10, "the node has the start of the file")
    last = in_background(read_or_none, file, node, range(20 * MIB, file.size))
    concurrent.futures.wait([last], timeout=1)
    hub.release()
    expect(last.result() is None, "the last range succeeded")


@case("a corrupt Hub file does not complete if its last range is read after a restart")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 24 * MIB)
    hub.corrupt(file.lfs, MIB, times=100)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    expect(read_or_none(file, node, range(12 * MIB)) is not None, "the first range failed")
    expect_equal(node.terminate(), 0, "exit code")
    node.start().wait_ready()
    expect(read_or_none(file, node, range(12 * MIB, file.size)) is None, "the last range succeeded")


@case("at a request quota, ranges that continue each other do not cost a request each")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 32 * MIB)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    requests = []

    def refuse_second(request, proceed):
        if request.port != "cdn":
            return proceed(request)
        requests.append(request)
        return Response(429, {"Retry-After": "1"}) if len(requests) == 2 else proceed(request)

    hub.filters.append(refuse_second)
    for first in range(0, file.size, MIB):
        file.expect_read(node, range(first, first + MIB))
    expect_at_most(len(requests), 12, "requests for 32 ranges")


@case("a range that is read again and again does not wait for the rest of its Hub file")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 4 * MIB)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    hub.hold_beyond(2 * MIB)
    for _ in range(6):
        file.expect_read(node, range(MIB), timeout=5)
    hub.release()


def expect_peer_cannot_corrupt(context, size, reader_config):
    """The Hub sends one wrong byte to a peer only, so a direct download would be right. The reader begins at the end."""
    hub = MockHub(context.scratch)
    file = HubFile(hub, size)
    cluster = context.idle_cluster(hub, 2, hub.config())
    cluster.nodes[1].change_config(reader_config)
    peer, node = cluster.start().nodes
    first, *middle, last = (range(start, start + 4 * MIB) for start in range(0, size, 4 * MIB))
    end = read_or_none(file, node, last)
    hub.corrupt(file.lfs, MIB, times=1)
    hub.hold_beyond(8 * MIB)
    download = in_background(read_or_none, file, peer)
    wait_for(lambda: peer.have_bytes("sha256:" + file.lfs.sha256) >= len(first), 10, "the peer has the start of the file")
    start = in_background(read_or_none, file, node, first)
    concurrent.futures.wait([start], timeout=1)  # the node may also wait for the proof
    hub.release()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        parts = [start.result(), *pool.map(lambda span: read_or_none(file, node, span), middle), end]
    expect(None in parts or b"".join(parts) == file.body, "all ranges succeeded, and the file is corrupt")
    expect(download.result() in (None, file.body), "the peer's client got a complete corrupt file")


@case("a peer's unproven wrong byte does not complete a file that is read in ranges and exceeds the quota")
def _(context):
    expect_peer_cannot_corrupt(context, 24 * MIB, {"cache": {"max_bytes": "16MiB"}})


@long_case("a peer's unproven wrong byte does not complete a large file that is read in ranges")
def _(context):
    expect_peer_cannot_corrupt(context, 132 * MIB, {})
