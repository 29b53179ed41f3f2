"""Copies into directories that are full, shared, or have rules of their own."""

import os
import pathlib
import subprocess

from harness.operations.commands import run
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts

from .publish_users import start_with_users


def publish(context, node, label, files):
    source = write_tree(context.scratch.dir(label), files)
    run(node, "publish", source, f"waggle://{label}", "--public")
    return describe_tree(source)


def mount_tmpfs(context, directory, size):
    needs_mounts()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", directory], check=True)
    context.scratch.defer(subprocess.run, ["umount", "--lazy", directory])
    return directory


@case("what a failed copy has staged gives way to the next one")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1)
    target = mount_tmpfs(context, context.scratch.dir("target"), 8 * MIB)
    publish(context, node, "large", {"large": os.urandom(12 * MIB)})
    small = publish(context, node, "small", {"small": os.urandom(MIB)})
    run(node, "get", "waggle://large", "-o", target, status=1)
    run(node, "get", "waggle://small", "-o", target)
    expect_equal(describe_tree(target), small, "the files")


@case("another user's staging directory neither stops a copy nor is published")
def _(context):
    _, (node,), _, bob = start_with_users(context, 1)
    team, tree = context.scratch.dir("team"), publish(context, node, "a", {"file": b"a"})
    os.chmod(team, 0o777)
    os.mkdir(f"{team}/.waggle-partial", 0o700)
    bob.run(node, "get", "waggle://a", "-o", team)
    bob.run(node, "publish", team, "waggle://team")
    bob.run(node, "get", "waggle://team", "-o", "back\\slash")
    expect_equal(describe_tree(f"{bob.home}/back\\slash"), tree, "the files")


@case("a subdirectory may be a mount point or give its group, and one that is read-only leaves the old version")
def _(context):
    _, (node,), alice, _ = start_with_users(context, 1)
    first, _ = (publish(context, node, label, dict.fromkeys(("a", "disk/b", "team/c"), label.encode())) for label in "xy")
    target, team = context.scratch.dir("target"), context.scratch.dir("target", "team")
    mount_tmpfs(context, context.scratch.dir("target", "disk"), MIB)
    os.chown(team, 0, alice.uid)
    os.chmod(team, 0o2775)
    for label in "yxx":
        run(node, "get", f"waggle://{label}", "-o", target)
    expect_equal((describe_tree(target), os.stat(f"{team}/c").st_gid), (first, alice.uid), "the files and the group")
    alice.run(node, "get", "waggle://x", "-o", "copy")
    os.chmod(f"{alice.home}/copy/team", 0o555)
    alice.run(node, "get", "waggle://y", "-o", "copy", status=1)
    expect(pathlib.Path(alice.home, "copy", "a").read_bytes() == b"x", "the versions are mixed")


@case("a second get fetches only the files that the directory lacks")
def _(context):
    _, (holder, first, second), _, _ = start_with_users(context, 3)
    tree = publish(context, holder, "a", {"small": b"s", "d/e": b"e", **{name: os.urandom(2 * MIB) for name in "abc"}})
    target = context.scratch.dir("target")
    run(first, "get", "waggle://a", "-o", target, "--exclude", "d/")
    expect_equal(set(os.listdir(target)), {"small", *"abc"}, "the selected entries")
    pathlib.Path(target, "b").write_bytes(os.urandom(2 * MIB))
    for _ in range(2):
        run(second, "get", "waggle://a", "-o", target)
        expect_equal(describe_tree(target), tree, "the files")
    expect_equal(second.metrics().total("waggle_bytes_total", source="peer") // MIB, 2, "MiB that were fetched")
