"""What nodes serve after a write or a removal, although others still have the old record."""

import itertools
import os

from harness.clients.s3_client import byte_range, path_of
from harness.datasets.mock_aws import MockAws, s3_error
from harness.operations.commands import run
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes


def cluster_with(context, store, count, revalidate):
    return start_nodes(context, count, store, {"objects": {"buckets": {BACKED: {"revalidate": revalidate}}}})


@case("a node never serves what it has deleted from a holder that was down, also after its own restart")
def _(context):
    store, keys = Store(context.scratch), [f"key-{number}" for number in range(16)]
    cluster = cluster_with(context, store, 2, "never")
    writer, holder = cluster.nodes
    for key in keys:
        store.put(key, b"old")
        s3(holder).read(BACKED, key)
    holder.stop()
    for key in keys:
        s3(writer).must("DELETE", path_of(BACKED, key))
    writer.kill9()
    cluster.start()
    expect_equal({s3(writer).get(BACKED, key).status for key in keys}, {404}, "the statuses")


@case("after an overwrite through another node, a HEAD and a range show the same version")
def _(context):
    store = Store(context.scratch)
    writer, reader = map(s3, cluster_with(context, store, 2, "5m").nodes)
    old, new = store.put("state", b'{"step": 9}'), b'{"step": 10000}'
    reader.read(BACKED, "state")
    writer.put(BACKED, "state", new)
    writer.read(BACKED, "state")
    size = int(reader.head(BACKED, "state").headers["content-length"])
    expect(reader.read(BACKED, "state", byte_range(0, size)) in (old, new), "a part of the new version")


@case("with revalidate never, rm ends the version that was cached")
def _(context):
    store = Store(context.scratch)
    [node] = cluster_with(context, store, 1, "never").nodes
    store.put("key", b"old")
    s3(node).read(BACKED, "key")
    new = store.put("key", b"much newer")
    run(node, "rm", f"s3://{BACKED}/key")
    expect_equal(s3(node).head(BACKED, "key").headers["content-length"], str(len(new)), "the size")


@case("while the store fails, the cached version answers a condition, and stays readable")
def _(context):
    store = MockAws(context.scratch)
    content = store.put("key", b"content")
    client = s3(store.start_nodes(context, 1, "5m")[0])
    etag = client.get(BACKED, "key").headers["etag"]
    store.failure = s3_error(503, "ServiceUnavailable")
    expect_equal(client.get(BACKED, "key", {"If-None-Match": etag}).status, 304, "the conditional read")
    expect(client.read(BACKED, "key") == content, "the next read")


@case("a download that begins with a HEAD after an overwrite through another node gets all of the new version")
def _(context):
    store = Store(context.scratch)
    writer, reader = map(s3, cluster_with(context, store, 2, "5m").nodes)
    for key, size, is_read in (("described", 1000, False), ("read", 400_000, True)):
        store.put(key, os.urandom(size))
        (reader.read if is_read else reader.head)(BACKED, key)
        writer.put(BACKED, key, new := os.urandom(size + 1))
        # The deadline is far below revalidate.
        wait_for(lambda key=key, new=new: reader.head(BACKED, key).headers["content-length"] == str(len(new)), 20, "the new size")
        expect(reader.read(BACKED, key) == new, f"{key} has other content")


@case("rm --all ends an overwritten version, although its bytes stay for another key or a pin")
def _(context):
    store, stale = Store(context.scratch), []
    nodes = cluster_with(context, store, 2, "never").nodes
    for number, (size, is_pinned) in enumerate(itertools.product((10, 100_000, 3_000_000), (False, True))):
        top, old = f"s3://{BACKED}/{number}/", os.urandom(size)
        for folder in "ab":
            store.put(f"{number}/{folder}/file", old)
        for arguments in ([["--pin", top]] if is_pinned else [[top + "a/"], [top + "b/"]]):
            run(nodes[0], "warm", "--all", *arguments)
        new = store.put(f"{number}/a/file", os.urandom(size))
        for name in ("a/", "a/file"):  # the second must not bring the old version back
            run(nodes[0], "rm", "--all", top + name)
            stale += [(size, is_pinned, name, node.name) for node in nodes if s3(node).read(BACKED, f"{number}/a/file") != new]
    expect_equal(stale, [], "reads of the old version")
