"""A damaged or unreadable replica is set aside and repaired. Nothing deletes it while its object exists."""

import contextlib
import hashlib
import http.client
import os
import time

from harness.buckets.machine_faults import FaultyMachine
from harness.buckets.replicas import (
    CHUNK_BYTES,
    ONE_REPLICA,
    TIMEOUT,
    blob_files,
    client,
    collect_garbage,
    create_bucket,
    expect_readable,
    file_bytes,
    flip_bit,
    insist,
    lost_keys,
    put_objects,
    replica_path,
    set_aside_path,
    short_of_copies,
    start_bucket,
    stop,
    table,
    tampering,
    wait_members,
    wait_replicated,
)
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, idle_nodes


def try_reading(node, key, content):
    """A GET that may fail or be cut, but not give wrong bytes."""
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
        answer = client(node).get(LOCAL, key)
        expect(answer.status >= 500 or answer.body == content, f"GET {key}: {answer.status} with other content")


def expect_kept(node, content):
    paths = (replica_path(node, content), set_aside_path(node, content))
    expect(any(map(os.path.exists, paths * 2)), f"{node.name} has deleted its replica")  # twice, as it may be renamed


def wait_repaired(nodes, contents):
    wait_for(lambda: not short_of_copies(nodes, contents, len(nodes)), TIMEOUT, "every replica is whole again")
    wait_replicated(nodes, contents, len(nodes))
    for node in nodes:
        expect_readable(node, contents)
        wait_for(lambda node=node: len(blob_files(node)) == len(contents) and table(node)["damaged_here"] == 0, TIMEOUT,
                 f"{node.name} has nothing set aside")


def sole_holder(context, sizes):
    """(machine, contents) of a node that has not read its replicas since it started."""
    machine = FaultyMachine(idle_nodes(context, 1, config=ONE_REPLICA).nodes[0])
    create_bucket([machine.start()])
    contents = put_objects([machine.node], sizes)
    machine.node.stop()
    wait_members([machine.start()])
    return machine, contents


@case("one read error during a GET or a verify does not cost the only replica")
def _(context):
    machine, contents = sole_holder(context, [5000, 3 * MIB])
    node = machine.node
    for key, content in contents.items():
        for read in (lambda key=key, content=content: try_reading(node, key, content), lambda: node.waggle("verify")):
            before = machine.failed_reads()
            machine.fail_reads(1)
            read()
            expect(machine.failed_reads() > before, "no read has failed, so this case shows nothing")
            expect_kept(node, content)
            wait_repaired([node], contents)


@case("replicas survive a disk that fails every read for a while, and a restart in that time")
def _(context):
    machine, contents = sole_holder(context, [5000, 3 * MIB])
    node = machine.node
    machine.fail_reads()
    node.waggle("verify")
    for content in contents.values():
        expect_kept(node, content)
    expect_equal(lost_keys(node), sorted(contents), "the objects without a readable copy")
    node.kill9()
    wait_members([machine.start()])
    machine.fail_reads(0)
    wait_repaired([node], contents)


@case("two replicas with flipped bits in different chunks repair each other, whether a GET or a verify finds them")
def _(context):
    nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [3 * MIB] * 2)
    for content in contents.values():
        for node, chunks in zip(nodes, ((0, 7), (3, 11)), strict=True):
            for chunk in chunks:
                flip_bit(replica_path(node, content), chunk)
    try_reading(nodes[0], "key-0", contents["key-0"])
    for node in nodes:
        node.waggle("verify")
    wait_repaired(nodes, contents)


@long_case("a replica that is found truncated at start-up supplies the chunk that the other one lacks")
def _(context):
    cluster = start_bucket(context, 2)
    truncated, flipped = nodes = cluster.nodes
    contents = put_objects(nodes, [3 * MIB])
    stop(nodes)
    with tampering(replica_path(truncated, contents["key-0"])) as file:
        file.truncate(6 * CHUNK_BYTES + 1000)
    flip_bit(replica_path(flipped, contents["key-0"]), chunk=2)
    cluster.start()
    flipped.waggle("verify")
    wait_repaired(nodes, contents)


@case("a damaged replica is kept through gc and a restart while the good one is away, and is repaired when that returns")
def _(context):
    damaged, away = nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [3 * MIB])
    content = contents["key-0"]
    stop([away])
    flip_bit(replica_path(damaged, content), chunk=4)
    corrupt = file_bytes(replica_path(damaged, content))
    expect_equal(damaged.waggle("verify").returncode, 1, "the exit code of verify")
    expect_kept(damaged, content)
    expect_equal((table(damaged)["damaged_here"], lost_keys(damaged)), (1, ["key-0"]), "set-aside replicas and lost objects")
    collect_garbage([damaged])
    damaged.kill9()
    wait_for(damaged.start().alive, TIMEOUT, "the node listens")
    collect_garbage([damaged])
    expect(file_bytes(set_aside_path(damaged, content)) == corrupt, "the set-aside file is gone or has changed")
    flip_bit(replica_path(away, content), chunk=9)
    away.start()
    wait_members(nodes)
    away.waggle("verify")
    wait_repaired(nodes, contents)


@case("a replica that cannot be repaired is never served, and goes when its object is deleted")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA).nodes
    content = put_objects([node], [3 * MIB])["key-0"]
    flip_bit(replica_path(node, content), chunk=4)
    node.waggle("verify")
    try_reading(node, "key-0", content)
    expect_kept(node, content)
    insist(node, "DELETE", "key-0")
    collect_garbage([node])
    wait_for(lambda: not blob_files(node), TIMEOUT, "the set-aside file is gone")
    expect_equal((table(node)["damaged_here"], lost_keys(node)), (0, []), "set-aside replicas and lost objects")


@case("gc and rm leave replicas alone, whole or damaged")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA).nodes
    contents = put_objects([node], [5000, 3 * MIB])
    flip_bit(replica_path(node, contents["key-1"]))
    node.waggle("verify")
    for content in contents.values():
        digest = "sha256:" + hashlib.sha256(content).hexdigest()
        expect_equal(node.waggle("rm", digest).returncode, 1, "the exit code of rm")
        node.waggle("rm", "--all", digest)
        collect_garbage([node])
        expect_kept(node, content)
    expect_readable(node, {"key-0": contents["key-0"]})


@long_case("the scrub reaches every replica of a node that never runs for a whole period")
def _(context):
    period = 10  # [s]
    [node] = start_bucket(context, 1, ONE_REPLICA | {"cache": {"scrub": f"{period}s"}}).nodes
    contents = put_objects([node], [100_000] * 40)
    stop([node])
    corrupt = sorted(replica_path(node, content) for content in contents.values())[::13]  # the first, the last, two between
    for path in corrupt:
        flip_bit(path)
    for _ in range(20):
        node.start().wait_ready()
        time.sleep(period / 4)
        stop([node])
        if not any(map(os.path.exists, corrupt)):
            break
    expect_equal(sum(map(os.path.exists, corrupt)), 0, "corrupt replicas that the scrub has not found in five periods")
