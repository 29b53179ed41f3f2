"""Backed buckets in front of a real MinIO: writes, overwrites, and faults of nodes, caches and the store."""

import concurrent.futures
import hashlib
import http.client
import os
import signal
import threading
import time

from harness.clients.s3_client import byte_range, error_code, path_of, texts
from harness.datasets.meter import enable_versioning
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes, wait_cached, wait_same_index, write_private

NEVER = {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}}


def etag_of(content):
    return f'"{hashlib.md5(content).hexdigest()}"'


def read_until_cut(client, key):
    """(the status, the ETag, the bytes that arrived, whether they are all)"""
    with client.open("GET", path_of(BACKED, key)) as response:
        blocks = []
        try:
            while block := response.read1(MIB):
                blocks.append(block)
        except (ConnectionError, http.client.IncompleteRead):
            pass
        body = b"".join(blocks)
        return response.status, response.getheader("ETag"), body, len(body) == int(response.getheader("Content-Length"))


@case("writes and deletes go through to the store, and the node that made them reads them at once")
def _(context):
    store = Store(context.scratch)
    client = s3(start_nodes(context, 1, store, NEVER).nodes[0])
    expect_equal(client.get(BACKED, "key").status, 404, "before the first write")
    parts = [os.urandom(5 * MIB), os.urandom(100)]
    source = store.put("source", os.urandom(3000))
    for what, write, content in (
            ("PUT", lambda: client.put(BACKED, "key", parts[0]), parts[0]),
            ("a second PUT", lambda: client.put(BACKED, "key", parts[1]), parts[1]),
            ("a multipart upload", lambda: client.put_parts(BACKED, "key", parts), b"".join(parts)),
            ("a copy", lambda: client.put(BACKED, "key", b"", {"x-amz-copy-source": f"/{BACKED}/source"}), source)):
        write()
        expect(store.direct.read(store.bucket, "key") == content, f"the store after {what}")
        expect(client.read(BACKED, "key") == content, f"the node after {what}")
    client.delete(BACKED, "key")
    expect_equal((store.direct.get(store.bucket, "key").status, client.get(BACKED, "key").status), (404, 404), "after DELETE")


@case("a bucket has the name that the configuration gives it, whatever the store calls it")
def _(context):
    store = Store(context.scratch)
    content = store.put("key", os.urandom(1000))
    same_name = {"objects": {"buckets": {store.bucket: store.bucket_config(bucket="")}}}
    client = s3(start_nodes(context, 1, store, same_name).nodes[0])
    expect_equal(sorted(texts(client.must("GET", "/").body, "Buckets/Bucket/Name")), [BACKED, store.bucket], "ListBuckets")
    for bucket in (BACKED, store.bucket):
        expect_equal(client.read(bucket, "key"), content, f"read as {bucket}")
        expect_equal(texts(client.must("GET", path_of(bucket)).body, "Name"), [bucket], "the name in a listing")
        expect_equal(texts(client.must("POST", path_of(bucket, "new"), {"uploads": ""}).body, "Bucket"), [bucket],
                     "the name in CreateMultipartUpload")


@case("a response that starts in a cached version does not continue in the one that replaced it")
def _(context):
    store = Store(context.scratch)
    old = store.put("key", os.urandom(40 * MIB))
    node = start_nodes(context, 1, store, NEVER).nodes[0]
    client = s3(node)
    expect(client.read(BACKED, "key", byte_range(0, 8 * MIB)) == old[:8 * MIB], "the start of the old version")
    wait_cached(node, 8 * MIB)
    expect(store.relay.sent_bytes() < len(old), "the node has fetched all of the old version, so this case shows nothing")
    new = store.put("key", os.urandom(len(old)))
    status, etag, body, _ = read_until_cut(client, "key")
    expect_equal(status, 200, "status")
    expect({etag_of(old): old, etag_of(new): new}[etag].startswith(body), f"{len(body)} bytes are not those of {etag}")
    expect(client.read(BACKED, "key") == new, "the retry gets the new version")
    expect_equal(client.get(BACKED, "key", {**byte_range(32 * MIB, MIB), "If-Match": etag_of(old)}).status, 412, "If-Match")


