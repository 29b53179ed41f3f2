"""`waggle publish`: trees, versions, deltas and failures."""

import os
import pathlib
import random
import signal
import time

from harness.buckets.machine_faults import SmallDisk
from harness.buckets.replicas import replica_path
from harness.clients.hub_clients import IS_SOAK
from harness.mocks.mock_registry import MockRegistry
from harness.network.lan import Lan
from harness.operations.commands import cached, finish, restart, run, run_json, start
from harness.operations.trees import change_values, describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..volumes.mount import start_with_model
from ..volumes.mount_jobs import jobs, volumes
from ..volumes.mount_space import stored_mib

NAME = "waggle://team/model"


def peer_bytes(node):
    return node.metrics().total("waggle_bytes_total", source="peer")


def pinned_versions(node):
    return sorted(row["version"] for row in run_json(node, "ls", "--names")["content"] if row["pinned"])


def damage(node, content):
    with open(replica_path(node, content), "r+b") as file:
        file.write(b"damaged")


def mounted(context, node, name=NAME):
    directory = f"{context.scratch.path}/{node.name}-mount"
    run(node, "mount", name, directory, "--replace")
    return describe_tree(directory)


@case("a tree with programs, links, empty directories and odd names is the same in a mount and a copy on another node")
def _(context):
    _, _, (first, second) = start_with_model(context, 2)
    files = {"bin/run": b"#!/bin/sh\n", "bin/large": os.urandom(MIB), "a b/line\nbreak\\": b"odd", "empty": b"",
             os.fsdecode(b"latin\xe9"): b"odd", "weights": os.urandom(3 * MIB + 1), "a b.txt": b"sorts between"}
    source = write_tree(context.scratch.dir("source"), files)
    outside, copy = context.scratch.dir("outside"), context.scratch.dir("copy")
    for name in ("bin/run", "bin/large"):
        os.chmod(f"{source}/{name}", 0o755)
    os.makedirs(f"{source}/void/void")
    os.symlink(outside, f"{source}/out")
    os.symlink("../nowhere", f"{source}/bin/dangling")
    published = run_json(first, "publish", source, NAME)
    expect_equal((published["name"], published["bytes"], published["files"]), (NAME, sum(map(len, files.values())), 7),
                 "the JSON")
    expect_equal(mounted(context, second), describe_tree(source), "the mount")
    expect_equal(run_json(second, "get", NAME, "-o", copy)["version"], published["version"], "the version")
    expect_equal(run_json(second, "publish", copy, "waggle://copy")["version"], published["version"], "the copy's version")
    expect_equal(run(first, "who-has", NAME).stdout.split(), ["n1", "n2"], "the holders")
    run(second, "get", NAME, "-o", f"{copy}-part", "--include", "bin/r*")
    expect_equal(set(describe_tree(f"{copy}-part")), {"bin", "bin/run"}, "a selection")
    os.unlink(f"{source}/out")
    run(first, "publish", write_tree(source, {"out/file": b"inside"}), NAME)
    run(second, "get", NAME, "-o", copy)
    expect_equal((describe_tree(copy), os.listdir(outside)), (describe_tree(source), []), "after a link became a directory")
    run(first, "publish", f"{source}/weights", NAME)
    expect_equal(set(mounted(context, second)), {"weights"}, "a single file")


@case("the next version moves only its changes; a node with no base or a damaged one takes the whole file")
def _(context):
    _, _, nodes = start_with_model(context, 4)
    weights = os.urandom(8 * MIB)
    source = write_tree(context.scratch.dir("source"),
                        {"weights": weights, "same": os.urandom(2 * MIB), "late": bytes(3 * MIB + 1),
                                                        **{f"small/{number}": os.urandom(50_000) for number in range(40)}})
    run(nodes[0], "publish", source, NAME, "--nodes", "n[2-3]")
    before = peer_bytes(nodes[1])
    damage(nodes[2], weights)
    change_values(f"{source}/weights", 0.02)
    run(nodes[0], "publish", source, NAME)
    run(nodes[0], "publish", write_tree(source, {"small/7": b"new", "late": bytes(3 * MIB) + b"!"}), NAME, "--all")
    expect(0 < peer_bytes(nodes[1]) - before < len(weights) / 20, f"n2 received {peer_bytes(nodes[1]) - before} bytes")
    nodes[0].stop()
    for node in nodes[1:]:
        expect_equal(mounted(context, node), describe_tree(source), node.name)


