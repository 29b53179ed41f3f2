"""CPU seconds per GiB of the busiest core thread among four nodes that want the same new blobs.

The daemons are hollow (bench/floor/hollow.cpp), so two processors reach the rates of a fast network. The thread pays for each
chunk and message, and its cost bounds a node's rate on any number of processors."""

import argparse
import concurrent.futures
import dataclasses
import hashlib
import os
import socket
import statistics
import time
import urllib.parse
from typing import Any

import clients
from lab import Scratch, cpu_seconds, program, programs_of, report, report_ratios, start_nodes
from origin import MIB, Limits, Origin

GIB = 1024 * MIB
GOAL_AGAINST = 0.5


@dataclasses.dataclass(frozen=True)
class Row:
    sizes: list[int]  # all different, because a hollow digest depends on nothing else
    at_once: int


ROWS = {
    "large": Row([4 * GIB], 1),
    "layers": Row([32 * MIB + number * 65536 for number in range(60)], 3),
    "shards": Row([(128 + 4 * number) * MIB for number in range(32)], 32),
}


def make_hollow_blob(directory: str, size: int) -> str:
    name = hashlib.sha256(str(size).encode()).hexdigest()
    with open(f"{directory}/{name}", "wb") as file:
        file.truncate(size)
    return name


def read_hollow(node: Any, name: str) -> None:
    """The daemon leaves most of the body out, and closes the connection when it would have sent all."""
    with socket.create_connection((node.address, urllib.parse.urlsplit(node.mirror).port), timeout=120) as connection:
        connection.sendall(f"GET {clients.blob_url('', name)} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
        answer = connection.makefile("rb").read()
    if not answer.startswith(b"HTTP/1.1 200"):
        raise RuntimeError(f"{node.name} answered {answer[:200]!r}")


def run_once(blobs: str, names: list[str], row: Row, build: str | None, options: argparse.Namespace) -> dict[str, float]:
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        programs = scratch.dir("programs")
        os.symlink(program("waggle"), f"{programs}/waggle")
        with programs_of(build):
            os.symlink(program("bench/floor/waggled_hollow"), f"{programs}/waggled")
        origin = Origin(blobs, Limits(latency=0))
        scratch.defer(origin.stop)
        with programs_of(programs):
            nodes = start_nodes(scratch, origin, options.nodes, "", {"transfer": {"threads": options.threads}})
        before, began = [cpu_seconds(node, core_thread_only=True) for node in nodes], time.monotonic()
        pools = [concurrent.futures.ThreadPoolExecutor(row.at_once) for _ in nodes]
        reads = [pool.submit(read_hollow, node, name) for name in names for node, pool in zip(nodes, pools, strict=True)]
        for read in reads:
            read.result()
        seconds, total = time.monotonic() - began, sum(row.sizes)
        costs = sorted((cpu_seconds(node, core_thread_only=True) - idle) / (total / GIB)
                       for node, idle in zip(nodes, before, strict=True))
        if any(sum(node.source_bytes().values()) < total for node in nodes):
            raise RuntimeError("a node did not get all blobs")
        return {"busiest": costs[-1], "least_busy": costs[0], "mb_per_s": total / seconds / 1e6,
                "origin_x": origin.counts.body_bytes / total}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"of {', '.join(ROWS)}; default: all")
    parser.add_argument("--nodes", type=int, default=4)
    parser.add_argument("--threads", type=int, default=4)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--against", metavar="DIR", help="the build directory of another commit, which takes turns too")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no row is called {', '.join(unknown)}")
    for name in options.rows or ROWS:
        with Scratch() as scratch:
            row, blobs = ROWS[name], scratch.dir("blobs")
            names = [make_hollow_blob(blobs, size) for size in row.sizes]
            builds = [None, options.against] if options.against else [None]
            runs = [[run_once(blobs, names, row, build, options) for build in builds] for _ in range(options.runs)]
        own, *other = ([run[side]["busiest"] for run in runs] for side in range(len(builds)))
        params = {"nodes": options.nodes, "threads": options.threads, "runs": options.runs}
        medians = {key: round(statistics.median(run[0][key] for run in runs), 3) for key in runs[0][0]}
        value = medians.pop("busiest")
        report(f"core_thread/{name}", params, value=value, unit="s/GiB", spread=[round(min(own), 3), round(max(own), 3)],
               allows_gbit=round(8 * GIB / 1e9 / value), **medians)
        if other:
            report_ratios(f"core_thread/{name}/against", params, own, other[0], "of the other build's",
                          GOAL_AGAINST if name != "large" else None)


if __name__ == "__main__":
    main()
