#!/usr/bin/env python3
"""What it costs to use a cached file again after a restart, which makes waggled check it. Needs root.

`rehash.py [--mib N] [--runs N]` prints one JSON line for each source and use. The node has eight workers. `threads` is the
median number of runnable threads in waggled and the command, so it shows parallel hashing also on fewer cores.
`hashing_threads` weights those samples by user-mode CPU time, which leaves out waits and copies in the kernel.
`passes` is their user-mode CPU time as a multiple of one SHA-256 pass over the file."""

import argparse
import concurrent.futures
import contextlib
import hashlib
import json
import os
import pathlib
import resource
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.clients.basic import http_get  # noqa: E402
from harness.operations.commands import restart, run  # noqa: E402
from harness.operations.job_sources import JobSource  # noqa: E402
from harness.origins.image import MIB  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402
from harness.servers.objects import BACKED, s3  # noqa: E402


def stat_fields(directory: pathlib.Path) -> list[str]:
    """From the state on; see proc_pid_stat(5)."""
    return (directory / "stat").read_text().rpartition(")")[2].split()


def waggle_processes() -> list[pathlib.Path]:
    pids = [pid for path in pathlib.Path("/proc/self/task").glob("*/children") for pid in path.read_text().split()]
    return [pathlib.Path("/proc", pid) for pid in pids if pathlib.Path("/proc", pid, "comm").read_text().startswith("waggle")]


def user_seconds() -> float:
    ticks = sum(int(stat_fields(process)[11]) for process in waggle_processes())
    return ticks / os.sysconf("SC_CLK_TCK") + resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime


def measure(use: Callable[[], object], pass_seconds: float) -> dict[str, float]:
    before, began, samples = user_seconds(), time.monotonic(), []
    weighted: list[int] = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(use)
        while not concurrent.futures.wait([running], 0.01).done:
            with contextlib.suppress(OSError):  # a thread has ended
                threads = sum(stat_fields(task)[0] == "R" for one in waggle_processes() for task in one.glob("task/*"))
                used = user_seconds() - before
                samples.append(threads)
                weighted += [threads] * (round(100 * used) - len(weighted))
        running.result()
    return {"seconds": time.monotonic() - began, "threads": statistics.median(samples or [0]),
            "hashing_threads": statistics.median(weighted or [0]), "passes": (user_seconds() - before) / pass_seconds}


def uses_of(source: Any, content: Any) -> dict[str, Callable[[], object]]:
    node, label = source.node, content[0].rstrip("/").rpartition("/")[2]
    uses: dict[str, Callable[[], object]] = {}
    if source.kind == "a model":
        uses["GET"] = lambda: http_get(f"{node.huggingface}/org/{label}/resolve/main/0.bin")
    if source.kind == "objects":
        uses["GET"] = lambda: s3(node).read(BACKED, f"{label}/0.bin")
    return {**uses, "get": lambda: run(node, *source.job("get", content).words()),
            "mount": lambda: run(node, *source.job("mount", content).words())}


def report(scratch: Scratch, kind: str, options: argparse.Namespace) -> None:
    source = JobSource(Context(scratch), kind)
    for node in source.cluster.nodes:
        node.change_config({"transfer": {"threads": 8}, "cache": {"max_bytes": f"{4 * options.mib * options.runs}MiB"}})
    source.cluster.start()
    results: dict[str, list[dict[str, float]]] = {}
    for _ in range(options.runs):
        content = source.add(options.mib * MIB, 1)
        began = time.process_time()
        hashlib.sha256(content[1]["0.bin"])
        pass_seconds = time.process_time() - began
        run(source.node, "warm", content[0])
        run(source.holders[0], *source.job("mount", content).words())  # the cluster's one pass in order over an object
        for name, use in uses_of(source, content).items():
            restart(source.cluster.nodes)
            time.sleep(2)  # until the nodes have exchanged their names
            results.setdefault(name, []).append(measure(use, pass_seconds))
    for name, runs in results.items():
        medians = {key: round(statistics.median(one[key] for one in runs), 2) for key in runs[0]}
        print(json.dumps({"name": "rehash", "source": kind, "use": name, **medians, "date": time.strftime("%F")}), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=256)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    for kind in ("a model", "objects", "a publication"):
        with Scratch("waggle-bench-") as scratch:
            report(scratch, kind, options)


if __name__ == "__main__":
    main()
