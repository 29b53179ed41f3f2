"""Seeded histories of all verbs, against a model of the guides. tests/unit/control/sources/publications has the simulated ones."""

from harness.promises.history import History
from harness.promises.world import World
from harness.runner.cases import case, long_case

CI_SEEDS, SOAK_SEEDS, STEP_COUNT = 4, 50, 24

for seed in range(1, SOAK_SEEDS + 1):
    @(case if seed <= CI_SEEDS else long_case)(
        f"private stays private, the last copy stays, and a name never goes back: seed {seed}")
    def _(context, seed=seed):
        History(World(context), seed).play(STEP_COUNT)
