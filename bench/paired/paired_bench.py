"""The time of a read through waggle against the same read directly, for seeded origins, clients and cluster states.

Seeds whose direct run fails are not timed. A seed that fails only through waggle misses both bounds; the exit code is then 1."""

import argparse
import collections
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cloud"))

# lab comes first: it puts the harness on the path.
from lab import Scratch, report
from harness.paired.runner import Result, run_seeds
from harness.runner.process import end_in_order

Bound = tuple[float, float]  # a factor of the direct time, and seconds in addition
USUAL: Bound = (1.5, 0.3)
OUTER: Bound = (3, 1)
WORST_COUNT = 5


def seed_list(text: str) -> list[int]:
    seeds: list[int] = []
    for part in text.split(","):
        first, _, last = part.partition("-")
        span = range(int(first), int(last or first) + 1)
        if not span:
            raise ValueError(part)
        seeds += span
    return seeds


def is_compared(result: Result) -> bool:
    return bool(result.is_fault or not result.direct.failure)


def share_of(bound: Bound, result: Result) -> float:
    return result.waggle.seconds / (bound[0] * result.direct.seconds + bound[1])


def misses(bound: Bound, result: Result) -> bool:
    return bool(result.is_fault or share_of(bound, result) > 1)


def mark(result: Result) -> str:
    if result.outcome != "ok" or not misses(USUAL, result):
        return ""
    return "VERY-SLOW " if misses(OUTER, result) else "SLOW "


def summarize(results: list[Result], params: dict[str, object]) -> None:
    faults = sorted(result.seed for result in results if result.is_fault)
    report("paired/faults", params, value=len(faults), unit="seeds", goal=0, met=not faults, missed=faults,
           outcomes=collections.Counter(result.outcome.lower() for result in results),
           fell_back=sorted(result.seed for result in results if result.waggle.fallbacks and not result.direct.failure))
    compared = [result for result in results if is_compared(result)]
    if not compared:
        return
    for bound, goal in ((USUAL, 95), (OUTER, 100)):
        missed = sorted(result.seed for result in compared if misses(bound, result))
        percent = 100 * (len(compared) - len(missed)) / len(compared)
        report("paired/within", {**params, "factor": bound[0], "plus_seconds": bound[1]}, value=round(percent, 1), unit="%",
               goal=goal, met=percent >= goal, compared=len(compared), missed=missed)
    compared.sort(key=lambda result: (result.is_fault, share_of(USUAL, result)), reverse=True)
    for rank, result in enumerate(compared[:WORST_COUNT], 1):
        direct, waggle = result.direct, result.waggle
        report("paired/worst", {**params, "rank": rank}, value=round(waggle.seconds, 2), unit="s",
               direct_seconds=round(direct.seconds, 2), seed=result.seed, scenario=result.scenario,
               outcome=result.outcome.lower(), requests=waggle.requests, direct_requests=direct.requests,
               origin_bytes=waggle.origin_bytes, direct_origin_bytes=direct.origin_bytes, fallbacks=waggle.fallbacks)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", default="1-100", help="A-B, or a list such as 3,7,20-25; default: %(default)s")
    parser.add_argument("--jobs", type=int, default=4, help="seeds that run at the same time; default: %(default)s")
    parser.add_argument("--restarts", action="store_true", help="restart the client's node in a quarter of the seeds")
    parser.add_argument("--patience", type=float, default=25, help="seconds until a run through waggle counts as failed")
    parser.add_argument("--verbose", action="store_true", help="one line per seed on standard error: direct -> through waggle")
    parser.add_argument("--trace", action="store_true", help="also the timed requests and the daemons' debug logs")
    options = parser.parse_args()
    try:
        seeds = seed_list(options.seeds)
    except ValueError:
        parser.error(f"--seeds: {options.seeds!r} is not A-B or a list such as 3,7,20-25")
    if options.jobs < 1 or options.patience <= 0:
        parser.error("--jobs and --patience must be positive")
    end_in_order()
    results: list[Result] = []
    with Scratch() as scratch:
        for result in run_seeds(scratch, seeds, options.jobs, options.restarts, options.patience,
                                "debug" if options.trace else "info"):
            results.append(result)
            if options.verbose or options.trace or result.is_fault:
                print(f"{mark(result)}{result}", file=sys.stderr)
            if options.trace:
                print(result.trace, file=sys.stderr)
    summarize(results, {"seeds": options.seeds, "restarts": options.restarts, "jobs": options.jobs,
                        "slow_dns": os.geteuid() == 0})
    return int(any(result.is_fault for result in results))


if __name__ == "__main__":
    sys.exit(main())
