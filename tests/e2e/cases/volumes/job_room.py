"""Jobs that fit only if the room is counted exactly, or if others give way."""

import os
import pathlib
import socket

from harness.buckets.machine_faults import SmallDisk
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import merged
from harness.operations.commands import cached, finish, run, start
from harness.operations.job_sources import JobSource
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import file_sizes, wait_for
from harness.servers.objects import BACKED, Store, start_nodes


def start_source(context, kind, config, holder_count=1):
    source = JobSource(context, kind, holder_count)
    source.node.change_config({"cache": {"max_bytes": "32MiB"}, **config})
    source.cluster.start()
    return source, source.node


@case("equal objects count once")
def _(context):
    needs_mounts()
    store, content = Store(context.scratch), os.urandom(3 * MIB)
    for number in range(12):
        store.put(f"twins/{number}", content)
    holder, node = start_nodes(context, 2, store, {"cache": {"max_bytes": "24MiB"}}).nodes
    run(holder, "warm", f"s3://{BACKED}/twins/0")
    run(node, "warm", "--pin", f"s3://{BACKED}/twins/")
    run(node, "mount", f"s3://{BACKED}/twins/", context.scratch.dir("mount"))


@case("a pin waits for the file that a copy is reading")
def _(context):
    source, node = start_source(context, "a publication", {})
    (large, _), (small, _) = source.add(30 * MIB, 1), source.add(5 * MIB, 1)
    run(node, "warm", large)
    with socket.socket(socket.AF_UNIX) as caller:
        caller.connect(node.socket)
        caller.sendall(f"GET /api/v1/publications?what={large} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        expect_equal(len(caller.recv(MIB, socket.MSG_WAITALL)), MIB, "the first bytes")
        pin = start(context, node, "warm", "--pin", small)
        wait_for(lambda: small in run(node, "jobs").stdout, 30, "the pin has begun")
        expect_equal(len(caller.recv(28 * MIB, socket.MSG_WAITALL)), 28 * MIB, "the next bytes")
    finish(pin)


@case("a pin waits for the room that a plain warm holds")
def _(context):
    source, node = start_source(context, "a publication", {"transfer": {"max_download": 8 * MIB}})
    (first, _), (second, _) = source.add(28 * MIB, 56), source.add(28 * MIB, 4)
    warm = start(context, node, "warm", first)
    data = pathlib.Path(node.config["node"]["data_dir"])
    wait_for(lambda: sum(file_sizes(data.glob("blobs/*/*/*"))) > 5 * MIB, 60, "the warm holds room")
    run(node, "warm", "--pin", second)
    finish(warm)


@case("objects are warmed right after the cache was too full for them")
def _(context):
    source, node = start_source(context, "objects", {}, holder_count=0)
    (large, _), small = source.add(31 * MIB, 1), source.add(3 * MIB, 1)
    run(node, "warm", "--pin", large)
    run(node, *source.job("get", small).words())
    run(node, "rm", large)
    run(node, "warm", small[0])


@case("a mount that the disk cannot take leaves the previous tree")
def _(context):
    needs_mounts()
    source = JobSource(context, "a publication")
    SmallDisk(context.scratch, source.node, 32 * MIB)
    source.node.change_config({"cache": {"min_free": "16MiB"}})
    source.cluster.start()
    first = source.job("mount", source.add(MIB))
    run(source.node, *first.words())
    reader = os.open(first.directory, os.O_RDONLY)
    context.scratch.defer(os.close, reader)
    run(source.node, "mount", source.add(MIB)[0], first.directory, "--replace")
    refusal = run(source.node, *source.job("mount", source.add(20 * MIB)).words(), status=1)
    expect("cache.min_free" in refusal.stderr, refusal.stderr)
    run(source.node, *source.job("warm", source.add(MIB)).words())  # queued behind a deletion
    expect_equal(set(os.listdir(reader)), set(first.files), "the reader's files")


@case("pinned objects are mounted without room for a second copy of all")
def _(context):
    needs_mounts()
    source, node = start_source(context, "objects", {"cache": {"max_bytes": "64MiB"}}, holder_count=0)
    mount = source.job("mount", source.add(45 * MIB, 5))
    run(node, "warm", "--pin", mount.name)
    run(node, *mount.words())
    expect(mount.written() == mount.files, "the files differ")


@case("files that are pinned under another name, or repeated, take their room once")
def _(context):
    _, node = start_source(context, "a publication", {}, holder_count=0)
    tree = write_tree(context.scratch.dir("tree"), {str(number): os.urandom(4 * MIB) for number in range(5)})
    for name in ("waggle://first", "waggle://second"):
        run(node, "publish", tree, name)
    twins = write_tree(context.scratch.dir("twins"), dict.fromkeys("abcdefgh", os.urandom(3 * MIB)))
    run(node, "publish", twins, "waggle://twins")


@case("a commit whose git files have changed at the same size is refused before it evicts")
def _(context):
    hub = MockHub(context.scratch)
    node = context.idle_cluster(hub, 1, merged(hub.config(), {"cache": {"max_bytes": "16MiB"}})).start().nodes[0]
    repository = hub.add("org/model", {f"{number}.txt": os.urandom(MIB) for number in range(10)})
    hub.add("org/other", {"a.txt": os.urandom(2 * MIB)})
    run(node, "warm", "--pin", "hf:org/model")
    run(node, "warm", "hf:org/other")
    before = cached(node)
    repository.commit({f"{number}.txt": os.urandom(MIB) for number in range(10)})
    run(node, "warm", "--pin", "hf:org/model", status=1)
    expect_equal(before - cached(node), set(), "evicted blobs")


@case("commands that switch one directory back and forth at once lose no volume")
def _(context):
    needs_mounts()
    source, node = start_source(context, "a publication", {})
    names, directory = [source.add(MIB)[0] for _ in range(2)], context.scratch.dir("parent") + "/mount"
    for _ in range(8):
        for command in [start(context, node, "mount", name, directory, "--replace") for name in names * 2]:
            output = command.communicate(timeout=120)
            expect(command.returncode == 0 or "a later command" in str(output), output)
