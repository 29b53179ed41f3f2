"""Models of many small files. `./dev bench mounts many` has their times."""

import concurrent.futures
import os
import pathlib
import shutil
import signal
import subprocess
import time

from harness.mocks.mock_hub import MockHub
from harness.operations.commands import run, start_nodes
from harness.runner.cases import Skip, case, expect, expect_equal, long_case
from harness.runner.process import wait_for

MODEL, FILE_COUNT = "hf:org/model", 1000


@long_case("a small file from a peer costs fewer than three syncs")
def _(context):
    """Five syncs for each made the commits the bottleneck, and every waiting commit slowed the core thread."""
    if not shutil.which("strace"):
        raise Skip("needs strace: dev.d/build/setup.sh trace")
    hub = MockHub(context.scratch)
    files = {f"part-{number % 10}/{number}.json": os.urandom(2000) for number in range(FILE_COUNT)}
    hub.add(MODEL.removeprefix("hf:"), files)
    holder, node = start_nodes(context, hub, hub.config(), {}, {})
    run(holder, "warm", MODEL)
    trace, target = pathlib.Path(context.scratch.path, "trace"), pathlib.Path(context.scratch.dir("got"))
    with subprocess.Popen(["strace", "-f", "-e", "trace=fsync,fdatasync", "-o", trace, "-p", str(node.process.pid)],
                          stderr=subprocess.PIPE, text=True) as tracer:
        try:
            expect("attached" in tracer.stderr.readline(), "strace attaches")
            run(node, "get", MODEL, "--endpoint", node.huggingface, "-o", target)
            blobs = pathlib.Path(node.config["node"]["data_dir"], "blobs")
            wait_for(lambda: len(list(blobs.glob("sha256/*/*"))) >= FILE_COUNT, 60, "the files are committed")
        finally:
            tracer.send_signal(signal.SIGINT)
    expect_equal({name: (target / name).read_bytes() for name in files}, files, "the files")
    syncs = trace.read_text().count("sync(")
    expect(FILE_COUNT <= syncs < 3 * FILE_COUNT, f"{syncs} syncs for {FILE_COUNT} files")


@case("a first warm asks the Hub once for each small file, and a peer then needs no file from it")
def _(context):
    hub = MockHub(context.scratch)
    files = {f"{number}.json": os.urandom(2000) for number in range(40)}
    hub.add(MODEL.removeprefix("hf:"), files)
    holder, node = start_nodes(context, hub, hub.config(), {}, {})
    run(holder, "warm", MODEL)
    expect_equal((hub.count(kind="resolve", method="HEAD"), hub.file_bytes()), (0, 40 * 2000), "HEADs, and bytes")
    target = pathlib.Path(context.scratch.dir("got"))
    run(node, "get", MODEL, "--endpoint", node.huggingface, "-o", target)
    expect_equal({name: (target / name).read_bytes() for name in files}, files, "the files")
    expect_equal(hub.file_bytes(), 40 * 2000, "bytes of files from the Hub")


@long_case("nodes that warm a model at once share its small files")
def _(context):
    hub = MockHub(context.scratch)
    hub.add(MODEL.removeprefix("hf:"), {f"{number}.json": os.urandom(2000) for number in range(300)})
    hub.filters.append(lambda request, answer: (time.sleep(0.02), answer(request))[1])  # a distant Hub
    nodes = start_nodes(context, hub, hub.config(), {}, {}, {}, {})
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(lambda node: run(node, "warm", MODEL), nodes))
    expect(hub.file_bytes() < 2 * 300 * 2000, f"the Hub sent {hub.count(kind='resolve', method='GET')} files to four nodes")
