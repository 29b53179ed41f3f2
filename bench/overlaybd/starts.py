"""The start of a streamed container through waggle, against overlaybd with its own cache. Needs root.

cold              one cold node, over a direct start
five              five cold nodes at once, over five direct starts; the slowest counts
new               a cold member, --delay seconds after another one's start has ended, over a direct start
second            the origin's bytes for a second start; the origin is idle before and after the count
start-warm-same   a cold start beside `waggle warm` of another image on the same node, over a direct start alone
start-warm-other  the same, with the warm on another node
pull-warm-same    a whole pull beside that warm on the same node, over the pull through waggle alone
pull-warm-other   the same, with the warm on another node

Each row is a line of JSON on stdout, with the figures of its median run. Every run's figures go to stderr."""

import argparse
import contextlib
import json
import os
import shutil
import sys
import time
from collections.abc import Iterator

sys.path.extend(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", path)
                for path in ("../tests/e2e", "peers/swarm", "."))

from harness.runner.process import Scratch, end_in_order
from peers.swarm.swarm import attempt, publish, rounded, stamp
from place import QUEUE_MS, URL_STYLES
from start_lab import MIB, Content, Figures, StartLab

GOALS = {"cold": 1.15, "five": 0.6, "new": 0.25, "second": 0}
ROWS = (*GOALS, "start-warm-same", "start-warm-other", "pull-warm-same", "pull-warm-other")
PARAMS = ("layer_mib", "layers", "quota_mib", "origin_mbit", "origin_ms", "node_mbit", "queue_ms", "delay")


class Bench:
    """Measures each row in a new lab. Rows share their baselines, and `second` continues the run of `cold`."""

    def __init__(self, content: Content, options: argparse.Namespace) -> None:
        self._content, self._options = content, options
        self._baselines: dict[tuple[object, ...], Figures] = {}
        self._second_starts: dict[tuple[str, int], Figures] = {}

    def measure(self, row: str, url_style: str, seed: int) -> Figures:
        if row == "second":
            if (url_style, seed) not in self._second_starts:
                self._through_waggle("cold", url_style, seed)
            return self._second_starts[url_style, seed]
        base = self._baseline(row, url_style, seed)
        figures = self._through_waggle(row, url_style, seed)
        return {"value": figures["seconds"] / base["seconds"], **figures,
                **{f"base_{name}": base[name] for name in ("seconds", "wire_mib", "requests")}}

    @contextlib.contextmanager
    def _lab(self, name: str, url_style: str, node_count: int) -> Iterator[StartLab]:
        with Scratch("waggle-start-") as scratch:
            lab = StartLab(scratch, self._content, self._options, url_style, node_count)
            try:
                yield lab
            finally:
                if self._options.logs:
                    kept = os.path.join(self._options.logs, f"{name}-{url_style}")
                    shutil.copytree(scratch.dir("logs"), kept, dirs_exist_ok=True)
                    shutil.copy(os.path.join(scratch.dir("nginx"), "access.log"), kept)
                for node in lab.nodes:
                    if not node.process.running():
                        raise AssertionError(f"{node.name} ended with {node.process.exit_code()}:\n{node.process.tail()}")

    def _baseline(self, row: str, url_style: str, seed: int) -> Figures:
        is_pull, node_count = row.startswith("pull"), 5 if row == "five" else 1
        key = ("pull", url_style, seed) if is_pull else ("direct", node_count, seed)
        if key not in self._baselines:
            with self._lab(f"{row}-base", url_style, node_count) as lab:
                if is_pull:
                    lab.start_daemons()
                self._baselines[key] = lab.pull() if is_pull else lab.start_containers(list(range(node_count)), seed)
        return self._baselines[key]

    def _through_waggle(self, row: str, url_style: str, seed: int) -> Figures:
        node_count = {"five": 5, "new": 2, "start-warm-other": 2, "pull-warm-other": 2}.get(row, 1)
        with self._lab(row, url_style, node_count) as lab:
            lab.start_daemons()
            if "warm" in row:
                warm = lab.begin_warm(node_count - 1)
                figures = lab.pull() if row.startswith("pull") else lab.start_containers([0], seed)
                if warm.exit_code():
                    raise AssertionError(f"the warm failed: {warm.tail()}")
                return figures | {"warm_outlasted": warm.running()}
            if row == "new":
                first = lab.start_containers([0], seed)
                time.sleep(self._options.delay)
                return lab.start_containers([1], seed) | {"first_seconds": first["seconds"]}
            figures = lab.start_containers(list(range(node_count)), seed)
            if row == "cold" and "second" in self._options.rows:
                self._second_starts[url_style, seed] = second_start(lab, seed, figures["seconds"])
            return figures


