"""Cold pulls from an origin that limits each connection, through waggle and without it in the same run.

Every run starts new daemons, which know nothing about the origin. A row's value is the median of waggle's time, which
is its slowest node's, over the median of the alternative's."""

import argparse
import dataclasses
import json
import statistics
from typing import Any

import clients
from lab import Authority, Scratch, cpu_seconds, peak_mib, report, start_nodes
from origin import MIB, Limits, Origin, make_blob

MB = 1_000_000
ORIGIN_BYTES_GOAL = 1.02
# A language runtime's image: a few large layers, a configuration and many small layers.
IMAGE = [int(size * MB) for size in (29, 0.002, 3.5, 62, 0.0003, 12, 0.4, 45, 0.01, 8, 1.2, 24, 0.05, 4.8, 0.007)]


@dataclasses.dataclass(frozen=True)
class Row:
    sizes: list[int]
    limits: Limits
    nodes: int
    at_once: int  # blobs that each client requests at a time
    alternative: str  # aria2, direct, or ranges: as many as the origin serves best
    goal: float


ROWS = {
    "large": Row([768 * MIB], Limits(15 * MB), 1, 1, "aria2", 1.2),
    "shared": Row([256 * MIB], Limits(5 * MB), 3, 1, "aria2", 1.2),
    "shared-slow": Row([128 * MIB], Limits(1.5 * MB), 3, 1, "aria2", 1.2),
    "small-8": Row([20_000] * 400, Limits(), 3, 8, "direct", 1.3),
    "small-32": Row([20_000] * 400, Limits(), 3, 32, "direct", 2),
    "medium": Row([3 * MIB] * 60, Limits(8 * MB), 3, 16, "direct", 1.3),
    "image": Row(IMAGE, Limits(25 * MB), 3, 3, "direct", 0.7),
    "slow-layers": Row([24 * MIB] * 3, Limits(3 * MB), 3, 3, "direct", 0.7),
    "refusing": Row([256 * MIB], Limits(8 * MB, refuses_above=8), 3, 1, "ranges", 1.5),
    "pausing": Row([256 * MIB], Limits(8 * MB, refuses_above=8, retry_after=1), 3, 1, "ranges", 1.5),
    "collapsing": Row([256 * MIB], Limits(4 * MB, collapses_above=16), 3, 1, "ranges", 1.5),
}


class RowBench:
    def __init__(self, scratch: Scratch, row: Row, config: dict[str, Any], as_objects: bool) -> None:
        self._row, self._config, self.as_objects = row, config, as_objects
        self._blobs = scratch.dir("blobs")
        self._names = [make_blob(self._blobs, size) for size in row.sizes]
        authority = Authority(scratch)
        self._ca_file, self._certificate = authority.certificate, authority.issue("origin", "127.0.0.1")

    def _origin(self, scratch: Scratch, tls: bool) -> Origin:
        origin = Origin(self._blobs, self._row.limits, self._certificate if tls else None)
        scratch.defer(origin.stop)
        return origin

    def alternative(self, tls: bool) -> float:
        row, name = self._row, self._names[0]
        with Scratch() as scratch:
            endpoint, out = self._origin(scratch, tls).endpoint, scratch.dir("out")
            if row.alternative == "aria2":
                command = clients.aria2(endpoint, name, out, self._ca_file)
            elif row.alternative == "direct":
                command = clients.curl(endpoint, self._names, row.at_once, out)
            else:
                best = row.limits.refuses_above or row.limits.collapses_above or 1
                command = clients.curl_ranges(endpoint, name, row.sizes[0], best, out)
            return clients.run_together([command], self._ca_file)

    def waggle(self, tls: bool) -> dict[str, float]:
        row = self._row
        with Scratch(keep_logs_in="build/bench-logs") as scratch:
            origin = self._origin(scratch, tls)
            bucket = {"objects": {"buckets": {"store": {"endpoint": origin.endpoint}}}} if self.as_objects else {}
            nodes = start_nodes(scratch, origin, row.nodes, self._ca_file, {**bucket, **self._config})
            bases = [f"http://{node.address}:30006/store" if self.as_objects else node.mirror for node in nodes]
            outs = [scratch.dir("out", node.name) for node in nodes]
            idle_cpu = sum(map(cpu_seconds, nodes))
            seconds = clients.run_together([clients.curl(base, self._names, row.at_once, out)
                                            for base, out in zip(bases, outs, strict=True)])
            cpu = sum(map(cpu_seconds, nodes)) - idle_cpu
            for out in outs:
                clients.check_files(out, self._names)
            counts = origin.counts
            return {"seconds": seconds, "origin_x": counts.body_bytes / sum(row.sizes), "requests": counts.requests,
                    "refused": counts.refused, "most_at_once": counts.most_at_once, "cpu_s": cpu,
                    "peak_mib": max(map(peak_mib, nodes))}


def run_row(name: str, bench: RowBench, tls: bool, runs: int) -> None:
    row = ROWS[name]
    others, own = zip(*((bench.alternative(tls), bench.waggle(tls)) for _ in range(runs)), strict=True)
    other = statistics.median(others)
    medians = {key: round(statistics.median(run[key] for run in own), 3) for key in own[0]}
    ratios = sorted(round(run["seconds"] / other, 2) for run in own)
    value = statistics.median(ratios)
    params = {"nodes": row.nodes, "tls": tls, "runs": runs, **({"objects": True} if bench.as_objects else {})}
    report(f"cloud/{name}", params, value=value, unit=f"of {row.alternative}",
           spread=[ratios[0], ratios[-1]], goal=row.goal, met=value <= row.goal and medians["origin_x"] <= ORIGIN_BYTES_GOAL,
           runs_within_goal=sum(ratio <= row.goal for ratio in ratios), alternative_s=round(other, 3), **medians)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"of {', '.join(ROWS)}; default: all")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--tls", choices=("on", "off", "both"), default="both", help="to the origin")
    parser.add_argument("--objects", action="store_true", help="read the blobs as objects of a backed bucket")
    parser.add_argument("--config", type=json.loads, default={}, help="further settings of waggled, as JSON")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no row is called {', '.join(unknown)}")
    for name in options.rows or ROWS:
        with Scratch() as scratch:
            bench = RowBench(scratch, ROWS[name], options.config, options.objects)
            for tls in {"on": [True], "off": [False], "both": [False, True]}[options.tls]:
                run_row(name, bench, tls, options.runs)


if __name__ == "__main__":
    main()
