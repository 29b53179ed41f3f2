"""What a publication's name means after failures, who owns it, and how long its versions stay."""

import concurrent.futures
import os
import pathlib
import pwd
import shutil

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_pulls import mock_with_image
from harness.mocks.mock_registry import MockRegistry
from harness.operations.commands import cached, finish, restart, run, run_json, start
from harness.operations.trees import User, describe_tree, open_to_users, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from .publish import NAME, mounted, pinned_versions
from .publish_users import start_with_users


def step(context, size=MIB):
    return write_tree(context.scratch.dir("step"), {"weights": os.urandom(size)})


def wait_members(nodes):
    wait_for(lambda: all(node.alive_members() == len(nodes) for node in nodes), 60, "the members have settled")


@case("right after the publisher's crash, all nodes mount the newest version that is left")
def _(context):
    _, (publisher, *others), _, _ = start_with_users(context, 4)
    versions = [run_json(publisher, "publish", step(context), NAME, "--nodes", name)["version"] for name in ("n2", "n3", "n1")]
    publisher.kill9()
    for mount in [start(context, node, "mount", NAME, f"{node.home}/mount") for node in others]:
        expect(f"so this is {versions[1]}" in finish(mount), "the warning")
    rows = run_json(others[2], "ls", "--names", NAME)["content"]
    expect_equal([(row["version"], row["holders"], row["newest"], row["owner"], row["public"]) for row in rows],
                 [(versions[2], [], True, 0, False), (versions[1], ["n2", "n3", "n4"], False, 0, False),
                  (versions[0], ["n2"], False, 0, False)], "the history")
    expect_equal(run(others[0], "ls", "--names", NAME).stdout.split()[-2:], ["root", "private"], "the last columns")


@case("a paused holder does not count")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2)
    shared = run_json(first, "publish", step(context), NAME, "--all")["version"]
    run(first, "publish", step(context), NAME)
    run(first, "pause")
    expect_equal(run_json(second, "mount", NAME, f"{second.home}/mount")["version"], shared, "the version")


@case("a node that was down during a user's rm --all deletes its copy, and the name is free")
def _(context):
    _, nodes, alice, bob = start_with_users(context, 3)
    alice.run(nodes[0], "publish", step(context), NAME, "--copies", "3")
    nodes[0].stop()
    wait_members(nodes[1:])
    for verb in ("rm", "unpin"):
        bob.run(nodes[1], verb, "--all", NAME, status=1)
    alice.run(nodes[2], "mount", NAME, "mount")
    alice.run(nodes[1], "rm", "--all", NAME, status=1)
    alice.run(nodes[1], "warm", NAME)
    alice.run(nodes[2], "umount", "mount")
    alice.run(nodes[1], "rm", "--all", NAME)
    restart(nodes)
    wait_for(lambda: not cached(nodes[0]), 30, "the copy is gone")
    for node in nodes:
        alice.run(node, "warm", NAME, status=1)
    bob.run(nodes[0], "publish", step(context), NAME)


@case("a name keeps its owner without its publisher and the cache of names, and one of two racing users gets a new one")
def _(context):
    _, nodes, alice, bob = start_with_users(context, 3)
    source = step(context)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for number in range(8):
            runs = [pool.submit(user.run, node, "publish", source, f"waggle://{number}")
                    for user, node in ((alice, nodes[0]), (bob, nodes[1]))]
            expect_equal(sum(one.exception() is None for one in runs), 1, "users who got the name")
    alice.run(nodes[2], "publish", source, NAME)
    for node in nodes:
        node.stop()
        # A node whose user has lost every race has published nothing, so it has no such file.
        pathlib.Path(node.config["node"]["data_dir"], "names").unlink(missing_ok=node is not nodes[2])
    restart(nodes[:2])
    expect("user 1001" in bob.run(nodes[1], "publish", source, NAME, status=1).stderr, "the owner")
    expect_equal(bob.execute("grep", "-rls", NAME, nodes[1].config["node"]["data_dir"]).stdout, "", "files that tell the name")


