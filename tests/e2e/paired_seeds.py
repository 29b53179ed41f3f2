#!/usr/bin/env python3
"""Runs seeds of the paired test with real clients. Prints one line for each, and the trace of each that shows a fault.

WAGGLE_BUILD names the directory of the programs. The outcomes in capitals are faults:

  ok, direct-fails, both-fail
  refused  only the nodes met a refusal that lasted for seconds, and the client failed
  FAILED   the client succeeded directly, but not through waggle
  WRONG    it exited with 0 and wrong bytes, but only through waggle
  WASTED   after a cancellation, the nodes fetched over half of what nobody wanted any more
  REPEAT   a download failed after the origin had become healthy again
  BROKEN   a daemon or the harness broke"""

import argparse
import collections
import os
import pathlib
import sys

from harness.nodes.cluster import ROOT
from harness.paired.client_runner import run_seeds
from harness.paired.troubles import draw
from harness.runner.process import Scratch, end_in_order


def seed_range(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seeds", nargs="+", type=seed_range, help="such as 7 or 201-300")
    parser.add_argument("--jobs", type=int, default=4, help="seeds at once (default: %(default)s)")
    parser.add_argument("--list", action="store_true", help="only print the scenarios")
    parser.add_argument("--debug", action="store_true", help="the daemons log at the level debug")
    parser.add_argument("--traces", metavar="DIR", type=pathlib.Path, help="write all traces there, and print none")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    seeds = [seed for span in options.seeds for seed in span]
    if options.list:
        print(*(f"seed {seed}: {draw(seed)}" for seed in seeds), sep="\n")
        return 0
    end_in_order()
    os.environ.setdefault("WAGGLE_BUILD", os.path.join(ROOT, "build-quick"))
    outcomes = collections.defaultdict(list)
    with Scratch() as scratch:
        for result in run_seeds(scratch, seeds, options.jobs, "debug" if options.debug else "info"):
            outcomes[result.outcome].append(result.seed)
            print(result, flush=True)
            if options.traces:
                options.traces.mkdir(parents=True, exist_ok=True)
                (options.traces / f"seed-{result.seed}.log").write_text(result.trace)
            elif result.is_fault:
                print(*("    " + line for line in result.trace.splitlines()), sep="\n", flush=True)
    for outcome, found in sorted(outcomes.items()):
        print(f"{outcome}: {len(found)}", *(["-", *sorted(found)] if outcome.isupper() else []))
    return int(any(outcome.isupper() for outcome in outcomes))


if __name__ == "__main__":
    sys.exit(main())
