"""The room that uploads to a backed bucket take in the cache, and when it is freed."""

import os
import pathlib

from harness.clients.s3_client import path_of, texts
from harness.operations.commands import run
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes

MIB = 1 << 20


def node_and_store(context, quota_mib=64, **settings):
    store = Store(context.scratch)
    config = {"cache": {"max_bytes": quota_mib * MIB}, "objects": {"buckets": {BACKED: {"revalidate": "5m", **settings}}}}
    return start_nodes(context, 1, store, config).nodes[0], store


def wait_cached_mib(node, wanted):
    wait_for(lambda: sum(blob["size"] for blob in node.api("blobs")["blobs"] if blob["complete"]) // MIB == wanted, 30,
             f"the cache has {wanted} MiB")


def fetched_mib(node, store, objects):
    """Reads the objects, and returns how much of them came from the store."""
    before = store.relay.sent_bytes()
    for key, content in objects.items():
        expect(s3(node).read(BACKED, key) == content, f"{key} has other content")
    return (store.relay.sent_bytes() - before) // MIB


def read_dataset(node, store, name, count):
    dataset = {f"{name}/{number}": store.put(f"{name}/{number}", os.urandom(4 * MIB)) for number in range(count)}
    fetched_mib(node, store, dataset)
    return dataset


def restart(node):
    node.stop()
    node.start().wait_ready()


@case("a job that writes checkpoints and deletes the old ones does not evict its dataset")
def _(context):
    node, store = node_and_store(context)
    dataset = read_dataset(node, store, "data", 8)
    for step in range(6):
        s3(node).put(BACKED, f"checkpoint-{step}", os.urandom(12 * MIB))
        s3(node).delete(BACKED, f"checkpoint-{step - 1}")
    expect_equal(fetched_mib(node, store, dataset), 0, "the MiB of 32 that the next epoch fetches")


@case("unread uploads are evicted first, also after a restart, and one that was read is not")
def _(context):
    node, store = node_and_store(context, 22)
    wanted = read_dataset(node, store, "data", 2) | {"read": os.urandom(4 * MIB)}
    s3(node).put(BACKED, "read", wanted["read"])
    wait_cached_mib(node, 12)
    fetched_mib(node, store, wanted)
    for step in range(4):
        s3(node).put(BACKED, f"unread-{step}", os.urandom(4 * MIB))
    restart(node)
    read_dataset(node, store, "more", 2)
    expect_equal(fetched_mib(node, store, wanted), 0, "the MiB that are fetched again")


@case("a checkpoint of many small objects does not evict the dataset")
def _(context):
    node, store = node_and_store(context, 8)
    dataset = read_dataset(node, store, "data", 1)
    for number in range(50):
        s3(node).put(BACKED, f"chunk-{number}", os.urandom(200_000))
    expect_equal(fetched_mib(node, store, dataset), 0, "the MiB that the next epoch fetches")


