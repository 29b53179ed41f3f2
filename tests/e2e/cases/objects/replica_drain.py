"""Removing a node hands its replicas over. Restarting one moves nothing."""

import concurrent.futures
import os
import signal

from harness.buckets.replicas import (
    ONE_REPLICA,
    TIMEOUT,
    Upload,
    blob_files,
    create_bucket,
    data_dir,
    drain,
    expect_bucket,
    expect_readable,
    expect_success,
    flip_bit,
    held,
    put_objects,
    replica_path,
    short_of_copies,
    start_bucket,
    stop,
    wait_members,
    wait_replicated,
)
from harness.nodes.cluster import program
from harness.operations.commands import finish, run, run_json, start
from harness.operations.doctor import doctor, expect_diagnosis
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.needs import needs_preload
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes


def is_marked_drained(node):
    return os.path.exists(os.path.join(data_dir(node), "objects", "drained"))


def expect_drained(node, *options):
    done = drain(node, *options)
    expect_equal(done.returncode, 0, f"the exit code of drain on {node.name} ({done.stderr.strip()})")


def expect_refused(node, nodes):
    """The drain fails with a reason, and the node takes new replicas as before."""
    done = drain(node)
    expect_equal(done.returncode, 1, f"the exit code of drain on {node.name} ({done.stderr.strip()})")
    expect(done.stderr.strip(), "drain gives no reason")
    expect(not is_marked_drained(node), "the node is marked as drained")
    wait_members(nodes)
    before = held([node])
    expect_readable(node, put_objects([node], [5000], "later"))
    expect_equal(held([node]), before + 1, f"the replicas on {node.name} after a PUT through it")


@case("five nodes shrink to two, each removed as soon as its drain ends, and every object keeps two copies")
def _(context):
    nodes = list(start_bucket(context, 5).nodes)
    contents = put_objects(nodes, [20_000] * 58 + [3 * MIB] * 2)
    while len(nodes) > 2:
        leaving = nodes.pop()
        expect_drained(leaving)
        expect_equal(short_of_copies(nodes, contents), [], f"objects with fewer than two copies without {leaving.name}")
        expect(is_marked_drained(leaving), f"{leaving.name} is not marked as drained")
        leaving.kill9()
        wait_replicated(nodes, contents)
    expect_bucket(nodes, contents)


@case("a drain hands over sole replicas and the parts of an unfinished upload, and the daemon then exits")
def _(context):
    staying, leaving = start_bucket(context, 2, ONE_REPLICA).nodes
    contents = put_objects([leaving], [100, 5000, 3 * MIB])
    upload, part = Upload(leaving, "parts"), os.urandom(MIB)
    expect_success(upload.put_part(leaving, 1, part), "the part")
    expect_drained(leaving)
    expect_equal(leaving.process.wait(TIMEOUT), 0, "the daemon's exit code")
    expect_readable(staying, contents)
    expect_success(upload.complete(staying), "completing the upload")
    expect_readable(staying, {"parts": part})


@case("drain --stay leaves a node running without replicas until it is restarted")
def _(context):
    *others, node = nodes = start_bucket(context, 3).nodes
    contents = put_objects(nodes, [5000] * 9)
    expect_drained(node, "--stay")
    expect(is_marked_drained(node), "the node is not marked as drained")
    contents |= put_objects(others, [5000] * 10, "later")
    expect_equal(short_of_copies(others, contents), [], "objects with fewer than two copies on the other nodes")
    wait_for(lambda: held([node]) == 0, TIMEOUT, "the drained node has no replicas")
    stop([node])
    node.start()
    wait_members(nodes)
    expect(not is_marked_drained(node), "the node is still marked as drained after a restart")
    wait_for(lambda: held([node]) == 0, TIMEOUT, "the new holders have confirmed their copies to the restarted node")
    put_objects([node], [5000], "last")
    expect_equal(held([node]), 1, "its replicas after a PUT through it")


@case("doctor names a drained node, and drain --cancel makes it an ordinary member again")
def _(context):
    *others, node = nodes = start_bucket(context, 3).nodes
    contents = put_objects(nodes, [5000] * 9)
    expect_drained(node, "--cancel")
    for round_ in ("first", "second"):
        expect_drained(node, "--stay")
        expect_diagnosis(doctor(context, node)[1], "drain", "warn", ["drained"], ["waggle drain --cancel"])
        wait_for(lambda: held([node]) == 0, TIMEOUT, "the drained node has no replicas")
        expect_equal(run_json(node, "drain", "--cancel")["state"], "none", "the state")
        expect(not is_marked_drained(node), "the node is still marked as drained")
        expect(not node.api("status")["draining"] and "drain" not in doctor(context, node)[1], "it still says that it drains")
        wait_for(lambda: not any(member["draining"] for other in others for member in other.api("members")["members"]),
                 TIMEOUT, "the others know that it stays")
        contents |= put_objects([node], [5000], round_)
        expect_equal(held([node]), 1, "its replicas after a PUT through it")
    wait_replicated(nodes, contents)
    run(node, "drain", "--cancel", "--stay", status=2)


