"""Nodes that neither read nor write a backed bucket hold no leases."""

import time
from concurrent.futures import ThreadPoolExecutor

from harness.datasets.meter import Meter
from harness.history.partition import PartitionTestbed
from harness.history.pauses import PAUSE_SECONDS
from harness.history.testbed import DEADLINE, UNAVAILABLE, Testbed, frozen
from harness.network.counters import ClusterCounter
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def background(nodes, name="packets", **labels):
    return sum(node.metrics().total(f"waggle_background_{name}_total", **labels) for node in nodes)


def wait_idle(nodes):
    """Until the nodes send fewer lease messages than probes. With leases, each of three sends over three times as many."""
    def is_idle():
        before = {protocol: background(nodes, protocol=protocol) for protocol in ("leases", "membership")}
        time.sleep(2)
        return background(nodes, protocol="leases") - before["leases"] < (
            background(nodes, protocol="membership") - before["membership"]) / 2

    wait_for(is_idle, PAUSE_SECONDS + DEADLINE, "the nodes have stopped renewing their leases")


@case("idle nodes renew no leases, and still serve from their caches, also in an outage or when cut off")
def _(context):
    testbed = PartitionTestbed(context, revalidate="never", stale_if_error="1h")
    counter = ClusterCounter("udp")
    nodes, clients, bucket = testbed.start().nodes, testbed.clients, testbed.bucket
    for key in ("kept", "changed"):
        clients[0].put(bucket, key, b"old")
    testbed.cache(clients, ["kept", "changed"])
    wait_idle(nodes)

    before = counter.read()[0]
    datagrams = sum(background(nodes, "bytes", protocol=protocol) for protocol in ("membership", "leases"))
    expect(0 < datagrams <= counter.read()[0], f"{datagrams} bytes of probes and leases, of {before} by the kernel")
    expect(background(nodes, "bytes") >= 0.9 * before, f"the nodes count less than the kernel's {before} bytes")

    time.sleep(2)  # the last leases end
    with testbed.outage():
        expect_equal(clients[1].read(bucket, "kept"), b"old", "the first read after the pause, in an outage")
    with testbed.cut():
        clients[0].put(bucket, "changed", b"new")
        expect_equal(clients[2].read(bucket, "changed"), b"new", "the first read of the node that is cut off")
    testbed.wait_members()
    testbed.cache(clients, ["kept", "changed"])
    meter = Meter(testbed.store)
    expect_equal([client.read(bucket, "changed") for client in clients], [b"new"] * 3, "after the heal")
    expect_equal([request for request in meter.requests() if request.method == "GET"], [], "downloads from the store")


@case("after a pause, cached listings and objects outlast an outage that meets a briefly silent member")
def _(context):
    testbed = Testbed(context, 3, revalidate="5m").start()
    clients, bucket = testbed.clients, testbed.bucket
    clients[0].put(bucket, "kept", b"old")
    testbed.cache(clients, ["kept"])
    listed = clients[0].etags(bucket)
    wait_idle(testbed.nodes)
    time.sleep(2)  # the last leases end
    with testbed.outage(UNAVAILABLE), ThreadPoolExecutor(2) as pool:
        before = len(testbed.relay.requests)
        with frozen(testbed.nodes[2]):
            listing, read = pool.submit(clients[0].etags, bucket), pool.submit(clients[1].read, bucket, "kept")
            wait_for(lambda: len(testbed.relay.requests) >= before + 2, DEADLINE, "the nodes have asked the store")
        expect_equal(listing.result(), listed, "the listing")
        expect_equal(read.result(), b"old", "the object")
