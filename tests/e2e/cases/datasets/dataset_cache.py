"""Many small objects in the cache: how peers find them, what they cost on disk, damage, removal and eviction."""

import time

from harness.clients.basic import http_get, http_pull
from harness.datasets.meter import KIB, SMALL_BYTES, data_files, restart_in_order
from harness.datasets.reader import address_of, expect_found, read_objects, read_shards
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.mocks.mock_pulls import mock_with_image
from harness.nodes.cluster import merged
from harness.nodes.sync_gate import SyncGate
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, idle_nodes, start_nodes, wait_cached

MANY = Dataset(20_000, KIB)
FEW = Dataset(400, KIB)


def filled(context, count, *datasets):
    """(a store, a cluster whose first node has read the datasets)"""
    store = SyntheticStore(context.scratch, *datasets)
    cluster = start_nodes(context, count, config=store.config(revalidate="5m"))
    for dataset in datasets:
        expect_equal(read_objects(store, cluster.nodes[0], dataset, workers=32), dataset.count * dataset.size, "bytes fetched")
    return store, cluster


def found_by_later_neighbour(context, dataset):
    store, cluster = filled(context, 1, dataset)
    neighbour = cluster.add().start()
    cluster.wait_joined()
    expect_found(store, neighbour, dataset)


def found_after_restarts(context, dataset):
    store, cluster = filled(context, 2, dataset)
    for number, node in enumerate(cluster.nodes):
        restart_in_order(cluster, node)
        expect_found(store, cluster.nodes[1], dataset, dataset.numbers[number::2])


@long_case("a neighbour fetches none of a node's 20,000 small objects again")
def _(context):
    store, cluster = filled(context, 2, MANY)
    expect_equal(read_objects(store, cluster.nodes[1], MANY) / MANY.size, 0, "objects that were fetched again")


@long_case("a neighbour that joins later fetches none of 20,000 small objects again")
def _(context):
    found_by_later_neighbour(context, MANY)


@long_case("a neighbour fetches none of 20,000 small objects again after a restart of either node")
def _(context):
    found_after_restarts(context, MANY)


@case("a neighbour that joins later finds a node's small objects")
def _(context):
    found_by_later_neighbour(context, FEW)


@case("a neighbour finds a node's small objects after a restart of either node")
def _(context):
    found_after_restarts(context, FEW)


@case("a reader takes small objects from the holder in its zone")
def _(context):
    store = SyntheticStore(context.scratch, FEW)
    cluster = start_nodes(context, 1, config=store.config(revalidate="5m"))
    near, reader = (cluster.add({"node": {"zone": "b"}}).start() for _ in range(2))
    cluster.wait_joined()
    for holder in (cluster.nodes[0], near):
        read_objects(store, holder, FEW)
    expect_equal(read_objects(store, reader, FEW), 0, "bytes from the store")
    wait_for(lambda: near.metrics().total("waggle_upload_bytes_total") == FEW.count * FEW.size, 10, "the near holder sent all")


@case("a thousand small objects take few files, and are still cached after a restart")
def _(context):
    datasets = Dataset(1000, SMALL_BYTES), Dataset(50, 256 * KIB)
    store, cluster = filled(context, 1, *datasets)
    restart_in_order(cluster, node := cluster.nodes[0])
    expect(len(data_files(node)) < 50, f"the data directory has {len(data_files(node))} files")
    expect_equal([read_objects(store, node, dataset) for dataset in datasets], [0, 0], "bytes that were fetched again")


