"""Objects under load. `./dev soak objects` runs these cases at full size and checks times and memory too."""

import concurrent.futures
import hashlib
import http.client
import itertools
import os
import random
import threading
import time

from harness.clients.s3_client import byte_range, path_of
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, IS_SOAK, LOCAL, Store, create_local_bucket, peak_memory_bytes, s3, start_nodes

OBJECT_BYTES = (1024 if IS_SOAK else 128) * MIB
RANGE_BYTES = 8 * MIB
KILLS = 50 if IS_SOAK else 5
UPLOAD_BYTES = 5 * 1024 * MIB


def distinct_blocks(size):
    """Yields `size` bytes in blocks of 1 MiB that all differ, faster than os.urandom does."""
    block = os.urandom(MIB)
    for number in range(size // MIB):
        yield number.to_bytes(8, "big") + block[8:]


def read_range(client, content, first, size):
    """Checks the bytes; returns the longest time without any, in seconds."""
    silence, last, at = 0.0, time.monotonic(), first
    with client.open("GET", path_of(BACKED, "key"), None, byte_range(first, size)) as response:
        expect_equal(response.status, 206, f"{client.endpoint} at {first}")
        while block := response.read1(MIB):
            silence, last = max(silence, time.monotonic() - last), time.monotonic()
            expect(content.startswith(block, at), f"{client.endpoint}: wrong bytes at {at}")
            at += len(block)
    expect_equal(at - first, size, f"{client.endpoint}: bytes of the range at {first}")
    return silence


@case("four nodes that read one object at once in shuffled 8 MiB ranges fetch it once")
@alone
def _(context):
    store = Store(context.scratch)
    content = store.put("key", b"".join(distinct_blocks(OBJECT_BYTES)))
    nodes = start_nodes(context, 4, store).nodes
    offsets, began = range(0, OBJECT_BYTES, RANGE_BYTES), time.monotonic()

    def read_all(node):
        with concurrent.futures.ThreadPoolExecutor(4) as connections:
            return max(connections.map(lambda first: read_range(s3(node), content, first, RANGE_BYTES),
                                       random.Random(node.name).sample(offsets, len(offsets))))

    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        silence = max(pool.map(read_all, nodes))
    share = store.relay.sent_bytes() / OBJECT_BYTES
    print(f"  {OBJECT_BYTES // MIB} MiB on four nodes in {time.monotonic() - began:.1f} s: the store sent {share:.4f} times "
          f"the object in {len(store.relay.requests)} responses; longest silence {silence:.2f} s")
    expect_copies(share, "the object")
    expect(silence < 3 or not IS_SOAK, f"a reader had no bytes for {silence:.1f} s")


@case("reading 1 % of a large object, in one range or in scattered ones, fetches under 10 % of it")
def _(context):
    store = Store(context.scratch)
    content = store.put("key", b"".join(distinct_blocks(OBJECT_BYTES)))
    client = s3(start_nodes(context, 2, store).nodes[0])
    wanted, small = OBJECT_BYTES // 100, 64 * 1024
    scattered = random.Random(1).sample(range(0, OBJECT_BYTES, small), wanted // small)
    for what, ranges in (("scattered ranges of 64 KiB", [(first, small) for first in scattered]),
                         ("one range", [(OBJECT_BYTES // 2 + 12345, wanted)])):
        before = store.relay.sent_bytes()
        for first, size in ranges:
            read_range(client, content, first, size)
        # A fetch may outlast the read that caused it, so each request counts with all that it asks for.
        share = (max(store.relay.sent_bytes(), store.relay.requested_bytes(OBJECT_BYTES)) - before) / OBJECT_BYTES
        print(f"  1 % of {OBJECT_BYTES // MIB} MiB in {what}: the store sent {share:.1%}")
        expect(share < 0.1, f"{what}: the store sent {share:.1%} of the object")


class PutLoad:
    """One writer per node, each with new keys. `acknowledged` is {key: MD5} of the PUTs that got 200."""

    def __init__(self, nodes):
        self.acknowledged, self.failed_count = {}, 0
        self._stopped = threading.Event()
        self._pool = concurrent.futures.ThreadPoolExecutor(len(nodes))
        self._writers = [self._pool.submit(self._write, node) for node in nodes]

    def _write(self, node):
        sizes = itertools.cycle([100, 5000, 70_000, 5000, MIB + 1])
        for number in itertools.count():
            key, content = f"{node.name}/{number}", os.urandom(next(sizes))
            try:
                is_stored = s3(node).request("PUT", path_of(LOCAL, key), body=content).status == 200
            except (OSError, http.client.HTTPException):
                is_stored = False
            if is_stored:
                self.acknowledged[key] = hashlib.md5(content).hexdigest()
            self.failed_count += not is_stored
            if self._stopped.wait(0 if is_stored else 0.05):
                return

    def wait_more(self, count):
        goal = len(self.acknowledged) + count
        wait_for(lambda: len(self.acknowledged) >= goal, 60, f"{count} more PUTs are acknowledged", every=0.005)

    def stop(self):
        self._stopped.set()
        self._pool.shutdown()
        for writer in self._writers:
            writer.result()


def expect_all_readable(node, acknowledged):
    client = s3(node)
    wait_for(lambda: acknowledged.items() <= client.etags(LOCAL).items(), 60, f"{node.name} lists every object", every=0.2)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        found = pool.map(lambda key: hashlib.md5(client.read(LOCAL, key)).hexdigest(), acknowledged)
        expect_equal([key for key, md5 in zip(acknowledged, found, strict=True) if md5 != acknowledged[key]], [], "damaged")


@case("random kills under PUT load, and then a kill of all nodes, lose no acknowledged object")
def _(context):
    cluster, seed = start_nodes(context, 4), random.randrange(1 << 32)
    create_local_bucket(cluster.nodes)
    chance, load = random.Random(seed), PutLoad(cluster.nodes)
    context.scratch.defer(load.stop)
    for _ in range(KILLS):
        load.wait_more(chance.randint(5, 25))
        victim = chance.choice(cluster.nodes)
        victim.kill9()
        load.wait_more(chance.randint(0, 3))
        wait_for(victim.start().alive, 30, f"{victim.name} is up")
    for node in cluster.nodes:
        node.kill9()
    load.stop()
    print(f"  {KILLS} kills (seed {seed}): {len(load.acknowledged)} PUTs acknowledged, {load.failed_count} failed")
    for node in cluster.nodes:
        node.start()
    wait_for(lambda: all(node.alive() and node.alive_members() == len(cluster.nodes) for node in cluster.nodes), 60, "all are up")
    for node in cluster.nodes if IS_SOAK else cluster.nodes[:1]:
        expect_all_readable(node, load.acknowledged)


def upload_within_memory(nodes, bucket):
    began, md5 = time.monotonic(), hashlib.md5()

    def blocks():
        for block in distinct_blocks(UPLOAD_BYTES):
            md5.update(block)
            yield block

    answer = s3(nodes[0], timeout=200).put(bucket, "key", blocks(), {"Content-Length": UPLOAD_BYTES})
    peaks = [peak_memory_bytes(node) / MIB for node in nodes]
    print(f"  5 GiB to a {bucket} bucket in {time.monotonic() - began:.0f} s: peak memory "
          + ", ".join(f"{peak:.0f} MiB" for peak in peaks))
    expect_equal(answer.headers["etag"], f'"{md5.hexdigest()}"', "ETag")
    expect_equal(s3(nodes[-1]).read(bucket, "key", byte_range(UPLOAD_BYTES - MIB, 8)),
                 (UPLOAD_BYTES // MIB - 1).to_bytes(8, "big"), "the start of the last block")
    expect(max(peaks) < 256, f"peak memory in MiB: {peaks}")


if IS_SOAK:
    @case("a PUT of 5 GiB to a backed bucket needs under 256 MiB of memory")
    def _(context):
        upload_within_memory(start_nodes(context, 1, Store(context.scratch)).nodes, BACKED)

    @case("a PUT of 5 GiB to a local bucket needs under 256 MiB of memory on both replicas")
    def _(context):
        nodes = start_nodes(context, 2).nodes
        upload_within_memory(nodes, create_local_bucket(nodes))
