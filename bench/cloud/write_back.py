"""A node fetches a large blob onto a slow disk. Needs root.

The value is the time from the request to the commit over the disk's own time. `commit_s` is from the client's last byte."""

import argparse
import glob
import os
import statistics
import time

import clients
from lab import Scratch, limited_disk, report, start_nodes, wait_for
from origin import MIB, Limits, Origin, make_blob

TIME_GOAL, COMMIT_GOAL = 1.15, 3


def run_once(origin: Origin, name: str, size: int, rate: int) -> tuple[float, float]:
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        disk = limited_disk(scratch, f"/var/tmp/waggle-disk-{os.getpid()}", size + size // 8 + 512 * MIB, rate)
        config = {"node": {"data_dir": f"{disk}/data"}, "cache": {"max_bytes": 2 * size}}
        [node] = start_nodes(scratch, origin, 1, "", config)
        began = time.monotonic()
        clients.run_together([["curl", "-sSf", "--noproxy", "*", "-o", "/dev/null", clients.blob_url(node.mirror, name)]])
        last_byte = time.monotonic()
        wait_for(lambda: glob.glob(f"{disk}/data/blobs/**/{name}", recursive=True), 2 * size / rate + 30, "the commit")
        return (time.monotonic() - began) / (size / rate), time.monotonic() - last_byte


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=4096)
    parser.add_argument("--disk", type=float, default=100, help="MB/s")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with Scratch() as scratch:
        name = make_blob(scratch.dir("blobs"), options.mib * MIB)
        origin = Origin(scratch.dir("blobs"), Limits(latency=0))
        runs = [run_once(origin, name, options.mib * MIB, int(options.disk * 1e6)) for _ in range(options.runs)]
    values = sorted(round(ratio, 3) for ratio, _ in runs)
    commits = sorted(round(seconds, 2) for _, seconds in runs)
    value, commit = statistics.median(values), statistics.median(commits)
    report("write_back", {"mib": options.mib, "disk_mb": options.disk, "runs": options.runs}, value=value,
           unit="of the disk's time", spread=[values[0], values[-1]], goal=TIME_GOAL, commit_s=commit,
           commit_spread=[commits[0], commits[-1]], met=value <= TIME_GOAL and commit <= COMMIT_GOAL)


if __name__ == "__main__":
    main()
