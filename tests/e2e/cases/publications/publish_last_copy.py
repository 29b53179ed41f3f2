"""The last copy of a version: on a node that is drained, in a directory, and in a full cache."""

import os
import pathlib
import shutil

from harness.buckets.replicas import replica_path
from harness.operations.commands import cached, finish, restart, run, run_json, start
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..volumes.job_leftovers import edit_unseen
from .publish import NAME, mounted, pinned_versions
from .publish_names import step, wait_members
from .publish_users import start_with_users


@case("drain hands over each kind of pin, and keeps the number of copies")
def _(context):
    _, nodes, alice, _ = start_with_users(context, 3)
    leaving, *others = nodes
    fixed = alice.json(leaving, "publish", step(context), NAME)["version"]
    run(leaving, "warm", "--pin", f"{NAME}@{fixed}")
    source = step(context)
    copied = alice.json(leaving, "publish", source, NAME, "--copies", "2", "--keep", "1")["version"]
    expect_equal(run_json(leaving, "drain", "--stay")["publications"], 2, "the versions")
    expect("drained" in run(leaving, "publish", source, "waggle://late", status=1).stderr, "a later publication")
    leaving.stop()
    expect_equal(sorted(pinned_versions(others[0]) + pinned_versions(others[1])), sorted([fixed, copied, copied]), "the pins")
    expect_equal(mounted(context, others[0]), describe_tree(source), "the files")
    newest = alice.json(others[0], "publish", step(context), NAME, "--keep", "1")["version"]
    wait_for(lambda: sorted(pinned_versions(others[0]) + pinned_versions(others[1])) == sorted([fixed, newest]), 20,
             "--keep ends the copies, and not the operator's pin", 0.2)


@case("drain fails and names a publication that no node can take, and the node goes on")
def _(context):
    _, (leaving, small), _, _ = start_with_users(context, 2)
    small.change_config({"cache": {"max_bytes": "2MiB"}})
    restart([leaving, small])
    run(leaving, "publish", step(context, 4 * MIB), NAME)
    problem = run(leaving, "drain", status=1).stderr
    expect(NAME in problem and "the cache is full" in problem, problem)
    expect(NAME not in leaving.api("drain")["problem"], "the ops port names the publication")
    run(leaving, "publish", step(context), "waggle://small")
    run(leaving, "unpin", NAME)
    expect("1 pinned version" in run(leaving, "drain").stderr, "the summary")
    expect_equal(leaving.process.wait(30), 0, "the daemon's status")


@case("after drain --cancel a node publishes again, and the next drain hands that over")
def _(context):
    _, (node, other), alice, _ = start_with_users(context, 2)
    versions = [run_json(node, "publish", step(context), NAME)["version"]]
    run(node, "drain", "--stay")
    expect("operator" in alice.run(node, "drain", "--cancel", status=1).stderr, "an ordinary user may cancel a drain")
    run(node, "drain", "--cancel")
    versions.append(run_json(node, "publish", step(context), NAME)["version"])
    run(node, "drain", "--stay")
    expect_equal(sorted(pinned_versions(other)), sorted(versions), "the pins")


@case("two holders that drain at once do not rely on each other")
def _(context):
    _, nodes, _, _ = start_with_users(context, 2)
    run(nodes[0], "publish", step(context), NAME, "--copies", "2")
    commands = [start(context, node, "drain", "--stay") for node in nodes]
    for command in commands:
        command.communicate(timeout=60)
    expect(any(command.returncode == 1 for command in commands), "both may be removed")


for loses_list in (False, True):
    @case(f"an older step does not overwrite the last copy of a newer one{', whose list of files is lost' * loses_list}")
    def _(context, loses_list=loses_list):
        root = context.scratch.dir("copies")
        _, (publisher, reader), _, _ = start_with_users(context, 2, {"cluster": {"warm_directories": [root]}})
        run(publisher, "publish", step(context), NAME, "--public", "--all")
        run(reader, "get", NAME, "-o", f"{root}/behind")
        second = run_json(publisher, "publish", step(context), NAME, "--public", "--all")["version"]
        earlier, source = cached(reader), step(context, 64 * MIB)
        run(publisher, "publish", source, NAME, "--public")
        run(reader, "warm", NAME, "--to", f"{root}/to")
        shutil.copytree(f"{root}/to", f"{root}/plain", copy_function=shutil.copyfile)
        publisher.stop()
        wait_members([reader])
        for digest in cached(reader) - earlier if loses_list else [describe_tree(source)["weights"][0]]:
            run(reader, "rm", f"sha256:{digest}")
        for words in (("warm", NAME, "--to", f"{root}/to"), ("get", NAME, "-o", f"{root}/plain")):
            run(reader, *words, status=int(loses_list))
            expect_equal(describe_tree(words[-1]), describe_tree(source), f"the files after {words[0]}")
        expect_equal(run_json(reader, "get", NAME, "-o", f"{root}/behind")["version"], second, "an older directory")
        run(reader, "get", f"{NAME}@{second}", "-o", f"{root}/plain")


@case("rm --all of a version that is mounted somewhere deletes no copy")
def _(context):
    _, nodes, _, _ = start_with_users(context, 3)
    version = run_json(nodes[0], "publish", step(context), NAME, "--copies", "3")["version"]
    mounted(context, nodes[2])
    expect("mounted on n3," in run(nodes[1], "rm", "--all", NAME, status=1).stderr, "the advice")
    expect_equal([pinned_versions(node) for node in nodes], [[version]] * 3, "the pins")


