"""What the cloud benchmarks share: daemons with their data in memory, their resource use, and the result lines."""

import json
import os
import platform
import re
import subprocess
import sys
import tempfile
import time
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
tempfile.tempdir = "/dev/shm"

from harness.cluster import Cluster, merged  # noqa: E402
from harness.mock_registry import Authority  # noqa: E402
from harness.process import Scratch, wait_for  # noqa: E402
from harness.shaping.disk import limited_disk  # noqa: E402
from harness.shaping.network import limit_transfers  # noqa: E402

__all__ = ["Authority", "Scratch", "cpu_seconds", "limit_transfers", "limited_disk", "peak_mib", "report", "start_nodes",
           "wait_for"]


def start_nodes(scratch: Scratch, origin: object, count: int, ca_file: str, config: dict[str, Any]) -> list[Any]:
    base = {"upstream": {"registries": {"registry.test": {"ca_file": ca_file}}}, "cache": {"min_free": "64MiB"}}
    nodes: list[Any] = Cluster(scratch, origin, count, config=merged(base, config)).start().nodes
    if count > 1:
        time.sleep(1.2)  # members open their sessions one second after they have met
    return nodes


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
