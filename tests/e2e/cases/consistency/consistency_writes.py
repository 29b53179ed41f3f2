"""A read through any node sees a write that was acknowledged through another."""

import concurrent.futures
import os
import threading
import time

from harness.buckets.hosts import run_client
from harness.clients.s3_client import byte_range
from harness.datasets.meter import LARGE_BYTES, SMALL_BYTES, Meter
from harness.history.partition import PartitionTestbed
from harness.history.recorder import delete_batch
from harness.history.testbed import DEADLINE, IS_CONTROL, Testbed
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, tool

ROUNDS = 30


def outdated(testbed, client, keys, bucket=None):
    """The reads of these keys, and the listing, that differ from the store's."""
    store, bucket, found = testbed.store, bucket or testbed.bucket, []
    for key in keys:
        wanted = store.direct.get(store.bucket, key)
        body, head = client.get(bucket, key), client.head(bucket, key)
        if body.status != wanted.status or (wanted.status == 200 and body.body != wanted.body):
            found.append(f"GET {key}: {body.status}")
        if (head.status, head.headers.get("etag")) != (wanted.status, wanted.headers.get("etag")):
            found.append(f"HEAD {key}: {head.status}")
    return found + ([] if client.etags(bucket) == store.direct.etags(store.bucket) else ["the listing"])


def cached_keys(testbed, client, prefix, bucket=None):
    """Keys for change_keys(). The client's node has cached their state, and the listing."""
    keys = [prefix + name for name in ("small", "large", "deleted", "created")]
    for key, size in zip(keys[:3], (SMALL_BYTES, MIB, SMALL_BYTES), strict=True):
        client.put(bucket or testbed.bucket, key, os.urandom(size))
    testbed.cache([client], keys[:3], bucket)
    expect_equal(outdated(testbed, client, keys, bucket), [], "outdated on the node that wrote")
    return keys


def change_keys(client, bucket, keys):
    small, large, deleted, created = keys
    for key, size in ((small, SMALL_BYTES), (large, MIB), (created, 1)):
        client.put(bucket, key, os.urandom(size))
    client.delete(bucket, deleted)


@case("two zarr writers on two nodes take turns at one chunk and lose no update")
def _(context):
    testbed = Testbed(context, 2).start()
    testbed.store.put("probe", b"content")
    testbed.cache(testbed.clients, ["probe"])
    keys, script = testbed.clients[0].keys, os.path.join(ROOT, "tests", "e2e", "harness", "history", "zarr_turns.py")
    total = run_client(context.scratch, tool("python"), script, testbed.bucket, str(ROUNDS), keys.access, keys.secret,
                       *(client.endpoint for client in testbed.clients))
    expect_equal(int(total), ROUNDS, "updates in the array")


@case("two ranges that are read after an overwrite are both of the new version, although the first was cached")
def _(context):
    testbed = Testbed(context, 2).start()
    (writer, reader), bucket = testbed.clients, testbed.bucket
    for key in ("first", "second", "third"):
        testbed.store.put(key, b"o" * 3 * LARGE_BYTES)
        reader.read(bucket, key, byte_range(0, 2 * MIB))
        writer.put(bucket, key, b"n" * LARGE_BYTES)
        found = [reader.read(bucket, key, byte_range(first, 4)) for first in (0, 8 * MIB)]
        expect_equal(found, [b"nnnn", b"nnnn"], f"the ranges of {key}")


@case("with revalidate 5m, a checkpoint that is replaced through one node has new weights and new metadata on another")
def _(context):
    testbed = Testbed(context, 2, revalidate="5m").start()
    writer, reader = testbed.clients
    sizes = {"checkpoint/__0_0.distcp": 2 * MIB, "checkpoint/.metadata": 1000}
    for step in range(3):
        for key, size in sizes.items():
            writer.put(testbed.bucket, key, bytes([step]) * size)
        reader.head(testbed.bucket, "checkpoint/__0_0.distcp")  # a loader plans its ranges by the size
        expect_equal({key: set(reader.read(testbed.bucket, key)) for key in sizes}, dict.fromkeys(sizes, {step}), "the steps")
        testbed.cache([reader], sizes)


