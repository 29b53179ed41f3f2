"""With stale_if_error, nodes serve the last known state while the store is down, and nothing older."""

import concurrent.futures
import contextlib
import os
import time
import urllib.parse

from harness.clients.s3_client import path_of, texts
from harness.datasets.meter import LARGE_BYTES, SMALL_BYTES
from harness.history.testbed import DEADLINE, Testbed, let_versions_expire
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import Timeout, wait_for
from harness.servers.objects import BACKED

TREE = ("other/key", "set/a/1", "set/a/2", "set/a/deep/3", "set/ab", "set/b/1", "set/c d+e&ä", "set/top")
QUERIES = [{**version, **query} for version in ({}, {"list-type": 2}) for query in (
    {"prefix": "set/"}, {"prefix": "set/a"}, {"prefix": "set/top"}, {"prefix": "set/none/"},
    {"prefix": "set/", "delimiter": "/"}, {"prefix": "set/a/", "delimiter": "/"}, {"prefix": "set/", "encoding-type": "url"},
    {"prefix": "set/", "max-keys": 3}, {"prefix": "set/", "delimiter": "/", "max-keys": 1},
    {"prefix": "set/", "start-after" if version else "marker": "set/a/2"})]


def started(context, node_count, **settings):
    return Testbed(context, node_count, **{"stale_if_error": "1h", **settings}).start()


def at_once(function, items):
    """Each request may wait for the node's retries."""
    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        return list(pool.map(function, items))


def unserved(testbed, client, contents):
    """{key: status} of the reads that fail. All others must have the right bytes."""
    answers = dict(zip(contents, at_once(lambda key: client.get(testbed.bucket, key), contents), strict=True))
    expect_equal([key for key, answer in answers.items() if answer.status < 500 and answer.body != contents[key]], [],
                 f"wrong content at {client.endpoint}")
    return {key: answer.status for key, answer in answers.items() if answer.status != 200}


def listed(client, bucket, query):
    """(objects, common prefixes) of all pages, or the status of a failure."""
    objects, prefixes = [], []
    while (page := client.request("GET", path_of(bucket), query)).status == 200:
        decode = urllib.parse.unquote_plus if texts(page.body, "EncodingType") == ["url"] else str
        keys, folders = (list(map(decode, texts(page.body, path))) for path in ("Contents/Key", "CommonPrefixes/Prefix"))
        expect(len(keys) + len(folders) <= query.get("max-keys", 1000), f"{query}: the page is too long")
        seconds = [modified[:19] for modified in texts(page.body, "Contents/LastModified")]
        objects += zip(keys, texts(page.body, "Contents/ETag"), texts(page.body, "Contents/Size"), seconds, strict=True)
        prefixes += folders
        if texts(page.body, "IsTruncated") != ["true"]:
            return objects, prefixes
        query = query | ({"continuation-token": texts(page.body, "NextContinuationToken")[0]} if "list-type" in query else
                         {"marker": (texts(page.body, "NextMarker") or keys)[-1]})
    return page.status


def expect_listings(testbed, client, queries, may_fail=False):
    for query, found in zip(queries, at_once(lambda query: listed(client, testbed.bucket, query), queries), strict=True):
        if not (may_fail and found in range(500, 600)):
            expect_equal(found, listed(testbed.store.direct, testbed.store.bucket, query), f"{client.endpoint} {query}")


def add_upload_case(where, reader):
    @case(f"uploads that nobody has read are served {where}")
    def _(context):
        testbed = started(context, 2)
        writer = testbed.clients[0]
        contents = {"small": os.urandom(SMALL_BYTES), "large": os.urandom(LARGE_BYTES), "replaced": b"new"}
        testbed.store.put("replaced", b"old")
        testbed.cache([writer], ["replaced"])
        for key, content in contents.items():
            writer.put(testbed.bucket, key, content)
        writer.put_parts(testbed.bucket, "multipart", parts := [os.urandom(5 * MIB), os.urandom(SMALL_BYTES)])
        contents["multipart"] = b"".join(parts)
        let_versions_expire()
        with testbed.outage():
            # The writer may still be storing an upload after its response.
            with contextlib.suppress(Timeout):
                wait_for(lambda: not unserved(testbed, testbed.clients[reader], contents), 20, "all is served", every=0.5)
            expect_equal(unserved(testbed, testbed.clients[reader], contents), {}, "failed reads")


add_upload_case("by the node that wrote them", 0)
add_upload_case("by a peer", 1)


def cached_objects(testbed, prefix=""):
    """{key: content} of 30 objects that only the first node holds."""
    contents = {f"{prefix}{number}": testbed.store.put(f"{prefix}{number}", os.urandom(5000)) for number in range(30)}
    testbed.cache(testbed.clients[:1], contents)
    return contents


@case("30 objects that one node has cached are served by every node right after a restart of all")
def _(context):
    testbed = started(context, 3)
    for attempt in range(3):  # the reads race with the rebuilding of the directory
        contents = cached_objects(testbed, f"{attempt}/")
        let_versions_expire()
        with testbed.outage():
            testbed.restart(*testbed.nodes)
            failures = [len(unserved(testbed, client, contents)) for client in reversed(testbed.clients)]
            expect_equal(failures, [0, 0, 0], "failed reads on two peers and the holder")