@case("two versions stay pinned, the newest outlasts restarts, and rm gives the name back to the previous one")
def _(context):
    _, _, (first, second) = start_with_model(context, 2)
    sources = [write_tree(context.scratch.dir(str(number)), {"a": os.urandom(MIB), "b": b"b"}) for number in range(3)]
    versions = [run_json(first, "publish", source, NAME)["version"] for source in sources]
    expect_equal({row["version"] for row in run_json(first, "ls", "--names")["content"] if row["pinned"]}, set(versions[1:]),
                 "the pins")
    expect_equal(mounted(context, second, f"{NAME}@{versions[0][7:19]}"), describe_tree(sources[0]), "the first version")
    run(second, "warm", NAME, "--include", "b")
    first.stop()
    wait_for(lambda: second.alive_members() == 1, 30, "the publisher has left")
    expect("newest version" in run(second, "warm", NAME).stderr, "an older version came without a warning")
    restart([first, second])
    wait_for(lambda: mounted(context, second) == describe_tree(sources[2]), 20, "the newest version")
    run(second, "umount", f"{context.scratch.path}/n2-mount")
    run(first, "rm", f"{NAME}@{versions[2]}", "--all")
    wait_for(lambda: run_json(first, "get", NAME, "-o", context.scratch.dir("copy"))["version"] == versions[1], 20,
             "the previous one")
    run(first, "rm", NAME, "--all")
    run(second, "warm", NAME, status=1)
    wait_for(lambda: not any(cached(node) or volumes(node) for node in (first, second)), 20, "nothing is left")


@case("a selection of files is no version for --keep, and its pin lasts as long as its version's")
def _(context):
    _, _, (node,) = start_with_model(context)
    versions = []
    for number in range(4):
        source = write_tree(context.scratch.dir("source"), {"a": os.urandom(MIB), "b": bytes([number])})
        versions.append(run_json(node, "publish", source, NAME, "--keep", "3")["version"])
        run(node, "warm", NAME, "--include", "b", "--pin")
    expect_equal(pinned_versions(node), sorted(2 * versions[1:]), "the pins")
    run(node, "unpin", f"{NAME}@{versions[1]}")
    expect_equal(pinned_versions(node), sorted(2 * versions[2:]), "the pins after unpin")


@case("a pin of one version outlasts a restart, later versions and a pin of the name")
def _(context):
    _, _, nodes = start_with_model(context, 2)
    sources = [write_tree(context.scratch.dir(name), {name: b"text"}) for name in "abc"]
    best = run_json(nodes[0], "publish", sources[0], NAME)["version"]
    run(nodes[0], "warm", f"{NAME}@{best}", "--pin", "--all")
    restart(nodes)
    for source in sources[1:]:
        newest = run_json(nodes[0], "publish", source, NAME, "--keep", "1")["version"]
        run(nodes[1], "warm", NAME, "--pin")
    for node in nodes:
        expect_equal(pinned_versions(node), sorted([best, newest]), f"the pins of {node.name}")
        run(node, "unpin", f"{NAME}@{best}")
        expect_equal(pinned_versions(node), [newest], "the pins after unpin")


