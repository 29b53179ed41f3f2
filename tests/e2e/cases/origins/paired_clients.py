"""Whatever a real client gets from a troubled origin directly, it gets through waggle, and so does a repeat once the origin
is healthy. See harness/paired/troubles.py.

To run other seeds, or to look into one: `python3 tests/e2e/paired_seeds.py 201-300 --jobs 6`."""

from harness.paired.client_runner import run_seeds
from harness.runner.cases import case, expect, long_case

QUICK_SEEDS = (4, 7, 9, 10, 19, 62)
SOAK_SEEDS = range(1, 201)
JOBS = 5  # also the seeds of a long case, so that the slowest one ends within the limit of a case


def check(context, seeds):
    faults = [result for result in run_seeds(context.scratch, seeds, JOBS) if result.is_fault]
    expect(not faults, "\n  ".join([f"{len(faults)} of {len(seeds)} seeds:", *map(str, faults)]))


@case("real clients fare no worse through waggle when their origin is troubled")
def _(context):
    check(context, QUICK_SEEDS)


for start in range(0, len(SOAK_SEEDS), JOBS):
    group = SOAK_SEEDS[start:start + JOBS]

    @long_case(f"real clients fare no worse through waggle in seeds {group[0]} to {group[-1]}")
    def _(context, seeds=group):
        check(context, seeds)