@long_case("stale_if_error counts from the last revalidation of 30 cached objects, also after their holder's restart")
def _(context):
    stale_seconds = 15
    testbed = started(context, 3, stale_if_error=f"{stale_seconds}s")
    contents, holder = cached_objects(testbed), testbed.clients[0]
    let_versions_expire()
    testbed.cache([holder], contents)  # the first revalidation rewrites the records
    time.sleep(stale_seconds)

    def is_served_in_time():
        """A result counts only within stale_if_error. On a slow machine it is measured again."""
        let_versions_expire()
        began = time.monotonic()
        testbed.cache([holder], contents)
        with testbed.outage():
            testbed.restart(testbed.nodes[0])
            let_versions_expire()
            failures = unserved(testbed, holder, contents)
        expect(not failures or time.monotonic() - began > stale_seconds, f"{len(failures)} of {len(contents)} reads failed")
        return not failures

    wait_for(is_served_in_time, DEADLINE, "a restart and the reads fit into stale_if_error")


def with_tree(context, is_warmed):
    testbed = started(context, 2)
    for key in TREE:
        testbed.store.put(key, key.encode())
    testbed.cache(testbed.clients, TREE[:1])
    if is_warmed:
        run(testbed.nodes[0], "warm", f"s3://{BACKED}/set/")
        let_versions_expire()
    return testbed


@case("a listing is repeated at the default revalidate in its last state, also on a peer and after a restart")
def _(context):
    testbed, queries = with_tree(context, is_warmed=False), [{"list-type": 2, "prefix": "set/"}, {"delimiter": "/"}]
    expect_listings(testbed, testbed.clients[0], queries)
    testbed.store.put("set/later", b"content")
    let_versions_expire()
    expect_listings(testbed, testbed.clients[0], queries)
    let_versions_expire()
    with testbed.outage():
        for client in testbed.clients:
            expect_listings(testbed, client, queries)
        testbed.restart(*testbed.nodes)
        for client in testbed.clients:
            expect_listings(testbed, client, queries)


def add_warmed_case(where, readers, is_restarted=False):
    @case(f"every kind of listing at or below a warmed prefix is answered {where}")
    def _(context):
        testbed = with_tree(context, is_warmed=True)
        with testbed.outage():
            if is_restarted:
                testbed.restart(*testbed.nodes)
            for reader in readers:
                expect_listings(testbed, testbed.clients[reader], QUERIES)
                expect_listings(testbed, testbed.clients[reader], [{"prefix": ""}, {"prefix": "other/"}], may_fail=True)


add_warmed_case("by the node that warmed it", [0])
add_warmed_case("by a peer", [1])
add_warmed_case("after a restart", [0, 1], is_restarted=True)


@case("a key that a warmed prefix lacks gives 404 until it is written, and the bucket exists")
def _(context):
    testbed = with_tree(context, is_warmed=True)
    writer, reader = testbed.clients
    with testbed.outage():
        for key in ("set/.zattrs", "set/a", "set/z"):
            expect_equal([read(testbed.bucket, key).status for read in (reader.get, reader.head)], [404, 404], key)
        expect_equal(reader.request("HEAD", path_of(testbed.bucket)).status, 200, "the bucket")
    writer.must("PUT", path_of(testbed.bucket, "set/z"), None, {"x-amz-copy-source": f"/{testbed.bucket}/set/top"})
    with testbed.outage():
        expect(reader.get(testbed.bucket, "set/z").status != 404, "the copy is absent")


@case("cached objects are served after a restart of all nodes from which one does not return")
def _(context):
    testbed = started(context, 3, revalidate="never")
    contents = {"key": testbed.store.put("key", b"content")}
    testbed.cache(testbed.clients, contents)
    for node in testbed.nodes:
        node.stop()
    with testbed.outage():
        for node in testbed.nodes[:2]:
            node.start()
        testbed.wait_members()
        for client in testbed.clients[:2]:
            expect_equal(unserved(testbed, client, contents), {}, "the failures")


def add_changed_case(how, change):
    @case(f"no node serves an object or a listing from before {how}, also after a restart")
    def _(context):
        testbed = with_tree(context, is_warmed=True)
        testbed.cache(testbed.clients, TREE)
        for client in testbed.clients:
            expect_listings(testbed, client, QUERIES)
        change(testbed)
        let_versions_expire()
        with testbed.outage():
            expect_nothing_older(testbed)
            testbed.restart(*testbed.nodes)
            expect_nothing_older(testbed)


def expect_nothing_older(testbed):
    for client in testbed.clients:
        unserved(testbed, client, {"set/top": b"new"})
        expect(client.get(testbed.bucket, "set/a/1").status >= 404, f"{client.endpoint} serves the deleted object")
        expect_listings(testbed, client, QUERIES, may_fail=True)


def write_changes(client, bucket):
    client.put(bucket, "set/top", b"new")
    client.delete(bucket, "set/a/1")


def write_while_holder_is_down(testbed):
    testbed.nodes[0].stop()
    write_changes(testbed.clients[1], testbed.bucket)
    testbed.nodes[0].start()
    testbed.wait_members()


def notice_direct_writes(testbed):
    write_changes(testbed.store.direct, testbed.store.bucket)
    let_versions_expire()
    expect_equal(testbed.clients[1].read(testbed.bucket, "set/top"), b"new", "the replaced object")
    expect_equal(testbed.clients[1].get(testbed.bucket, "set/a/1").status, 404, "the status of the deleted object")


add_changed_case("a write through another node", lambda testbed: write_changes(testbed.clients[1], testbed.bucket))
add_changed_case("a write during which it was down", write_while_holder_is_down)
add_changed_case("a change at the store that another node has seen", notice_direct_writes)