def damage(node, content):
    """Changes one byte in the middle of `content` on the node's disk. Returns false if no file has it."""
    for path in data_files(node):
        try:
            path.chmod(path.stat().st_mode | 0o200)
            with path.open("r+b") as file:
                if (offset := file.read().find(content)) >= 0:
                    file.seek(offset + len(content) // 2)
                    return file.write(bytes([content[len(content) // 2] ^ 1]))
        except FileNotFoundError:
            continue
    return False


@case("a small object that is damaged on disk is served neither to a client nor to a peer")
def _(context):
    dataset = Dataset(8, SMALL_BYTES)
    store, cluster = filled(context, 2, dataset)
    holder, peer = cluster.nodes
    restart_in_order(cluster, holder)  # all objects are on disk now, and none is in memory
    for number in range(4):
        wait_for(lambda number=number: damage(holder, dataset.content(number)), 10, f"object {number} is in a file")
    read_objects(store, holder, dataset, [0, 1])
    read_objects(store, peer, dataset)
    read_objects(store, holder, dataset)


@case("rm of a prefix removes the small objects that clients have read, and no others")
def _(context):
    removed, kept = Dataset(20, SMALL_BYTES), Dataset(20, KIB)
    store, cluster = filled(context, 1, removed, kept)
    node = cluster.nodes[0]
    wait_for(lambda: read_objects(store, node, removed) + read_objects(store, node, kept) == 0, 30, "all are cached")
    run(node, "rm", f"s3://{BACKED}/{removed.prefix}")
    expect_equal([read_objects(store, node, dataset) / dataset.size for dataset in (removed, kept)], [removed.count, 0],
                 "objects that are fetched again, under the prefix and beside it")


@case("a scan of three times the quota, in small or large objects, does not evict an image")
def _(context):
    quota = 12 * MIB
    datasets = [Dataset(3 * quota // size, size) for size in (128 * KIB, MIB)]
    store = SyntheticStore(context.scratch, *datasets)
    registry, image = mock_with_image(context, 2 * MIB, 50_000)
    node = start_nodes(context, 1, config=merged(store.config(revalidate="5m"), {
        "cache": {"max_bytes": quota}, "upstream": {"registries": {"registry.test": {"endpoint": registry.endpoint}}}})).nodes[0]
    http_pull(node.mirror, image)
    wait_cached(node, sum(blob.size for blob in image.blobs))
    before = registry.blob_bytes()
    for dataset in datasets:
        read_objects(store, node, dataset, workers=2)
        http_pull(node.mirror, image)
        expect_equal(registry.blob_bytes() - before, 0, f"image bytes fetched again after objects of {dataset.size} bytes")


@case("segments that wait for a slow disk do not evict an image")
def _(context):
    dataset = Dataset(16, MIB)
    store = SyntheticStore(context.scratch, dataset)
    registry, image = mock_with_image(context, 2 * MIB)
    node = idle_nodes(context, 1, config=merged(store.config(), {
        "cache": {"max_bytes": 12 * MIB},
        "upstream": {"registries": {"registry.test": {"endpoint": registry.endpoint}}}})).nodes[0]
    gate = SyncGate(node)
    http_pull(node.start(gate.environment).wait_ready().mirror, image)
    wait_cached(node, sum(blob.size for blob in image.blobs))
    before = registry.blob_bytes()
    with gate.closed("/midstates/"):
        read_objects(store, node, dataset, workers=2)
        gate.wait_reached()
    http_pull(node.mirror, image)
    expect_equal(registry.blob_bytes() - before, 0, "image bytes fetched again")


@long_case("small objects from a peer keep to its max_upload, and to the reader's max_download")
def _(context):
    dataset, rate = Dataset(256, SMALL_BYTES), MIB
    store, cluster = filled(context, 2, dataset)
    holder, reader = cluster.nodes
    for node, key, numbers in ((holder, "max_upload", dataset.numbers[::2]), (reader, "max_download", dataset.numbers[1::2])):
        node.change_config({"transfer": {key: rate}})
        run(node, "reload")
        began = time.monotonic()
        expect_equal(read_objects(store, reader, dataset, numbers), 0, f"bytes from the store with {key}")
        share = len(numbers) * dataset.size / (time.monotonic() - began) / rate
        expect(0.65 < share < 1.25, f"the rate is {share:.2f} of {key}")
        node.change_config({"transfer": {key: 0}})
        run(node, "reload")


@long_case("short ranges from the store keep to max_download, also on a paused node")
def _(context):
    dataset, size = Dataset(6, 8 * MIB), MIB // 2
    store = SyntheticStore(context.scratch, dataset)
    node = start_nodes(context, 1, config=merged(store.config(), {"transfer": {"max_download": MIB}})).nodes[0]
    for command in ("resume", "pause"):
        run(node, command)
        began, before = time.monotonic(), node.source_bytes()["upstream"]
        for number in dataset.numbers:
            url = "http://{}:{}/{}/{}".format(*address_of(node), BACKED, dataset.key(number))
            answer = http_get(url, {"Range": f"bytes={MIB}-{MIB + size - 1}"})
            expect(answer.body == dataset.content(number)[MIB:MIB + size], "wrong bytes")
        share = (node.source_bytes()["upstream"] - before) / (time.monotonic() - began) / MIB
        expect(0 < share < 1.1, f"after {command}, the rate is {share:.2f} of max_download")


@long_case("nodes without sessions, as in a large cluster, begin to read at once and fetch each object about once")
def _(context):
    dataset = Dataset(60, KIB)
    store = SyntheticStore(context.scratch, dataset)
    nodes = start_nodes(context, 6, config=merged(store.config(revalidate="5m"), {"transfer": {"mesh_members": 0}})).nodes
    numbers = list(dataset.numbers)
    read_shards(dataset, [(address_of(node), numbers[10 * at:] + numbers[:10 * at]) for at, node in enumerate(nodes)], 10)
    expect_copies(store.counts()["gets"] / dataset.count, "the dataset")


@long_case("objects that wait for the reader's max_download still come mostly from the peer, at that rate")
def _(context):
    datasets = Dataset(32, 128 * KIB), Dataset(4, MIB)
    store, cluster = filled(context, 2, *datasets)
    reader = cluster.nodes[1]
    reader.change_config({"transfer": {"max_download": MIB}})
    run(reader, "reload")
    for dataset, store_share in zip(datasets, (0.25, 0.6), strict=True):  # a reader that starves takes pieces from the store
        began = time.monotonic()
        fetched = read_objects(store, reader, dataset, workers=16)
        expect(fetched <= store_share * 4 * MIB, f"objects of {dataset.size} bytes: the store sent {fetched} bytes")
        expect(time.monotonic() - began < 6.5, f"objects of {dataset.size} bytes: {time.monotonic() - began:.1f} s for 4 MiB")
