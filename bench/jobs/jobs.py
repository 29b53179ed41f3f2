"""Jobs on shaped links: through waggle, directly, and as a plain TCP chain. Needs root.

Each row prints a JSON line for each build, and its main figures on stderr. bench/README.md defines the figures."""

import argparse
import concurrent.futures
import fnmatch
import functools
import json
import math
import os
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from lab import Scratch, programs_of, warm_memory  # puts the harness on the path

# isort: split
from calibration import calibrated_mbit
from drawn import drawn_row, summarise_seeds
from job import Figures, Job
from patterns import MIB
from publications import publish_tree, publish_versions
from rack import Rack
from rows import BESIDE_PREFETCH, BOUND_SECONDS, PUBLISH_TREE, PUBLISH_VERSIONS, ROWS, WHOLE, Row
from summary import compared_as, medians_of, summarise

from harness.nodes.cluster import merged

ROW_OPTIONS = ("nodes", "holders", "mib", "mbit", "rates", "zones", "uplink", "start_gap", "at_once", "hurries_slow")


def in_new_cluster(rack: Rack, measure: Callable[[list[Any]], Figures]) -> Figures:
    with rack.daemons() as nodes:
        return measure(nodes)


def versus(rack: Rack, job: Job, other_job: Job) -> Figures:
    own, other = in_new_cluster(rack, job.through), in_new_cluster(rack, other_job.through)
    return {**own, **compared_as("versus", other), "time_ratio": own["seconds"] / other["seconds"],
            "cpu_ratio": own["cpu_seconds"] / other["cpu_seconds"]}


def beside_prefetch(rack: Rack, model: Job, image: Job) -> Figures:
    """One node pulls an image from two holders on idle links, and another one while all warm a model."""
    warm_alone = in_new_cluster(rack, model.through)["seconds"]
    with rack.daemons() as nodes, concurrent.futures.ThreadPoolExecutor() as pool:
        with image.readers.on(rack.hosts[:2]) as pull:
            pull()
        with image.readers.on(rack.hosts[2:3]) as pull:
            model.prepare(nodes)
            warming = pool.submit(model.through, nodes)
            time.sleep(model.bound / 4)
            [beside] = pull()
            figures = warming.result()
        with image.readers.on(rack.hosts[3:4]) as pull:
            [alone] = pull()
    return {**figures, "seconds": beside, "time": beside / alone,
            "prefetch_loss": (figures["seconds"] - warm_alone) / image.bound}


