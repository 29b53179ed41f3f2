"""Container starts with faulty storage, a tight cache, and `waggle rm`."""

import concurrent.futures
import threading
import time

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import Response
from harness.mocks.store import allow
from harness.operations.commands import run
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.origins.streamed import BLOCK, STYLES, StreamedImage, block_bytes
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

SMALL_CACHE = {"cache": {"max_bytes": "16MiB"}}


def change_once(image, offset, change, length=BLOCK):
    """`change(response)` runs on the first response for that range."""
    once = threading.Lock()

    def answer(request, proceed):
        response = proceed(request)
        if request.headers["range"] == f"bytes={offset}-{offset + length - 1}" and once.acquire(blocking=False):
            change(response)
        return response

    image.storage.filters.append(answer)


def stall_once(image, offset, length):
    """The first response for that range stops after one block. Returns the events (stalled, released)."""
    stalled, released = threading.Event(), threading.Event()

    def stall(at):
        if at == BLOCK:
            stalled.set()
            released.wait(120)

    change_once(image, offset, lambda response: setattr(response, "before_piece", stall), length)
    return stalled, released


def read_at(image, node, offset, length=8):
    return image.ask(node, image.signed_url(), Range=f"bytes={offset}-{offset + length - 1}").body


@case("no node serves a wrong block once the layer has failed its digest on one")
def _(context):
    image, offset = StreamedImage(context, 64 * MIB, has_digest=True), 45 * MIB
    first, second = image.cluster(2).nodes
    change_once(image, offset, lambda response: setattr(response, "body", bytes(BLOCK)))
    read_at(image, first, 0, 1)
    expect_equal(read_at(image, first, offset), bytes(8), "what the storage has sent")
    read_at(image, second, offset)
    image.start(first, image.scattered_reads())
    image.wait_complete(first)
    for node in (first, second):
        wait_for(lambda node=node: read_at(image, node, offset) == image.body[offset:offset + 8], 30,
                 f"{node.name} serves the right bytes")


@case("that a layer's records were wrong is a fact on every node, which is never evicted")
def _(context):
    image, offset = StreamedImage(context, 64 * MIB, has_digest=True), 45 * MIB
    first, second = image.cluster(2).nodes
    change_once(image, offset, lambda response: setattr(response, "body", bytes(BLOCK)))
    read_at(image, first, 0, 1)
    expect_equal(read_at(image, first, offset), bytes(8), "what the storage has sent")
    for at in range(0, 8 * MIB, MIB):  # a scan, which completes the layer
        read_at(image, first, at, MIB)
    wait_for(lambda: second.metrics().total("waggle_name_records", kind="refutations") == 1, 30, "the fact arrives")


@case("storage that ignores ranges sends a layer once, and not once for each read")
def _(context):
    image = StreamedImage(context, 64 * MIB, has_digest=True)
    image.storage.serve = lambda request: Response(200, body=image.body)
    image.start(image.cluster(1).nodes[0], image.scattered_reads(12))
    expect_at_most(len(image.storage.requests), 3, "requests")


@case("layers that together exceed the cache do not evict the ranges that were read")
def _(context):
    images = [StreamedImage(context, (10 + number) * MIB, has_digest=True) for number in range(4)]
    config = {"cache": {"max_bytes": "24MiB"}, **allow(*(image.storage for image in images))}
    [node] = images[0].cluster(1, config).nodes
    for image in images:
        image.start(node, image.scattered_reads())
        images[0].wait_complete(node)
    for image in images[1:]:
        image.start(node, image.scattered_reads())
        expect_equal(image.fetched_bytes(), block_bytes(image.scattered_reads()), "bytes for two starts")


@case("storage that is slower than first_byte is waited for")
def _(context):
    image = StreamedImage(context, 64 * MIB, has_digest=True)
    [node] = image.cluster(1, {"mirror": {"first_byte": "3s"}}).nodes
    image.storage.filters.append(lambda request, proceed: time.sleep(1.7) or proceed(request))
    expect_equal(read_at(image, node, 0, 1), image.body[:1], "the first byte")