@case("with revalidate 5m, 50 keys that are deleted through one node, singly or in a batch, are gone on another")
def _(context):
    testbed, keys = Testbed(context, 2, revalidate="5m").start(), [f"key-{number}" for number in range(50)]
    writer, reader = testbed.clients
    for key in keys:
        testbed.store.put(key, key.encode())
    testbed.cache([reader], keys)
    reader.etags(testbed.bucket)
    for key in keys[:10]:
        writer.delete(testbed.bucket, key)
    delete_batch(writer, testbed.bucket, keys[10:])
    expect_equal(sum(reader.get(testbed.bucket, key).status != 404 for key in keys), 0, "keys that are still served")
    expect_equal(reader.etags(testbed.bucket), {}, "the listing")


@case("a node that polls for a marker key finds it as soon as another node has written it")
def _(context):
    testbed = Testbed(context, 3).start()
    writer, *readers = testbed.clients
    for number in range(ROUNDS):
        key, polls = f"job-{number}/_SUCCESS", [reader.head if number % 2 else reader.get for reader in readers]
        expect_equal([poll(testbed.bucket, key).status for poll in polls], [404, 404], f"{key} before the PUT")
        writer.put(testbed.bucket, key, b"")
        expect_equal([poll(testbed.bucket, key).status for poll in polls], [200, 200], f"{key} after the PUT")


@case("with revalidate 0, a read does not share the answer that a second reader got from the store before the write")
def _(context):
    testbed = Testbed(context, 2, revalidate=0).start()
    (writer, reader), bucket = testbed.clients, testbed.bucket
    is_held, may_go_on = threading.Event(), threading.Event()
    context.scratch.defer(may_go_on.set)

    def hold_first(_request):
        if not is_held.is_set():
            is_held.set()
            may_go_on.wait(DEADLINE)

    testbed.store.put("key", b"old")
    testbed.cache([reader], ["key"])
    testbed.relay.before_response = hold_first
    with concurrent.futures.ThreadPoolExecutor() as pool:
        early = pool.submit(reader.read, bucket, "key")
        wait_for(lambda: is_held.is_set() or early.done(), DEADLINE, "the store has answered the early read")
        writer.put(bucket, "key", b"new")
        late = pool.submit(reader.read, bucket, "key")
        concurrent.futures.wait([late], 1)  # it may wait for the early read
        may_go_on.set()
    expect(early.result() in (b"old", b"new"), f"the early read: {early.result()}")
    expect_equal(late.result(), b"new", "the read after the write")


@case("listings show the writes that were made while another node was a member for a short time")
def _(context):
    testbed = Testbed(context, 2)
    # With many buckets, the joiner becomes the home of some.
    buckets = [testbed.store.direct.create_bucket(f"listed-{number}") for number in range(24)]
    config = {"objects": {"buckets": {name: testbed.store.bucket_config(bucket=name, revalidate="5m") for name in buckets}}}
    for node in testbed.nodes:
        node.change_config(config)
    writer, reader = testbed.start().clients

    def are_listings_cached():
        meter = Meter(testbed.store)
        expect_equal([name for name in buckets if reader.etags(name)], [], "buckets with keys")
        return not meter.requests()

    wait_for(are_listings_cached, DEADLINE, "the listings are cached", every=0.1)
    joiner = testbed.cluster.add(config).start()
    testbed.wait_members()
    for name in buckets:
        writer.put(name, "key", b"new")
    joiner.stop()
    testbed.wait_members()
    expect_equal(sum(list(reader.etags(name)) != ["key"] for name in buckets), 0, f"old listings, of {len(buckets)}")


