"""Which nodes hold the replicas, and which files count as one."""

import hashlib
import os

from harness.buckets.replicas import (
    ONE_REPLICA,
    QUICK_REPAIR,
    TIMEOUT,
    collect_garbage,
    create_bucket,
    expect_bucket,
    expect_readable,
    flip_bit,
    held,
    insist,
    put_objects,
    replica_path,
    short_of_copies,
    start_bucket,
    stop,
    table,
    wait_members,
    wait_replicated,
    with_good_copy,
)
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes


def wait_placed(nodes, contents, replicas):
    """Waits until there are exactly that many replicas, and no other copies."""
    wait_for(lambda: held(nodes) == replicas * len(contents), TIMEOUT, f"each object has {replicas} replicas", every=0.1)
    wait_replicated(nodes, contents, replicas)
    wait_for(lambda: table(nodes[0])["misplaced"] == 0, TIMEOUT, "nothing is misplaced", every=0.1)
    collect_garbage(nodes)
    wait_for(lambda: all(len(with_good_copy(nodes, content)) == replicas for content in contents.values()), TIMEOUT,
             f"each object has {replicas} files")


@case("replicas spread over both zones again when one returns after it was replaced")
def _(context):
    cluster = idle_nodes(context, 4, config=QUICK_REPAIR)
    nodes = cluster.nodes
    staying, away = nodes[:2], nodes[2:]
    for node in nodes:
        node.change_config({"node": {"zone": "east" if node in staying else "west"}})
    cluster.start()
    create_bucket(nodes)
    contents = put_objects(nodes, [5000] * 12)
    stop(away)
    wait_for(lambda: not short_of_copies(staying, contents), TIMEOUT, "one zone has two copies of everything")
    contents |= put_objects(staying, [5000] * 6, "meanwhile")
    for node in away:
        node.start()
    wait_members(nodes)
    wait_for(lambda: not short_of_copies(away, contents, 1), TIMEOUT, "the zone that returned has a copy of everything")
    wait_for(lambda: held(staying) == held(away) == len(contents), TIMEOUT, "each zone holds each object once", every=0.1)
    wait_placed(nodes, contents, 2)
    for node in staying:
        node.kill9()
    expect_readable(away[0], contents)


@long_case("the copies follow objects.replicas down and up")
def _(context):
    cluster = start_bucket(context, 3)
    nodes = cluster.nodes
    contents = put_objects(nodes, [5000] * 12)
    for replicas in (1, 3):
        stop(nodes)
        for node in nodes:
            node.change_config({"objects": {"replicas": replicas}})
        cluster.start()
        wait_placed(nodes, contents, replicas)
    expect_bucket(nodes, contents)


class ContainerdStore:
    """A directory that the nodes take for containerd's content store."""

    def __init__(self, scratch):
        self._blobs = scratch.dir("containerd", "blobs", "sha256")
        self.config = {"cache": {"containerd": {"content_store": scratch.dir("containerd"), "own_copy": "1s"}}}

    def _path(self, content):
        return os.path.join(self._blobs, hashlib.sha256(content).hexdigest())

    def _wait_seen(self, nodes, content, is_there):
        for node in nodes:
            wait_for(lambda node=node: is_there == ("containerd" in (
                node.api("blobs/sha256:" + hashlib.sha256(content).hexdigest()) or {}).get("stores", [])),
                TIMEOUT, f"{node.name} sees the change in containerd's store")

    def add(self, nodes, content):
        ingest = os.path.join(self._blobs, "..", "ingest")
        with open(ingest, "wb") as file:
            file.write(content)
        os.rename(ingest, self._path(content))
        self._wait_seen(nodes, content, True)

    def remove(self, nodes, content):
        os.remove(self._path(content))
        self._wait_seen(nodes, content, False)


@case("a file in containerd's store is no replica: the object survives containerd's clean-up and the loss of a node")
def _(context):
    store = ContainerdStore(context.scratch)
    writer, other = nodes = start_bucket(context, 2, store.config).nodes
    contents = {"small": os.urandom(5000), "large": os.urandom(3 * MIB)}
    for key, content in contents.items():
        store.add(nodes, content)
        insist(writer, "PUT", key, content)
    expect_equal(short_of_copies(nodes, contents), [], "acknowledged objects without two files of waggle's own")
    collect_garbage(nodes)
    writer.kill9()
    for content in contents.values():
        store.remove([other], content)
    expect_readable(other, contents)


@case("a replica stays when containerd gets the same bytes later")
def _(context):
    store = ContainerdStore(context.scratch)
    nodes = start_bucket(context, 1, store.config | ONE_REPLICA).nodes
    contents = put_objects(nodes, [3 * MIB])
    store.add(nodes, contents["key-0"])
    collect_garbage(nodes)
    store.remove(nodes, contents["key-0"])
    expect_readable(nodes[0], contents)


@case("a corrupt cached copy does not become the replica that replaces a lost one")
def _(context):
    nodes = start_bucket(context, 3, QUICK_REPAIR).nodes
    contents = put_objects(nodes, [3 * MIB])
    content = contents["key-0"]
    staying, leaving = with_good_copy(nodes, content)
    [reader] = set(nodes) - {staying, leaving}
    expect_readable(reader, contents)
    wait_for(lambda: with_good_copy([reader], content), TIMEOUT, "the reader has cached the object")
    # The file appears before its commit ends.
    wait_for(lambda: any(blob["complete"] for blob in reader.api("blobs")["blobs"]), TIMEOUT, "the commit has ended")
    flip_bit(replica_path(reader, content), chunk=5)
    stop([leaving])
    wait_for(lambda: held([reader]) == 1, TIMEOUT, "the reader has become a holder")
    wait_replicated([staying, reader], contents)


@case("a PUT is not acknowledged on the strength of corrupt files with the same digest")
def _(context):
    nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [5000, 3 * MIB])
    for key, content in contents.items():
        for node in nodes:
            flip_bit(replica_path(node, content))
        insist(nodes[0], "PUT", f"copy-of-{key}", content)
        expect(with_good_copy(nodes, content) == nodes, f"the PUT of {len(content)} bytes has left fewer than two good copies")
