"""Cold caches, one image, all clients at one moment: the cluster takes each byte from upstream once."""

import os

from harness.clients.basic import Skopeo, http_pull
from harness.nodes.flash_crowd import checks, flash_crowd, make_clients
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_copies, expect_equal, long_case


# Programs under sanitizers (./dev asan-e2e) are so slow that the processors decide who fetches what, not the swarm.
# They are judged by the sanitizers' reports and by every digest; the egress, by the programs as they ship.
EGRESS_MAX = 5 if "WAGGLE_SANITIZED" in os.environ else 1.05


def crowd(context, nodes, rate, layer_sizes, client_kind=None):
    registry = context.registry(rate)
    image = context.image(registry, *layer_sizes)
    cluster = context.cluster(registry, nodes)
    clients = make_clients(context.scratch, cluster.nodes, client_kind)
    outcome = flash_crowd(cluster.nodes, clients, image, registry)
    slow = [node.name for node in cluster.nodes if node.api("status")["link_slow"]]
    expect_equal(slow, [], "nodes that take a lack of CPU time for a slow link")
    expect_copies(outcome.egress_blobs / outcome.image_bytes, f"per node: {outcome.nodes}", EGRESS_MAX)
    broken = [text for text, kept in checks(outcome, EGRESS_MAX) if not kept]
    expect(not broken, "; ".join(broken) + f"; per node: {outcome.nodes}")
    for node in cluster.nodes:
        expect("of a blob that a peer requested" not in node.log(), f"{node.name} had promised bytes that it no longer had")
    return registry, image, cluster


@case("five nodes fetch one image from upstream once, and a sixth needs none when the registry is gone")
@alone
def _(context):
    unit = 20 * MIB if "WAGGLE_SOAK" in os.environ else 7 * MIB
    registry, image, cluster = crowd(context, 5, 40_000_000, [5 * unit, *[unit] * 5])
    registry.stop()
    late = cluster.add()
    late.start().wait_ready()
    client = make_clients(context.scratch, [late])[0]
    if client.kind == "containerd":
        client.use_mirror(late.mirror, registry.endpoint)
    client.pull(late.mirror, image)
    client.verify(image)
    bytes_of = late.source_bytes()
    expect_equal(bytes_of["upstream"], 0, "upstream bytes of the late node")
    expect(bytes_of["peer"] >= image.blob_bytes, f"the late node took {bytes_of} of {image.blob_bytes}")


@case("three nodes and odd layer sizes: egress stays at one image")
@alone
def _(context):
    crowd(context, 3, 40_000_000, [1, 262_143, MIB - 1, MIB, 16 * MIB + 1, 33 * MIB + 4097], Skopeo)


@case("without a rate limit upstream the egress still stays at one image")
@alone
def _(context):
    crowd(context, 4, None, [40 * MIB, 24 * MIB], Skopeo)


@long_case("on a slow line who fetches is not taken for one that stands still")
def _(context):
    registry = context.registry(45_000)  # 256 KiB take longer than a claim may bring nothing
    image = context.image(registry, 640 * 1024)
    nodes = context.cluster(registry, 3, {"mirror": {"first_byte": "60s"}}).nodes
    clients = make_clients(context.scratch, nodes, Skopeo)
    outcome = flash_crowd(nodes, clients, image, registry)
    expect(outcome.egress_blobs <= 1.1 * outcome.image_bytes, f"upstream bytes: {outcome}")
    taken = sum(node.metrics().total("waggle_claims_total", outcome="takeover") for node in nodes)
    expect_equal(taken, 0, f"extents taken from who fetched them; {outcome}")


@case("a second pull on the same node is local to the byte")
def _(context):
    registry = context.registry()
    image = context.image(registry, 20 * MIB, 3 * MIB)
    node = context.cluster(registry, 1).nodes[0]
    http_pull(node.mirror, image)
    registry.settle()
    egress, before = registry.log.body_bytes(), node.source_bytes()
    http_pull(node.mirror, image)
    now = node.source_bytes()
    expect_equal(registry.log.body_bytes(), egress, "egress after the second pull")
    expect(now["local"] - before["local"] >= image.blob_bytes, f"{before} -> {now}")


@case("what one node pulled earlier the next takes from it, not from upstream")
def _(context):
    registry = context.registry()
    image = context.image(registry, 24 * MIB, 2 * MIB)
    first, second = context.cluster(registry, 2).nodes
    http_pull(first.mirror, image)
    registry.settle()
    egress = registry.log.blob_bytes()
    http_pull(second.mirror, image)
    registry.settle()
    expect_equal(registry.log.blob_bytes(), egress, "egress after the second node's pull")
    expect(second.source_bytes()["peer"] >= image.blob_bytes, f"{second.source_bytes()}")
