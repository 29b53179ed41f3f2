"""Seeded histories of real nodes in front of MinIO. WAGGLE_HISTORY_SEEDS selects a seed, or a range such as 5-20."""

import os

from harness.history.pauses import PausedScenario
from harness.history.scenario import Scenario, revalidate_of
from harness.history.verdict import check
from harness.runner.cases import case
from harness.servers.objects import IS_SOAK

SEEDS = [int(seed) for seed in os.environ.get("WAGGLE_HISTORY_SEEDS", "1-100" if IS_SOAK else "1-4").split("-")]


def add_cases(seed):
    @case(f"seed {seed}, revalidate {revalidate_of(seed)}: every read sees the acknowledged writes, under faults")
    def _(context):
        check(context, Scenario(context, seed))

    if revalidate_of(seed) in ("5m", "never"):  # otherwise a pause outdates the cache anyway
        @case(f"seed {seed}, revalidate {revalidate_of(seed)}: every read sees the acknowledged writes, after pauses")
        def _(context):
            check(context, PausedScenario(context, seed, 3))


for number in range(SEEDS[0], SEEDS[-1] + 1):
    add_cases(number)