@case("at cache.min_free a publication evicts old content, and not all of it")
def _(context):
    cluster = context.idle_cluster(MockRegistry(context.scratch), 1)
    (node,), source = cluster.nodes, context.scratch.dir("source")
    SmallDisk(context.scratch, node, 128 * MIB)
    node.change_config({"cache": {"min_free": "64MiB"}})
    cluster.start()
    for number in range(15):
        run(node, "publish", write_tree(source, {"a": os.urandom(4 * MIB)}), f"waggle://{number}")
        run(node, "unpin", f"waggle://{number}")
    restart([node])
    run(node, "publish", write_tree(source, {"a": os.urandom(16 * MIB)}), NAME)
    wait_for(lambda: 32 <= (stored_mib(node) or 0) <= 64, 20, "the cache is within its limit, and not empty")


@case("a receiver whose disk holds only one version takes the next one")
def _(context):
    cluster = context.idle_cluster(MockRegistry(context.scratch), 2)
    (first, second), source, weights = cluster.nodes, context.scratch.dir("source"), os.urandom(24 * MIB)
    SmallDisk(context.scratch, second, 46 * MIB)
    second.change_config({"cache": {"min_free": "12MiB"}})
    cluster.start()
    for head in (b"1", b"2"):
        run(first, "publish", write_tree(source, {"a": head + weights}), NAME, "--all")
    expect_equal(mounted(context, second), describe_tree(source), "the version")


@case("an unpinned version makes room for the next, and get changes nothing if a directory with files is in its way")
def _(context):
    _, _, (node,) = start_with_model(context, 1, {"cache": {"max_bytes": "16MiB"}})
    source, weights = context.scratch.dir("source"), os.urandom(10 * MIB)
    for end in (b"1", b"2"):
        run(node, "publish", write_tree(source, {"a": weights + end, "x": b"file"}), NAME)
        run(node, "unpin", NAME)
    copy = write_tree(context.scratch.dir("copy"), {"a": b"old", "x/own": b"own"})
    before = describe_tree(copy)
    expect("remove the directory" in run(node, "get", NAME, "-o", copy, status=1).stderr, "the problem")
    expect_equal(describe_tree(copy), before, "the directory after the refusal")
    os.unlink(f"{copy}/x/own")
    run(node, "get", NAME, "-o", copy)
    expect_equal(describe_tree(copy), describe_tree(source), "the copy")


@case("a node with a full cache takes a publication right after its restart")
def _(context):
    _, _, (first, second) = start_with_model(context, 2)
    second.change_config({"cache": {"max_bytes": "16MiB"}})
    for _ in range(2):
        source = write_tree(context.scratch.dir("source"), {"a": os.urandom(10 * MIB)})
        restart([first, second])
        run(first, "publish", source, NAME, "--all")
    expect_equal(mounted(context, second), describe_tree(source), "the version")


@case("a node that joins after the publisher has left finds the name, and rm frees a name whose tree has another")
def _(context):
    cluster = context.idle_cluster(MockRegistry(context.scratch), 3)
    (first, second, late), source = cluster.nodes, write_tree(context.scratch.dir("source"), {"a": os.urandom(MIB)})
    first.start()
    second.start()
    wait_for(lambda: all(node.ready() and node.alive_members() == 2 for node in (first, second)), 30, "two have met")
    for name in (NAME, "waggle://twin"):
        run(second, "publish", source, name, "--all")
    run(second, "rm", "waggle://twin", "--all")
    wait_for(lambda: first.waggle("warm", "waggle://twin").returncode == 1, 5, "the twin has gone")
    second.stop()
    wait_for(lambda: first.alive_members() == 1, 30, "the publisher has left")
    late.change_config({"cluster": {"join": []}})
    network, _, number = first.address.rpartition(".")
    late.start({"WAGGLE_CLUSTER_JOIN": f"{network}.[{number},200-201]"}).wait_ready(30)
    wait_for(lambda: late.waggle("warm", NAME).returncode == 0, 30, "the new node finds it", 0.5)


