"""Which bytes cross the borders of zones, with each value of transfer.cross_zone."""

import os
import pathlib
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness.clients.basic import http_get
from harness.mocks.mock_registry import MockRegistry, error
from harness.nodes.cluster import Cluster, program
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, create_local_bucket, idle_nodes, s3, wait_cached, wait_same_index

SIZE, SMALL = 16 * MIB, 20_000
PROBE_BYTES_MAX = 3 * 256 * 1024  # three chunks of a blob of that size


def start_in_zones(cluster, zones, mode):
    for node, zone in zip(cluster.nodes, zones, strict=True):
        node.change_config({"node": {"zone": zone}, "transfer": {"cross_zone": mode} if mode else {}})
    return cluster.start().nodes


def crossed(*nodes):
    scrapes = [node.metrics() for node in nodes]
    expect(all("waggle_cross_zone_bytes_total" in scrape.names() for scrape in scrapes), "the metric is missing")
    return sum(int(scrape.total("waggle_cross_zone_bytes_total")) for scrape in scrapes)


def expect_crossed_once(node, size):
    """The metric also counts blocks that a busy machine makes a node request twice."""
    expect(crossed(node) >= size, f"{node.name} counts {crossed(node)} of {size} bytes")
    expect_copies(crossed(node) / size, f"from other zones to {node.name}", 1)


def at_once(action, nodes):
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(action, nodes))


class Blob:
    """A registry with one blob, and a node for each item of `zones`."""

    def __init__(self, context, zones, mode=None):
        self.registry = MockRegistry(context.scratch)
        self.content = os.urandom(SIZE)
        self.digest = self.registry.add_blob("app", self.content)
        self.nodes = start_in_zones(Cluster(context.scratch, self.registry, len(zones)), zones, mode)

    def read(self, node):
        answer = http_get(f"{node.mirror}/v2/app/blobs/{self.digest}?ns=registry.test", timeout=60)
        expect(answer.body == self.content, f"{node.name} answered {answer.status} with {len(answer.body)} bytes")

    def hold(self, *holders):
        for node in holders:
            self.read(node)
            wait_cached(node, SIZE)
        for node in self.nodes:
            wait_for(lambda node=node: node.api("status")["index"]["facts"] >= len(holders), 30, "the holders are announced")
        wait_same_index(self.nodes)


class Bucket:
    """A store with `count` objects, and a node for each item of `zones`."""

    def __init__(self, context, zones, mode=None, size=SMALL, count=1):
        self.store = Store(context.scratch)
        self.objects = {f"k{number}": self.store.put(f"k{number}", os.urandom(size)) for number in range(count)}
        cluster = idle_nodes(context, len(zones), self.store, {"objects": {"buckets": {BACKED: {"revalidate": "1h"}}}})
        self.nodes = start_in_zones(cluster, zones, mode)

    def read(self, node):
        client = s3(node)
        for key, content in self.objects.items():
            expect(client.read(BACKED, key) == content, f"{key} on {node.name}")


@case("the metric and the status count what came from other zones")
def _(context):
    blob = Blob(context, ["", "b"])
    holder, reader = blob.nodes
    blob.hold(holder, reader)
    expect_equal(crossed(holder), 0, "bytes from other zones on the holder")
    expect_crossed_once(reader, SIZE)
    expect_equal(reader.api("status")["cross_zone_bytes"], SIZE, "cross_zone_bytes")
    lines = [[line.split(None, 1)[1] for line in node.waggle("status").stdout.splitlines() if line.startswith("zone")]
             for node in blob.nodes]
    expect_equal(lines, [[], ["b, 16.0 MiB from other zones"]], "the lines of waggle status")


@case("a zone's holder serves it")
@alone
def _(context):
    """A holder that waits for a processor loses three probes in a row, and its neighbours then use the other zone."""
    blob = Blob(context, "aabbb")
    blob.hold(*blob.nodes[:3])
    at_once(blob.read, blob.nodes[3:])
    for node in blob.nodes[3:]:
        expect_equal(node.source_bytes()["upstream"], 0, f"{node.name}'s bytes from the origin")
        expect(crossed(node) <= PROBE_BYTES_MAX, f"{node.name} took {crossed(node)} bytes from the other zone")


def read_beside_failed_holder(context, fail):
    blob = Blob(context, "abb")
    far, reader, near = blob.nodes
    blob.hold(far, near)
    blob.registry.stop()
    fail(near)
    try:
        blob.read(reader)
    finally:
        near.kill9()
    expect_crossed_once(reader, SIZE)


@case("another zone serves a zone whose holder is killed")
def _(context):
    read_beside_failed_holder(context, lambda node: node.kill9())