@case("nodes that have different names for one bucket of the store see each other's writes")
def _(context):
    testbed = Testbed(context, 2, revalidate="never")
    config = testbed.nodes[1].config
    objects = {**config["objects"], "buckets": {"alias": config["objects"]["buckets"][BACKED]}}
    testbed.nodes[1].write_config({**config, "objects": objects})
    sides = list(zip(testbed.start().clients, (testbed.bucket, testbed.bucket if IS_CONTROL else "alias"), strict=True))
    for number, (writer, (reader, bucket)) in enumerate((sides, sides[::-1])):
        keys = cached_keys(testbed, reader, f"{number}/", bucket)
        change_keys(*writer, keys)
        expect_equal(outdated(testbed, reader, keys, bucket), [], f"outdated in the bucket {bucket}")


@case("a node that is cut off from the others sees their writes: at once, when it counts as faulty, and after the heal")
def _(context):
    testbed = PartitionTestbed(context, revalidate="never").start()
    writer, _, isolated = testbed.clients
    early, late, unread = (cached_keys(testbed, isolated, prefix) for prefix in ("early/", "late/", "unread/"))
    with testbed.cut():
        change_keys(writer, testbed.bucket, early)
        expect_equal(outdated(testbed, isolated, early), [], "outdated just after the cut")
        testbed.wait_apart()
        expect_equal(outdated(testbed, isolated, late), [], "outdated without a write")
        change_keys(writer, testbed.bucket, late)
        expect_equal(outdated(testbed, isolated, late), [], "outdated while the node counts as faulty")
        change_keys(writer, testbed.bucket, unread)
    testbed.wait_members()
    expect_equal(outdated(testbed, isolated, unread), [], "outdated after the heal")


@case("what a node writes while it is cut off from the others is seen by them after the heal")
def _(context):
    testbed = PartitionTestbed(context, revalidate="never").start()
    *readers, isolated = testbed.clients
    early, late = (cached_keys(testbed, readers[0], prefix) for prefix in ("early/", "late/"))
    with testbed.cut():
        change_keys(isolated, testbed.bucket, early)
        testbed.wait_apart()
        for reader in readers:
            outdated(testbed, reader, late)  # they may cache these again
        change_keys(isolated, testbed.bucket, late)
    testbed.wait_members()
    for reader in readers:
        expect_equal(outdated(testbed, reader, early + late), [], f"outdated at {reader.endpoint}")


@case("a node that has just met a returning member sees what that member wrote while it was cut off")
def _(context):
    testbed = PartitionTestbed(context, revalidate="never").start()
    reader, _, isolated = testbed.clients
    with testbed.cut():
        testbed.wait_apart()
        keys = cached_keys(testbed, reader, "")
        time.sleep(1)  # the others have caught up, and use their caches again
        outdated(testbed, reader, keys)
        change_keys(isolated, testbed.bucket, keys)
    wait_for(lambda: testbed.nodes[0].alive_members() == 3, 60, "the reader has met the member", every=0.001)
    expect_equal(outdated(testbed, reader, keys), [], "outdated")


def add_restart_case(who, node_count, restarted, stopped=()):
    @case(f"the first writes after a restart of {who} are seen by a node that only reads")
    def _(context):
        testbed = Testbed(context, node_count, revalidate="5m").start()  # the first two nodes are the seeds
        testbed.store.put("key", b"old")
        testbed.cache(testbed.clients, ["key"])
        for index in (*stopped, *restarted):
            testbed.nodes[index].stop()
        testbed.cache(testbed.clients[-1:], ["key"])
        for node in [testbed.nodes[index].start() for index in restarted]:
            wait_for(node.alive, DEADLINE, f"{node.name} listens")
        for index in restarted:
            testbed.clients[index].put(testbed.bucket, "key", content := os.urandom(8))
            expect_equal(testbed.clients[-1].read(testbed.bucket, "key"), content, "the object")


add_restart_case("all seeds", 5, restarted=(0, 1))
add_restart_case("a member whose seeds are down", 4, restarted=(2,), stopped=(0, 1))
