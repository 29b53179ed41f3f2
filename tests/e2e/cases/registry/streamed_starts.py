"""What container starts through overlaybd cost the origin, and waggle's /v2 as overlaybd's registry."""

import json
import re

from harness.clients import overlaybd
from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import BasicAuth, TokenAuth, basic
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.origins.streamed import BLOCK, STYLES, StreamedImage, block_bytes, outlast_url_check
from harness.runner.cases import case, expect, expect_equal

SMALL_CACHE = {"cache": {"max_bytes": "16MiB"}}
NOT_PREFETCHED = {
    "an ECR-style URL": ({}, {}),
    "an ECR-style URL and a layer above the quota": ({}, SMALL_CACHE),
    "a digest URL and a layer above the quota": ({"has_digest": True}, SMALL_CACHE),
    "a digest URL without an ETag and a layer above the quota": ({"has_digest": True, "etag": None}, SMALL_CACHE),
}

for name, setting in NOT_PREFETCHED.items():
    @case(f"blocks are fetched once for all starts, nodes and restarts, with {name}")
    def _(context, style=setting[0], config=setting[1]):
        image = StreamedImage(context, 24 * MIB, **style)
        cluster, reads = image.cluster(2, config), image.scattered_reads()
        first, second = cluster.nodes
        image.start(first, reads)
        cold = image.fetched_bytes()
        image.start(first, reads)
        expect_equal(image.fetched_bytes() - cold, 0, "bytes for a second start")
        expect_at_most(cold, block_bytes(reads), "bytes for the first start")
        first.stop()
        first.start()
        cluster.wait_joined()
        outlast_url_check()
        for node in (second, first):
            image.start(node, reads)
            expect_equal(image.fetched_bytes() - cold, 0, f"bytes for a start on {node.name} after the restart")


@case("a second start fetches nothing from slow storage with ECR-style URLs")
def _(context):
    image = StreamedImage(context, 48 * MIB)
    image.storage.rate = 4e6
    [node], reads = image.cluster(1).nodes, image.scattered_reads(12)
    image.start(node, reads)
    cold = image.fetched_bytes()
    image.start(node, reads)
    expect_equal(image.fetched_bytes() - cold, 0, "bytes for the second start")
    expect_at_most(cold, block_bytes(reads), "bytes for the first start")


