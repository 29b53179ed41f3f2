"""Publications whose cached files decay: a bit flips, and the file's time stays."""

import os
import pathlib

from harness.operations.commands import finish, run, start
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..volumes.mount_jobs import volumes
from .publish_users import NAME, start_with_users


def flip_bit(path, offset):
    before = os.stat(path)
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def decay(node, content, keeps_time=True):
    """In every blob that has these bytes."""
    blobs = pathlib.Path(node.config["node"]["data_dir"]).glob("blobs/*/*/*")
    places = [(path, offset) for path in blobs if (offset := path.read_bytes().find(content)) >= 0]
    expect(places, f"{node.name} has no such blob")
    for path, offset in places:
        flip_bit(path, offset + len(content) // 2)
        if not keeps_time:
            os.utime(path)


def write_source(context):
    files = {"weights.bin": os.urandom(4 * MIB), "program": os.urandom(MIB), "small": os.urandom(900), "other": os.urandom(900)}
    source = write_tree(context.scratch.dir("source"), files)
    os.chmod(f"{source}/program", 0o755)
    return source, files


@case("get repairs a large file, a program, a bundle and the manifest from a peer, also for a selection and a user")
def _(context):
    _, (first, second), alice, _ = start_with_users(context, 2)
    source, files = write_source(context)
    run(first, "publish", source, NAME, "--all", "--public")
    wanted = describe_tree(source)
    for number, content in enumerate((files["weights.bin"], files["program"], files["small"], b"weights.bin")):
        decay(second, content)
        copy = context.scratch.dir(f"copy{number}")
        run(second, "get", NAME, "-o", copy)
        expect_equal(describe_tree(copy), wanted, f"copy {number}")
    run(second, "mount", NAME, f"{alice.home}/mount", "--exclude", "other")
    del wanted["other"]
    for content in (*files.values(), b"weights.bin"):
        decay(second, content)
    alice.run(second, "get", NAME, "-o", "copy", "--exclude", "other")
    expect_equal(describe_tree(f"{alice.home}/copy"), wanted, "a selection of which all is damaged")
    wait_for(lambda: describe_tree(f"{alice.home}/mount") == wanted, 40, "the mount of the same files is repaired", every=0.2)


@case("several gets that meet the same damage all succeed")
def _(context):
    _, (first, second), _, _ = start_with_users(context, 2)
    source, files = write_source(context)
    run(first, "publish", source, NAME, "--all")
    decay(second, files["weights.bin"])
    copies = [context.scratch.dir(f"copy{number}") for number in range(6)]
    for command in [start(context, second, "get", NAME, "-o", copy) for copy in copies]:
        finish(command)
    expect_equal([describe_tree(copy) for copy in copies], [describe_tree(source)] * len(copies), "the copies")


@case("without a good copy get fails and writes nothing, and publishing again repairs the version")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1)
    run(node, "publish", write_source(context)[0], NAME)
    (source, files), copy = write_source(context), context.scratch.dir("copy")
    run(node, "publish", source, NAME)
    decay(node, files["weights.bin"])
    problem = run(node, "get", NAME, "-o", copy, status=1).stderr
    expect("damaged" in problem and "publish it again" in problem, problem)
    expect_equal((set(os.listdir(copy)) - {".waggle-partial"}, volumes(node)), (set(), []), "the files and the volumes")
    run(node, "publish", source, NAME)
    run(node, "get", NAME, "-o", copy)
    expect_equal(describe_tree(copy), describe_tree(source), "the copy")


@case("a mount copies no damaged file, and a repeated mount replaces a copy that has decayed")
def _(context):
    _, (first, second), alice, _ = start_with_users(context, 2)
    (source, files), directory = write_source(context), f"{alice.home}/mount"
    run(first, "publish", source, NAME, "--all", "--public")
    for damage in (lambda name: decay(second, files[name]), lambda name: flip_bit(f"{directory}/{name}", 7)):
        damage("program")
        damage("small")
        alice.run(second, "mount", NAME, directory)
        expect_equal(describe_tree(directory), describe_tree(source), "the files")
