"""The log of writes to backed buckets between a release and this tree. Nothing else ends a cached version here."""

from harness.clients.s3_client import path_of
from harness.history.pauses import PausedScenario
from harness.history.scenario import Scenario
from harness.history.verdict import check
from harness.runner.cases import case, expect_equal
from harness.servers.objects import BACKED, Store, idle_nodes, s3

from .release_builds import builds, close, expect_no_blame, needs_release


def start(context, *programs):
    needs_release((0, 4, 0), "log of writes")
    store = Store(context.scratch)
    cluster = idle_nodes(context, len(programs), store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}})
    for build, node in zip(programs, cluster.nodes, strict=True):
        build.start(context.scratch, node)
    cluster.wait_joined()
    return store, cluster


def cache_objects(store, node, folder):
    for name in ("replaced", "deleted", "kept"):
        store.put(f"{folder}/{name}", name.encode())
        s3(node).read(BACKED, f"{folder}/{name}")


def change_objects(node, folder):
    s3(node).put(BACKED, f"{folder}/replaced", b"new")
    s3(node).must("DELETE", path_of(BACKED, f"{folder}/deleted"))


def expect_changes(store, node, folder):
    expect_equal(s3(node).read(BACKED, f"{folder}/replaced"), b"new", f"the replaced object on {node.name}")
    expect_equal(s3(node).get(BACKED, f"{folder}/deleted").status, 404, f"the deleted object on {node.name}")
    before = store.relay.count("GET")
    expect_equal(s3(node).read(BACKED, f"{folder}/kept"), b"kept", f"the unchanged object on {node.name}")
    expect_equal(store.relay.count("GET") - before, 0, "downloads of the unchanged object")


@case("an old and a new node see each other's overwrites and deletions at once")
def _(context):
    store, cluster = start(context, *builds())
    for writer, holder in (cluster.nodes, cluster.nodes[::-1]):
        cache_objects(store, holder, writer.name)
        change_objects(writer, writer.name)
        expect_changes(store, holder, writer.name)
    expect_no_blame(cluster.nodes)


@case("a holder that was down learns of writes from the stored log, after an upgrade and after a rollback")
def _(context):
    old, new = builds()
    store, cluster = start(context, old, old)
    writer, holder = cluster.nodes
    for folder, build in (("upgrade", new), ("rollback", old)):
        cache_objects(store, holder, folder)
        close(holder)
        change_objects(writer, folder)
        close(writer)
        for node in cluster.nodes:
            build.start(context.scratch, node)
        cluster.wait_joined()
        for node in (holder, writer):
            expect_changes(store, node, folder)


def add_history_cases(seed, old_count):
    def programs():
        needs_release((0, 4, 0), "log of writes")
        return [builds()[0].waggled] * old_count

    @case(f"seed {seed}: with {old_count} of 3 nodes old, every read sees the acknowledged writes, under faults")
    def _(context):
        check(context, Scenario(context, seed, programs()))

    @case(f"seed {seed}: with {old_count} of 3 nodes old, every read sees the acknowledged writes, after pauses")
    def _(context):
        check(context, PausedScenario(context, seed, 3, programs=programs()))


for number, count in ((3, 1), (4, 1), (7, 2), (8, 2)):
    add_history_cases(number, count)