@case("a response from a versioned store ends in its version, although that was overwritten or deleted")
def _(context):
    store = Store(context.scratch)
    enable_versioning(store)
    node = start_nodes(context, 1, store, NEVER).nodes[0]
    client = s3(node)
    for count, (key, new) in enumerate((("overwritten", os.urandom(MIB)), ("deleted", None)), 1):
        old = store.put(key, os.urandom(40 * MIB + count))
        before = store.relay.sent_bytes()
        expect(client.read(BACKED, key, byte_range(0, 8 * MIB)) == old[:8 * MIB], "the start of the old version")
        wait_cached(node, count * 8 * MIB)
        expect(store.relay.sent_bytes() - before < len(old), "the node has all of the old version, so this case shows nothing")
        if new:
            store.put(key, new)
        else:
            store.direct.delete(store.bucket, key)
        expect(read_until_cut(client, key) == (200, etag_of(old), old, True), f"the response whose object was {key}")
        answer = client.get(BACKED, key)
        expect(answer.body == new if new else answer.status == 404, f"the next read of the object that was {key}")


@case("readers on two nodes never get mixed versions while an object is overwritten, and see the last after revalidate")
def _(context):
    store, revalidate = Store(context.scratch), 0.3
    versions = {etag_of(content): content for content in (os.urandom(17 * MIB) for _ in range(5))}
    first, *later = versions.values()
    store.put("key", first)
    clients = [s3(node) for node in start_nodes(context, 2, store, {"objects": {"buckets": {BACKED: {
        "revalidate": f"{int(revalidate * 1000)}ms"}}}}).nodes]
    written, responses = threading.Event(), []

    def read_on(client):
        while not written.is_set():
            status, etag, body, _ = read_until_cut(client, "key")
            responses.append(status)
            expect(status == 503 or (status == 200 and versions[etag].startswith(body)),
                   f"status {status} with {len(body)} bytes that are not those of {etag}: {body[:200]!r}")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        readers = [pool.submit(read_on, client) for client in clients]
        try:
            for content in later:
                store.put("key", content)
        finally:
            written.set()
        for reader in readers:
            reader.result()
    expect(200 in responses, f"responses during the writes: {responses}")

    for client in clients:
        client.head(BACKED, "key")
    last = store.put("key", b"the last version")
    stale_until = time.monotonic() + revalidate

    def is_current(client):
        may_be_stale = time.monotonic() < stale_until  # a slow machine only makes the request later
        current = client.head(BACKED, "key").headers["etag"] == etag_of(last)
        expect(current or may_be_stale, f"{client.endpoint} served an old version after revalidate had passed")
        return current

    wait_for(lambda: all([is_current(client) for client in clients]), 30, "the last version is seen")
    expect_equal([client.read(BACKED, "key") for client in clients], [last, last], "the last version")


@case("a reader gets its object when the node that fetches it is killed")
def _(context):
    store = Store(context.scratch)
    content = store.put("key", os.urandom(20 * MIB))
    fetcher, *others = start_nodes(context, 3, store).nodes
    store.relay.hold(after_bytes=MIB)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(s3(fetcher).get, BACKED, "key")
        wait_for(lambda: store.relay.held, 30, "the first node is fetching")
        reads = [pool.submit(s3(node).read, BACKED, "key") for node in others]
        for node in others:
            wait_for(lambda node=node: s3(node).head(BACKED, "key").status == 200, 30, f"{node.name} knows the object")
        fetcher.kill9()
        store.relay.hold(None)
        expect(all(read.result() == content for read in reads), "wrong bytes")


