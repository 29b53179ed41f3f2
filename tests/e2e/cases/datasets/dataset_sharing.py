"""Reads that three nodes repeat reach the store once: long metadata, footers, versions and parts."""

import os

from harness.clients.s3_client import byte_range, error_code, path_of
from harness.datasets.meter import KIB, LARGE_BYTES, SMALL_BYTES, Meter, backed_nodes, enable_versioning
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, Store, s3

METADATA = {"x-amz-meta-mtime": "1704067200.123456789", "x-amz-meta-md5chksum": "1B2M2Y8AsgTpgAmY7PhCfg==",
            "x-amz-meta-btime": "2024-01-01T00:00:00.123456789Z", "x-amz-meta-note": "n" * 1000}
COMPARED = ("etag", "last-modified", "content-length", "content-range", "content-type", "x-amz-version-id",
            "x-amz-mp-parts-count", *METADATA)
TAIL_BYTES_MAX = 256 * KIB


def expect_as_store(store, client, method, key, query=None):
    ours = client.request(method, path_of(BACKED, key), query)
    theirs = store.direct.request(method, path_of(store.bucket, key), query)
    what = f"{method} {client.endpoint}/{key} {query or ''}"
    expect_equal((ours.status, *map(ours.headers.get, COMPARED)), (theirs.status, *map(theirs.headers.get, COMPARED)), what)
    expect(ours.body == theirs.body, f"{what}: wrong bytes")


def expect_described_once(context, store, headers):
    clients = [s3(node) for node in backed_nodes(context, 3, store)]
    for key, size in (("small", SMALL_BYTES), ("large", LARGE_BYTES)):
        store.put(key, os.urandom(size), headers)
        meter = Meter(store)
        for client in clients:
            expect_as_store(store, client, "GET", key)
            expect_as_store(store, client, "HEAD", key)
        meter.expect_bytes_once(size, key)
        if key == "small":
            expect_equal(len(meter.requests()), 1, "requests for the small object")


@case("an object with a version id is fetched once for three nodes, a small one with one request")
def _(context):
    store = Store(context.scratch)
    enable_versioning(store)
    expect_described_once(context, store, {"content-type": "application/vnd.apache.parquet"})


@case("an object with long user metadata is fetched once for three nodes, and each of them has the metadata")
def _(context):
    expect_described_once(context, Store(context.scratch), METADATA)


def suffix(client, key, content):
    expect(client.read(BACKED, key, {"Range": f"bytes=-{TAIL_BYTES_MAX}"}) == content[-TAIL_BYTES_MAX:], "wrong suffix")


def head_then_range(client, key, content):
    size = int(client.head(BACKED, key).headers["content-length"])
    expect(client.read(BACKED, key, byte_range(size - 64 * KIB, 64 * KIB)) == content[-64 * KIB:], "wrong range")


def length_then_footer(client, key, content):
    expect_equal(client.read(BACKED, key, {"Range": "bytes=-8"}), content[-8:], "the last bytes")
    expect(client.read(BACKED, key, byte_range(len(content) - 20_008, 20_000)) == content[-20_008:-8], "wrong footer")


@case("the footer of a large object comes from the store once, in each way that parquet readers ask for it")
def _(context):
    store, content = Store(context.scratch), os.urandom(11 * MIB)
    clients = [s3(node) for node in backed_nodes(context, 3, store)]
    repeated = {}
    for read in (suffix, head_then_range, length_then_footer):
        key = read.__name__
        store.put(key, content := content[1:])
        first = Meter(store)
        read(clients[0], key, content)
        later = Meter(store)
        for client in clients * 2:
            read(client, key, content)
        repeated[key] = len(later.requests())
        expect(repeated[key] or first.object_bytes() < 2 * TAIL_BYTES_MAX, f"{key}: the store sent {first.object_bytes()} bytes")
    expect_equal(repeated, dict.fromkeys(repeated, 0), "requests after the first read")


@case("a version that three nodes read by its id is fetched once, and has the store's headers")
def _(context):
    store = Store(context.scratch)
    enable_versioning(store)
    clients = [s3(node) for node in backed_nodes(context, 3, store)]
    for key, size in (("small", SMALL_BYTES), ("large", LARGE_BYTES)):
        query = {"versionId": store.direct.put(store.bucket, key, os.urandom(size)).headers["x-amz-version-id"]}
        store.put(key, b"the current version")
        meter = Meter(store)
        for client in clients:
            expect_as_store(store, client, "GET", key, query)
            expect_as_store(store, client, "HEAD", key, query)
            expect_as_store(store, client, "GET", key)
        meter.expect_bytes_once(size, key)


@case("a cached version is not served after its deletion through the node")
def _(context):
    store, path = Store(context.scratch), path_of(BACKED, "key")
    enable_versioning(store)
    store.put("key", b"the older version")
    query = {"versionId": store.direct.put(store.bucket, "key", os.urandom(SMALL_BYTES)).headers["x-amz-version-id"]}
    client, meter = s3(backed_nodes(context, 1, store)[0]), Meter(store)
    for _ in range(2):
        client.must("GET", path, query)
    meter.expect_bytes_once(SMALL_BYTES, "two reads of the version")
    client.read(BACKED, "key")
    client.must("DELETE", path, query)
    answer = client.request("GET", path, query)
    expect_equal((answer.status, error_code(answer)), (404, "NoSuchVersion"), "the deleted version")
    expect_equal(client.read(BACKED, "key")[:20], b"the older version", "the current version")


@case("parts that three nodes read by their number are fetched once, and have the store's status and headers")
def _(context):
    store, parts = Store(context.scratch), [os.urandom(size) for size in (5 * MIB, 5 * MIB + 1, 2 * MIB)]
    store.direct.put_parts(store.bucket, "key", parts)
    clients, meter = [s3(node) for node in backed_nodes(context, 3, store)], Meter(store)
    for client in clients:
        for number in (1, 2, 3):
            expect_as_store(store, client, "GET", "key", {"partNumber": number})
            expect_as_store(store, client, "HEAD", "key", {"partNumber": number})
    meter.expect_bytes_once(sum(map(len, parts)), "three parts")
    ours = clients[0].request("GET", path_of(BACKED, "key"), {"partNumber": 4})
    theirs = store.direct.request("GET", path_of(store.bucket, "key"), {"partNumber": 4})
    expect_equal((ours.status, error_code(ours)), (theirs.status, error_code(theirs)), "a part that does not exist")
