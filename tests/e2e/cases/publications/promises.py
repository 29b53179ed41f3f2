"""Seeded histories of all verbs, against a model of the guides. The simulated ones are in promises_test.cpp."""

import os

from harness.promises.history import History
from harness.promises.world import World
from harness.runner.cases import case

SEED_COUNT = 50 if "WAGGLE_SOAK" in os.environ else 4
STEP_COUNT = 24

for seed in range(1, SEED_COUNT + 1):
    @case(f"private stays private, the last copy stays, and a name never goes back: seed {seed}")
    def _(context, seed=seed):
        History(World(context), seed).play(STEP_COUNT)
