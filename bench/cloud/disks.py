"""How fast `waggle warm` stores a model of many shards. Needs root.

`limited`: on one disk as node.data_dir, and on four as cache.disks. The value is the rate over one disk's limit.
`unlimited`: the time on the machine's own disk, over a release's."""

import argparse
import glob
import os
import statistics
import subprocess
import tempfile
import time
from typing import Any
from unittest import mock

from lab import ROOT, Scratch, limited_disk, program, programs_of, report, report_ratios, start_nodes, wait_for

from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub

MIB = 1 << 20
RATE_GOAL = 3
TIME_GOAL = 1.05  # equal, within the noise of a run


def store(scratch: Scratch, hub: MockHub, config: dict[str, Any], directories: list[str], shards: set[str]) -> float:
    """The seconds until all shards are committed in `directories`."""
    [node] = start_nodes(scratch, hub, 1, "", {**hub.config(), **config})

    def committed() -> set[str]:
        return {os.path.basename(path) for place in directories for path in glob.glob(f"{place}/blobs/**", recursive=True)}

    began = time.monotonic()
    subprocess.run([program("waggle"), "--api", node.socket, "warm", "hf:org/model"], check=True, stdout=subprocess.DEVNULL)
    wait_for(lambda: shards <= committed(), 300, "the commits", every=0.02)
    return time.monotonic() - began


def limited_once(hub: MockHub, shards: set[str], count: int, options: argparse.Namespace) -> float:
    size, rate = options.shards * options.shard_mib * MIB, int(options.disk * 1e6)
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        places = [limited_disk(scratch, f"/var/tmp/waggle-disk-{os.getpid()}-{number}", size + size // 8 + 256 * MIB, rate)
                  + "/waggle" for number in range(count)]
        config = {"node": {"data_dir": places[0]}} if count == 1 else {"cache": {"disks": places}}
        return float(size / store(scratch, hub, config, places, shards) / rate)


def limited(hub: MockHub, shards: set[str], options: argparse.Namespace) -> None:
    for count in options.disks:
        hub.rate = options.hub and int(options.hub * 1e6 * count)
        values = sorted(round(limited_once(hub, shards, count, options), 3) for _ in range(options.runs if count > 1 else 1))
        value = statistics.median(values)
        report("disks/limited", {"disks": count, "disk_mb": options.disk, "hub_mb": options.hub, "shards": options.shards,
                                 "shard_mib": options.shard_mib, "runs": len(values)},
               value=value, unit="of one disk's rate limit", spread=[values[0], values[-1]],
               **({"goal": RATE_GOAL, "met": value >= RATE_GOAL} if count == 4 else {}))


def unlimited_once(hub: MockHub, shards: set[str], build: str | None) -> float:
    os.sync()
    with mock.patch.object(tempfile, "tempdir", f"{ROOT}/build"), Scratch() as scratch, programs_of(build):
        data = scratch.dir("data")
        return store(scratch, hub, {"node": {"data_dir": data}}, [data], shards)


def unlimited(hub: MockHub, shards: set[str], options: argparse.Namespace) -> None:
    hub.rate = None
    unlimited_once(hub, shards, None)  # the first run also pays for fresh memory
    runs = [(unlimited_once(hub, shards, None), unlimited_once(hub, shards, options.release))
            for _ in range(2 * options.runs + 1)]
    report_ratios("disks/unlimited", {"shards": options.shards, "shard_mib": options.shard_mib,
                                      "release": os.path.basename(options.release)},
                  [run[0] for run in runs], [run[1] for run in runs], "of the release's time", TIME_GOAL)


def main() -> None:
    rows = {"limited": limited, "unlimited": unlimited}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help="limited or unlimited; default: both")
    parser.add_argument("--release", required=True, help="the directory of the programs to compare with")
    parser.add_argument("--disks", type=int, nargs="+", default=[1, 4], help="how many limited disks, for each result")
    parser.add_argument("--disk", type=float, default=20, help="MB/s")
    parser.add_argument("--hub", type=float, help="the Hub's MB/s in the row `limited`, for each disk; default: no limit")
    parser.add_argument("--shards", type=int, default=32)
    parser.add_argument("--shard-mib", type=int, default=16)
    parser.add_argument("--runs", type=int, default=3, help="on several disks; one disk runs once, `unlimited` 2N+1 times")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(rows):
        parser.error(f"no row is called {', '.join(unknown)}")
    with Scratch() as scratch:
        hub = MockHub(scratch)
        repo = hub.add("org/model", {f"model-{number}.safetensors": Lfs(os.urandom(options.shard_mib * MIB))
                                     for number in range(options.shards)})
        for name in options.rows or rows:
            rows[name](hub, {file.sha256 for file in repo.files().values()}, options)


if __name__ == "__main__":
    main()
