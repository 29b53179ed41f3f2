"""Two ways to keep other nodes' bytes from clients: a pause, and `transfer.early_bytes: own`."""

import http.client
import os
import urllib.parse

from harness.clients.basic import HOST, http_get, http_pull
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3, start_nodes, wait_cached, wait_same_index

SAMPLE_BYTES = 4096


def wait_for_holder(node, digest):
    wait_for(lambda: node.holders(digest), 20, f"{node.name} knows the holder")


def upstream_bytes(registry, action):
    registry.settle()
    before = registry.log.blob_bytes()
    action()
    registry.settle()
    return registry.log.blob_bytes() - before


def run(node, *words):
    done = node.waggle(*words)
    expect_equal(done.returncode, 0, f"waggle {' '.join(words)}: {done.stderr}")


def blocks_of(node, image):
    """The biggest layer as it arrives, up to the point where the node closes the connection."""
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(node.mirror).netloc, timeout=60)
    try:
        connection.request("GET", f"/v2/{image.repo}/blobs/{image.biggest.digest}?ns={HOST}")
        response = connection.getresponse()
        while response.status == 200 and (block := response.read1(MIB)):
            yield block
    except (ConnectionError, http.client.IncompleteRead):
        pass
    finally:
        connection.close()


def content_of(blob):
    with open(blob.path, "rb") as file:
        return file.read()


@case("a paused node neither takes from peers nor gives to them, and no pull fails")
def _(context):
    registry = context.registry()
    theirs, ours, later = (context.image(registry, 2 * MIB, repo=f"team/{name}") for name in ("theirs", "ours", "later"))
    paused, other = context.cluster(registry, 2).nodes
    for holder, image, asker in ((other, theirs, paused), (other, later, paused), (paused, ours, other)):
        http_pull(holder.mirror, image)
        wait_for_holder(asker, image.biggest.digest)
    run(paused, "pause")
    expect_equal(upstream_bytes(registry, lambda: http_pull(paused.mirror, ours)), 0, "upstream bytes for a cached image")
    expect(upstream_bytes(registry, lambda: http_pull(paused.mirror, theirs)) >= 2 * MIB, "the paused node used its peer")
    expect(upstream_bytes(registry, lambda: http_pull(other.mirror, ours)) >= 2 * MIB, "the paused node served its peer")
    expect_equal([node.source_bytes()["peer"] for node in (paused, other)], [0, 0], "bytes from peers")
    run(paused, "pause", "--resume")
    expect(upstream_bytes(registry, lambda: http_pull(paused.mirror, later)) < MIB, "the resumed node did not use its peer")


@case("paused nodes read backed buckets from the store, and local buckets keep working")
def _(context):
    store = Store(context.scratch)
    content = store.put("weights", os.urandom(9 * MIB))
    nodes = start_nodes(context, 3, store).nodes
    create_local_bucket(nodes)
    expect(s3(nodes[0]).read(BACKED, "weights") == content, "the first read")
    wait_cached(nodes[0], len(content))
    wait_same_index(nodes)
    run(nodes[0], "pause", "--all")
    before = store.relay.sent_bytes()
    expect(s3(nodes[0]).read(BACKED, "weights") == content, "the cached object")
    expect(store.relay.sent_bytes() - before < MIB, "the cached object came from the store")
    expect(s3(nodes[1]).read(BACKED, "weights") == content, "the object on another node")
    expect_equal(nodes[1].source_bytes()["peer"], 0, "bytes from peers")
    expect_equal(s3(nodes[0]).put(LOCAL, "checkpoint", content).status, 200, "PUT with two replicas")
    for node in nodes:
        wait_for(lambda node=node: s3(node).get(LOCAL, "checkpoint").body == content, 20, f"{node.name} reads the object")


@case("with early_bytes: own, a client outlasts first_byte on a few bytes from upstream until the blob is proven")
def _(context):
    registry = context.registry()
    image = context.image(registry, 5 * MIB)
    config = {"transfer": {"early_bytes": "own", "max_upload": MIB}, "mirror": {"first_byte": "4s"}}
    holder, reader = context.cluster(registry, 2, config).nodes
    http_pull(holder.mirror, image)
    wait_for_holder(reader, image.biggest.digest)
    received = bytearray()

    def read():
        for block in blocks_of(reader, image):
            received.extend(block)
            if reader.have_bytes(image.biggest.digest) < image.biggest.size:
                expect(len(received) <= SAMPLE_BYTES, f"{len(received)} bytes before the proof")
    expect_equal(upstream_bytes(registry, read), SAMPLE_BYTES, "bytes from upstream")
    expect(received == content_of(image.biggest), f"the client got {len(received)} bytes")

    lazy = context.image(registry, 2 * MIB, repo="team/lazy").biggest
    url = f"{reader.mirror}/blobs/{registry.endpoint}/v2/team/lazy/blobs/{lazy.digest}"
    expect(http_get(url, {"Range": "bytes=1000-1999"}).body == content_of(lazy)[1000:2000], "a lazy read")


@case("with early_bytes: own, a holder's forged proof gets no wrong byte to a client")
def _(context):
    registry = context.registry()
    image = context.image(registry, 8 * MIB)
    cluster = context.idle_cluster(registry, 2, {"transfer": {"early_bytes": "own"}})
    liar, reader = cluster.nodes
    http_pull(liar.start().wait_ready().mirror, image)
    wait_for(lambda: liar.api(f"blobs/{image.biggest.digest}")["complete"], 20, "the layer is stored")
    liar.kill9()
    liar.change_config({"transfer": {"max_upload": 8 * MIB}})
    liar.process = context.scratch.start(liar.name, [
        program("tests/liar/waggled_liar"), "--config", liar.config_path, "--lie", "forged-list",
        "--digest", image.biggest.digest, "--size", str(image.biggest.size)])
    reader.start()
    cluster.wait_joined()
    wait_for_holder(reader, image.biggest.digest)
    received = b"".join(blocks_of(reader, image))
    expect(content_of(image.biggest).startswith(received), "the client got wrong bytes")
    expect(b"".join(blocks_of(reader, image)) == content_of(image.biggest), "the next pull")
    # If the origin has sent some chunks too, only the proven blob shows whose were wrong.
    expect_equal(reader.api("status")["banned"], [liar.name], "banned nodes")