def second_start(lab: StartLab, seed: int, first_seconds: float) -> Figures:
    """Responses of one byte are checks of a signature, and are counted apart from the value."""
    complete_seconds = lab.wait_quiet()
    before = lab.responses()
    figures = lab.start_containers([0], seed)
    lab.wait_quiet()
    sizes = lab.responses()[len(before):]
    completion = {} if complete_seconds is None else {"complete_seconds": first_seconds + complete_seconds}
    return {"value": sum(size for size in sizes if size > 1), **figures, "requests": len(sizes),
            "one_byte_requests": sizes.count(1), "content_requests": sum(size > 1 for size in sizes),
            "mib_before": sum(before) / MIB, "complete": bool(completion), **completion}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", default=",".join(GOALS), help="comma-separated, or all; default: %(default)s")
    parser.add_argument("--url", choices=URL_STYLES, help="ecr: the storage URL has no digest; default: both")
    for name, default, meaning in (
            ("runs", 1, "each with other reads"), ("layer-mib", 256, "of each layer"), ("layers", 1, "that share the reads"),
            ("quota-mib", 4096, "of each node's cache"), ("origin-mbit", 100, "in total"), ("node-mbit", 1000, "of each node"),
            ("origin-ms", 30, "before each response"), ("queue-ms", QUEUE_MS, "that a link buffers"),
            ("delay", 0.0, "seconds before the new node's start"), ("quiet", 2.0, "seconds after which the origin is idle"),
            ("pull-mib", 60, "of the pulled blob"), ("warm-mib", 512, "of the warmed blob"),
            ("warm-lead", 2.0, "seconds for which the warm runs alone")):
        parser.add_argument(f"--{name}", type=type(default), default=default, help=f"{meaning}; default: {default}")
    parser.add_argument("--build", metavar="DIR", help="holds waggled and waggle; default: WAGGLE_BUILD, or build")
    parser.add_argument("--waggle-config", type=json.loads, default={}, metavar="JSON", help="laid over each node's")
    parser.add_argument("--logs", metavar="DIR", help="keeps the daemons' logs and the origin's access log of each row")
    parser.add_argument("--out", metavar="FILE", help="also appends the rows to this file")
    options = parser.parse_args()
    selected = ROWS if options.rows == "all" else options.rows.split(",")
    if not set(selected) <= set(ROWS):
        parser.error(f"--rows: choose from {', '.join(ROWS)}")
    if min(options.runs, options.layers, options.layer_mib, options.origin_mbit, options.quiet) <= 0:
        parser.error("--runs, --layers, --layer-mib, --origin-mbit and --quiet must be positive")
    options.rows = [row for row in ROWS if row in selected]
    return options


def report(row: str, url_style: str, runs: list[Figures], options: argparse.Namespace) -> None:
    median = sorted(runs, key=lambda run: run["value"])[len(runs) // 2]
    params = {"row": row, "url": url_style, "runs": len(runs), **{name: getattr(options, name) for name in PARAMS}}
    goal = {"goal": GOALS[row], "met": median["value"] <= GOALS[row]} if row in GOALS else {}
    line = {"name": "overlaybd/start", "params": params, "unit": "B" if row == "second" else "x", **median, **goal, **stamp()}
    publish(json.dumps(rounded(line)), options.out)


def main() -> int:
    options = parse_options()
    os.environ["TMPDIR"] = "/dev/shm"
    if options.build:
        os.environ["WAGGLE_BUILD"] = os.path.abspath(options.build)
    end_in_order()
    failures: list[str] = []
    with Scratch("waggle-layers-") as scratch:
        bench = Bench(Content(scratch, options), options)
        for url_style in [options.url] if options.url else URL_STYLES:
            for row in options.rows:
                runs: list[Figures] = []
                for seed in range(options.runs):
                    attempt(f"{row} {url_style} {seed + 1}/{options.runs}", runs, failures, bench.measure, row, url_style, seed)
                if runs:
                    report(row, url_style, runs, options)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
