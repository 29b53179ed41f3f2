"""Whatever a client can read directly, it can read through waggle, with the same bytes. See harness/paired.

To look into a seed: `python3 bench/paired/paired_bench.py --restarts --trace --seeds N`."""

from harness.paired.generator import START_SEEDS
from harness.paired.runner import run_seeds
from harness.runner.cases import case, expect, long_case

QUICK_SEEDS = (1, 9, 11, 23, 27, 33, 34, 52)  # short direct runs that cover every protocol and cluster state
QUICK_START_SEEDS = (1003, 1017, 1019, 1022)  # both URL styles; a restart, slow holders and a layer above the quota
SOAK_SEEDS = (*range(1, 301), *START_SEEDS[:24])
JOBS = 4
SEEDS_PER_CASE = 3 * JOBS  # three rounds of seeds that hang still end within the limit of a case
PATIENCE_SECONDS = 50


def check(context, seeds):
    results = list(run_seeds(context.scratch, seeds, JOBS, restarts=True, patience=PATIENCE_SECONDS))
    faults = [str(result) for result in results if result.is_fault]
    expect(not faults, "\n  ".join([f"{len(faults)} of {len(results)} seeds:", *faults]))
    expect(any(result.outcome == "ok" for result in results), "no direct run succeeded, so nothing was compared")


@case("what succeeds directly succeeds through waggle with the same bytes")
def _(context):
    check(context, QUICK_SEEDS)


@case("a container that starts directly starts through waggle, with and without a digest in the URL")
def _(context):
    check(context, QUICK_START_SEEDS)


for start in range(0, len(SOAK_SEEDS), SEEDS_PER_CASE):
    group = SOAK_SEEDS[start:start + SEEDS_PER_CASE]

    @long_case(f"seeds {group[0]} to {group[-1]} succeed through waggle if they succeed directly")
    def _(context, seeds=group):
        check(context, seeds)
