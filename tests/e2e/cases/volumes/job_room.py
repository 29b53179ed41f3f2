"""Jobs that fit only if the room is counted exactly, or if others give way."""

import os
import pathlib
import socket

from harness.buckets.machine_faults import SmallDisk
from harness.cases import case, expect, expect_equal
from harness.image import MIB
from harness.needs import needs_mounts
from harness.objects import BACKED, Store, start_nodes
from harness.operations.commands import finish, run, start
from harness.operations.job_sources import JobSource
from harness.process import wait_for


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
    wait_for(lambda: sum(blob.stat().st_size for blob in data.glob("blobs/*/*/*")) > 5 * MIB, 60, "the warm holds room")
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
