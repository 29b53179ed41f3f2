"""The partial files that reads of ranges leave: when they go, and that they hinder no later read."""

import os
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor

from harness.clients.s3_client import path_of
from harness.datasets.mock_aws import MockAws
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes, wait_cached, wait_same_index

SEGMENT = 8 * MIB


def partial_files(node):
    root = os.path.join(node.config["node"]["data_dir"], "partial")
    return [pathlib.Path(directory, "data") for directory, _, names in os.walk(root) if "data" in names]


def wait_partials(node, count):
    wait_for(lambda: len(partial_files(node)) == count, 20, f"{node.name} has {count} partial files")


def read_range(node, key, content, first=MIB, size=2 * MIB):
    got = s3(node).read(BACKED, key, {"Range": f"bytes={first}-{first + size - 1}"})
    expect(got == content[first:first + size], f"{size} bytes of {key} at {first}")


def read_whole(node, key, content):
    expect(s3(node).read(BACKED, key) == content, f"{key} on {node.name}")


def restart(node):
    node.stop()
    node.start().wait_ready()


@case("a partial segment goes when the complete one has come from a peer")
def _(context):
    store = MockAws(context.scratch)
    content = store.put("key", os.urandom(2 * SEGMENT))
    node, peer = store.start_nodes(context, 2)
    read_range(node, "key", content, SEGMENT + MIB)
    wait_partials(node, 1)
    node.stop()  # or its running fetch might complete the file
    read_whole(peer, "key", content)
    wait_cached(peer, len(content))
    node.start().wait_ready()
    wait_same_index([node, peer])
    read_whole(node, "key", content)
    wait_cached(node, len(content))
    wait_partials(node, 0)


@case("a partial segment goes with `waggle rm`")
def _(context):
    store = MockAws(context.scratch)
    node, = store.start_nodes(context, 1)
    for key in ("removed", "other"):
        read_range(node, key, store.put(key, os.urandom(2 * SEGMENT)))
    wait_partials(node, 2)
    run(node, "rm", f"s3://{BACKED}/removed")
    wait_partials(node, 1)
    restart(node)
    expect_equal(len(partial_files(node)), 1, "partial files after a restart")
    run(node, "rm", f"s3://{BACKED}/")
    wait_partials(node, 0)


@case("a partial segment goes when its object is deleted or overwritten")
def _(context):
    store = Store(context.scratch)
    node, peer = start_nodes(context, 2, store).nodes
    for key in ("deleted", "overwritten", "copied"):
        content = store.put(key, os.urandom(2 * SEGMENT))
        if key == "copied":  # its partial file has the segment's real digest
            read_whole(peer, key, content)
            wait_cached(peer, len(content))
            wait_same_index([node, peer])
        read_range(node, key, content)
    wait_partials(node, 3)
    # For 0.5 s after a range the object counts as being read, and a delete would keep its segments for a minute.
    time.sleep(2)
    for key in ("deleted", "copied"):
        s3(peer).must("DELETE", path_of(BACKED, key))
    wait_partials(node, 1)
    restart(node)
    expect_equal(len(partial_files(node)), 1, "partial files after a restart")
    s3(node).put(BACKED, "overwritten", b"new")
    wait_partials(node, 0)


@case("a partial segment that is idle gives up the room that it has reserved")
def _(context):
    store = Store(context.scratch)
    node, = start_nodes(context, 1, store, {"cache": {"max_bytes": "64MiB"}}).nodes
    scattered, warmed = store.put("scattered", os.urandom(10 * SEGMENT)), store.put("warmed", os.urandom(2 * SEGMENT))
    for first in range(MIB, len(scattered), SEGMENT):
        read_range(node, "scattered", scattered, first, MIB)
    run(node, "warm", f"s3://{BACKED}/warmed")
    wait_cached(node, len(warmed))


@case("a partial segment that is damaged is replaced by the next read")
def _(context):
    store = MockAws(context.scratch)
    node, = store.start_nodes(context, 1)
    content = store.put("key", os.urandom(2 * SEGMENT))
    read_range(node, "key", content, 0, 4 * MIB)
    node.stop()
    with partial_files(node)[0].open("r+b") as file:
        file.seek(MIB)
        file.write(bytes(2 * MIB))
    read_whole(node.start().wait_ready(), "key", content)
    wait_cached(node, len(content))
    wait_for(lambda: "corrupt on disk" in node.log(), 20, "the damage is logged")


def read_damaged(context, first, end, reader_count=1, node_count=1):
    """Damages the end of a cached range. Several objects, because the order of events differs from read to read."""
    store = MockAws(context.scratch)
    node, *peers = store.start_nodes(context, node_count)
    objects = {key: store.put(key, os.urandom(SEGMENT + MIB)) for key in "abcd"}
    size = sum(map(len, objects.values()))
    for peer in peers:
        for key, content in objects.items():
            read_whole(peer, key, content)
        wait_cached(peer, size)
    wait_same_index([node, *peers])
    for key, content in objects.items():
        read_range(node, key, content, first, end - first)
    node.stop()
    expect_equal(len(partial_files(node)), len(objects), "partial files")
    for path in partial_files(node):
        with path.open("r+b") as file:
            file.seek(end - MIB)
            file.write(bytes(MIB))
    wait_same_index([node.start().wait_ready(), *peers])
    with ThreadPoolExecutor(reader_count) as pool:
        for key, content in objects.items():
            for read in [pool.submit(read_whole, node, key, content) for _ in range(reader_count)]:
                read.result()
    wait_cached(node, size)
    wait_partials(node, 0)


@case("damage is repaired when a reader finds it after the last chunk has arrived")
def _(context):
    read_damaged(context, 2 * MIB, SEGMENT)


@case("damage is repaired while several clients read the segment")
def _(context):
    read_damaged(context, 0, 4 * MIB, reader_count=3)


@case("damage is repaired in a partial copy of a peer's segment")
def _(context):
    read_damaged(context, 0, 4 * MIB, node_count=2)


@case("a partial segment is completed after the store has dropped connections for a while")
def _(context):
    store = MockAws(context.scratch)
    node, = store.start_nodes(context, 1)
    content = store.put("key", os.urandom(2 * SEGMENT))
    read_range(node, "key", content)
    back_at = time.monotonic() + 3
    store.filters = [lambda request, proceed: proceed(request) if time.monotonic() > back_at else None]
    read_whole(node, "key", content)
