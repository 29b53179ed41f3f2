"""More blobs in a short time than any table of a node has entries, and a larger one than its cache takes."""

import concurrent.futures
import pathlib
import resource

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import MockRegistry, digest_of
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

BLOBS = 1100  # a node has at most 1,024 swarms, and a session 1,024 open blobs
DESCRIPTORS = 1024
INDEX_BLOBS = 65_536  # of one node


def failures(node, blobs):
    """Requests {digest: body} with eight clients; a body of None must be answered with 404."""
    def failure(digest):
        answer, body = http_get(f"{node.mirror}/v2/team/app/blobs/{digest}?ns={HOST}"), blobs[digest]
        right = answer.status == 404 if body is None else (answer.status, answer.body) == (200, body)
        return None if right else f"{digest}: {answer.status}"

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return [found for found in pool.map(failure, blobs) if found]


@long_case("1,100 new blobs and failed lookups in a row are all served, and then by a peer without the registry")
def _(context):
    registry, blobs = MockRegistry(context.scratch), {}
    for number in range(BLOBS):
        body = b"blob %d" % number
        blobs[registry.add_blob("team/app", body)] = body
        if number % 10 == 0:
            blobs[digest_of(b"missing %d" % number)] = None
    cluster = context.cluster(registry, 1)
    first = cluster.nodes[0]
    failed = failures(first, blobs)
    expect(not failed, f"{len(failed)} of {len(blobs)} from the registry failed: {failed[:3]}")
    second = cluster.add().start()
    cluster.wait_joined()
    present = {digest: body for digest, body in blobs.items() if body}
    for digest in present:
        wait_for(lambda digest=digest: second.holders(digest), 20, "it is announced")
    expect_equal(registry.blob_bytes(), sum(map(len, present.values())), "bytes from the registry")
    registry.stop()
    resource.prlimit(second.process.pid, resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))
    failed = failures(second, present)
    expect(not failed, f"{len(failed)} of {len(present)} from a peer failed: {failed[:3]}")


@case("a blob that a peer holds is served by a node whose cache is too small for it")
def _(context):
    registry, body = MockRegistry(context.scratch), b"layer" * 1_000_000
    blobs = {registry.add_blob("team/app", body): body}
    cluster = context.cluster(registry, 1)
    expect_equal(failures(cluster.nodes[0], blobs), [], "at the first node")
    small = cluster.add({"cache": {"max_bytes": "2MiB"}}).start()
    cluster.wait_joined()
    wait_for(lambda: small.holders(digest_of(body)), 20, "it is announced")
    expect_equal(failures(small, blobs), [], "at the node with the small cache")


@long_case("a node with more blobs than the index takes still announces a new one")
def _(context):
    registry, body = MockRegistry(context.scratch), b"layer" * 1000
    blobs = {registry.add_blob("team/app", body): body}
    cluster = context.idle_cluster(registry, 2)
    full, peer = cluster.nodes
    for number in range(INDEX_BLOBS + 100):
        old = b"old %d" % number
        name = digest_of(old).removeprefix("sha256:")
        path = pathlib.Path(full.config["node"]["data_dir"], "blobs", "sha256", name[:2], name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(old)
    cluster.start(deadline=90)
    expect_equal(failures(full, blobs), [], "at the full node")
    wait_for(lambda: peer.holders(digest_of(body)), 30, "it is announced")
    registry.stop()
    expect_equal(failures(peer, blobs), [], "at the peer, without the registry")