@case("publications of one name at the same time all succeed, and one that is repeated stays readable without its node")
def _(context):
    _, _, (first, second) = start_with_model(context, 2)
    sources = [write_tree(context.scratch.dir(str(size)), {"a": os.urandom(size)}) for size in (16 * MIB, 9, 0, 5)]
    for command in [start(context, first, "publish", source, NAME) for source in sources]:
        finish(command)
    version = run_json(first, "publish", sources[1], NAME, "--all")["version"]
    os.utime(f"{sources[1]}/a", (1, 1))
    run(first, "publish", sources[1], NAME)
    first.stop()
    wait_for(lambda: second.alive_members() == 1, 30, "the publisher has left")
    expect_equal([run(second, "warm", name).stderr for name in (NAME, f"{NAME}@{version}")], ["", ""], "the warnings")


@case("a pipe, a file that changes and a full cache give clear errors, and the previous version stays")
def _(context):
    _, _, (first, second) = start_with_model(context, 2, {"cache": {"max_bytes": "32MiB"}})
    source = write_tree(context.scratch.dir("source"), {"a": b"first"})
    previous = describe_tree(source)
    run(first, "publish", source, NAME)
    os.mkfifo(f"{source}/pipe")
    expect("pipe' is a device" in run(first, "publish", source, NAME, status=1).stderr, "a pipe")
    os.unlink(f"{source}/pipe")
    write_tree(source, {"large": bytes(40 * MIB)})
    expect("the cache is full" in run(first, "publish", source, NAME, "--all", status=1).stderr, "a full cache")
    write_tree(source, {"large": os.urandom(4 * MIB)})
    first.process.signal(signal.SIGSTOP)
    command = start(context, first, "publish", source, NAME)
    wait_for(lambda: any(path.is_socket() for path in pathlib.Path(f"/proc/{command.pid}/fd").iterdir() if int(path.name) > 2),
             30, "the command has listed the files")
    write_tree(source, {"a": b"other"})
    first.process.signal(signal.SIGCONT)
    expect("/a' changed" in finish(command, 1), "a change")
    wait_for(lambda: not jobs(first) and not jobs(second) and stored_mib(first) == 0, 20, "no job or file is left")
    expect_equal(mounted(context, second), previous, "the version")


@case("two nodes on slow links share publications, although the probe of a link finds no origin")
def _(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    hosts = [lan.host(f"n{number}", (wire, [f"10.9.0.{number}/24"])) for number in (1, 2)]
    for host in hosts:
        host.shape(100)
    nodes = [lan.node(host, ["10.9.0.1:7947", "10.9.0.2:7947"]).start() for host in hosts]
    for node in nodes:
        wait_for(lambda node=node: node.ready() and node.api("status")["link_rate"], 30, f"{node.name} has tested its link")
    for number, (publisher, taker) in enumerate([nodes, nodes[::-1]] * 2):
        source = write_tree(context.scratch.dir(f"source{number}"), {"weights": os.urandom(2 * MIB)})
        run(publisher, "publish", source, f"{NAME}{number}", "--all")
        copy = context.scratch.dir(f"copy{number}")
        run(taker, "get", f"{NAME}{number}", "-o", copy)
        expect_equal(describe_tree(copy), describe_tree(source), "the copy")


@case("killing the command or its daemon at any moment leaves the old or the new version, whole")
def _(context):
    _, _, nodes = start_with_model(context, 2)
    source, chance = write_tree(context.scratch.dir("source"), {name: os.urandom(2 * MIB) for name in "abc"}), random.Random(1)
    began = time.monotonic()
    run(nodes[0], "publish", source, NAME, "--all")
    seconds, known = time.monotonic() - began, [describe_tree(source)]
    for turn in range(40 if IS_SOAK else 4):
        known.append(describe_tree(write_tree(source, {name: os.urandom(2 * MIB) for name in "abc"})))
        command = start(context, nodes[0], "publish", source, NAME, "--all")
        time.sleep(chance.uniform(0, seconds))
        if turn % 2:
            nodes[0].kill9()
            restart(nodes)
        command.kill()
        command.communicate()
        shown = [known.index(mounted(context, node)) for node in nodes]
        del known[:min(shown)]
