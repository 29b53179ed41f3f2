#!/usr/bin/env python3
"""The CPU time of a download from a warm node: huggingface_hub by HTTP and by xet, and curl, each to a file.

`xet.py [--mib N] [--files N] [--runs N]` prints one JSON line. The clients take turns, and times are medians per GiB.
Goals: `busiest_thread_ratio` (xet to HTTP) at most 0.5, and `waggled_to_curl` (with xet) at most 1.0."""

import argparse
import json
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.clients.hub_clients import HubClient, file_url, hashes_in, hashes_of  # noqa: E402
from harness.mocks.hub_content import Lfs  # noqa: E402
from harness.mocks.mock_hub import MockHub  # noqa: E402
from harness.operations.commands import run, start_nodes  # noqa: E402
from harness.origins.image import MIB  # noqa: E402
from harness.runner.cases import Context, expect_equal  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402

# Threads end with their file, so their times are sampled. The first download loads the libraries.
DOWNLOAD = """
import contextlib, glob, json, threading, time, huggingface_hub
def sample():
    for path in glob.glob("/proc/self/task/*/schedstat"):
        with contextlib.suppress(OSError), open(path) as file:
            used[path] = int(file.read().split()[0]) / 1e9
def watch():
    while not done.wait(0.02):
        sample()
huggingface_hub.snapshot_download("org/first")
used, done = {}, threading.Event()
sample()
before, began, cpu = dict(used), time.monotonic(), time.process_time()
threading.Thread(target=watch, daemon=True).start()
huggingface_hub.snapshot_download("org/model", local_dir="out")
sample()
done.set()
print(json.dumps({"seconds": time.monotonic() - began, "cpu": time.process_time() - cpu,
                  "busiest_thread": max(seconds - before.get(path, 0) for path, seconds in list(used.items()))}))
"""


def daemon_seconds(node: Any) -> float:
    threads = pathlib.Path(f"/proc/{node.process.pid}").glob("task/*/schedstat")
    return sum(int(path.read_text().split()[0]) for path in threads) / 1e9


def by_library(scratch: Scratch, node: Any, repo: Any, uses_xet: bool) -> dict[str, float]:
    client = HubClient(scratch, "2", node.huggingface, HF_HUB_DISABLE_XET=str(not uses_xet))
    figures: dict[str, float] = json.loads(client.run("python", "-c", DOWNLOAD))
    expect_equal((hashes_in(f"{client.home}/out"), client.used_xet()), (hashes_of(repo), uses_xet), "the files and the protocol")
    shutil.rmtree(client.home)
    return figures


def by_curl(scratch: Scratch, node: Any, repo: Any) -> dict[str, float]:
    directory, began, before = scratch.dir("curl"), time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(["curl", "-sSf", "--noproxy", "*", "--remote-name-all",
                    *(file_url(node.huggingface, repo, path) for path in repo.files())], cwd=directory, check=True)
    figures = {"seconds": time.monotonic() - began, "cpu": sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before}
    shutil.rmtree(directory)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=1024, help="of all files together")
    parser.add_argument("--files", type=int, default=1)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    samples: dict[str, list[float]] = {}
    with Scratch("waggle-bench-") as scratch:
        hub = MockHub(scratch)
        hub.add("org/first", {"weights": Lfs(os.urandom(2 * MIB))})
        repo = hub.add("org/model", {f"{number}.bin": Lfs(os.urandom(options.mib * MIB // options.files))
                                     for number in range(options.files)})
        [node] = start_nodes(Context(scratch), hub, hub.config(), {})
        run(node, "warm", "hf:org/model")
        for way in ("curl", "http", "xet") * options.runs:
            before = daemon_seconds(node)
            figures = by_curl(scratch, node, repo) if way == "curl" else by_library(scratch, node, repo, way == "xet")
            for name, seconds in {**figures, "waggled": daemon_seconds(node) - before}.items():
                samples.setdefault(f"{way}_{name}", []).append(seconds * 1024 / options.mib)
    medians = {name: statistics.median(values) for name, values in samples.items()}
    medians["busiest_thread_ratio"] = medians["xet_busiest_thread"] / medians["http_busiest_thread"]
    medians["waggled_to_curl"] = medians["xet_waggled"] / medians["curl_cpu"]
    print(json.dumps({"name": "xet", "params": vars(options), **{name: round(value, 2) for name, value in medians.items()},
                      "date": time.strftime("%F")}))


if __name__ == "__main__":
    main()
