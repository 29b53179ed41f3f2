"""Ctrl-C at any moment of any verb, on several nodes at once, harms no later download and leaves nothing taken."""

import contextlib
import functools
import os
import pathlib
import random
import signal
import socket

from harness.operations.commands import finish, run, start
from harness.operations.job_sources import SOURCES, JobSource
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import Timeout, wait_for
from harness.servers.objects import BACKED

from .job_table import expect_delivered
from .mount_jobs import jobs

ROUNDS = 3


def received(node):
    counts = node.source_bytes()
    return counts["peer"] + counts["upstream"]


def held(node):
    """What the node has taken and not returned, with the descriptors of unfinished and deleted files."""
    counts = {labels["resource"]: value for name, labels, value in node.metrics().samples if name == "waggle_resources_held"}
    assert counts, "the node reports no resources"
    data = node.config["node"]["data_dir"]
    paths = []
    for link in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # closed meanwhile
            paths.append(os.readlink(link))
    counts["descriptors"] = sum(path.startswith(f"{data}/partial") or (path.startswith(data) and path.endswith("(deleted)"))
                                for path in paths)
    return {resource: count for resource, count in counts.items() if count}


def interrupt(processes, is_due):
    """A command may end by itself first."""
    wait_for(lambda: is_due() or any(process.poll() is not None for process in processes), 60, "the commands are under way")
    for process in processes:
        process.send_signal(signal.SIGINT)
    for process in processes:
        process.communicate(timeout=60)


def interrupt_downloads(context, commands, takers, chance):
    """`commands`: (node, words) pairs. They are stopped once each taker has received a random number of bytes."""
    goals = {node: received(node) + chance.randrange(1, MIB) for node in takers}
    interrupt([start(context, node, *words) for node, words in commands],
              lambda: all(received(node) >= goal for node, goal in goals.items()))


def interrupt_uploads(context, source, takers, chance):
    """The verbs that bring content into the cluster."""
    holder = source.holders[0]
    for number in range(ROUNDS):
        tree = write_tree(context.scratch.dir(f"upload{number}"), {f"{index}.bin": os.urandom(4 * MIB) for index in range(6)})
        if source.kind == "a publication":
            interrupt([start(context, holder, "publish", tree, "waggle://stopped")], lambda: jobs(holder))
            interrupt_downloads(context, [(holder, ("publish", tree, "waggle://stopped", "--all"))], takers, chance)
        if source.kind == "objects":
            interrupt([start(context, holder, "put", f"{tree}/0.bin", f"s3://{BACKED}/stopped{number}")],
                      lambda: holder.metrics().total("waggle_client_requests", state="running"))


def run_row(kind, context):
    needs_mounts()
    source, chance = JobSource(context, kind), random.Random(kind)
    takers = [source.node, source.cluster.add(), source.cluster.add()]
    source.holders[0].change_config({"transfer": {"max_upload": 10 * MIB}})
    source.cluster.start()
    planned = []
    for verb in source.verbs:
        content = source.add(24 * MIB, 3)
        own = [(node, source.job(verb, content)) for node in takers]
        for _ in range(ROUNDS):
            interrupt_downloads(context, [(node, job.words()) for node, job in own], takers, chance)
        planned += [(node, source.job(verb, content)) for node in takers]
    interrupt_uploads(context, source, takers, chance)

    for node, job, process in [(node, job, start(context, node, *job.words())) for node, job in planned]:
        finish(process)
        expect_delivered(node, job)
    for node in source.cluster.nodes:
        try:
            wait_for(lambda node=node: not held(node), 90, "all is returned", every=0.5)
        except Timeout:
            expect_equal(held(node), {}, f"what {node.name} still holds")


for source_kind in SOURCES:
    case(f"each verb is stopped repeatedly on three nodes, and then all download: {source_kind}")(
        functools.update_wrapper(functools.partial(run_row, source_kind), run_row))


@case("a mount that is killed gives its room to the next one")
def _(context):
    needs_mounts()
    source = JobSource(context, "a publication")
    source.node.change_config({"cache": {"max_bytes": "32MiB"}, "transfer": {"max_download": 8 * MIB}})
    source.cluster.start()
    killed, next_mount = (source.job("mount", source.add(24 * MIB)) for _ in range(2))
    process = start(context, source.node, *killed.words())
    wait_for(lambda: received(source.node) > 4 * MIB, 60, "the mount is under way")
    process.kill()
    process.wait(60)
    run(source.node, *next_mount.words())
    expect_delivered(source.node, next_mount)
    expect_equal(jobs(source.node), [], "the jobs")


@case("clients that read nothing do not hold up other objects on a node whose cache is too small")
def _(context):
    source = JobSource(context, "objects")
    source.node.change_config({"cache": {"max_bytes": "10MiB"}})
    source.cluster.start()
    (stalled, _), wanted = source.add(40 * MIB, 1), source.job("get", source.add(24 * MIB, 1))
    for _ in range(48):  # each has one or two streams, depending on which segment the cache has taken
        client = socket.create_connection((source.node.address, 30006), timeout=60)
        context.scratch.defer(client.close)
        client.sendall(f"GET /{stalled.removeprefix('s3://')}0.bin HTTP/1.1\r\nHost: {source.node.address}\r\n\r\n".encode())
    wait_for(lambda: source.node.metrics().total("waggle_swarms") >= 36, 60, "their streams fill the memory")
    process = start(context, source.node, *wanted.words())
    wait_for(lambda: process.poll() is not None, 45, "the download ends before a minute in the queue")
    finish(process)
    expect_delivered(source.node, wanted)
