#!/usr/bin/env python3
"""Runs the end-to-end cases: `run.py [name] [options]`; one PASS, FAIL or SKIP line each, then skips and retries."""

import argparse
import importlib
import json
import os
import pathlib
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

from harness.nodes.cluster import ROOT  # noqa: E402
from harness.runner.case_lists import listed_names  # noqa: E402
from harness.runner.cases import CASES  # noqa: E402
from harness.runner.process import end_in_order  # noqa: E402
from harness.runner.runner import run_cases  # noqa: E402


def load_cases():
    for path in sorted(pathlib.Path(HERE, "cases").rglob("[a-z]*.py"), key=lambda path: path.name):
        importlib.import_module(".".join(path.relative_to(HERE).with_suffix("").parts))
    return CASES


CASE_SECONDS_MAX = 240


def default_jobs():
    """Cases mostly wait, but full sizes and sanitized programs need the whole machine."""
    return 1 if {"WAGGLE_SOAK", "WAGGLE_SANITIZED"} & set(os.environ) else min(3 * len(os.sched_getaffinity(0)), 12)


def choose(cases, options):
    names = {name for name, _ in cases}
    wanted = listed_names(options.only, names) if options.only else names
    unwanted = listed_names(options.without, names) if options.without else ()
    return [(name, function) for name, function in cases if options.name in name and name in wanted and name not in unwanted]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("name", nargs="?", default="", help="only cases whose name contains this")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--only", metavar="FILE", help="only the cases that this file lists, such as quick-cases.txt")
    parser.add_argument("--without", metavar="FILE", help="leave out the cases that this file lists")
    parser.add_argument("--no-skips", action="store_true", help="a case that would be skipped fails")
    parser.add_argument("--json", help="write the results and the retries there")
    parser.add_argument("--jobs", type=int, default=default_jobs(), help="cases at once (default: %(default)s)")
    parser.add_argument("--repeat", type=int, default=1, help="run each case so many times")
    options = parser.parse_args()
    if options.jobs < 1 or options.repeat < 1:
        parser.error("--jobs and --repeat must be at least 1")
    end_in_order()
    os.environ.setdefault("WAGGLE_BUILD", os.path.join(ROOT, "build-quick"))

    cases = load_cases()
    try:
        chosen = choose(cases, options)
    except (OSError, ValueError) as error:
        parser.error(str(error))
    if options.list:
        print("\n".join(name for name, _ in chosen))
        return 0
    if not chosen and not options.json:  # with --json, other kinds of tests may match
        parser.error(f"no case matches {options.name!r}; see --list")
    results, retries = [], []
    for result in run_cases(chosen * options.repeat, options.jobs, CASE_SECONDS_MAX):
        if options.no_skips and result.status == "skipped":
            result.status = "failed"
        if result.status == "repeated":
            retries.append(result.name)
        else:
            results.append({"name": result.name, "status": result.status, "seconds": result.seconds, "reason": result.reason,
                            "retries": result.retries})
        word = {"passed": "PASS", "skipped": "SKIP", "failed": "FAIL", "repeated": "RETRY"}[result.status]
        reason = f"  {result.reason}\n" if result.reason else ""
        progress = f"{len(results)}/{len(chosen) * options.repeat}"
        print(f"{word} {result.name} ({result.seconds:.1f} s) [{progress}]\n{result.output}{reason}", end="", flush=True)
    if options.json:
        with open(options.json, "w") as file:
            json.dump(results, file)
    else:
        print(f"skipped: {sum(result['status'] == 'skipped' for result in results)}")
        print(f"retries: {len(retries)}", *retries, sep="\n  ")
    return 1 if any(result["status"] == "failed" for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
