"""Jobs beside a suspended command, a full disk, a large tree and files that were changed unseen."""

import contextlib
import ctypes
import os
import pathlib
import select
import signal
import subprocess

from harness.buckets.replicas import replica_path
from harness.operations.commands import finish, run, start
from harness.operations.job_sources import JobSource
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for

from .mount_jobs import jobs


def edit_unseen(path):
    """Keeps the size and the modification time."""
    before = os.stat(path)
    with open(path, "r+b") as file:
        file.write(b"edit")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


for kind in ("an image", "a model", "objects", "a publication"):
    @case(f"a mount of {kind} notices a cached file that was changed with its size and time kept")
    def _(context, kind=kind):
        source = JobSource(context, kind)
        source.cluster.start()
        content = source.add(MIB, 1)
        first, second = source.job("mount", content), source.job("mount", content)
        run(source.node, *first.words())
        run(source.node, "umount", first.directory)
        edit_unseen(replica_path(source.node, content[1]["0.bin"]))
        run(source.node, *second.words())
        expect(second.written() == content[1], "the mount shows the changed file")

for kind in ("a model", "objects", "a publication"):
    @case(f"get and --to of {kind} notice a large file that was changed with its size and time kept")
    def _(context, kind=kind):
        source = JobSource(context, kind)
        source.cluster.start()
        content = source.add(64 * MIB, 1)
        for job in (source.job("get", content), source.job("to", content)):
            run(source.node, *job.words())
            path = f"{job.directory}/0.bin"
            with open(path, "rb") as file:
                run(source.node, *job.words())
                expect_equal(os.fstat(file.fileno()).st_nlink, 1, f"{job.verb}: the links of an unchanged file")
            edit_unseen(path)
            run(source.node, *job.words())
            expect(job.written() == content[1], f"{job.verb} has kept the changed file")

    @case(f"get and --to of {kind} that run out of space free it again")
    def _(context, kind=kind):
        needs_mounts()
        source = JobSource(context, kind)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", source.root], check=True)
        context.scratch.defer(subprocess.run, ["umount", "--lazy", source.root])
        source.cluster.start()
        content = source.add(6 * MIB)
        for verb in ("get", "to"):
            problem = run(source.node, *source.job(verb, content).words(), status=1).stderr
            expect("No space left" in problem and (verb == "to" or ".waggle-partial" in problem), problem)
            expect_equal(os.listdir(source.root), [], f"what {verb} has left")


@case("a suspended get gives its room to a mount, and ends right when it goes on")
def _(context):
    source = JobSource(context, "a publication")
    source.node.change_config({"cache": {"max_bytes": "64MiB"}})
    source.holders[0].change_config({"transfer": {"max_upload": 40 * MIB}})
    source.cluster.start()
    get, mount = source.job("get", source.add(40 * MIB, 1)), source.job("mount", source.add(40 * MIB, 1))
    command = start(context, source.node, *get.words())
    wait_for(lambda: any(job["have_bytes"] > 0 for job in jobs(source.node)), 20, "the copy has begun")
    command.send_signal(signal.SIGSTOP)
    finish(start(context, source.node, *mount.words()))
    command.send_signal(signal.SIGCONT)
    finish(command)
    expect(get.written() == get.files and mount.written() == mount.files, "the files")


@contextlib.contextmanager
def opens_held(directory):
    """Whoever opens the directory waits until the end. Yields a descriptor that is readable then. Source: fanotify(7)."""
    class_content, mark_add, open_perm, on_dir, cwd = 4, 1, 0x10000, 0x40000000, -100
    libc = ctypes.CDLL(None)
    events = libc.fanotify_init(class_content | 1, os.O_RDONLY)  # 1: close on exec
    if events < 0:
        raise Skip("needs fanotify")
    try:
        if libc.fanotify_mark(events, mark_add, ctypes.c_uint64(open_perm | on_dir), cwd, bytes(directory)) != 0:
            raise Skip("needs fanotify's permission events")
        yield events
    finally:
        os.close(events)


@case("umount answers although the tree cannot be deleted yet, and `ls` calls its blobs mounted")
def _(context):
    needs_mounts()
    source = JobSource(context, "a publication")
    source.cluster.start()
    node, place = source.node, context.scratch.dir("mount")
    tree = write_tree(context.scratch.dir("tree"), {"slow/a": b"a", "b": b"b"})
    run(source.holders[0], "publish", tree, "waggle://a")
    run(node, "mount", "waggle://a", place)
    expect_equal(describe_tree(place), describe_tree(tree), "the files")
    listing = run(node, "ls").stdout
    expect("mounted" in listing and "pinned" not in listing, listing)
    volumes = pathlib.Path(node.config["node"]["data_dir"], "volumes")
    (folder,) = (path for path in volumes.iterdir() if path.is_dir())
    (folder / "busy").mkdir()
    with opens_held(folder / "busy") as events:
        run(node, "umount", place)
        expect(select.select([events], [], [], 30)[0], "the deletion has not reached the directory that hangs")
    wait_for(lambda: not folder.exists(), 30, "the tree is deleted")