@case("a repeated drain reports the counts of the first one")
def _(context):
    *_, node = start_bucket(context, 3).nodes
    put_objects([node], [5000] * 3)
    with open(os.path.join(source := context.scratch.dir("source"), "file"), "w") as file:
        file.write("content")
    run(node, "publish", source, "waggle://run")
    *told, result = run(node, "drain", "--stay").stderr.splitlines()
    expect(result.startswith("handed over 1 pinned version and 3 objects"), result)
    expect(all(line.removeprefix("waggle: handing over ").split(";")[0] in result for line in told), f"{told}")
    expect_equal(run(node, "drain", "--stay").stderr.splitlines(), [result], "the second run")
    expect_equal(run_json(node, "drain", "--stay")["objects"], 3, "the objects of the third run")


@case("drain --cancel ends a running drain, whose command fails, and the daemon stays")
def _(context):
    other, node = nodes = start_bucket(context, 2, ONE_REPLICA).nodes
    contents = put_objects([node], [5000] * 4)
    other.process.signal(signal.SIGSTOP)
    command = start(context, node, "drain")
    wait_for(lambda: node.api("status")["draining"], TIMEOUT, "the drain runs")
    expect_drained(node, "--cancel")
    other.process.signal(signal.SIGCONT)
    expect("cancelled" in (said := finish(command, 1)), said)
    wait_members(nodes)
    contents |= put_objects([node], [5000], "later")
    expect_bucket(nodes, contents)


@case("a node stays drained as long as its mark for uninstallers cannot be removed")
def _(context):
    *_, node = start_bucket(context, 3).nodes
    put_objects([node], [5000])
    expect_drained(node, "--stay")
    mark = os.path.join(data_dir(node), "objects", "drained")
    os.remove(mark)
    os.mkdir(mark)
    expect(mark in run(node, "drain", "--cancel", status=1).stderr and node.api("status")["draining"], "the first cancel")
    os.rmdir(mark)
    expect_drained(node, "--cancel")
    expect(not is_marked_drained(node), "the node is still marked as drained")


@case("on a slow disk, drain ends only when the mark for uninstallers is written")
def _(context):
    needs_preload()
    *_, node = nodes = start_bucket(context, 3).nodes
    stop([node])
    node.start({"LD_PRELOAD": program("tests/slow_sync/slow_sync.so")})
    wait_members(nodes)
    expect_drained(node, "--stay")
    expect(is_marked_drained(node), "the node is not marked as drained")


@long_case("a drain that would leave fewer nodes than replicas fails, and the node goes on")
def _(context):
    nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [5000] * 4)
    expect_refused(nodes[1], nodes)
    wait_replicated(nodes, contents)


@long_case("a drain fails if the other nodes have no room, and loses nothing")
def _(context):
    cluster = idle_nodes(context, 2, config=ONE_REPLICA)
    small, node = nodes = cluster.nodes
    small.change_config({"cache": {"max_bytes": "2MiB"}})
    cluster.start()
    create_bucket(nodes)
    contents = put_objects([node], [MIB] * 4)
    expect_refused(node, nodes)
    expect_readable(node, contents)


@long_case("a drain fails if an object has no good copy, and hands no damaged bytes over")
def _(context):
    other, node = nodes = start_bucket(context, 2, ONE_REPLICA).nodes
    content = put_objects([node], [5000])["key-0"]
    flip_bit(replica_path(node, content))
    expect_refused(node, nodes)
    expect(not os.path.exists(replica_path(other, content)), "the other node has taken the damaged bytes")


@long_case("of two drains at once that three nodes cannot both afford, at most one succeeds")
def _(context):
    nodes = start_bucket(context, 3).nodes
    contents = put_objects(nodes, [20_000] * 30)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        drains = list(pool.map(drain, nodes[1:]))
    staying = [nodes[0]] + [node for node, done in zip(nodes[1:], drains, strict=True) if done.returncode != 0]
    expect(len(staying) >= 2, "both drains succeeded")
    wait_members(staying)
    wait_replicated(staying, contents)


@case("a rolling restart moves no replica")
def _(context):
    nodes = start_bucket(context, 3, {"objects": {"repair_after": "5m"}}).nodes
    contents = put_objects(nodes, [5000] * 30)

    def placement():
        return [(held([node]), [(path, os.stat(path).st_ino) for path in blob_files(node)]) for node in nodes]

    before = placement()
    for node in nodes:
        stop([node])
        expect(not is_marked_drained(node), f"{node.name} is marked as drained")
        node.start()
        wait_members(nodes)
        wait_replicated(nodes, contents)
    expect(placement() == before, "replicas have moved or were written again")