def plan(name: str, row: Row, rack: Rack, options: argparse.Namespace) -> tuple[Callable[[], Figures], Job | None]:
    """Returns a function that makes one run, and the job to measure without waggle."""
    if name == PUBLISH_TREE:
        return lambda: in_new_cluster(rack, lambda nodes: publish_tree(rack, nodes, options.tree)), None
    if name in PUBLISH_VERSIONS:
        sizes = [row.mib * MIB // row.files // 2 * 2] * row.files
        return lambda: in_new_cluster(rack, lambda nodes: publish_versions(rack, nodes, sizes)), None
    if name == BESIDE_PREFETCH:
        model = Job(rack, replace(ROWS[options.prefetch], mib=row.mib))
        return functools.partial(beside_prefetch, rack, model, Job(rack, replace(row, mib=options.image_mib))), None
    job = Job(rack, row)
    if row.versus:
        other = Job(rack, replace(row, source=row.versus.source, client=row.versus.client), job.files)
        return functools.partial(versus, rack, job, other), job
    return functools.partial(in_new_cluster, rack, job.through), job


def configured(name: str, options: argparse.Namespace) -> Row:
    """Returns the row with the options applied, and with its rate and size chosen."""
    row = replace(ROWS[name], **{key: value for key in ROW_OPTIONS if (value := getattr(options, key)) is not None})
    if name == PUBLISH_TREE:
        row = replace(row, nodes=ROWS[name].nodes)
    if row.nodes <= row.holders:
        raise RuntimeError(f"--nodes must exceed the number of holders, {row.holders}")
    mbit = row.mbit or calibrated_mbit(row.nodes, row.source, row.client)
    cap = {"transfer": {"max_upload" if row.is_upload else "max_download": row.cap}} if row.cap else {}
    return replace(row, mbit=mbit, mib=row.mib or math.ceil(BOUND_SECONDS * mbit * 1e6 / 8 / MIB),
                   config=merged(merged(row.config, cap), options.config))


def run_row(name: str, row: Row, origin_mbit: int, options: argparse.Namespace) -> list[Figures]:
    """Returns the figures of each build."""
    runs: list[list[Figures]] = [[] for _ in options.build]
    references: Figures = {}
    with warm_memory((2 * row.nodes + 4) * row.mib * MIB), Scratch(keep_logs_in="build/bench-logs") as scratch:
        publishers = int(name in PUBLISH_VERSIONS)
        rack = Rack(scratch, replace(row, nodes=row.nodes + publishers), options.queue_ms, origin_mbit,
                    options.keep and f"{options.keep}/{name}")
        run_once, job = plan(name, row, rack, options)
        for _ in range(options.runs):
            for build, results in zip(options.build, runs, strict=True):
                with programs_of(build):
                    results.append(run_once())
                if results is not runs[0]:
                    results[-1]["of_first_build"] = results[-1]["time"] / runs[0][-1]["time"]
        if job and not options.no_direct:
            for prefix, measure in (("direct", job.direct), ("chain", job.chain)):
                references |= compared_as(prefix, medians_of([measure() for _ in range(options.direct_runs)]))
    figures = []
    for build, results in zip(options.build, runs, strict=True):
        given = {**vars(options), "nodes": row.nodes, "mbit": row.mbit, "mib": row.mib, "origin_mbit": origin_mbit,
                 "build": build}
        params = {key: value for key, value in given.items() if value and key not in ("rows", "seeds", "keep")}
        figures.append(summarise(name, row, params, results, references))
    return figures


def run_seed(seed: int, options: argparse.Namespace) -> list[Figures]:
    row, origin_mbit = drawn_row(seed, options.mib, options.mbit)
    return run_row(f"seed-{seed}", replace(row, config=options.config, hurries_slow=bool(options.hurries_slow)), origin_mbit,
                   options)


def seeds(text: str) -> range:
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def rates(text: str) -> list[int]:
    values = [int(word) for word in text.split(",")]
    if min(values) < 0:
        raise argparse.ArgumentTypeError("a rate cannot be negative")
    return values


def shares(text: str) -> tuple[float, ...]:
    values = tuple(float(word) for word in text.split(","))
    if min(values) <= 0:
        raise argparse.ArgumentTypeError("a share must be positive")
    return values


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"a name, or a pattern as 'cap-*'; default: {', '.join(WHOLE)}")
    parser.add_argument("--seeds", type=seeds, default=range(0), metavar="FIRST[-LAST]",
                        help="also run the jobs that `sim_jobs --wide --nodes-max=16` draws, with 48 MiB at 40 Mb/s")
    parser.add_argument("--list", action="store_true", help="print the rows with their goals")
    parser.add_argument("--origin-mbit", type=rates, default=[0], metavar="MBIT,...",
                        help="of the origin's link; each row runs at each rate. Default: 0, which is unlimited")
    parser.add_argument("--queue-ms", type=int, default=100)
    parser.add_argument("--image-mib", type=int, default=24, help=f"for {BESIDE_PREFETCH}")
    parser.add_argument("--prefetch", choices=("model-warm", "model-held", "s3-warm"), default="model-warm",
                        help=f"for {BESIDE_PREFETCH}")
    parser.add_argument("--tree", default=".deps/s3", metavar="DIR", help=f"for {PUBLISH_TREE}")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--direct-runs", type=int, default=1, help="of the direct download and the chain")
    parser.add_argument("--no-direct", action="store_true", help="leave the direct download and the chain out")
    parser.add_argument("--build", action="append", metavar="DIR", help="the programs of another build; several take turns")
    parser.add_argument("--config", type=json.loads, default={}, help="further settings of waggled, as JSON")
    parser.add_argument("--keep", metavar="DIR", help="save each cluster's logs and final metrics in DIR/ROW/NUMBER-BUILD")
    group = parser.add_argument_group("options that replace a row's own values")
    group.add_argument("--nodes", type=int, help="holders included")
    group.add_argument("--holders", type=int, help="nodes that have the content beforehand")
    group.add_argument("--mib", type=int, help="of all files together")
    group.add_argument("--mbit", type=int, help="of each node's link, each way. 0, the default of most rows, chooses a rate "
                                                "that leaves the processors a third idle")
    group.add_argument("--rates", type=shares, metavar="SHARE,...", help="of the first readers' links, as multiples of --mbit")
    group.add_argument("--zones", type=int, help="leaf switches")
    group.add_argument("--uplink", type=float, metavar="SHARE", help="of each leaf, as a multiple of --mbit; 0 is unlimited")
    group.add_argument("--start-gap", type=float, metavar="SECONDS", help="from one reader's start to the next one's")
    group.add_argument("--at-once", type=int, help="requests of each curl")
    group.add_argument("--hurry-slow", dest="hurries_slow", action="store_true", default=None,
                       help="give slow links the full rate once the healthy readers are done, which shortens a run")
    options = parser.parse_args()
    if unknown := [pattern for pattern in options.rows if not fnmatch.filter(ROWS, pattern)]:
        parser.error(f"no row is called {', '.join(unknown)}; see --list")
    if os.geteuid() != 0 and not options.list:
        parser.error("network namespaces need root")
    options.rows = [name for pattern in options.rows for name in fnmatch.filter(ROWS, pattern)]
    options.build = options.build or [None]
    return options


def main() -> None:
    options, has_failed = parse_options(), False
    if options.list:
        for name in options.rows or ROWS:
            print(f"{name:30}", ", ".join(f"{key} <= {limit}" for key, limit in ROWS[name].goals.items() if limit))
        return

    def attempt(name: str, run: Callable[[], list[Figures]]) -> list[Figures]:
        nonlocal has_failed
        try:
            return run()
        except (RuntimeError, AssertionError) as error:
            print(f"{name} failed: {error}", file=sys.stderr)
            has_failed = True
            return []

    def run_named(name: str, origin_mbit: int) -> list[Figures]:
        return run_row(name, configured(name, options), origin_mbit, options)

    with programs_of(options.build[0]):
        for name in options.rows or ([] if options.seeds else WHOLE):
            for origin_mbit in options.origin_mbit:
                attempt(name, functools.partial(run_named, name, origin_mbit))
        drawn = [attempt(f"seed {seed}", functools.partial(run_seed, seed, options)) for seed in options.seeds]
    for number, build in enumerate(options.build):
        summarise_seeds({"seeds": len(options.seeds), "build": build}, [figures[number] for figures in drawn if figures])
    sys.exit(has_failed)


if __name__ == "__main__":
    main()
