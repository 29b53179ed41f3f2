"""Every source, verb and trouble of a job. Each function states a trouble's outcome once, for all sources."""

import functools
import os
import pathlib
import signal

from harness.buckets.machine_faults import SmallDisk
from harness.clients.basic import HOST
from harness.operations.commands import cached, finish, run, start
from harness.operations.job_sources import COPYING_VERBS, KEEPING_VERBS, SOURCES, JobSource
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for

from ..publications.publish_damage import decay
from .mount import sha256s
from .mount_jobs import jobs, volumes
from .mount_sandbox import mount_on

CRAWLING = {"transfer": {"max_download": 256 * 1024}}
UNLIMITED = {"transfer": {"max_download": 0}}


def for_all_sources(title, holder_count=1):
    def register(function):
        def run_row(kind, context):
            needs_mounts()
            function(context, JobSource(context, kind, holder_count))

        for kind in SOURCES:
            case(f"{title}: {kind}")(functools.update_wrapper(functools.partial(run_row, kind), function))
    return register


def expect_delivered(node, job):
    """What `warm` has cached is looked at through a mount."""
    if job.verb in ("warm", "pin"):
        run(node, "mount", job.name, job.directory)
    expect(job.written() == job.files, f"{job.verb}: the files are wrong or missing")


def expect_no_trace(source, ended):
    expect_equal([job.verb for job in ended if job.written()], [], "the verbs that have left files")
    wait_for(lambda: not jobs(source.node), 30, "no job is left")
    expect_equal((cached(source.node, "pinned"), volumes(source.node)), (set(), []), "the pins and volumes")


def expect_repeatable(source, ended):
    source.node.change_config(UNLIMITED)
    source.node.stop()
    source.node.start().wait_ready(60)
    source.cluster.wait_joined()
    for job in ended:
        run(source.node, *job.words())
        expect_delivered(source.node, job)


def start_all_verbs(context, source, size):
    """Returns the jobs with their processes, once all are downloading."""
    planned = [source.job(verb, source.add(size)) for verb in source.verbs]
    running = [(job, start(context, source.node, *job.words())) for job in planned]

    def has_begun(job, process):
        if process.poll() is not None:
            return True
        if job.verb == "get":
            return any(pathlib.Path(source.root).glob("*get*/**/*.part"))
        return any(job.name.startswith(row["name"].removesuffix("@main")) and row["state"] == "fetching"
                   for row in jobs(source.node))

    wait_for(lambda: all(has_begun(*pair) for pair in running), 60, "all verbs are downloading")
    return running


def expect_no_room(context, source, advice):
    """The node has room for about 16 MiB, and 12 MiB of that are in use."""
    source.cluster.start()
    context.image(source.registry, *[3 * MIB] * 4)
    run(source.node, "warm", f"{HOST}/team/app:v1")
    before, content = cached(source.node), source.add(27 * MIB, 9)
    refused = [source.job(verb, content) for verb in KEEPING_VERBS]
    for job in refused:
        problem = run(source.node, *job.words(), status=1).stderr
        expect_equal(before - cached(source.node), set(), f"{job.verb}: the evicted blobs")
        expect(advice in problem, f"{job.verb}: {problem}")
    expect_no_trace(source, refused)
    for job in (source.job(verb, content) for verb in source.verbs if verb in COPYING_VERBS):
        run(source.node, *job.words())
        expect_delivered(source.node, job)


@for_all_sources("too large for the cache: it is refused and evicts nothing, but can be copied")
def _(context, source):
    source.node.change_config({"cache": {"max_bytes": "16MiB"}})
    expect_no_room(context, source, "raise cache.max_bytes")


@for_all_sources("full disk: it is refused and evicts nothing, and a full target keeps its files")
def _(context, source):
    SmallDisk(context.scratch, source.node, 64 * MIB)
    source.node.change_config({"cache": {"min_free": "48MiB"}})
    expect_no_room(context, source, "cache.min_free")
    for job in (source.job(verb, source.add(3 * MIB)) for verb in source.verbs if verb in COPYING_VERBS):
        os.mkdir(job.directory)
        mount_on(context, job.directory, "-t", "tmpfs", "-o", "size=2m", "tmpfs")
        pathlib.Path(job.directory, "0.bin").write_bytes(b"earlier")
        expect("No space left" in run(source.node, *job.words(), status=1).stderr, job.verb)
        expect(job.written() == {"0.bin": b"earlier"}, f"{job.verb}: the directory has changed")


@for_all_sources("flipped bit: the cached copy is replaced")
def _(_context, source):
    source.cluster.start()
    for verb in source.verbs:
        job = source.job(verb, source.add(6 * MIB))
        run(source.node, "warm", job.name)
        sample = job.files["0.bin"][MIB:MIB + 64]
        # A plain warm and a mount trust a file that nothing has written to.
        decay(source.node, sample, keeps_time=verb not in ("warm", "mount"))
        run(source.node, *job.words())
        blobs = pathlib.Path(source.node.config["node"]["data_dir"]).glob("blobs/*/*/*")
        expect(verb in COPYING_VERBS or any(sample in path.read_bytes() for path in blobs), f"{verb}: the damage has stayed")
        expect_delivered(source.node, job)


@for_all_sources("lost holder: another one takes over", holder_count=2)
def _(context, source):
    source.node.change_config({"transfer": {"max_download": 6 * MIB}})
    source.cluster.start()
    running = start_all_verbs(context, source, 6 * MIB)
    source.holders[0].kill9()
    for job, process in running:
        finish(process)
        expect_delivered(source.node, job)


@for_all_sources("cancel: nothing is left, and the command can be repeated")
def _(context, source):
    source.node.change_config(CRAWLING)
    source.cluster.start()
    running = start_all_verbs(context, source, 9 * MIB)
    for row in jobs(source.node):
        if row["verb"] != "get":
            run(source.node, "jobs", "cancel", row["id"])
    for job, process in running:
        if job.verb == "get":
            process.send_signal(signal.SIGTERM)
            finish(process, -signal.SIGTERM)
        else:
            expect("canceled" in finish(process, 1), job.verb)
    expect_no_trace(source, [job for job, _ in running])
    expect_repeatable(source, [job for job, _ in running])


@for_all_sources("SIGTERM: waggled exits with 0, `get` waits for the next one, and other commands can be repeated")
def _(context, source):
    source.node.change_config({**CRAWLING, "node": {"stop_timeout": "10s"}})
    source.cluster.start()
    running = start_all_verbs(context, source, 9 * MIB)
    source.node.stop()
    ended = [job for job, process in running if job.verb != "get" and "waggle" in finish(process, 1)]
    source.node.change_config(UNLIMITED)
    source.node.start().wait_ready(60)
    for job, process in running:
        if job not in ended:
            finish(process)
            expect_delivered(source.node, job)
    expect_no_trace(source, ended)
    expect_repeatable(source, ended)


@case("a warm of an image that has missed a restart of waggled does not report success without the layers")
def _(context):
    source = JobSource(context, "an image")
    source.node.change_config({**CRAWLING, "node": {"stop_timeout": "10s"}})
    source.cluster.start()
    source.verbs = ("pin",)
    [(job, process)] = start_all_verbs(context, source, 9 * MIB)
    process.send_signal(signal.SIGSTOP)
    expect_repeatable(source, [])
    process.send_signal(signal.SIGCONT)
    expect(process.wait(120) == 1 or set(sha256s(job.files).values()) <= cached(source.node, "pinned"), "a false success")
