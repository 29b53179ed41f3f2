"""Cached objects between a release and this tree: an upgrade in place, a rollback, and a mixed cluster."""

from harness.datasets.meter import KIB, LARGE_BYTES, SMALL_BYTES, data_files
from harness.datasets.reader import expect_found, read_objects
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.servers.objects import BACKED, idle_nodes, s3, wait_cached

from ..releases.release_builds import builds, expect_no_blame, is_first_release, needs_release, switch

DATASETS = Dataset(60, SMALL_BYTES), Dataset(18, LARGE_BYTES)
PACKED = Dataset(1100, 2 * KIB), Dataset(1100, 3 * KIB)  # warm packs only a prefix with so many objects
PROBE_OBJECTS = {SMALL_BYTES: 3, LARGE_BYTES: 1}


def start(context, *kinds, revalidate="5m"):
    """(a store, a cluster). `kinds` says for each node whether it is "old" or "new"."""
    if is_first_release():
        raise Skip("this release has no objects")
    store = SyntheticStore(context.scratch, *DATASETS, *PACKED)
    programs = dict(zip(("old", "new"), builds(), strict=True))
    cluster = idle_nodes(context, len(kinds), config=store.config(revalidate=revalidate))
    for node, kind in zip(cluster.nodes, kinds, strict=True):
        programs[kind].start(context.scratch, node)
    cluster.wait_joined()
    return store, cluster


@case("small and large objects that the release has cached are found after an upgrade, by that node and by a peer")
def _(context):
    store, cluster = start(context, "old", "old")
    holder, peer = cluster.nodes
    wait_cached(holder, sum(read_objects(store, holder, dataset, workers=1) for dataset in DATASETS))
    expect_equal([node.terminate(30) for node in cluster.nodes], [0, 0], "exit codes")
    cluster.start()
    for dataset in DATASETS:
        # The peer comes first, so that no read on the holder can have converted or announced its half.
        expect_found(store, peer, dataset, dataset.numbers[::2], PROBE_OBJECTS[dataset.size])
        expect_equal(read_objects(store, holder, dataset, workers=1), 0, f"bytes fetched again of objects of {dataset.size}")
    expect_no_blame(cluster.nodes)


@case("in a mixed cluster, each node finds the small and large objects that the other has fetched")
def _(context):
    store, cluster = start(context, "old", "new")
    for number, (first, second) in enumerate((cluster.nodes, cluster.nodes[::-1])):
        for dataset in DATASETS:
            half = dataset.numbers[number::2]
            read_objects(store, first, dataset, half, workers=1)
            # The probes must be the objects that were announced last.
            expect_found(store, second, dataset, half[::-1], PROBE_OBJECTS[dataset.size])
    expect_no_blame(cluster.nodes)


def warm_into_packs(build, node, dataset):
    build.must(node, "warm", f"s3://{BACKED}/{dataset.prefix}")
    expect(len(data_files(node)) < dataset.count / 10, f"{node.name} has not packed the objects")


@case("packs that either build has written are listed and read without a request to the store after an upgrade and a rollback")
def _(context):
    needs_release((0, 3, 0), "packs")
    old, new = builds()
    store, cluster = start(context, "old", revalidate="never")
    (node,) = cluster.nodes
    for count, (writer, reader) in enumerate(((old, new), (new, old)), 1):
        warm_into_packs(writer, node, PACKED[count - 1])
        read_by_client = range(30 * count)
        read_objects(store, node, DATASETS[0], read_by_client)
        before = store.counts()
        switch(context.scratch, cluster, reader)
        for verb in ("gc", "verify"):
            reader.must(node, verb)
        expect_equal({row["name"]: row["bytes"] for row in reader.json(node, "ls", "--names")["content"] if row["complete"]},
                     {f"s3://{BACKED}/{dataset.prefix}": dataset.count * dataset.size for dataset in PACKED[:count]}, "the names")
        for dataset in PACKED[:count]:
            read_objects(store, node, dataset)
        read_objects(store, node, DATASETS[0], read_by_client)
        expect_equal(store.counts() - before, {}, "what reached the store")


@case("after a restart, an old and a new node find each other's packed objects through the directory")
def _(context):
    needs_release((0, 3, 0), "packs or directory")
    store, cluster = start(context, "old", "new", revalidate="never")
    for build, node, dataset in zip(builds(), cluster.nodes, PACKED, strict=True):
        warm_into_packs(build, node, dataset)
    switch(context.scratch, cluster, *builds())
    for node, dataset in zip(reversed(cluster.nodes), PACKED, strict=True):
        expect_found(store, node, dataset)
    expect_no_blame(cluster.nodes)


@case("an old and a new node each serve the page of a listing that the other has cached")
def _(context):
    needs_release((0, 3, 0), "cached listings")
    store, cluster = start(context, "old", "new")
    for nodes, dataset in zip((cluster.nodes, cluster.nodes[::-1]), DATASETS, strict=True):
        before = store.counts()
        first, second = (s3(node).etags(BACKED, dataset.prefix) for node in nodes)
        expect_equal((len(first), second), (dataset.count, first), "the listings")
        expect_equal((store.counts() - before)["listings"], 1, "listings at the store")