@case("names below a user's name are that user's, and root can publish their next version")
def _(context):
    _, (node,), _, bob = start_with_users(context, 1)
    owner, name = User(context.scratch, pwd.getpwnam("daemon").pw_uid), "waggle://daemon/env"
    bob.run(node, "publish", step(context), name, "--public", status=1)
    owner.run(node, "publish", step(context), name, "--public")
    warning = run_json(node, "publish", step(context), name)["warning"]
    expect(f"user {owner.uid}" in warning and "add --public" in warning, warning)
    owner.run(node, "mount", name, "mount")
    expect("--include weights" in owner.run(node, "get", f"{name}/weights", status=1).stderr, "the advice for one file")
    for words in (("mount", f"{name}@12", "m"), ("get", f"{name}@12"), ("warm", f"{name}@12")):
        owner.run(node, *words, status=2)


@case("--copies pins in another zone, skips a node without quota, and outlasts a wipe of the publisher")
def _(context):
    cluster = context.idle_cluster(MockRegistry(context.scratch), 5)
    open_to_users(context.scratch, cluster.nodes)
    *nodes, late = cluster.nodes
    for node, zone, quota in zip(nodes, "abab", ("8MiB", "8MiB", "8MiB", "1MiB"), strict=True):
        node.change_config({"node": {"zone": zone}, "cache": {"max_user_bytes": quota}})
        node.start()
    run(nodes[2], "members", "--wait", "4", "--timeout", "1m")
    expect("4 of 5" in run(nodes[2], "members", "--wait", "5", "--timeout", "100ms", status=1).stderr, "the count")
    wait_members(nodes)
    alice = User(context.scratch, 1001)
    expect("only 3 of 4" in alice.run(nodes[2], "publish", step(context, 3 * MIB), NAME, "--copies", "4", status=1).stderr, "all")
    for _ in range(3):
        source = step(context, 3 * MIB)
        expect_equal(alice.json(nodes[2], "publish", source, NAME, "--copies", "2")["copies"], ["n3", "n2"], "the copies")
    nodes[2].kill9()
    shutil.rmtree(nodes[2].config["node"]["data_dir"])
    late.start().wait_ready(30)
    expect_equal(mounted(context, late), describe_tree(source), "the mount")


@case("pins end with --ttl, with --keep on another node and with unpin --all; an operator's pin stays")
def _(context):
    _, nodes, alice, _ = start_with_users(context, 3)
    old = alice.json(nodes[0], "publish", step(context), NAME)["version"]
    run(nodes[2], "warm", "--pin", NAME)
    alice.run(nodes[0], "publish", step(context), "waggle://brief", "--ttl", "2s", "--copies", "3")
    restart(nodes)
    new = alice.json(nodes[1], "publish", step(context), NAME, "--keep", "1", "--ttl", "1d")["version"]
    wait_for(lambda: [pinned_versions(node) for node in nodes] == [[], [new], [old]], 40, "the pins have ended", 0.3)
    alice.run(nodes[1], "warm", "waggle://brief")
    expect("unpin --all" in alice.run(nodes[0], "unpin", NAME).stderr, "the advice")
    alice.run(nodes[0], "unpin", "--all", NAME)
    expect_equal(pinned_versions(nodes[1]), [], "the pins")


@case("the pins of all users leave a quarter of the cache")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1, {"cache": {"max_bytes": "32MiB"}})
    *users, last = (User(context.scratch, uid) for uid in range(1001, 1005))
    for user in users:
        user.run(node, "publish", step(context, 7 * MIB), f"waggle://{user.uid}", "--public")
    expect("all users" in last.run(node, "publish", step(context, 7 * MIB), NAME, status=1).stderr, "the common limit")
    expect("--keep 1" in users[0].run(node, "publish", step(context, 2 * MIB), "waggle://1001", status=1).stderr, "the advice")
    expect("7.0 MiB of 8.0 MiB" in users[0].run(node, "status").stdout, "the quota")


@case("superseded versions are evicted before an older publication")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2, {"cache": {"max_bytes": "20MiB"}})
    run(first, "publish", step(context, 3 * MIB), "waggle://other", "--all")
    run(first, "unpin", "waggle://other")
    before = cached(second)
    expect(before, "no blob is listed")
    for _ in range(12):
        run(first, "publish", step(context, 3 * MIB), NAME)
        mounted(context, second)
    expect_equal([before - cached(node) for node in (first, second)], [set(), set()], "evicted blobs of the other")


