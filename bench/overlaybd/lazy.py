#!/usr/bin/env python3
"""Containers that read their image while they run: overlaybd's reads through waggle beside the same reads without.

`./dev bench overlaybd scan`, as root. Three nodes on a switch, each with a client that asks as overlaybd does
(tests/e2e/harness/clients/overlaybd.py); the registry lies behind a round trip of 20 ms and gives 4 MB/s to each connection.

scan    one thread per node reads a whole file, all nodes at once, as peerd's `scanner`:
        direct  from the registry's storage, as overlaybd without p2pConfig: its cache fetches 256 KiB at a time
        cold    through waggle, nobody has the file
        peer    through waggle, one node has it all, the others read
random  reads of 4, 64 and 256 KiB anywhere in a file, one thread: direct, cold, peer, local

The table goes to stdout, a line of JSON for each row to --out, every run's figures to stderr."""

import argparse
import json
import os
import statistics
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path[:0] = [os.path.join(ROOT, "tests", "e2e"), os.path.join(ROOT, "bench", "peers", "swarm")]

from harness.clients.overlaybd import REFILL  # noqa: E402
from harness.runner.process import Scratch, wait_for  # noqa: E402

from lab import Blob  # noqa: E402
from meters import machine_ticks  # noqa: E402
from place import URL_STYLES, Place, complete_bytes, read_together, through_waggle  # noqa: E402
from race import quantile, warm_memory  # noqa: E402
from swarm import attempt, rounded, stamp  # noqa: E402

RANDOM_SIZES = [4096, 64 * 1024, 256 * 1024]
RANDOM_FILE_MB = 200
SPEED_GOAL = 2.5  # cold over direct, at 200 MB
# MB/s of each of three nodes, from peerd's README and design page (with its prefetching; without it 3.8, 3.9, 4.9 at
# 600 MB); its registry and machines are not these.
PEERD = {("direct", 200): (3.5, 3.8, 3.9), ("cold", 200): (6.5, 11, 13), ("cold", 600): (5.5, 6.1, 6.8)}


def scan(place, numbers, blob, block, source):
    """One row's figures of one run."""
    way = {"refill": REFILL} if source == "direct" else through_waggle()
    busy, idle, _ = machine_ticks()
    figures, traffic = read_together(place, numbers, blob, {**way, "scan": block})
    busy, idle = (after - before for after, before in zip(machine_ticks(), (busy, idle)))
    if wrong := [each["digest"] for each in figures if each["digest"] != blob.digest]:
        raise AssertionError(f"{source}: the bytes that came are {wrong}")
    return {"nodes_mb_s": sorted(blob.size / 1e6 / each["seconds"] for each in figures),
            "open_s": max(each["open_s"] for each in figures),
            "worst_read_s": max(each["worst_read_s"] for each in figures),
            "device_retries": sum(each["device_retries"] for each in figures),
            "origin_x": traffic.pop("bytes") / blob.size, "origin": traffic,
            "cpu_idle_percent": 100 * idle / max(1, busy + idle)}


def scans(options, file_mb, block_kib):
    """{source: figures} of one run."""
    with Scratch("waggle-lazy-", keep_logs_in=os.path.join(ROOT, "build-bench", "overlaybd-logs")) as scratch:
        blob = Blob(scratch.dir("blob"), int(file_mb * 1e6))
        place, everyone = Place(scratch, [blob], options), range(options.nodes)
        warm_memory(options.nodes * blob.size)
        found = {}
        if "direct" in options.sources:
            found["direct"] = scan(place, everyone, blob, block_kib * 1024, "direct")
        if {"cold", "peer"} & set(options.sources):
            place.start_waggle(options.waggle_config)
            found["cold"] = scan(place, everyone, blob, block_kib * 1024, "cold")
        if "peer" in options.sources:
            wait_complete(place.nodes[0], blob)
            place.forget(place.nodes[1:])
            found["peer"] = scan(place, everyone[1:], blob, block_kib * 1024, "peer")
        return found


def wait_complete(node, blob):
    wait_for(lambda: complete_bytes(node) >= blob.size, 300, f"{node.name} has all", every=0.2)


def random_reads(options, seed):
    """{source: {size: latencies}} of one run."""
    with Scratch("waggle-lazy-") as scratch:
        blob = Blob(scratch.dir("blob"), int(RANDOM_FILE_MB * 1e6))
        place = Place(scratch, [blob], options)
        warm_memory(options.nodes * blob.size)

        def read(number, way):
            job = {**way, "random": RANDOM_SIZES, "count": options.random_reads, "seed": seed}
            return read_together(place, [number], blob, job)[0][0]["latencies"]

        found = {"direct": read(0, {"refill": REFILL})}
        place.start_waggle(options.waggle_config)
        found["cold"] = read(0, through_waggle())
        read_together(place, range(options.nodes), blob, {**through_waggle(), "scan": 1 << 20})
        wait_complete(place.nodes[0], blob)
        found["local"] = read(0, through_waggle())
        place.forget(place.nodes[1:])
        found["peer"] = read(1, through_waggle())
        return found


