"""Slow holders, and layers that go to containerd without being stored. The cases play containerd's part."""

import pathlib
import time
import urllib.request

from harness.mocks.mock_registry import MockRegistry
from harness.origins.content import Layer, expect_at_most
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

CONTAINERD = {"User-Agent": "containerd/v1.7.0"}


def add_content_store(context, node, **settings):
    context.scratch.dir(node.name, "store", "blobs", "sha256")
    node.change_config({"cache": {"containerd": {"content_store": context.scratch.dir(node.name, "store"), **settings}}})


def pull_into_store(node, layer):
    """Pulls and commits the layer as containerd does, and returns its file."""
    layer.expect_read(node, headers=CONTAINERD)
    ingest = pathlib.Path(node.home, "store", "ingest")
    ingest.write_bytes(layer.body)
    path = ingest.rename(ingest.parent.joinpath("blobs", *layer.digest.split(":")))
    wait_for(lambda: "containerd" in layer.state(node, "stores"), 20, f"{node.name} finds the layer in containerd's store")
    return path


def fill(holders, layer, reader):
    """Each holder pulls the layer, and `reader` learns of them."""
    for count, holder in enumerate(holders):
        layer.wait_holders(holder, count)
        layer.expect_read(holder)
    layer.wait_holders(reader, len(holders))


def unstored_layer(context, size, last_holder_config=None):
    """(a layer, its three holders, a node whose containerd has kept an earlier layer)"""
    registry = MockRegistry(context.scratch)
    cluster = context.idle_cluster(registry, 4)
    *holders, node = cluster.nodes
    holders[-1].change_config(last_holder_config or {})
    add_content_store(context, node, own_copy="10ms")
    cluster.start()
    pull_into_store(node, Layer(registry, 2 * MIB))
    layer = Layer(registry, size)
    fill(holders, layer, node)
    return layer, holders, node


@long_case("a layer that is not stored does not wait for the one of three holders that gives 100 KB/s")
def _(context):
    layer, holders, node = unstored_layer(context, 48 * MIB, {"transfer": {"max_upload": "100KB"}})

    def slow_bytes():
        return int(holders[-1].metrics().total("waggle_upload_bytes_total"))

    slow_before, origin_before = slow_bytes(), layer.origin_bytes()
    layer.expect_read(node, headers=CONTAINERD)
    expect_at_most(slow_bytes() - slow_before, MIB / 2, "bytes from the slow holder")
    expect_equal(layer.origin_bytes() - origin_before, 0, "bytes from the registry")


@long_case("a layer is neither stored nor fetched twice because containerd pauses for 5 s")
def _(context):
    layer, _, node = unstored_layer(context, 48 * MIB)
    peer_before, origin_before = node.source_bytes()["peer"], layer.origin_bytes()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(layer.url(node), headers=CONTAINERD), timeout=30) as response:
        start = response.read(16 * MIB)
        time.sleep(5)
        expect(start + response.read() == layer.body, "wrong bytes")
    expect_at_most(node.source_bytes()["peer"] - peer_before, 1.1 * layer.size, "bytes from peers")
    expect_equal(layer.state(node, "stores"), [], "stores that hold the layer")
    expect_equal(layer.origin_bytes() - origin_before, 0, "bytes from the registry")


@case("a node whose containerd discards unpacked layers keeps them, although three others hold them")
def _(context):
    registry = MockRegistry(context.scratch)
    layers = [Layer(registry, 2 * MIB) for _ in range(2)]  # the node sees the second one after a discard
    cluster = context.idle_cluster(registry, 4)
    *holders, node = cluster.nodes
    add_content_store(context, node)
    cluster.start()
    for layer in layers:
        fill(holders, layer, node)
        pull_into_store(node, layer).unlink()
        wait_for(lambda layer=layer: "containerd" not in layer.state(node, "stores"), 20, "the node notices the discard")
        expect_equal(layer.origin_bytes(), layer.size, "bytes from the registry")
    registry.stop()
    for holder in holders:
        holder.stop()
    for layer in layers:
        layer.expect_read(node, headers=CONTAINERD)
