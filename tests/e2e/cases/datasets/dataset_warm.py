"""`waggle warm` of a backed bucket: many small objects, which go into packs, and the descriptions of the others."""

import os
import pathlib

from harness.datasets.meter import KIB, Meter, data_files, restart_in_order
from harness.datasets.reader import read_objects
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.nodes.cluster import merged
from harness.operations.commands import restart, run, run_json
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.servers.objects import BACKED, Store, s3, start_nodes

SET, OTHER = Dataset(1100, 2 * KIB), Dataset(20, KIB)
NAME = f"s3://{BACKED}/{SET.prefix}"


def site(context, count, config=None):
    store = SyntheticStore(context.scratch, SET, OTHER)
    return store, start_nodes(context, count, config=merged(store.config(revalidate="never"), config or {}))


def listed(node):
    return [(row["bytes"], row["complete"]) for row in run_json(node, "ls", "--names")["content"] if row["name"] == NAME]


@case("warmed small objects take few files, and are read on each node after a restart without a request to the store")
def _(context):
    store, cluster = site(context, 2)
    read_objects(store, cluster.nodes[0], SET, range(100))
    run(cluster.nodes[0], "warm", "--all", NAME)
    expect_equal(store.counts()["object_bytes"], SET.count * SET.size, "bytes from the store")
    for node in cluster.nodes:
        node.kill9()  # what the command has acknowledged must survive a crash
    restart(cluster.nodes)
    before = store.counts()
    for node in cluster.nodes:
        expect(len(data_files(node)) < 50, f"the data directory has {len(data_files(node))} files")
        expect_equal(listed(node), [(SET.count * SET.size, True)], "ls --names")
        read_objects(store, node, SET)
        expect_equal(node.source_bytes()["peer"], 0, "bytes from the other node")
    expect_equal(store.counts() - before, {}, "what reached the store")


@case("after a power failure of all nodes, a write that no journal has kept is seen")
def _(context):
    store = Store(context.scratch)
    nodes = start_nodes(context, 2, store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}}).nodes
    s3(nodes[0]).put(BACKED, "k", b"old")
    run(nodes[0], "warm", "--all", f"s3://{BACKED}/k")
    for node in nodes:
        node.kill9()
        os.utime(pathlib.Path(node.config["node"]["data_dir"], "writes"), (1, 1))  # before this boot
    store.put("k", b"new")
    restart(nodes)
    for node in nodes:
        expect_equal(s3(node).read(BACKED, "k"), b"new", f"the object on {node.name}")


@case("rm of a warmed prefix, or of a part of it, spares the other objects in its packs")
def _(context):
    store, cluster = site(context, 1)
    node = cluster.nodes[0]
    read_objects(store, node, OTHER)
    run(node, "warm", NAME)
    run(node, "rm", f"s3://{BACKED}/{SET.key(0)}")
    expect((SET.count * SET.size, True) not in listed(node), "it is still listed as complete")
    before = store.counts()
    expect_equal(read_objects(store, node, SET, range(1, 200)), 0, "bytes of the other objects")
    expect_equal(store.counts() - before, {}, "what reached the store for the other objects")
    run(node, "warm", NAME)
    expect_equal(store.counts()["gets"], OTHER.count + SET.count + 1, "GETs at the store")
    run(node, "rm", NAME)
    expect_equal([read_objects(store, node, dataset, range(20)) / dataset.size for dataset in (SET, OTHER)], [20, 0],
                 "objects that are fetched again, under the prefix and beside it")


@case("a warm of more small objects than the cache holds fails before it downloads")
def _(context):
    store, cluster = site(context, 1, {"cache": {"max_bytes": MIB}})
    done = run(cluster.nodes[0], "warm", NAME, status=1)
    expect("cache.max_bytes" in done.stdout + done.stderr, f"the message: {done.stdout}{done.stderr}")
    expect_equal(store.counts()["gets"], 0, "GETs at the store")


@long_case("a pin of packed objects needs no download, and outlasts a later warm")
def _(context):
    store, cluster = site(context, 1)
    node = cluster.nodes[0]
    for options in ((), ("--pin",), ()):
        run(node, "warm", *options, NAME)
    restart_in_order(cluster, node)
    expect_equal(store.counts()["object_bytes"], SET.count * SET.size, "bytes from the store")
    pinned = [blob["size"] for blob in node.api("blobs?limit=2000")["blobs"] if blob["pinned"]]
    expect_equal(pinned, [SET.size] * SET.count, "the sizes of the pinned blobs")


@case("pinned objects are read without a request to the store after a scan of other objects and a restart")
def _(context):
    pinned, scanned = [Dataset(4, KIB), Dataset(2, 400 * KIB)], Dataset(200, 64 * KIB)
    store = SyntheticStore(context.scratch, *pinned, scanned)
    cluster = start_nodes(context, 1, config=merged(store.config(revalidate="never"), {"cache": {"max_bytes": 4 * MIB}}))
    node = cluster.nodes[0]
    read_objects(store, node, pinned[0], [0])
    for dataset in pinned:
        run(node, "warm", "--pin", f"s3://{BACKED}/{dataset.prefix}")
    restart_in_order(cluster, node)
    read_objects(store, node, scanned, workers=1)
    restart_in_order(cluster, node)
    before = store.counts()
    for dataset in pinned:
        read_objects(store, node, dataset)
    expect_equal(store.counts() - before, {}, "what reached the store")


@case("a second warm takes the versions that the store lists, and asks about no other object")
def _(context):
    store, directory = Store(context.scratch), context.scratch.dir("target")
    contents = {f"set/{name}": store.put(f"set/{name}", os.urandom(5000)) for name in ("changed", "same")}
    cluster = start_nodes(context, 1, store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}},
                                              "cluster": {"warm_directories": [directory]}})
    node = cluster.nodes[0]
    run(node, "warm", f"s3://{BACKED}/set/")
    restart_in_order(cluster, node)
    contents["set/changed"], meter = store.put("set/changed", os.urandom(6000)), Meter(store)
    run(node, "warm", "--to", f"{directory}/set", f"s3://{BACKED}/set/")
    for key, content in contents.items():
        expect(pathlib.Path(directory, key).read_bytes() == content == s3(node).read(BACKED, key), f"{key} has other content")
    expect_equal({request.target.rpartition("/")[2] for request in meter.object_requests()}, {"changed"}, "objects asked for")
