"""Seeded histories of real nodes in front of MinIO. WAGGLE_HISTORY_SEEDS selects a seed, or a range such as 5-20."""

import json
import os

from harness.history.scenario import Scenario, revalidate_of
from harness.history.verdict import fault_report, problem_report, problems
from harness.runner.cases import case, expect
from harness.servers.objects import IS_SOAK

SEEDS = [int(seed) for seed in os.environ.get("WAGGLE_HISTORY_SEEDS", "1-100" if IS_SOAK else "1-4").split("-")]


def add_case(seed):
    @case(f"seed {seed}, revalidate {revalidate_of(seed)}: every read sees the acknowledged writes, under faults")
    def _(context):
        scenario = Scenario(context, seed)
        history = scenario.recorder.history
        try:
            scenario.run()
            found = problems(scenario)
            expect(not found, problem_report(found, history))
            expect(any(operation.get("is_hit") for operation in history), "no read came from the cache")
        except Exception:
            print(fault_report(scenario))
            with open(os.path.join(context.scratch.dir("logs"), "history.json"), "w") as file:
                json.dump(history, file)
            raise


for number in range(SEEDS[0], SEEDS[-1] + 1):
    add_case(number)
