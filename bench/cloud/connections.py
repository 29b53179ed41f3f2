"""Transfers where the network limits each TCP connection between nodes, as clouds do. Needs root.

In `pair` a node takes a blob from its only holder; the value is its rate over the limit. In `crowd` three nodes want a cold
blob at once; the value is a release's time over this build's."""

import argparse
import itertools
import os
import statistics
from typing import Any

import clients
from lab import Scratch, limit_transfers, peak_mib, programs_of, report, start_nodes
from origin import MIB, Limits, Origin, make_blob

PAIR_GOAL, CROWD_GOAL = 4, 2
# Slow nodes may hedge a few extents at the origin. Much more, and the run no longer measures the links between nodes.
ORIGIN_COPIES_MAX = 1.15


def read(nodes: list[Any], name: str) -> float:
    return clients.run_together([clients.discard(node.mirror, name) for node in nodes])


def run_once(blobs: str, name: str, limit: int, node_count: int) -> tuple[float, int]:
    """The time, and the largest daemon's memory."""
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        limit_transfers(scratch, limit, each_connection=True)
        origin = Origin(blobs, Limits(latency=0))
        scratch.defer(origin.stop)
        # Release 0.2.0 cuts a download if it waits longer than this for the proof.
        nodes = start_nodes(scratch, origin, node_count, "", {"mirror": {"first_byte": "30s"}})
        if node_count == 2:
            read(nodes[:1], name)
            origin.counts.body_bytes = 0
        seconds = read(nodes[1:] if node_count == 2 else nodes, name)
        if origin.counts.body_bytes > (0 if node_count == 2 else ORIGIN_COPIES_MAX * os.path.getsize(f"{blobs}/{name}")):
            raise RuntimeError(f"the origin sent {origin.counts.body_bytes} bytes, so the peers were not measured")
        return seconds, max(map(peak_mib, nodes))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", required=True, help="the directory of the programs to compare with")
    parser.add_argument("--rows", default="pair,crowd")
    parser.add_argument("--mib", type=int, default=256)
    parser.add_argument("--limit", type=float, nargs="+", default=[10, 24], help="MB/s")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with Scratch() as scratch:
        blobs = scratch.dir("blobs")
        name = make_blob(blobs, options.mib * MIB)
        for row, limit_mb in itertools.product(options.rows.split(","), options.limit):
            limit = int(limit_mb * 1e6)
            runs = [run_once(blobs, name, limit, 2 if row == "pair" else 3) for _ in range(options.runs)]
            other, goal, unit = options.mib * MIB / limit, PAIR_GOAL, "of the limit"
            if row == "crowd":
                with programs_of(options.release):
                    other = statistics.median(run_once(blobs, name, limit, 3)[0] for _ in range(options.runs))
                goal, unit = CROWD_GOAL, "of the release's rate"
            values = sorted(round(other / seconds, 2) for seconds, _ in runs)
            value = statistics.median(values)
            report(f"connections/{row}", {"mib": options.mib, "limit_mb": limit_mb, "runs": options.runs}, value=value,
                   unit=unit, spread=[values[0], values[-1]], goal=goal, met=value >= goal, seconds=round(other / value, 2),
                   peak_mib=max(peak for _, peak in runs))


if __name__ == "__main__":
    main()