@case("--keep 2 needs room for two versions, also in its copies, and a step that cannot fit ends no pin")
def _(context):
    _, nodes, _, _ = start_with_users(context, 2, {"cache": {"max_bytes": "25MiB"}})
    versions = [run_json(nodes[0], "publish", step(context, 10 * MIB), NAME, "--copies", "2")["version"] for _ in range(4)]
    expect_equal([pinned_versions(node) for node in nodes], [sorted(versions[2:])] * 2, "the pins")
    expect("waggle unpin" in run(nodes[0], "publish", step(context, 16 * MIB), NAME, status=1).stderr, "the advice")
    expect_equal(pinned_versions(nodes[0]), sorted(versions[2:]), "the pins after the failure")
    last = run_json(nodes[0], "publish", step(context, 10 * MIB), NAME, "--keep", "1")["version"]
    expect_equal(pinned_versions(nodes[0]), [last], "the pins with --keep 1")


for kind, count in (("one large file", 1), ("small files", 160)):
    @case(f"a pinned tree of {kind} is published under a second name in a full cache")
    def _(context, count=count):
        _, (node,), _, _ = start_with_users(context, 1, {"cache": {"max_bytes": "24MiB"}})
        files = {str(number): os.urandom(20 * MIB // count) for number in range(count)}
        source = write_tree(context.scratch.dir("source"), files)
        for name in ("waggle://first", NAME):
            run(node, "publish", source, name)
        run(node, "rm", "waggle://first")
        expect_equal(mounted(context, node), describe_tree(source), "the files")


@case("pins end by --keep 20 after the job has moved, and by the --ttl of a later publication of the same files")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2)
    source = write_tree(context.scratch.dir("brief"), {"a": b"brief"})
    run(first, "publish", source, "waggle://brief", "--copies", "2")
    run(first, "publish", step(context, 9), NAME, "--keep", "20")
    for _ in range(20):
        run(second, "publish", step(context, 9), NAME, "--keep", "20")
    run(first, "publish", source, "waggle://brief", "--ttl", "1s")
    wait_for(lambda: [len(pinned_versions(node)) for node in (first, second)] == [0, 20], 30, "the pins have ended", 0.3)


@case("an operator is told when --ttl will end a pin, and a later --ttl does not shorten one")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2)
    run(first, "publish", step(context), "waggle://week", "--ttl", "1w")
    expect("--ttl" in run(second, "warm", "--pin", "waggle://week").stderr, "the warning")
    run(second, "unpin", "waggle://week")
    source = step(context)
    version = run_json(first, "publish", source, NAME)["version"]
    run(second, "warm", "--pin", NAME)
    run(second, "publish", source, NAME, "--ttl", "1ms")
    wait_for(lambda: version not in pinned_versions(first), 30, "the publisher's pin has ended", 0.3)
    expect_equal(pinned_versions(second), [version], "the operator's pins")


@case("get takes a renamed file from its directory")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2)
    source, copy = step(context, 4 * MIB), context.scratch.dir("copy")
    version = run_json(first, "publish", source, NAME)["version"]
    expect(version[:19] in run(second, "get", NAME, "-o", copy).stderr, "the version")
    run(second, "rm", NAME)
    pathlib.Path(source, "weights").rename(f"{source}/renamed")
    run(first, "publish", source, NAME)
    before = second.source_bytes()["peer"]
    finish(start(context, second, "get", NAME, "-o", copy))
    expect_equal(describe_tree(copy)["renamed"], describe_tree(source)["renamed"], "the file")
    expect(second.source_bytes()["peer"] - before < MIB, "the file was fetched again")


@case("drain has a copy verified that another node had pinned already")
def _(context):
    _, (leaving, other), _, _ = start_with_users(context, 2)
    source = step(context)
    run(leaving, "publish", source, NAME, "--copies", "2")
    edit_unseen(replica_path(other, pathlib.Path(source, "weights").read_bytes()))
    run(leaving, "drain")
    leaving.process.wait(30)
    expect_equal(mounted(context, other), describe_tree(source), "the files")


@case("drain saves the newest version if only one fits")
def _(context):
    _, (leaving, small), _, _ = start_with_users(context, 2)
    small.change_config({"cache": {"max_bytes": "15MiB"}})
    restart([leaving, small])
    older, newest = (run_json(leaving, "publish", step(context, 10 * MIB), NAME)["version"] for _ in range(2))
    expect(older[7:19] in run(leaving, "drain", status=1).stderr, "the version that stays")
    expect_equal(pinned_versions(small), [newest], "the pins")


@case("steps with one time fit as others do, and one with an unreadable file costs no kept version")
def _(context):
    _, (node,), alice, _ = start_with_users(context, 1, {"cache": {"max_bytes": "26MiB", "max_user_bytes": "26MiB"}})
    versions = []
    for _ in range(4):
        source = step(context, 10 * MIB)
        os.utime(f"{source}/weights", (10**9, 10**9))
        versions.append(alice.json(node, "publish", source, NAME)["version"])
    source = write_tree(step(context, 10 * MIB), {"x": b"x"})
    os.chmod(f"{source}/x", 0)
    expect("Permission denied" in alice.run(node, "publish", source, NAME, status=1).stderr, "the cause")
    expect_equal(pinned_versions(node), sorted(versions[2:]), "the pins")


@case("an operator's pin of a version outlasts a publication of the same files with other times")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1)
    source = step(context)
    version = run_json(node, "publish", source, NAME)["version"]
    run(node, "warm", "--pin", f"{NAME}@{version}")
    os.utime(f"{source}/weights", (10**9, 10**9))
    run(node, "publish", source, NAME)
    run(node, "publish", step(context), NAME, "--keep", "1")
    expect(version in pinned_versions(node), "the pin has ended")