@case("umount --user ends that user's mounts, also where the link is out of sight")
def _(context):
    _, (node,), alice, bob = start_with_users(context, 1)
    run(node, "publish", step(context), NAME, "--public")
    for user, place in ((alice, "a"), (alice, "job/b"), (bob, "c")):
        user.run(node, "mount", NAME, place)
    os.rename(f"{alice.home}/job", f"{alice.home}/hidden")
    bob.run(node, "umount", "--user", "1001", status=1)
    run(node, "umount", "--user", "no such user", status=2)
    run(node, "umount", "--user", "1001")
    expect_equal([mount["user"] for mount in run_json(node, "mount")["mounts"]], [1002], "the mounts")
    expect(not os.path.lexists(f"{alice.home}/a"), "the link stays")


@case("a version that is published again as private closes its mounts and blobs, and opens them again as public")
def _(context):
    _, nodes, alice, bob = start_with_users(context, 2)
    source = step(context)
    alice.run(nodes[0], "publish", source, NAME, "--public")
    for node in nodes:
        bob.run(node, "mount", NAME, node.name)
    path = f"/v2/any/blobs/sha256:{describe_tree(source)['weights'][0]}?ns={HOST}"

    def are_open():
        return {bob.execute("test", "-r", f"{node.name}/weights").returncode == 0 for node in nodes} | {
            http_get(node.mirror + path).status == 200 for node in nodes}
    expect_equal(are_open(), {True}, "at first")
    alice.run(nodes[0], "publish", source, NAME)
    wait_for(lambda: are_open() == {False}, 30, "it is closed", 0.3)
    restart(nodes)
    expect_equal(are_open(), {False}, "after a restart")
    alice.run(nodes[0], "publish", source, NAME, "--public")
    wait_for(lambda: are_open() == {True}, 30, "it is open", 0.3)


@case("after many lost versions the one that a node has left is found, and get keeps a directory that has the newest")
def _(context):
    _, (publisher, holder, other), _, _ = start_with_users(context, 3)
    left = run_json(publisher, "publish", step(context), NAME, "--nodes", holder.name)["version"]
    for _ in range(18):
        newest = run_json(publisher, "publish", step(context, 9), NAME)["version"]
    for node in (publisher, other):
        run(node, "get", NAME, "-o", context.scratch.dir("copy"))
    publisher.stop()
    expect_equal([run_json(other, "get", NAME, "-o", context.scratch.dir(place))["version"] for place in ("new", "copy")],
                 [left, newest], "the versions")


@case("a version whose --copies has failed does not end the last copy's pin, and a node starts without its journal's header")
def _(context):
    _, (first, second), alice, _ = start_with_users(context, 2)
    second.change_config({"cache": {"max_user_bytes": "2MiB"}})
    restart([first, second])
    copied = alice.json(first, "publish", step(context), NAME, "--copies", "2")["version"]
    alice.run(first, "publish", step(context, 3 * MIB), NAME, "--copies", "2", "--keep", "1", status=1)
    second.stop()
    os.truncate(f"{second.config['node']['data_dir']}/name-records/journal", 0)
    restart([first, second])
    run(second, "publish", step(context), "waggle://brief", "--ttl", "1s")
    wait_for(lambda: pinned_versions(second) == [copied], 30, "only the other pin has ended", 0.3)


@case("under access: challenge a user's warm of an image ends with its own result")
def _(context):
    registry, _ = mock_with_image(context)
    cluster = context.idle_cluster(registry, 1, {"mirror": {"access": "challenge"}})
    open_to_users(context.scratch, cluster.nodes)
    (node,), alice = cluster.start().nodes, User(context.scratch, 1001)
    expect(alice.json(node, "warm", f"{HOST}/team/app:v1")["size"] > 0, "nothing was cached")
    alice.run(node, "warm", f"{HOST}/team/app:mistyped", status=1)
