"""Ordinary users on ops.user_socket."""

import os

from harness.clients.hub_clients import hashes_in, hashes_of, model_files
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import merged
from harness.operations.commands import restart, run
from harness.operations.csi_client import OK, CsiDriver
from harness.operations.trees import User, describe_tree, open_to_users, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal

from .publish import damage

NAME = "waggle://alice/model"


def start_with_users(context, count, config=None):
    hub = MockHub(context.scratch)
    cluster = context.idle_cluster(hub, count, merged(hub.config(), config or {}))
    open_to_users(context.scratch, cluster.nodes)
    return hub, cluster.start().nodes, User(context.scratch, 1001), User(context.scratch, 1002)


@case("only its owner and root read a publication unless it is public, and nobody else changes it")
def _(context):
    _, nodes, alice, bob = start_with_users(context, 2)
    source = write_tree(context.scratch.dir("source"), {"small": b"the-secret", "large": b"the-secret" + os.urandom(MIB)})
    alice.run(nodes[0], "publish", source, NAME)
    volume = alice.json(nodes[1], "mount", NAME, "mount")["volume"]
    run(nodes[1], "mount", NAME, f"{alice.home}/roots")
    alice.run(nodes[1], "get", NAME, "-o", "copy")
    restart(nodes)
    alice.run(nodes[1], "mount", NAME, "mount")
    for place in ("mount", "roots", "copy"):
        readers = [user.uid for user in (alice, bob) if user.execute("cat", f"{alice.home}/{place}/small").returncode == 0]
        expect_equal(readers, [alice.uid], f"the readers of {place}")
    for node in nodes:
        expect_equal(bob.execute("grep", "-rls", "the-secret", node.config["node"]["data_dir"]).stdout, "",
                     "the cache's open files")
        for words in (("get", NAME), ("warm", NAME), ("mount", NAME, "m"), ("unpin", NAME), ("publish", source, NAME)):
            expect("belongs to the user 1001" in bob.run(node, *words, status=1).stderr, words)
        expect_equal([NAME in user.run(node, "ls", "--names").stdout for user in (alice, bob)], [True, False], "who sees it")
    expect_equal(bob.status_of(nodes[1], "DELETE", f"mounts?volume={volume}"), 403, "the end of another user's mount")
    driver, target = CsiDriver(context.scratch, nodes[1]), f"{context.scratch.dir('pod')}/mount"
    expect("not public" in driver.publish(target, {"source": NAME})[1], "a pod")
    private = alice.json(nodes[0], "publish", source, NAME)["version"]
    alice.run(nodes[0], "publish", write_tree(source, {"small": b"news"}), NAME, "--public")
    bob.run(nodes[1], "get", NAME, "-o", "copy")
    expect_equal(describe_tree(f"{bob.home}/copy"), describe_tree(source), "a public version")
    expect_equal(driver.publish(target, {"source": NAME}), (OK, ""), "a pod")
    bob.run(nodes[1], "get", f"{NAME}@{private}", status=1)
    for user, count in ((alice, 2), (bob, 1)):
        listed = {row["version"] for row in user.json(nodes[0], "ls", "--names")["content"] if row["version"]}
        expect_equal((len(listed), private in listed), (count, user is alice), f"the versions that {user.uid} sees")
    bob.run(nodes[0], "rm", NAME, status=1)
    alice.run(nodes[1], "umount", "mount")
    alice.run(nodes[0], "rm", NAME)


@case("warm --to copies a tree for its readers only, follows no link, and replaces a damaged cached file")
def _(context):
    root, outside = context.scratch.dir("copies"), context.scratch.dir("outside")
    _, (first, second), alice, bob = start_with_users(context, 2, {"cluster": {"warm_directories": [root]}})
    large = os.urandom(MIB)
    source = write_tree(context.scratch.dir("source"), {"bin/run": b"#!/bin/sh\n", "large": large, "empty": b"", "z": b"z"})
    os.chmod(f"{source}/bin/run", 0o755)
    os.mkdir(f"{source}/void")
    os.symlink("bin/run", f"{source}/link")
    alice.run(first, "publish", source, NAME)

    def expect_copy(directory, readers):
        run(first, "warm", NAME, "--nodes", second.name, "--to", directory)
        expect_equal((describe_tree(directory), os.listdir(outside)), (describe_tree(source), []), "the files")
        for name in ("large", "bin/run"):
            expect_equal([user for user in (alice, bob) if user.execute("cat", f"{directory}/{name}").returncode == 0],
                         readers, f"the readers of {name}")

    os.chmod(root, 0o755)
    os.symlink(outside, f"{root}/bin")
    expect("symbolic link" in run(second, "warm", NAME, "--to", f"{root}/bin", status=1).stderr, "a link as the target")
    expect_copy(root, [alice])
    damage(second, large)
    expect_copy(f"{root}/new/private", [alice])
    alice.run(first, "publish", source, NAME, "--public")
    expect_copy(f"{root}/new/public", [alice, bob])
    expect("keeps its rights" in run(second, "warm", NAME, "--to", f"{root}/new/private").stderr, "a closed directory")


@case("a user has a quota and its own rights to files, and cannot act as an operator")
def _(context):
    hub, (node,), alice, bob = start_with_users(context, 1, {"cache": {"max_bytes": "40MiB"}})
    repo, source = hub.add("org/model", model_files(3 * MIB)), context.scratch.dir("source")
    for _ in range(3):
        alice.run(node, "publish", write_tree(source, {"a": os.urandom(4 * MIB)}), NAME)
    for words in (("publish", write_tree(source, {"a": os.urandom(4 * MIB)}), NAME, "--keep", "3"),
                  ("mount", "hf:org/model", "m")):
        expect("cache.max_user_bytes" in alice.run(node, *words, status=1).stderr, words)
    bob.run(node, "mount", "hf:org/model", "m")
    expect_equal(hashes_in(f"{bob.home}/m/"), hashes_of(repo), "another user's mount")
    alice.run(node, "unpin", NAME)
    alice.run(node, "mount", "hf:org/model", "m")
    for words in (("pause",), ("drain",), ("reload",), ("gc",), ("verify",), ("warm", NAME, "--all"),
                  ("warm", "hf:org/model", "--pin"),
                  ("warm", "hf:org/model", "--from", "/root"), ("rm", "hf:org/model"), ("publish", source, NAME, "--all")):
        problem = alice.run(node, *words, status=1).stderr
        expect("only" in problem, f"{words}: {problem}")
    os.chmod(f"{source}/a", 0o600)
    expect("Permission denied" in alice.run(node, "publish", source, NAME, status=1).stderr, "root's file")
