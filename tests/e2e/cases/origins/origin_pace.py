"""Every port against the same origins and holders: slow holders, request limits, and short ranges at a slow origin."""

import concurrent.futures
import http.client
import os
import signal
import urllib.request

from harness.mocks.hub_content import Lfs
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.paired.client import CLIENTS
from harness.paired.generator import PROTOCOLS, Read, Traits
from harness.paired.origin import BUCKET, Origin
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import private_net, wait_for


class Site:
    """One file at an origin, and a node for each of `configs`."""

    def __init__(self, context, protocol, size, *configs):
        address, self._protocol = f"{private_net()}.200", protocol
        traits = Traits(redirect="plain" * (protocol == "hub"))
        self.origin = Origin(context.scratch, address, protocol, Lfs(os.urandom(size)), traits)
        cluster = context.idle_cluster(self.origin, len(configs), {
            "upstream": {"allow_local": [address]}, "huggingface": {"endpoint": self.origin.endpoint},
            "objects": {"buckets": {BUCKET: {"endpoint": self.origin.endpoint}}}})
        for node, config in zip(cluster.nodes, configs, strict=True):
            node.change_config(config)
        self.nodes = cluster.start().nodes

    def begin(self, **traits):
        self.origin.begin(Traits(redirect=self.origin.traits.redirect, **traits))

    def read(self, node, *spans):
        CLIENTS[self._protocol](self.origin, node, 60).run([Read(span) for span in spans or [None]], 1)

    def body(self, node):
        """The body of one GET without retries; None if it is refused or cut."""
        url = {"registry": f"{node.mirror}{self.origin.path}?ns=registry.test",
               "object": f"http://{node.address}:30006{self.origin.path}"}[self._protocol]
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
                return response.read()
        except (OSError, http.client.HTTPException):
            return None

    def fill(self, holder):
        """The holder reads the file, and the other nodes learn of it."""
        self.read(holder)
        size = self.origin.file.size
        wait_for(lambda: sum(blob["size"] for blob in holder.api("blobs")["blobs"]) >= size, 20, "the holder has the file")
        for blob in holder.api("blobs")["blobs"]:
            for node in self.nodes[1:]:
                wait_for(lambda node=node, path=f"blobs/{blob['digest']}": (node.api(path) or {}).get("holders"), 20,
                         f"{node.name} knows the holder")
        self.begin()

    def sent(self):
        return sum(exchange.sent for exchange in self.origin.log)

    def bodies(self):
        return [exchange for exchange in self.origin.log if exchange.method == "GET" and exchange.status == 206]


def expect_slow_holder_is_overtaken(context, protocol):
    site = Site(context, protocol, 24 * MIB, {"transfer": {"max_upload": "2MB"}}, {}, {})
    holder, *others = site.nodes
    site.fill(holder)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(site.read, others))
    expect_at_most(holder.metrics().total("waggle_upload_bytes_total"), 24 * MIB, "bytes requested from the slow holder")
    expect(site.sent() >= 12 * MIB, f"the origin sent only {site.sent()} bytes")
    expect_at_most(site.sent(), 1.5 * 24 * MIB, "bytes from the origin for two nodes")


for name in PROTOCOLS:
    @(case if name in ("registry", "object") else long_case)(
        f"{name}: two nodes take a file from the origin once if its only holder gives 2 MB/s")
    def _(context, protocol=name):
        expect_slow_holder_is_overtaken(context, protocol)


@long_case("the origin is not used against transfer.max_download or mirror.on_miss")
def _(context):
    slow = {"transfer": {"max_upload": "2MB"}}
    site = Site(context, "registry", 4 * MIB, slow, {"transfer": {"max_download": "2MB"}}, {"mirror": {"on_miss": "not_found"}})
    site.fill(site.nodes[0])
    for node in site.nodes[1:]:
        site.read(node)
        expect_equal(site.sent(), 0, f"bytes from the origin for {node.name}")
        node.stop()


