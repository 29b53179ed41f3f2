"""`waggle warm` of more than a thousand small objects, which go into packs."""

from harness.cases import case, expect, expect_equal, long_case
from harness.cluster import merged
from harness.datasets.meter import KIB, data_files, restart_in_order
from harness.datasets.reader import read_objects
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.image import MIB
from harness.objects import BACKED, start_nodes
from harness.operations.commands import restart, run, run_json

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
    restart(cluster.nodes)
    before = store.counts()
    for node in cluster.nodes:
        expect(len(data_files(node)) < 50, f"the data directory has {len(data_files(node))} files")
        expect_equal(listed(node), [(SET.count * SET.size, True)], "ls --names")
        read_objects(store, node, SET)
        expect_equal(node.source_bytes()["peer"], 0, "bytes from the other node")
    expect_equal(store.counts() - before, {}, "what reached the store")


@case("rm of a warmed prefix, or of a part of it, spares the other objects in its packs")
def _(context):
    store, cluster = site(context, 1)
    node = cluster.nodes[0]
    read_objects(store, node, OTHER)
    run(node, "warm", NAME)
    run(node, "rm", f"s3://{BACKED}/{SET.key(0)}")
    expect((SET.count * SET.size, True) not in listed(node), "it is still listed as complete")
    run(node, "warm", NAME)
    expect_equal(store.counts()["gets"], OTHER.count + SET.count + 1, "GETs at the store")
    run(node, "rm", NAME)
    expect_equal([read_objects(store, node, dataset, range(20)) / dataset.size for dataset in (SET, OTHER)], [20, 0],
                 "objects that are fetched again, under the prefix and beside it")


@case("a warm of more small objects than the cache holds fails, and says so")
def _(context):
    _, cluster = site(context, 1, {"cache": {"max_bytes": MIB}})
    done = run(cluster.nodes[0], "warm", NAME, status=1)
    expect("cache.max_bytes" in done.stdout + done.stderr, f"the message: {done.stdout}{done.stderr}")


@long_case("a pin of packed objects needs no download, and outlasts a later warm")
def _(context):
    store, cluster = site(context, 1)
    node = cluster.nodes[0]
    for options in ((), ("--pin",), ()):
        run(node, "warm", *options, NAME)
    restart_in_order(cluster, node)
    expect_equal(store.counts()["object_bytes"], SET.count * SET.size, "bytes from the store")
    expect_equal(sum(blob["size"] for blob in node.api("blobs?limit=2000")["blobs"] if blob["pinned"]), SET.count * SET.size,
                 "pinned bytes")