@case("a cache that is too small, or has no free disk, still serves whole objects and ranges")
def _(context):
    store = Store(context.scratch)
    content = store.put("key", os.urandom(40 * MIB))
    cluster = start_nodes(context, 2, store, {"cache": {"max_bytes": "12MiB"}})
    no_disk = cluster.add({"cache": {"min_free": "1000000GiB"}}).start()
    cluster.wait_joined()
    for node in (no_disk, *cluster.nodes):
        expect(s3(node).read(BACKED, "key") == content, f"{node.name}: the whole object")
        expect(s3(node).read(BACKED, "key", byte_range(7 * MIB, 2 * MIB)) == content[7 * MIB:9 * MIB], f"{node.name}: a range")


@case("cached objects survive a restart of all nodes, and another node reads them without the store")
def _(context):
    store = Store(context.scratch)
    contents = {key: store.put(key, os.urandom(size)) for key, size in (("large", 20 * MIB), ("small", 64 * 1024))}
    cluster = start_nodes(context, 2, store)
    for key, content in contents.items():
        expect(s3(cluster.nodes[0]).read(BACKED, key) == content, key)
    wait_cached(cluster.nodes[0], sum(map(len, contents.values())))
    for node in cluster.nodes:
        node.process.signal(signal.SIGTERM)
    expect_equal([node.process.wait(15) for node in cluster.nodes], [0, 0], "exit codes")
    cluster.start()

    def is_announced():
        """A read of one byte goes to the store, and caches nothing, until the node knows the segment's holder."""
        before = store.relay.count("GET")
        s3(cluster.nodes[1]).read(BACKED, "large", byte_range(10 * MIB, 1))
        return store.relay.count("GET") == before

    wait_for(is_announced, 30, "the second node finds the cached segments", every=0.1)
    wait_same_index(cluster.nodes)
    before = store.relay.sent_bytes()
    for node in cluster.nodes:
        for key, content in contents.items():
            expect(s3(node).read(BACKED, key) == content, f"{node.name}: {key}")
        sent = store.relay.sent_bytes() - before
        expect(sent < 32 * 1024, f"{node.name} made the store send {sent} bytes: {store.relay.requests[-6:]}")


@case("with share_unproven: false each node reads from the store, and none from another node")
def _(context):
    store = Store(context.scratch)
    content = store.put("key", os.urandom(10 * MIB))
    for node in start_nodes(context, 2, store, {"mirror": {"share_unproven": False}}).nodes:
        before = store.relay.sent_bytes()
        expect(s3(node).read(BACKED, "key") == content, node.name)
        expect(store.relay.sent_bytes() - before >= len(content), f"{node.name} did not read it all from the store")
        expect_equal(node.source_bytes()["peer"], 0, f"{node.name}: bytes from peers")


@case("wrong credentials and an unreachable store give S3 errors, and no secret is logged")
def _(context):
    store = Store(context.scratch)
    store.put("key", b"content")
    wrong = write_private(os.path.join(context.scratch.dir("keys"), "wrong"),
                          "[default]\naws_access_key_id = store-test-key\naws_secret_access_key = TopSecretButWrong\n")
    node = start_nodes(context, 1, store, {"log": {"level": "trace"}, "objects": {"buckets": {
        "denied": store.bucket_config(credentials_file=wrong)}}}).nodes[0]
    expect_equal(s3(node).read(BACKED, "key"), b"content", "with the right credentials")
    expect_equal(s3(node).get("denied", "key").status, 403, "the same object with wrong credentials")
    store.relay.stop()
    for method, body in (("GET", None), ("PUT", b"content")):
        answer = s3(node).request(method, path_of(BACKED, "other"), body=body)
        expect(answer.status in (502, 503) and error_code(answer), f"{method}: {answer.status} {answer.body!r}")
    expect("TopSecret" not in node.log() and "store-test-secret" not in node.log(), "the log holds a secret")
