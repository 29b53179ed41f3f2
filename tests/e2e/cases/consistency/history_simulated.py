"""The simulator's histories, under the checker of the real ones. WAGGLE_SIMULATED_SEEDS selects a seed or a range."""

import json
import os
import subprocess

from harness.history.checker import violations
from harness.history.verdict import problem_report
from harness.nodes.cluster import program
from harness.runner.cases import case, expect

SEEDS = [int(seed) for seed in os.environ.get("WAGGLE_SIMULATED_SEEDS", "1-500").split("-")]
SEEDS_PER_CASE = 125


def problem_of(seed):
    """A report, or None."""
    command = [program(os.path.join("tests", "sim", "histories")), str(seed), str(seed)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    if done.returncode != 0:
        return done.stderr
    run = json.loads(done.stdout)
    if found := list(violations(run["history"])):
        return "\n  ".join([problem_report(found, run["history"]), *run["faults"]])
    return None if run["is_caching"] else "a node does not use its cache after the faults"


def add_case(seeds):
    @case(f"seeds {seeds[0]} to {seeds[-1]}: every read sees the acknowledged writes, and caching resumes")
    def _(context):
        problems = {seed: problem for seed in seeds if (problem := problem_of(seed))}
        expect(not problems, f"seeds {list(problems)} fail; the first: {next(iter(problems.values()), '')}")


for first in range(SEEDS[0], SEEDS[-1] + 1, SEEDS_PER_CASE):
    add_case(range(first, min(first + SEEDS_PER_CASE, SEEDS[-1] + 1)))
