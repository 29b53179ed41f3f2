#!/usr/bin/env python3
"""How much of a newly fetched model a loader finds in memory, if waggled has a memory limit. Needs root.

`page_cache.py [--mib N] [--limit-mib N ...]` prints one JSON line for each limit. `resident` is the share of the mounted
files in the page cache, and `read_seconds` the time that a process outside waggled's cgroup needs to read them."""

import argparse
import json
import os
import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.mocks.hub_content import Lfs  # noqa: E402
from harness.mocks.mock_hub import MockHub  # noqa: E402
from harness.operations.commands import run, start_nodes  # noqa: E402
from harness.origins.image import MIB  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402

SHARD_MIB = 512


def memory_group(scratch: Scratch, limit_mib: int) -> pathlib.Path:
    is_v1 = os.path.isdir("/sys/fs/cgroup/memory")
    group = pathlib.Path("/sys/fs/cgroup", "memory" if is_v1 else "", f"waggle-bench-{os.getpid()}")
    group.mkdir()
    scratch.defer(group.rmdir)
    (group / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(limit_mib * MIB))
    return group


def measure(scratch: Scratch, files: dict[str, Lfs], limit_mib: int) -> dict[str, float]:
    group, hub = memory_group(scratch, limit_mib), MockHub(scratch)
    repo = hub.add("org/model", files)
    [node] = start_nodes(Context(scratch), hub, hub.config(), {"cache": {"max_bytes": 2 * repo.size()}})
    (group / "cgroup.procs").write_text(str(node.process.pid))
    directory, began = scratch.dir("mount"), time.monotonic()
    run(node, "mount", "hf:org/model", directory)
    mount_seconds, paths = time.monotonic() - began, [f"{directory}/{name}" for name in files]
    resident = subprocess.check_output(["fincore", "--bytes", "--noheadings", "--output", "RES", *paths], text=True)
    began = time.monotonic()
    subprocess.run(["cat", *paths], stdout=subprocess.DEVNULL, check=True)
    return {"read_seconds": time.monotonic() - began, "mount_seconds": mount_seconds,
            "resident": sum(map(int, resident.split())) / repo.size()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=4096)
    parser.add_argument("--limit-mib", type=int, nargs="+", default=[1024, 5120])
    options = parser.parse_args()
    files = {f"{start}.safetensors": Lfs(os.urandom(min(SHARD_MIB, options.mib - start) * MIB))
             for start in range(0, options.mib, SHARD_MIB)}
    for limit_mib in options.limit_mib:
        with Scratch("waggle-bench-") as scratch:
            figures = {name: round(value, 2) for name, value in measure(scratch, files, limit_mib).items()}
        print(json.dumps({"name": "page-cache", "params": {"mib": options.mib, "limit_mib": limit_mib}, **figures,
                          "date": time.strftime("%F")}), flush=True)


if __name__ == "__main__":
    main()