for name in ("registry", "object"):
    @long_case(f"{name}: if the origin has other bytes than a slow holder, no response is completed with both")
    def _(context, protocol=name):
        site = Site(context, protocol, 12 * MIB, {"transfer": {"max_upload": "3MB"}}, {})
        site.fill(site.nodes[0])
        held = site.origin.file.read(0, 12 * MIB)
        other = os.urandom(12 * MIB)
        site.origin.file.read = Lfs(other).read
        site.begin(total_rate=20_000_000)
        bodies = [site.body(site.nodes[1]) for _ in range(2)]
        right = other if protocol == "object" else held  # only a digest overrules the origin
        expect(bodies[0] in (None, right), "a complete response has wrong bytes")
        expect(bodies[1] == right, "the second read fails or is wrong")


@long_case("a long response gives its permit up while its reader waits for another node's segment")
def _(context):
    site = Site(context, "object", 48 * MIB, *[{"upstream": {"in_flight_per_host": 1}}] * 2)
    site.begin(error=(429, "once"), connection_rate=20_000_000)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        whole = pool.submit(site.read, site.nodes[0])
        wait_for(lambda: site.sent() >= 4 * MIB, 20, "the long response has begun")
        site.read(site.nodes[1], range(32 * MIB, 40 * MIB))
        whole.result()
    expect_at_most(len(site.bodies()), 12, "responses; a stalled reader asks for a little every second")


@case("a node that is told to stop finishes its read of an object")
def _(context):
    site = Site(context, "object", 16 * MIB, {})
    site.begin(total_rate=8_000_000)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        body = pool.submit(site.body, site.nodes[0])
        wait_for(lambda: site.sent() >= MIB, 20, "the read has begun")
        site.nodes[0].process.signal(signal.SIGTERM)
        expect(body.result() == site.origin.file.read(0, 16 * MIB), "the response is cut or wrong")


@case("segments of an object keep to upstream.in_flight_per_host")
def _(context):
    site = Site(context, "object", 48 * MIB, {"upstream": {"in_flight_per_host": 2}})
    site.begin(connection_rate=30_000_000)
    site.read(site.nodes[0])
    segments = [exchange for exchange in site.bodies() if exchange.sent >= MIB]
    # The origin notes a response's end a moment after the node may have seen it.
    middles = [(exchange.began + exchange.ended) / 2 for exchange in segments]
    most = max(sum(other.began <= middle <= other.ended for other in segments) for middle in middles)
    expect_at_most(most, 2, "requests at once")


@case("after a 429 a node takes the rest of an object with one request")
def _(context):
    site = Site(context, "object", 48 * MIB, {})
    site.begin(quota=(1, 1))  # the HEAD uses it up
    site.read(site.nodes[0])
    expect_at_most(len(site.bodies()), 3, f"responses for six segments, of {[exchange.status for exchange in site.origin.log]}")
    expect_at_most(site.sent(), 1.02 * 48 * MIB, "bytes from the store")


for name in ("registry", "digest-url", "hub"):
    @(case if name == "digest-url" else long_case)(
        f"{name}: at a slow origin a request begins where the reader does, and its chunk is still fetched once and kept")
    def _(context, protocol=name):
        site = Site(context, protocol, 32 * MIB, {})
        site.begin(connection_rate=500_000)
        spans = [range(start, start + 4096) for start in (5 * MIB + 200_000, 9 * MIB + 150_000)]
        site.read(site.nodes[0], *spans)
        for span in spans:
            expect(any(exchange.range.startswith(f"bytes={span.start}-") for exchange in site.bodies()),
                   f"no request begins at {span.start}: {[exchange.range for exchange in site.bodies()]}")
        site.read(site.nodes[0], range(5 * MIB, 5 * MIB + 100))
        starts = [int(exchange.range.removeprefix("bytes=").partition("-")[0]) for exchange in site.bodies()]
        expect_equal(starts.count(5 * MIB), 1, "requests for the chunk's first bytes")


@case("/blobs fetches the rest of a layer while its reader pauses")
def _(context):
    site = Site(context, "digest-url", 20 * MIB, {})
    site.read(site.nodes[0], range(7 * MIB, 7 * MIB + 4096))
    digest = f"sha256:{site.origin.file.sha256}"
    wait_for(lambda: (site.nodes[0].api(f"blobs/{digest}") or {}).get("complete"), 20, "the layer is complete")
    expect_at_most(site.sent(), 1.02 * 20 * MIB, "bytes from the origin")
