"""Cached objects between a release and this tree: an upgrade in place, and a mixed cluster."""

from harness.cases import Skip, case, expect_equal
from harness.datasets.meter import LARGE_BYTES, SMALL_BYTES
from harness.datasets.reader import expect_found, read_objects
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.objects import idle_nodes, wait_cached

from ..cluster.release_builds import builds, expect_no_blame, is_first_release

DATASETS = Dataset(60, SMALL_BYTES), Dataset(18, LARGE_BYTES)
PROBE_OBJECTS = {SMALL_BYTES: 3, LARGE_BYTES: 1}


def start(context, *kinds):
    """(a store, a cluster). `kinds` says for each node whether it is "old" or "new"."""
    if is_first_release():
        raise Skip("this release has no objects")
    store, programs = SyntheticStore(context.scratch, *DATASETS), dict(zip(("old", "new"), builds(), strict=True))
    cluster = idle_nodes(context, len(kinds), config=store.config(revalidate="5m"))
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
            expect_found(store, second, dataset, half, PROBE_OBJECTS[dataset.size])
    expect_no_blame(cluster.nodes)
