"""Local buckets between a release and this tree: upgrades, mixed clusters and going back."""

import os
import shutil

from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import create_local_bucket, idle_nodes

from .release_builds import builds, close, expect_no_blame, is_first_release, release_version
from .release_objects import Contents, Load, pieces_on_disk

QUICK_REPAIR = "1s"
NO_REPAIR = "10m"  # longer than a case


def table(node):
    return node.api("objects")["table"]


class Site:
    """A cluster with a local bucket. `kinds` says for each node whether it begins "old" or "new"."""

    def __init__(self, context, kinds, repair_after=NO_REPAIR, replicas=2, max_bytes="8GiB"):
        if is_first_release():
            raise Skip("this release has no local buckets")
        self.builds = dict(zip(("old", "new"), builds(), strict=True))
        self.contents, self._scratch, self._replicas = Contents(), context.scratch, replicas
        self._cluster = idle_nodes(context, len(kinds), config={
            "objects": {"repair_after": repair_after, "replicas": replicas}, "cache": {"max_bytes": max_bytes}})
        self.nodes = self._cluster.nodes
        for node, kind in zip(self.nodes, kinds, strict=True):
            node.change_config({"cluster": {"join": [other.config["cluster"]["bind"][0] for other in self.nodes]}})
            self.builds[kind].start(self._scratch, node)
        self._cluster.wait_joined()
        create_local_bucket(self.nodes)

    def running(self):
        return [node for node in self.nodes if node.process.running()]

    def start(self, kind, nodes):
        for node in nodes:
            self.builds[kind].start(self._scratch, node)
        self._cluster.wait_joined(60)
        for node in nodes:
            wait_for(lambda node=node: table(node)["synced"], 30, f"{node.name} has compared its table")

    def wait_replicated(self):
        """Once the status of every running node is clean, the copies have to be on the disks."""
        def is_clean(node):
            return not any(table(node).get(name) for name in ("under_replicated", "without_live_holder", "lost"))

        for node in self.running():
            wait_for(lambda node=node: is_clean(node), 60, f"{node.name} reports that all is replicated", every=0.1)
        expect_equal(self.contents.short_of(self.running(), self._replicas), [], "objects with too few good copies")

    def expect_whole(self):
        """Completes the uploads, and reads everything through every running node."""
        nodes = self.running()
        for node in nodes:
            self.contents.expect_listed(node)
        self.contents.finish_uploads(nodes[-1])
        for node in nodes:
            self.contents.expect_served(node)


def kill(node):
    node.kill9()


def holdings(nodes):
    return {node.name: (table(node)["replicas_here"], table(node)["bytes_here"]) for node in nodes}


def replace_all(site, stop, kind):
    """Stops all nodes and starts the other build on their data directories, which must hold the same as before."""
    for node in site.nodes:
        site.contents.expect_listed(node)
    site.wait_replicated()

    def state():
        return {"pieces": site.contents.places(site.nodes), "replicas": holdings(site.nodes),
                "tables": [(table(node)["entries"], table(node)["tombstones"]) for node in site.nodes]}

    wait_for(lambda: len(set(state()["tables"])) == 1, 30, "all tables are equal")
    before = state()
    for node in site.nodes:
        stop(node)
    site.start(kind, site.nodes)
    site.wait_replicated()
    for what, found in state().items():
        expect_equal(found, before[what], f"{what} after the start of the {kind} build")


def check_upgrade(context, stop):
    site = Site(context, ["old"] * 3)
    site.contents.fill(site.nodes, "old")
    replace_all(site, stop, "new")
    for node in site.nodes:
        site.builds["new"].must(node, "gc")
        site.builds["new"].must(node, "verify")
    site.wait_replicated()
    site.expect_whole()


@case("buckets that the release closed open whole, and their unfinished uploads can be completed")
def _(context):
    check_upgrade(context, close)


@case("buckets in which the release was killed open whole, too")
def _(context):
    check_upgrade(context, kill)


@case("a single node with one replica opens the release's bucket whole, without another node's help")
def _(context):
    site = Site(context, ["old"], replicas=1)
    site.contents.fill(site.nodes, "old")
    replace_all(site, kill, "new")
    site.expect_whole()


@case("a cache that the release filled with small replicas up to its quota opens whole")
def _(context):
    site = Site(context, ["old"], replicas=1, max_bytes="2MiB")
    node = site.nodes[0]
    for number in range(1000):
        try:
            site.contents.put(node, f"key-{number}", 4100)
        except AssertionError:
            break
    least = 150 if release_version() >= (0, 3, 0) else 400  # from 0.3.0 on, the quota counts whole disk blocks
    expect(least < number < 999, f"the release took {number} objects")
    replace_all(site, close, "new")
    site.builds["new"].must(node, "gc")
    site.expect_whole()


@case("a deletion that the release stored still wins over a node that missed it")
def _(context):
    site = Site(context, ["old"] * 3)
    site.contents.fill(site.nodes[:1], "old")
    absent = site.nodes[2]
    site.contents.expect_listed(absent)
    close(absent)
    for key in list(site.contents.objects)[::2]:
        site.contents.delete(site.nodes[0], key)
    for node in site.running():
        close(node)
    site.start("new", site.nodes)
    site.expect_whole()