@case("parts of 5 MiB take their size once, and those of an aborted or interrupted upload are freed")
def _(context):
    node, store = node_and_store(context)
    client, parts, path = s3(node), [os.urandom(5 * MIB) for _ in range(4)], path_of(BACKED, "unfinished")
    client.put_parts(BACKED, "key", parts)
    wait_for(lambda: sorted(blob["size"] // MIB for blob in node.api("blobs")["blobs"] if blob["size"] >= MIB) == [4, 8, 8], 30,
             "the cache has only the object's segments")
    for end in (lambda upload: client.must("DELETE", path, upload), lambda _: restart(node)):
        upload = {"uploadId": texts(client.must("POST", path, {"uploads": ""}).body, "UploadId")[0]}
        client.must("PUT", path, {**upload, "partNumber": 1}, None, parts[0])
        wait_cached_mib(node, 25)
        end(upload)
        wait_cached_mib(node, 20)
    expect_equal(fetched_mib(node, store, {"key": b"".join(parts)}), 0, "the MiB that a read fetches")


@case("a delete frees the copy after a restart too, unless another key, a pin or a mount needs it")
def _(context):
    needs_mounts()
    node, store = node_and_store(context)
    objects = {key: os.urandom(size * MIB) for key, size in (("pinned", 1), ("mounted/file", 2), ("shared", 4), ("alone", 9))}
    objects["twin"] = objects["shared"]
    fetched_mib(node, store, {key: store.put(key, content) for key, content in objects.items()})
    run(node, "warm", "--pin", f"s3://{BACKED}/pinned")
    run(node, "mount", f"s3://{BACKED}/mounted/", mount := context.scratch.dir("mount"))
    wait_cached_mib(node, 16)
    restart(node)
    for key in ("pinned", "mounted/file", "shared", "alone"):
        s3(node).delete(BACKED, key)
    wait_cached_mib(node, 7)
    s3(node).delete(BACKED, "twin")
    wait_cached_mib(node, 3)
    expect(pathlib.Path(mount, "file").read_bytes() == objects["mounted/file"], "the mounted file has other content")


@case("a read that is under way outlasts the delete, and the copy is freed after it")
def _(context):
    node, store = node_and_store(context, 128)
    content = store.put("key", os.urandom(96 * MIB))
    fetched_mib(node, store, {"key": content})
    wait_cached_mib(node, 96)
    with s3(node).open("GET", path_of(BACKED, "key")) as response:
        s3(node).delete(BACKED, "key")
        expect(response.read() == content, "the read has other content")
    wait_cached_mib(node, 0)


@case("a read outlasts the delete on other nodes, also on one that has not served it yet")
def _(context):
    store, path = Store(context.scratch), path_of(BACKED, "key")
    first, last, reader = start_nodes(context, 3, store).nodes
    content = store.put("key", os.urandom(128 * MIB))
    for node, begin, end in ((first, 0, 112), (last, 112, 128)):
        s3(node).request("GET", path, None, {"Range": f"bytes={begin * MIB}-{end * MIB - 1}"})
        wait_cached_mib(node, end - begin)
    with s3(reader).open("GET", path) as response:
        s3(first).delete(BACKED, "key")
        expect_equal(s3(last).get(BACKED, "key").status, 404, "a read that begins after the delete")
        # A later delete of an object that nobody reads shows that the holder has had time to free this one.
        s3(last).put(BACKED, "unread", os.urandom(MIB))
        wait_cached_mib(last, 17)
        s3(last).delete(BACKED, "unread")
        wait_cached_mib(last, 16)
        expect(response.read() == content, "the read has other content")


def cluster_with_deleted_copy(context):
    """Returns a node with 8 MiB of a dataset and 8 MiB that were deleted through another node, the store and the dataset."""
    store = Store(context.scratch)
    holder, other = start_nodes(context, 2, store, {"cache": {"max_bytes": 22 * MIB}}).nodes
    dataset = read_dataset(holder, store, "data", 2)
    deleted = read_dataset(holder, store, "deleted", 2)
    wait_cached_mib(holder, 16)
    for key in deleted:
        s3(other).delete(BACKED, key)
    return holder, store, dataset


@case("a delete through one node frees another node's copy")
def _(context):
    holder, _, _ = cluster_with_deleted_copy(context)
    wait_cached_mib(holder, 8)


@case("a deleted copy that stays for peers is evicted first, and a restart frees the rest")
def _(context):
    holder, store, dataset = cluster_with_deleted_copy(context)
    dataset |= read_dataset(holder, store, "more", 2)
    expect_equal(fetched_mib(holder, store, dataset), 0, "the MiB that are fetched again")
    restart(holder)
    wait_cached_mib(holder, 16)


@case("an overwrite frees the old version, also one that was read, and keeps the new one")
def _(context):
    node, _ = node_and_store(context)
    for mebibytes in (15, 14, 13):
        s3(node).put(BACKED, "latest", content := os.urandom(mebibytes * MIB))
        wait_cached_mib(node, mebibytes)
        expect(s3(node).read(BACKED, "latest") == content, "the checkpoint has other content")


@case("with keep_uploads false, an upload is not cached")
def _(context):
    node, store = node_and_store(context, keep_uploads=False)
    s3(node).put(BACKED, "key", content := os.urandom(2 * MIB))
    expect_equal(fetched_mib(node, store, {"key": content}), 2, "the MiB that the first read fetches")
