"""Reads that do without the store: stale objects while it is down, uploads, and warmed prefixes."""

import os
import threading
import time

from harness.datasets.meter import LARGE_BYTES, SMALL_BYTES, Meter, backed_nodes, restart_in_order
from harness.datasets.mock_aws import MockAws, s3_error
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes

REVALIDATE_SECONDS = 0.1


def expired_objects(context, **settings):
    """(a store, a client, {key: content}) with objects that are cached and due for revalidation."""
    store = MockAws(context.scratch)
    contents = {key: store.put(key, os.urandom(size)) for key, size in (("small", SMALL_BYTES), ("large", LARGE_BYTES))}
    client = s3(store.start_nodes(context, 1, f"{int(REVALIDATE_SECONDS * 1000)}ms", **settings)[0])

    def is_cached():
        before = store.body_bytes()
        expect_served(client, contents)
        return store.body_bytes() == before

    wait_for(is_cached, 30, "the objects are cached")
    time.sleep(REVALIDATE_SECONDS)
    return store, client, contents


def expect_served(client, contents):
    for key, content in contents.items():
        expect(client.read(BACKED, key) == content, f"{key}: wrong bytes")
        expect_equal(client.head(BACKED, key).headers.get("content-length"), str(len(content)), f"HEAD of {key}")


@case("with stale_if_error, cached objects are served while the store answers 503 or refuses connections")
def _(context):
    store, client, contents = expired_objects(context, stale_if_error="1h")
    store.failure = s3_error(503, "ServiceUnavailable")
    expect_served(client, contents)
    store.stop()
    time.sleep(REVALIDATE_SECONDS)
    expect_served(client, contents)


@case("stale_if_error does not hide that the store refuses access or has deleted the object")
def _(context):
    store, client, _ = expired_objects(context, stale_if_error="1h")
    for key, status, code in (("small", 403, "AccessDenied"), ("large", 404, "NoSuchKey")):
        store.failure = s3_error(status, code)
        expect_equal(client.get(BACKED, key).status, status, f"the status after {code}")


@long_case("with stale_if_error, only the first read waits for a store that hangs, and its recovery is noticed")
def _(context):
    store, client, contents = expired_objects(context, stale_if_error="1h")
    recovery, waiting = threading.Event(), []

    def hang(request, proceed):
        waiting.append(request)
        recovery.wait()
        return proceed(request)

    contents |= {f"more-{number}": store.put(f"more-{number}", os.urandom(100)) for number in range(8)}
    expect_served(client, contents)
    time.sleep(REVALIDATE_SECONDS)
    store.filters.append(hang)
    try:
        expect_served(client, contents)
        expect(len({request.path for request in waiting}) <= 3, f"the store was asked for {[r.path for r in waiting]}")
    finally:
        recovery.set()
    new = store.put("small", b"new")
    wait_for(lambda: client.read(BACKED, "small") == new, 30, "the new version is served")


@long_case("without stale_if_error, a cached object fails while the store answers 503 or refuses connections")
def _(context):
    store, client, _ = expired_objects(context)
    store.failure = s3_error(503, "ServiceUnavailable")
    expect_equal(client.get(BACKED, "small").status // 100, 5, "the class of the status after 503")
    store.stop()
    expect_equal(client.get(BACKED, "large").status // 100, 5, "the class of the status without a store")


@case("what is uploaded through a node is read there and on a peer without object bytes from the store")
def _(context):
    store = Store(context.scratch)
    writer, peer = map(s3, backed_nodes(context, 2, store))

    def fetched_back(key, sizes, pause):
        parts = [os.urandom(size) for size in sizes]
        if len(parts) == 1:
            writer.put(BACKED, key, parts[0])
        else:
            writer.put_parts(BACKED, key, parts)
        time.sleep(pause)
        meter = Meter(store)
        for client in (writer, peer):
            expect(client.read(BACKED, key) == b"".join(parts), f"{client.endpoint}: {key} has other content")
        return meter.object_bytes()

    # A node may still be storing an upload after its response. A read cannot wait for that without fetching the object,
    # so each further attempt uploads a new object and leaves more time.
    uploads = {"small": [SMALL_BYTES], "large": [LARGE_BYTES], "multipart": [5 * MIB, 5 * MIB, SMALL_BYTES]}
    lost = [name for name, sizes in uploads.items()
            if all(fetched_back(f"{name}-{pause}", sizes, pause) for pause in (0, 0.2, 1, 3))]
    expect_equal(lost, [], "uploads that were fetched back")


@case("with revalidate never, a warmed prefix is read after a restart without a request to the store")
def _(context):
    store = Store(context.scratch)
    contents = {f"set/{size}": store.put(f"set/{size}", os.urandom(size)) for size in (0, 100, SMALL_BYTES, MIB, LARGE_BYTES)}
    cluster = start_nodes(context, 1, store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}})
    run(cluster.nodes[0], "warm", f"s3://{BACKED}/set/")
    restart_in_order(cluster, *cluster.nodes)
    meter = Meter(store)
    expect_served(s3(cluster.nodes[0]), contents)
    for key in contents:  # as boto3 does by default
        s3(cluster.nodes[0]).read(BACKED, key, {"x-amz-checksum-mode": "ENABLED"})
    expect_equal([request.method for request in meter.requests()], [], "requests")
