"""Publications, their deltas and users' mounts between a release and this tree: upgrades, rollbacks and mixed clusters."""

import hashlib
import os
import shutil

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import MockRegistry
from harness.operations.commands import run_json
from harness.operations.trees import User, change_values, describe_tree, open_to_users, write_tree
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for

from ..publications.publish_names import step
from ..publications.publish_privacy import TOKEN, by_digest, expect_no_token
from .release_builds import builds, expect_no_blame, needs_release, release_version, switch
from .release_snapshots import expect_same, mounts

NAME, WEIGHTS_BYTES = "waggle://team/model", 8 * MIB


@case("publish --all names the release's node, which gets no private file and goes on serving")
def _(context):
    if release_version() >= (0, 4, 0):
        raise Skip("this release takes publications")
    (old, new), registry = builds(), MockRegistry(context.scratch)
    cluster = context.idle_cluster(registry, 3)
    for build, node in zip((new, new, old), cluster.nodes, strict=True):
        build.start(context.scratch, node)
    cluster.wait_joined()
    private, layer = os.urandom(1 << 20), os.urandom(1 << 20)
    source = write_tree(context.scratch.dir("source"), {"a": private})
    nodes = run_json(cluster.nodes[0], "publish", source, "waggle://a", "--all", status=1)["nodes"]
    expect_equal({node["name"]: node["state"] for node in nodes}, {"n1": "done", "n2": "done", "n3": "too_old"}, "the nodes")
    registry.add_blob("app", layer)
    for content in (private, layer):
        answer = http_get(f"{cluster.nodes[2].mirror}/v2/app/blobs/sha256:{hashlib.sha256(content).hexdigest()}?ns={HOST}")
        expect((answer.body == content) == (content is layer), f"the old node's answer: {answer.status}")


def start(context, *programs):
    """(a cluster with one node for each Build, a tree to publish)"""
    needs_release((0, 4, 0), "publications")
    cluster = context.idle_cluster(MockRegistry(context.scratch), len(programs))
    open_to_users(context.scratch, cluster.nodes)
    for build, node in zip(programs, cluster.nodes, strict=True):
        build.start(context.scratch, node)
    cluster.wait_joined()
    source = write_tree(context.scratch.dir("source"), {"weights": os.urandom(WEIGHTS_BYTES), "bin/run": b"true", "empty": b""})
    os.chmod(f"{source}/bin/run", 0o755)
    os.symlink("weights", f"{source}/link")
    return cluster, source


def expect_tree(build, node, name, tree):
    copy = f"{node.home}/copy"
    build.must(node, "get", name, "-o", copy)
    expect_equal(describe_tree(copy), tree, f"{name} on {node.name}")
    shutil.rmtree(copy)


def expect_only_delta(node, before):
    received = node.source_bytes()["peer"] - before
    expect(0 < received < WEIGHTS_BYTES / 20, f"{node.name} received {received} bytes")


def versions(build, node):
    return {row["version"]: row for row in build.json(node, "ls", "--names")["content"] if row["pinned"]}


@case("an old and a new node publish versions of one name in turns, and each takes only the other's delta")
def _(context):
    cluster, source = start(context, *builds())
    members = list(zip(builds(), cluster.nodes, strict=True))
    builds()[0].must(cluster.nodes[0], "publish", source, NAME, "--all")
    for (build, node), (other_build, other) in (members, members[::-1]):
        change_values(f"{source}/weights", 0.02)
        before = other.source_bytes()["peer"]
        build.must(node, "publish", source, NAME, "--all")
        expect_tree(other_build, other, NAME, describe_tree(source))
        expect_only_delta(other, before)
    expect_no_blame(cluster.nodes)


def check_stored_versions(context, writer, reader):
    cluster, source = start(context, writer, writer)
    publisher, receiver = cluster.nodes
    trees = {writer.json(publisher, "publish", source, NAME, "--all")["version"]: describe_tree(source)}
    change_values(f"{source}/weights", 0.02)
    newest = writer.json(publisher, "publish", source, NAME)["version"]
    trees[newest] = describe_tree(source)
    listed = versions(writer, publisher)
    expect_equal(set(listed), set(trees), "the pinned versions")
    for build in (reader, writer, reader):
        switch(context.scratch, cluster, build, build)
        build.must(publisher, "verify")
        expect_same(versions(build, publisher), listed, "the versions")
        expect_tree(build, publisher, NAME, trees[newest])
        for version, tree in trees.items():
            expect_tree(build, publisher, f"{NAME}@{version}", tree)
    wait_for(lambda: reader.json(receiver, "get", NAME, "-o", f"{receiver.home}/new")["version"] == newest, 20,
             "the receiver gets the newest version")
    expect_equal(describe_tree(f"{receiver.home}/new"), trees[newest], "the receiver's copy")
    expect_only_delta(receiver, 0)


