"""What the cloud benchmarks share: daemons with their data in memory, their resource use, and the result lines."""

import contextlib
import json
import mmap
import os
import platform
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any
from unittest import mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
tempfile.tempdir = "/dev/shm"

from harness.mocks.mock_registry import Authority  # noqa: E402
from harness.nodes.cluster import Cluster, merged, program  # noqa: E402
from harness.runner.process import Scratch, wait_for  # noqa: E402
from harness.shaping.disk import limited_disk  # noqa: E402
from harness.shaping.network import limit_transfers  # noqa: E402

__all__ = ["ROOT", "Authority", "Cluster", "Scratch", "cpu_seconds", "limit_transfers", "limited_disk", "peak_mib", "program",
           "programs_of", "report", "report_ratios", "start_nodes", "wait_for", "warm_memory"]


def start_nodes(scratch: Scratch, origin: object, count: int, ca_file: str, config: dict[str, Any]) -> list[Any]:
    base = {"upstream": {"registries": {"registry.test": {"ca_file": ca_file}}}, "cache": {"min_free": "64MiB"}}
    nodes: list[Any] = Cluster(scratch, origin, count, config=merged(base, config)).start().nodes
    if count > 1:
        time.sleep(1.2)  # members open their sessions one second after they have met
    return nodes


@contextlib.contextmanager
def programs_of(directory: str | None) -> Iterator[None]:
    """Nodes that start meanwhile run that build. None: this one."""
    with mock.patch.dict(os.environ, {"WAGGLE_BUILD": os.path.abspath(directory)} if directory else {}):
        yield


@contextlib.contextmanager
def warm_memory(size: int) -> Iterator[None]:
    """Provides so many free bytes whose next use is quick. A virtual machine returns free runs of 2 MiB to its host within
    seconds, and must fetch them back page by page, so one page of every 512 KiB stays in use."""
    step, page = 512 * 1024, mmap.PAGESIZE
    with tempfile.TemporaryFile() as file:
        for _ in range(size // step):
            file.write(bytes(step))
        with mmap.mmap(file.fileno(), 0) as memory:
            for offset in range(0, len(memory), step):
                memory.madvise(mmap.MADV_REMOVE, offset + page, step - page)
        yield


def cpu_seconds(node: Any, core_thread_only: bool = False) -> float:
    tasks = f"/proc/{node.process.pid}/task"
    total = 0
    for task in [node.process.pid] if core_thread_only else os.listdir(tasks):
        with open(f"{tasks}/{task}/schedstat") as file:
            total += int(file.read().split()[0])
    return total / 1e9


def peak_mib(node: Any) -> int:
    with open(f"/proc/{node.process.pid}/status") as file:
        return int(re.findall(r"VmHWM:\s*(\d+)", file.read())[0]) // 1024


def report(name: str, params: dict[str, Any], **figures: Any) -> None:
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], capture_output=True, text=True)
    print(json.dumps({"name": name, "params": params, **figures, "date": time.strftime("%F"),
                      "machine": f"{platform.machine()} {os.cpu_count()} CPUs", "commit": commit.stdout.strip()}),
          flush=True)


def report_ratios(name: str, params: dict[str, Any], own: list[float], other: list[float], unit: str, goal: float | None,
                  **figures: Any) -> None:
    """The median of the ratios of alternating runs, and the medians of both sides."""
    ratios = sorted(round(mine / theirs, 3) for mine, theirs in zip(own, other, strict=True))
    value = statistics.median(ratios)
    with open("/proc/cpuinfo") as file:
        has_sha = bool({"sha_ni", "sha2"} & set(file.read().split()))
    report(name, {**params, "runs": len(own), "sha_instructions": has_sha}, value=value, unit=unit,
           spread=[ratios[0], ratios[-1]],
           **({"goal": goal, "met": value <= goal} if goal else {}), own=round(statistics.median(own), 3),
           other=round(statistics.median(other), 3), **figures)
