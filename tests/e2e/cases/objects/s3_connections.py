"""Data loaders with thousands of connections, and nodes with few descriptors."""

import collections
import itertools
import os
import signal

from harness.clients.basic import Skopeo, http_get
from harness.clients.connections import Crowd, Read, limit_descriptors, need_descriptors
from harness.origins.image import MIB
from harness.runner.cases import Skip, alone, case, expect, expect_equal
from harness.runner.needs import IS_SANITIZED, needs_lean_sanitizer
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, idle_nodes, peak_memory_bytes, s3, start_nodes

SEGMENT_BYTES = 8 * MIB


class Setup:
    """One node with a registry's image, a backed bucket and a local one. Nothing backed is cached yet."""

    def __init__(self, context):
        self._scratch, self._store = context.scratch, Store(context.scratch)
        registry = context.registry()
        self._image = context.image(registry, 4 * MIB)
        endpoint = self._store.direct.endpoint  # the relay would need two threads for each connection
        self.node = idle_nodes(context, 1, self._store, {
            "objects": {"replicas": 1, "buckets": {BACKED: {"endpoint": endpoint}}},
            "upstream": {"allow_local": [endpoint.removeprefix("http://")],
                         "registries": {"registry.test": {"endpoint": registry.endpoint}}}}).start().nodes[0]
        create_local_bucket([self.node])

    def put(self, bucket, key, size):
        content = os.urandom(size)
        if bucket == BACKED:
            self._store.put(key, content)
        else:
            s3(self.node).put(bucket, key, content)
        return Read(bucket, key, content)

    def mixed_reads(self):
        """Small objects, and ranges across the segments of large ones, in both buckets."""
        reads = []
        for bucket in (BACKED, LOCAL):
            reads += [self.put(bucket, f"small/{number}", size) for number, size in enumerate([100, 5000, 30_000, 200_000] * 5)]
            large = self.put(bucket, "large", 2 * SEGMENT_BYTES + MIB).content
            reads += [Read(bucket, "large", large, boundary - 1000 * number, 70_000)
                      for boundary in (SEGMENT_BYTES, 2 * SEGMENT_BYTES) for number in range(1, 4)]
        return itertools.cycle(reads)

    def crowd(self, count):
        return Crowd(self._scratch, s3(self.node)).open(count)

    def expect_other_ports_work(self):
        for port in (self.node.ops, self.node.mirror):
            expect_equal(http_get(port + "/livez").status, 200, f"{port}/livez")
        skopeo = Skopeo(self._scratch, "crowd")
        skopeo.pull(self.node.mirror, self._image, deadline=60)
        skopeo.verify(self._image)


def read_on_all(context, count):
    """Reads on `count` connections at once, cold during an image pull and then cached. Returns the node."""
    need_descriptors(2 * count)
    setup = Setup(context)
    reads, crowd = setup.mixed_reads(), setup.crowd(count)
    crowd.send(reads)
    setup.expect_other_ports_work()
    expect_equal(crowd.receive(), {"correct": count}, "cold reads")
    expect_equal(crowd.send(reads).receive(), {"correct": count}, "cached reads")
    expect_equal(setup.node.metrics().total("waggle_client_connections", port="objects"), count, "open connections")
    return setup.node


@case("1,920 open S3 connections all read correctly")
def _(context):
    read_on_all(context, 1920)


@case("10,000 open S3 connections all read correctly in under 256 MiB, while an image pull works")
@alone
def _(context):
    peak = peak_memory_bytes(read_on_all(context, 10_000)) / MIB
    print(f"  peak memory with 10,000 connections: {peak:.0f} MiB")
    expect(peak < 256, f"peak memory: {peak:.0f} MiB")


@case("busy S3 connections beyond the limit get 503, and the other ports keep working")
def _(context):
    need_descriptors(2000)
    setup = Setup(context)
    read = setup.put(LOCAL, "large", 16 * MIB)  # more than a socket's buffers take
    limit_descriptors(setup.node, 256)
    setup.node.process.signal(signal.SIGSTOP)  # so that all arrive at once
    try:
        crowd = setup.crowd(400).send(itertools.repeat(read))
    finally:
        setup.node.process.signal(signal.SIGCONT)
    refusals = crowd.receive(only_refusals=True)
    expect_equal(sorted(refusals), ["503 too many connections", "503 too many requests at once"], "refusals")
    setup.expect_other_ports_work()
    metrics = setup.node.metrics()
    expect_equal(metrics.total("waggle_client_connections_max"), 144, "the limit")
    expect_equal(metrics.total("waggle_client_refusals_total", limit="requests"),
                 refusals["503 too many requests at once"], "refused requests")
    expect_equal(crowd.receive(), {"correct": 400 - sum(refusals.values())}, "the responses that had begun")
    crowd.close()
    wait_for(lambda: s3(setup.node).get(LOCAL, "large").body == read.content, 30, "a new client is served")


@case("idle and silent S3 connections give way to new ones on a node with 1,024 descriptors")
def _(context):
    need_descriptors(4000)
    setup = Setup(context)
    reads, outcomes = setup.mixed_reads(), collections.Counter()
    limit_descriptors(setup.node, 1024)
    for _ in range(8):
        outcomes.update(setup.crowd(240).send(reads).receive())
    expect_equal(dict(outcomes), {"correct": 1920}, "reads")
    setup.crowd(1100)
    setup.expect_other_ports_work()
    wait_for(lambda: setup.crowd(1).send(reads).receive() == {"correct": 1}, 30, "a silent connection gives way", every=0.2)
    expect(setup.node.metrics().total("waggle_client_evictions_total") > 1000, "evictions are counted")


@case("idle S3 connections keep no buffers of large requests and responses, with or without TLS")
def _(context):
    need_descriptors(8000)
    needs_lean_sanitizer()
    for tls in (False, True):
        node = start_nodes(context, 1, config={"objects": {"replicas": 1}}, tls=tls).nodes[0]
        read = Read(create_local_bucket([node]), "key", os.urandom(200_000))
        s3(node).put(LOCAL, "key", read.content)
        before, outcomes = peak_memory_bytes(node), collections.Counter()
        for _ in range(30):
            crowd = Crowd(context.scratch, s3(node, tls=tls)).open(40)
            outcomes.update(crowd.send(itertools.repeat(read), padding=60_000).receive())
        each = (peak_memory_bytes(node) - before) / 1200 / 1024
        print(f"  {'with' if tls else 'without'} TLS: {each:.1f} KiB for each idle connection; {dict(outcomes)}")
        expect_equal(dict(outcomes), {"correct": 1200}, "reads")
        expect(each < (48 if tls else 16), f"{each:.0f} KiB for each idle connection")
        node.stop()


@case("a node that has run out of descriptors answers new S3 connections with 503, and recovers")
def _(context):
    if IS_SANITIZED:
        raise Skip("UndefinedBehaviorSanitizer opens a pipe to check an object's type, and reports an error if it cannot")
    node = start_nodes(context, 1).nodes[0]

    def is_refused():
        used = {int(name) for name in os.listdir(f"/proc/{node.process.pid}/fd")}
        limit_descriptors(node, min(set(range(len(used) + 1)) - used))
        answer = s3(node, timeout=20).request("GET", "/")
        return answer.status == 503 and b"too many open files" in answer.body

    wait_for(is_refused, 30, "a client is refused")
    limit_descriptors(node, 1024)
    expect_equal(s3(node).request("GET", "/").status, 200, "with descriptors again")