@case("a range of 4 MiB from slow storage begins before it is complete")
def _(context):
    image, link = StreamedImage(context, 24 * MIB, has_digest=True), threading.Lock()
    [node] = image.cluster(1, {"mirror": {"first_byte": "2s"}}).nodes
    read_at(image, node, 0, 1)

    def cross_link(_):
        with link:
            time.sleep(0.45)

    def answer(request, proceed):
        response = proceed(request)
        response.before_piece = cross_link
        return response

    image.storage.filters.append(answer)
    expect(read_at(image, node, 16 * MIB, 4 * MIB) == image.body[16 * MIB:20 * MIB], "wrong bytes")


@case("a range whose body stalls is requested again")
def _(context):
    image = StreamedImage(context, 24 * MIB, has_digest=True)
    [node] = image.cluster(1, {**SMALL_CACHE, "upstream": {"idle_timeout": "2s"}}).nodes
    read_at(image, node, 0, 1)
    stalled, released = stall_once(image, 8 * MIB, 2 * MIB)
    try:
        expect(read_at(image, node, 8 * MIB, 2 * MIB) == image.body[8 * MIB:10 * MIB], "wrong bytes")
    finally:
        released.set()
    expect(stalled.is_set(), "no response has stalled")


@case("peers get a layer that was pulled while a container read it")
def _(context):
    image = StreamedImage(context, 64 * MIB, has_digest=True)
    first, second = image.cluster(2).nodes
    image.start(first, image.scattered_reads(1))
    expect_equal(http_get(f"{first.mirror}{image.path}?ns={HOST}", {}, 60).status, 200, "the pull")
    image.wait_complete(first)
    image.start(second, image.scattered_reads(1))
    image.storage.filters.append(lambda request, proceed: Response(503))
    expect_equal(read_at(image, second, 45 * MIB), image.body[45 * MIB:45 * MIB + 8], "the bytes in an outage")


for name, style in STYLES.items():
    @case(f"a short read does not wait for another reader's long request, for {name}")
    def _(context, style=style):
        image = StreamedImage(context, 24 * MIB, **style)
        [node] = image.cluster(1, {**SMALL_CACHE, "upstream": {"idle_timeout": "5m"}}).nodes
        read_at(image, node, 0, 1)
        stalled, released = stall_once(image, 9 * MIB, 4 * MIB)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            long_read = pool.submit(read_at, image, node, 9 * MIB, 4 * MIB)
            try:
                expect(stalled.wait(60), "no response has stalled")
                expect_equal(read_at(image, node, 12 * MIB), image.body[12 * MIB:12 * MIB + 8], "the short read")
            finally:
                released.set()
            expect(long_read.result() == image.body[9 * MIB:13 * MIB], "wrong bytes in the long read")
        ranges = [request.headers["range"] for request in image.storage.requests]
        expect(f"bytes={12 * MIB}-{12 * MIB + BLOCK - 1}" in ranges, f"no request for the short read's block: {ranges}")

    @case(f"a request that hangs is sent again, for {name}")
    def _(context, style=style):
        image, released = StreamedImage(context, 24 * MIB, **style), threading.Event()
        [node] = image.cluster(1, SMALL_CACHE).nodes
        change_once(image, MIB, lambda _: released.wait(120))
        try:
            read_at(image, node, 0, 1)
            expect_equal(read_at(image, node, MIB), image.body[MIB:MIB + 8], "the bytes")
        finally:
            released.set()

    @case(f"a range of 3 MiB is kept until `waggle rm`, for {name}")
    def _(context, style=style):
        image = StreamedImage(context, 24 * MIB, **style)
        [node] = image.cluster(1, SMALL_CACHE).nodes
        read_at(image, node, 0, 1)
        totals = []
        for removes in (False, False, True):
            if removes:
                wait_for(lambda: image.storage.endpoint in node.waggle("ls", "--names").stdout, 30, "the layer is listed")
                run(node, "rm", image.signed_url())
            expect(read_at(image, node, 21 * MIB, 3 * MIB) == image.body[21 * MIB:24 * MIB], "wrong bytes")
            totals.append(round(image.fetched_bytes() / (3 * MIB)))
        expect_equal(totals, [1, 1, 2], "copies of the range")