class HugeBody:
    """Stands in for 64 GiB that repeat `pattern`."""

    def __init__(self, pattern):
        self._pattern = pattern

    def __len__(self):
        return 64 * 1024 * MIB

    def __getitem__(self, span):
        skipped, length = span.start % len(self._pattern), min(span.stop - span.start, 64 * MIB)
        return (self._pattern * (length // len(self._pattern) + 2))[skipped:skipped + length]


for name, style in STYLES.items():
    @case(f"two nodes fetch only the blocks that they read of 64 GiB at {name}")
    def _(context, style=style):
        image = StreamedImage(context, 100_000, **style)
        image.body = HugeBody(image.body)
        nodes, reads = image.cluster(2).nodes, image.scattered_reads()
        image.start(nodes[0], reads)
        cold = image.fetched_bytes()
        expect_at_most(cold, block_bytes(reads), "bytes for the first node")
        expect(image.storage.connections < len(reads), "each read took a new connection")
        outlast_url_check()
        image.start(nodes[1], reads)
        expect_equal(image.fetched_bytes() - cold, 0, "bytes for the second node")


for name, style in {"an unknown signing scheme": {"parameter": "ticket"}, "no ETag": {"etag": None}}.items():
    @case(f"a start costs no more than without waggle if the URL has no digest and {name}")
    def _(context, style=style):
        image = StreamedImage(context, 24 * MIB, **style)
        reads = image.scattered_reads()
        image.start(image.cluster(1).nodes[0], reads)
        expect_at_most(image.fetched_bytes(), block_bytes(reads), "bytes for the start")


@case("reads that continue each other read ahead by at most their length")
def _(context):
    image = StreamedImage(context, 24 * MIB)
    reads = [(offset, 65536) for offset in range(0, MIB, 65536)]
    image.start(image.cluster(1).nodes[0], reads)
    expect_at_most(image.fetched_bytes(), 2 * MIB + BLOCK, "bytes for reading 1 MiB")


@case("a layer with a digest is completed after the start")
def _(context):
    image = StreamedImage(context, 24 * MIB, has_digest=True)
    [node] = image.cluster(1).nodes
    image.start(node, image.scattered_reads())
    image.wait_complete(node)
    expect_at_most(image.fetched_bytes(), 1.1 * len(image.body), "bytes for the layer")


@case("misses in a layer with large chunks fetch blocks, which the prefetch does not fetch again")
def _(context):
    image = StreamedImage(context, 64 * MIB, has_digest=True)
    [node], reads = image.cluster(1).nodes, image.scattered_reads(24)
    image.start(node, reads)
    offset = reads[0][0] // BLOCK * BLOCK
    asked = [request.headers["range"] for request in list(image.storage.requests)]
    expect(f"bytes={offset}-{offset + BLOCK - 1}" in asked, f"the first miss is not among {asked[:3]}")
    image.wait_complete(node)
    expect_at_most(image.fetched_bytes(), len(image.body) + block_bytes(reads) // 2, "bytes for the layer")


def prefixed_url(image, node):
    return f"{node.mirror}/v2/{HOST}/{image.image.repo}/blobs/{image.digest}"


for name, style in STYLES.items():
    @case(f"with /v2 as its registry, overlaybd reads a pinned image through an outage and a restart, for {name}")
    def _(context, style=style):
        image = StreamedImage(context, 4 * MIB, **style)
        [node], reads = image.cluster(1).nodes, image.scattered_reads()
        image.pin(node)
        image.registry.stop()
        image.storage.stop()
        running = overlaybd.Layer(prefixed_url(image, node), refill=BLOCK, patience=20)
        running.open_device()
        node.stop()
        node.start().wait_ready()
        image.expect_reads(running, reads)
        image.expect_reads(overlaybd.Layer(prefixed_url(image, node), refill=BLOCK, patience=20), reads)


def read_with_login(url, login):
    """Resolves the layer as overlaybd does, and returns its first block. Returns None if a step is refused."""
    probe, headers = http_get(url, {"Range": "bytes=0-0"}), {}
    if probe.status in (401, 403):
        challenge, headers = probe.headers["www-authenticate"], {"Authorization": login}
        if challenge.startswith("Bearer "):
            fields = dict(re.findall(r'(\w+)="([^"]*)"', challenge))
            issued = http_get("{realm}?service={service}&scope={scope}".format(**fields), headers)
            if issued.status != 200:
                return None
            headers = {"Authorization": "Bearer " + json.loads(issued.body)["token"]}
    if http_get(url, headers).status != 200:
        return None
    return http_get(url, {**headers, "Range": f"bytes=0-{BLOCK - 1}"}).body


for access in ("open", "challenge"):
    for scheme in ("Basic", "Bearer"):
        @case(f"with /v2 as its registry, overlaybd logs in to a {scheme} registry under access {access}")
        def _(context, access=access, scheme=scheme):
            image, users = StreamedImage(context, MIB), {"alice": "secret"}
            image.registry.filters.insert(0, BasicAuth(users) if scheme == "Basic" else TokenAuth(image.registry, users, []))
            [node] = image.cluster(1, {"mirror": {"access": access}}).nodes
            url, login = prefixed_url(image, node), basic(f"{HOST}/alice", "secret")
            expect(read_with_login(url, basic(f"{HOST}/alice", "wrong")) is None, "a wrong password was accepted")
            expect(read_with_login(url, login) == image.body[:BLOCK], "the login failed")
            image.registry.stop()
            expect(read_with_login(url, login) == image.body[:BLOCK], "the login failed in the outage")
            node.stop()
            node.start().wait_ready()
            expect_equal(read_with_login(url, login) == image.body[:BLOCK], access == "open", "served after a restart")