@case("a rolling upgrade under PUT, DELETE and multipart load through all nodes loses nothing and moves no replica")
def _(context):
    site, loaded = Site(context, ["old"] * 4, repair_after="10s"), Contents()
    site.contents.fill(site.nodes, "old")
    places, load = site.contents.places(site.nodes), Load(site.nodes, loaded)
    context.scratch.defer(load.stop)
    for node in site.nodes:
        load.wait_more(20)
        close(node)
        site.start("new", [node])
    load.wait_more(20)
    load.stop()
    print(f"  {sum(load.acknowledged.values())} operations acknowledged, {load.refused_count} attempts refused")
    site.contents.objects |= loaded.objects
    site.contents.deleted |= loaded.deleted
    site.wait_replicated()
    keys, now = site.contents.pieces(), site.contents.places(site.nodes)
    expect_equal({keys[piece]: (before, now[piece]) for piece, before in places.items() if now[piece] != before}, {},
                 "replicas that moved")
    site.expect_whole()
    expect_no_blame(site.nodes)


@case("a new node drains onto old nodes, which then hold every object twice")
def _(context):
    site = Site(context, ["old", "old", "new"])
    *old, new = site.nodes
    site.contents.fill(site.nodes, "mixed")
    expect(site.contents.short_of(old, 2), "the old nodes hold everything already, so this case shows nothing")
    site.builds["new"].must(new, "drain")
    expect_equal(site.contents.short_of(old, 2), [], "objects with fewer than two good copies when drain ended")
    expect_equal(new.process.wait(30), 0, "exit code")
    site.wait_replicated()
    expect_equal(len(set(holdings(old).values())), 1, f"different holdings among {holdings(old)}")
    site.contents.finish_uploads(old[0])
    site.contents.expect_listed(old[1])
    kill(old[0])
    site.contents.expect_served(old[1])


@case("the release's drain command makes a new node hand its replicas over before it stops")
def _(context):
    site = Site(context, ["old", "new", "new"])
    *remaining, leaving = site.nodes
    site.contents.fill([leaving], "new")
    site.builds["old"].must(leaving, "drain")
    expect_equal(leaving.process.wait(90), 0, "exit code")
    expect_equal(site.contents.short_of(remaining, 2), [], "objects with fewer than two good copies when the node stopped")
    site.expect_whole()


def check_repair(context, kinds):
    """The last node is lost. The two others have to copy to each other what each of them shared with it."""
    site = Site(context, kinds, repair_after=QUICK_REPAIR)
    *remaining, lost = site.nodes
    site.contents.fill(site.nodes, "mixed")
    for node in remaining:
        expect(site.contents.short_of([node], 1), f"{node.name} holds everything already, so this case shows nothing")
    kill(lost)
    site.contents.wait_copies(remaining, 2)
    site.wait_replicated()
    site.expect_whole()


@case("an old and a new node repair from each other when an old node is lost")
def _(context):
    check_repair(context, ["old", "new", "old"])


@case("an old and a new node repair from each other when a new node is lost")
def _(context):
    check_repair(context, ["old", "new", "new"])


@case("an old and a new node each get damaged replicas and a wiped disk back from the other")
def _(context):
    site = Site(context, ["old", "new"], repair_after=QUICK_REPAIR)
    site.contents.fill(site.nodes, "mixed")
    for kind, node in zip(("old", "new"), site.nodes, strict=True):
        files = pieces_on_disk(node)
        for piece in list(site.contents.pieces())[::3]:
            os.chmod(files[piece], 0o600)
            with open(files[piece], "r+b") as file:
                first = file.read(1)[0]
                file.seek(0)
                file.write(bytes([first ^ 1]))
        site.builds[kind].run(node, "verify")
        site.contents.wait_copies(site.nodes, 2)
        close(node)
        shutil.rmtree(node.config["node"]["data_dir"])
        os.mkdir(node.config["node"]["data_dir"])
        site.start(kind, [node])
        site.contents.wait_copies(site.nodes, 2)
        site.wait_replicated()
    site.expect_whole()


def check_going_back(context, stop):
    site = Site(context, ["old"] * 3)
    site.contents.fill(site.nodes[:1], "old")
    replace_all(site, close, "new")
    site.contents.fill(site.nodes, "new")
    for key in list(site.contents.objects)[:6]:
        site.contents.delete(site.nodes[1], key)
    replace_all(site, stop, "old")
    site.contents.finish_uploads(site.nodes[0])
    site.contents.expect_served(site.nodes[0])
    site.contents.fill(site.nodes[1:2], "back")
    replace_all(site, stop, "new")
    site.expect_whole()


@case("the release opens buckets that this build closed without loss, and can be upgraded again")
def _(context):
    check_going_back(context, close)


@case("the release opens buckets in which this build was killed without loss, too")
def _(context):
    check_going_back(context, kill)