@case("the release's versions and their stored delta outlast an upgrade and a rollback")
def _(context):
    check_stored_versions(context, *builds())


@case("this build's versions and their stored delta outlast a rollback")
def _(context):
    check_stored_versions(context, *reversed(builds()))


def check_users(context, writer, reader):
    cluster, source = start(context, writer)
    (node,), owner, other = cluster.nodes, User(context.scratch, 1001), User(context.scratch, 1002)
    shutil.copy(writer.waggle, context.scratch.dir("bin"))  # the users' program
    owner.run(node, "publish", source, NAME)
    volume = owner.json(node, "mount", NAME, "mount")["volume"]
    mounted = mounts(writer, node)
    for build in (reader, writer, reader):
        switch(context.scratch, cluster, build)
        build.must(node, "gc")
        expect_same(mounts(build, node), mounted, "the mounts")
        expect_equal(describe_tree(f"{owner.home}/mount/"), describe_tree(source), "the mounted files")
        expect("belongs to the user 1001" in other.run(node, "get", NAME, status=1).stderr, "another user's get")
        expect_equal(other.status_of(node, "DELETE", f"mounts?volume={volume}"), 403, "another user's umount")
    owner.run(node, "umount", "mount")
    expect_equal(mounts(reader, node), {}, "the mounts that are left")


@case("a user's private publication and mount of the release keep their owner after an upgrade and a rollback")
def _(context):
    check_users(context, *builds())


@case("a user's private publication and mount of this build keep their owner after a rollback")
def _(context):
    check_users(context, *reversed(builds()))


@case("what the release has left open closes after an upgrade: a withdrawn version, a removed file, and a private one")
def _(context):
    needs_release((0, 5, 0), "rm --all of a version")
    old, new = builds()
    cluster, _ = start(context, old, old)
    (first, second), other = cluster.nodes, User(context.scratch, 1002)
    source = step(context)
    withdrawn = describe_tree(source)["weights"][0]
    old.must(first, "publish", source, "waggle://withdrawn", "--public")
    other.run(second, "mount", "waggle://withdrawn", "mount")
    os.utime(f"{source}/weights", (10**9, 10**9))
    old.must(first, "publish", source, "waggle://withdrawn")
    for _ in range(20):
        old.must(first, "publish", step(context, 9), "waggle://withdrawn")
    tree = write_tree(context.scratch.dir("tree"), {".env": TOKEN, "config": os.urandom(3000), "large": os.urandom(MIB)})
    for name, options in ((NAME, ("--public", "--exclude", ".env")), ("waggle://private", ("--exclude", "config"))):
        removed = old.json(first, "publish", write_tree(tree, {"large": os.urandom(MIB)}), name, "--public")["version"]
        old.must(first, "publish", tree, name, *options, "--all")
        old.must(first, "rm", "--all", f"{name}@{removed}")
    switch(context.scratch, cluster, new, new)
    wait_for(lambda: other.execute("test", "-r", "mount/weights").returncode != 0, 20, "the mount is closed", 0.2)
    for node in cluster.nodes:
        other.run(node, "get", NAME, "-o", node.name)
        expect_no_token(other, node)
        expect_equal([by_digest(node, digest) for digest in (withdrawn, describe_tree(tree)["large"][0])], [None, None],
                     "the private files")
        expect(by_digest(node, describe_tree(f"{other.home}/{node.name}")["large"][0]), "a public file is closed")


@case("a version that this build makes private stays closed on the release's node, also after rm")
def _(context):
    needs_release((0, 5, 0), "name records")
    old, new = builds()
    cluster, source = start(context, new, old)
    (first, second), other = cluster.nodes, User(context.scratch, 1002)
    new.must(first, "publish", source, NAME, "--public")
    other.run(second, "mount", NAME, "mount")
    os.utime(f"{source}/weights", (10**9, 10**9))
    version = new.json(first, "publish", source, NAME)["version"]
    new.must(first, "rm", f"{NAME}@{version}")
    switch(context.scratch, cluster, new, old)
    wait_for(lambda: other.execute("test", "-r", "mount/weights").returncode != 0, 20, "the mount is closed", 0.2)
    other.run(second, "get", NAME, status=1)


@case("a pin of the release's publish ends by a later --keep on another node, and an operator's stays")
def _(context):
    old, new = builds()
    cluster, source = start(context, old, old, old)
    first, second, third = cluster.nodes
    version = old.json(first, "publish", source, NAME)["version"]
    old.must(third, "warm", "--pin", NAME)
    switch(context.scratch, cluster, new, new, new)
    new.must(second, "publish", step(context), NAME, "--keep", "1")
    wait_for(lambda: not versions(new, first), 30, "the pin has ended", 0.3)
    expect_equal(set(versions(new, third)), {version}, "the operator's pins")