def medians(runs):
    """Of numbers, of lists place by place, of what is in a dictionary."""
    if isinstance(runs[0], dict):
        return {key: medians([run[key] for run in runs]) for key in runs[0]}
    if isinstance(runs[0], list):
        return [statistics.median(values) for values in zip(*runs)]
    return statistics.median(runs)


def params(options, **more):
    return {**more, "nodes": options.nodes, "node_mbit": options.node_mbit, "round_trip_ms": options.round_trip_ms,
            "connection_mb_s": options.connection_mb_s, "url": options.url}


def scan_rows(options, file_mb, block_kib, runs):
    """One row for each source; the middle node's speed is the value."""
    speeds = {}
    for source in runs[0]:
        found = medians([run[source] for run in runs])
        speeds[source] = statistics.median(found["nodes_mb_s"])
        row = {"name": "overlaybd/scan", "unit": "MB/s", "value": speeds[source],
               "params": params(options, source=source, file_mb=file_mb, block_kib=block_kib, runs=len(runs))}
        if "direct" in runs[0]:
            row["over_direct"] = statistics.median(
                statistics.median(run[source]["nodes_mb_s"]) / statistics.median(run["direct"]["nodes_mb_s"])
                for run in runs)
            if source == "cold" and file_mb == 200:
                row |= {"goal_over_direct": SPEED_GOAL, "met": row["over_direct"] >= SPEED_GOAL}
        if (source, file_mb) in PEERD:
            row["peerd_mb_s"] = PEERD[source, file_mb]
        yield {**row, **found}


def random_rows(options, runs):
    for source in runs[0]:
        for size in runs[0][source]:
            taken = [latency * 1000 for run in runs for latency in run[source][size]]
            yield {"name": "overlaybd/random", "unit": "ms", "value": statistics.median(taken),
                   "params": params(options, source=source, read_kib=int(size) // 1024, file_mb=RANDOM_FILE_MB,
                                    reads=len(taken), runs=len(runs)),
                   "p50": statistics.median(taken), "p99": quantile(taken, 0.99), "worst": max(taken)}


def table(rows):
    """What a person reads."""
    lines = []
    if scans := [row for row in rows if row["name"] == "overlaybd/scan"]:
        lines += [f"{'scan':8}{'file':>8}{'reads':>10}   {'MB/s of each node':28}{'x direct':>9}{'origin x':>9}"
                  f"{'worst read':>11}   peerd's MB/s"]
    for row in scans:
        names = row["params"]
        speeds = ", ".join(f"{speed:.1f}" for speed in row["nodes_mb_s"])
        lines.append(f"{names['source']:8}{names['file_mb']:>5} MB{names['block_kib']:>6} KiB   {speeds:28}"
                     f"{row.get('over_direct', float('nan')):9.2f}{row['origin_x']:9.3f}{row['worst_read_s']:9.2f} s   "
                     + ", ".join(map(str, row.get("peerd_mb_s", ()))))
    if reads := [row for row in rows if row["name"] == "overlaybd/random"]:
        lines += ["", f"{'random':8}{'reads':>10}{'p50':>12}{'p99':>12}"]
    for row in reads:
        names = row["params"]
        lines.append(f"{names['source']:8}{names['read_kib']:>6} KiB{row['p50']:9.2f} ms{row['p99']:9.2f} ms")
    return "\n".join(lines).lstrip("\n")


def numbers(text):
    return [int(word) for word in text.split(",") if word]


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--files", type=numbers, default=[200, 600], help="MB, comma-separated; empty: no scans")
    parser.add_argument("--blocks", type=numbers, default=[128, 1024], help="KiB of each read")
    parser.add_argument("--sources", type=lambda text: text.split(","), default=["direct", "cold", "peer"])
    parser.add_argument("--random-reads", type=int, default=40, help="of each size; 0: none")
    parser.add_argument("--url", choices=URL_STYLES, default="digest", help="ecr: the storage URL has no digest")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--node-mbit", type=float, default=200)
    parser.add_argument("--round-trip-ms", type=float, default=20)
    parser.add_argument("--connection-mb-s", type=float, default=4)
    parser.add_argument("--waggle-config", type=json.loads, default={}, metavar="JSON", help="laid over waggle's")
    parser.add_argument("--out", default=os.path.join(ROOT, "bench", "results", "overlaybd.jsonl"))
    return parser.parse_args()


def main():
    options = parsed()
    os.environ["TMPDIR"] = "/dev/shm"
    rows, failures = [], []
    for file_mb in options.files:
        for block_kib in options.blocks:
            runs = []
            for run in range(options.runs):
                attempt(f"{file_mb} MB by {block_kib} KiB {run + 1}/{options.runs}", runs, failures,
                        scans, options, file_mb, block_kib)
            rows += scan_rows(options, file_mb, block_kib, runs) if runs else []
    runs = []
    for run in range(options.runs if options.random_reads else 0):
        attempt(f"random reads {run + 1}/{options.runs}", runs, failures, random_reads, options, run)
    rows += random_rows(options, runs) if runs else []
    print(table(rows), flush=True)
    if options.out:
        with open(options.out, "a") as file:
            file.writelines(json.dumps(rounded({**row, **stamp()})) + "\n" for row in rows)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