@case("another zone serves a zone whose holder is frozen")
def _(context):
    read_beside_failed_holder(context, lambda node: node.process.signal(signal.SIGSTOP))


@case("small objects enter each of three cold zones once")
def _(context):
    bucket = Bucket(context, "aaabbbccc", count=20)
    at_once(bucket.read, bucket.nodes)
    expect(crossed(*bucket.nodes) > 0, "records are not counted")
    expect_copies(crossed(*bucket.nodes) / (20 * SMALL), "between zones", 2)
    expect_copies(bucket.store.relay.count("GET") / 20, "from the store", 1)


@case("small objects come from a zone's holder after many readers elsewhere")
def _(context):
    bucket = Bucket(context, "aaabab", count=5)
    for node in bucket.nodes:
        bucket.read(node)
    expect_equal([crossed(node) for node in bucket.nodes], [0, 0, 0, 5 * SMALL, 0, 0], "bytes from other zones")


@case("origin: a zone takes its own copy of a blob")
def _(context):
    blob = Blob(context, "abb", "origin")
    blob.hold(blob.nodes[0])
    at_once(blob.read, blob.nodes[1:])
    expect_equal(crossed(*blob.nodes), 0, "bytes from other zones")
    expect_copies(blob.registry.blob_bytes() / SIZE, "from the registry", 2)


@case("origin: a zone takes its own copy of a large object")
def _(context):
    bucket = Bucket(context, "abb", "origin", SIZE)
    for node in bucket.nodes:
        bucket.read(node)
        wait_cached(node, SIZE)
        wait_same_index(bucket.nodes)
    expect_equal(crossed(*bucket.nodes), 0, "bytes from other zones")
    expect_equal([node.source_bytes()["upstream"] for node in bucket.nodes], [SIZE, SIZE, 0], "bytes from the store")


@case("origin: a zone takes its own copy of small objects")
def _(context):
    bucket = Bucket(context, "abbcc", "origin", count=20)
    bucket.read(bucket.nodes[0])
    at_once(bucket.read, bucket.nodes[1:])
    expect_equal(crossed(*bucket.nodes), 0, "bytes from other zones")
    expect_copies(bucket.store.relay.count("GET") / 20, "from the store", 3)


@case("origin: other zones serve a blob when the registry answers 404 or is down")
def _(context):
    blob = Blob(context, "abc", "origin")
    blob.hold(blob.nodes[0])
    blob.registry.filters.append(lambda *_: error(404, "BLOB_UNKNOWN"))
    blob.read(blob.nodes[1])
    blob.registry.stop()
    blob.read(blob.nodes[2])
    for node in blob.nodes[1:]:
        expect_crossed_once(node, SIZE)


def read_without_store(context, size):
    """One reader knows the object's version before the outage, and one does not."""
    bucket = Bucket(context, "abc", "origin", size)
    holder, *readers = bucket.nodes
    bucket.read(holder)
    if size > SMALL:
        wait_cached(holder, size)
        wait_same_index(bucket.nodes)
    s3(readers[1]).head(BACKED, "k0")
    bucket.store.relay.stop()
    for node in readers:
        bucket.read(node)
        expect_crossed_once(node, size)


@case("origin: other zones serve a small object when the store is down")
def _(context):
    read_without_store(context, SMALL)


@case("origin: other zones serve a large object when the store is down")
def _(context):
    read_without_store(context, SIZE)


@case("origin: a publication reaches other zones")
def _(context):
    publisher, reader = start_in_zones(idle_nodes(context, 2), "ab", "origin")
    source = pathlib.Path(context.scratch.dir("source"))
    (source / "large").write_bytes(os.urandom(SIZE))
    (source / "small").write_bytes(os.urandom(SMALL))
    done = publisher.waggle("publish", str(source), "waggle://tree", "--all")
    expect_equal(done.returncode, 0, f"publish: {done.stderr}")
    expect(crossed(reader) >= SIZE + SMALL, f"{crossed(reader)} bytes are counted")


@case("origin: a local bucket has its replica in another zone")
def _(context):
    nodes = start_in_zones(idle_nodes(context, 2), "ab", "origin")
    create_local_bucket(nodes, "local")
    s3(nodes[0]).put("local", "key", os.urandom(SIZE))
    expect_crossed_once(nodes[1], SIZE)


@case("a wrong value of transfer.cross_zone is refused with the choices")
def _(context):
    node = idle_nodes(context, 1, config={"transfer": {"cross_zone": "never"}}).nodes[0]
    done = subprocess.run([program("waggled"), "--check", "--config", node.config_path], capture_output=True, text=True,
                          timeout=30)
    expect_equal(done.returncode, 2, "the exit code")
    expect(all(word in done.stderr for word in ("transfer.cross_zone", "once", "origin")), done.stderr)
