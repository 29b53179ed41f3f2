"""A wrong clock decides no conflict, and a long absence neither brings deleted keys back nor loses any."""

import os
import time

from harness.buckets.machine_faults import DAY, FaultyMachine
from harness.buckets.replicas import (
    TIMEOUT,
    Upload,
    create_bucket,
    expect_bucket,
    expect_readable,
    expect_success,
    insist,
    open_uploads,
    put_objects,
    stop,
    table,
    wait_agreed,
    wait_members,
    wait_replicated,
)
from harness.runner.cases import case, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes

ABSENCE = 31 * DAY  # longer than tombstones are kept


class TimedCluster:
    """Nodes with the bucket LOCAL and with clocks that can be set. Any of them can find any other."""

    def __init__(self, context, count):
        self.nodes = idle_nodes(context, count).nodes
        self._machines = {node: FaultyMachine(node) for node in self.nodes}
        for node in self.nodes:
            node.change_config({"cluster": {"join": [other.config["cluster"]["bind"][0] for other in self.nodes]}})
        self.start(self.nodes)
        create_bucket(self.nodes)

    def start(self, nodes):
        for node in nodes:
            self._machines[node].start()
        wait_members([node for node in self.nodes if node.process.running()])

    def set_clocks(self, nodes, seconds_ahead):
        for node in nodes:
            self._machines[node].set_clock(seconds_ahead)


def delete(node, contents, key):
    insist(node, "DELETE", key)
    del contents[key]


def wait_tombstones_dropped(nodes):
    wait_for(lambda: all(table(node)["tombstones"] == 0 for node in nodes), TIMEOUT, "the tombstones are dropped", every=0.1)


@case("after one clock was a day ahead for a moment, the later write wins between halves that were down in turn")
def _(context):
    cluster = TimedCluster(context, 4)
    left, right = cluster.nodes[:2], cluster.nodes[2:]
    contents = put_objects(cluster.nodes, [100] * 2)
    cluster.set_clocks(left[:1], DAY)
    contents |= put_objects(left[:1], [100], "ahead")
    cluster.set_clocks(left[:1], 0)
    wait_agreed(cluster.nodes)
    stop(left)
    for key in list(contents) * 10:
        insist(right[0], "PUT", key, os.urandom(100))
    stop(right)
    cluster.start(left)
    for key in ("key-0", "ahead-0"):
        contents[key] = os.urandom(100)
        insist(left[1], "PUT", key, contents[key])
    delete(left[1], contents, "key-1")
    cluster.start(right)
    expect_bucket(cluster.nodes, contents)


@long_case("a write through a node whose clock is a day behind replaces one that it has never seen")
def _(context):
    cluster = TimedCluster(context, 5)
    early, late = cluster.nodes[:2], cluster.nodes[2:]
    stop(late)
    put_objects(early, [100] * 2)
    stop(early)
    cluster.set_clocks(late[:1], -DAY)
    cluster.start(late)
    contents = put_objects(late[:1], [100] * 2)
    cluster.start(early)
    expect_bucket(cluster.nodes, contents)


@long_case("one clock that is 40 days ahead expires no tombstone and no upload")
def _(context):
    cluster = TimedCluster(context, 4)
    wrong, writer, _, absent = nodes = cluster.nodes
    contents = put_objects(nodes, [5000] * 2)
    upload, part = Upload(wrong, "parts"), os.urandom(5000)
    expect_success(upload.put_part(wrong, 1, part), "the part")
    wait_agreed(nodes)
    stop([absent])
    delete(writer, contents, "key-0")
    cluster.set_clocks([wrong], 40 * DAY)
    contents |= put_objects([wrong], [5000], "ahead")
    time.sleep(16)  # three clean-up passes
    expect_equal([table(node)["tombstones"] for node in nodes[:3]], [1] * 3, "the tombstones of each node")
    cluster.start([absent])
    expect_bucket(nodes, contents)
    expect_equal(open_uploads(writer), ["parts"], "the unfinished uploads")
    expect_success(upload.complete(writer), "completing the upload")
    expect_readable(writer, {"parts": part})


@case("a node that returns after the tombstones have expired brings no deleted key back")
def _(context):
    cluster = TimedCluster(context, 3)
    *present, absent = nodes = cluster.nodes
    contents = put_objects([absent], [100, 5000] * 2)
    wait_agreed(nodes)
    stop([absent])
    for key in ("key-0", "key-1"):
        delete(present[0], contents, key)
    cluster.set_clocks(nodes, ABSENCE)
    wait_tombstones_dropped(present)
    contents |= put_objects(present, [5000], "meanwhile")
    cluster.start([absent])
    expect_bucket(nodes, contents)
    absent.kill9()
    cluster.start([absent])
    expect_bucket(nodes, contents)


@long_case("a cluster that was off for 31 days loses nothing, also if one node starts well before the others")
def _(context):
    cluster = TimedCluster(context, 3)
    nodes = cluster.nodes
    contents = put_objects(nodes, [5000] * 7)
    delete(nodes[0], contents, "key-0")
    wait_agreed(nodes)
    stop(nodes[:1])
    contents |= put_objects(nodes[1:], [5000] * 2, "unknown-to-the-first")
    stop(nodes[1:])
    cluster.set_clocks(nodes, ABSENCE)
    cluster.start(nodes[:1])
    cluster.start(nodes[1:])
    wait_replicated(nodes, contents)
    expect_bucket(nodes, contents)


@long_case("nodes that return after 31 days keep the writes that only they have, and drop the keys deleted meanwhile")
def _(context):
    cluster = TimedCluster(context, 4)
    present, absent = cluster.nodes[:2], cluster.nodes[2:]
    contents = put_objects(cluster.nodes, [100] * 2)
    wait_agreed(cluster.nodes)
    stop(present)
    contents |= put_objects(absent, [100, 5000], "only-theirs")
    stop(absent)
    cluster.start(present)
    delete(present[0], contents, "key-0")
    cluster.set_clocks(cluster.nodes, ABSENCE)
    wait_tombstones_dropped(present)
    contents |= put_objects(present, [5000], "meanwhile")
    cluster.start(absent)
    expect_bucket(cluster.nodes, contents)
