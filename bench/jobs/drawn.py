"""Rows that the simulator's generator draws from a seed, with its bounds."""

import json
import math
import os
import subprocess
import sys
from typing import Any

from job import Figures
from lab import ROOT, report
from patterns import MIB, whole
from rows import Row

SOURCES = ("registry", "hub", "s3")
MIB_DEFAULT, MBIT_DEFAULT = 48, 40  # ten seconds, and sixteen such links leave two processors half idle
NEAR_RATIO, NEAR_SHARE_MIN, RATIO_MAX = 1.35, 0.8, 2.5


def _plan(seed: int, mib: int, mbit: int) -> Any:
    generator = os.environ.get("WAGGLE_SIM_JOBS", f"{ROOT}/build/tests/sim/sim_jobs")
    words = [generator, str(seed), "--json", "--wide", "--nodes-max=16", f"--mib={mib}", f"--mbit={mbit}"]
    return json.loads(subprocess.run(words, check=True, capture_output=True).stdout)


def drawn_row(seed: int, mib: int | None, mbit: int | None) -> tuple[Row, int]:
    """Returns the row and the rate of the origin's link. The generator's stalls of 200 ms are left to real TCP."""
    plan = _plan(seed, mib or MIB_DEFAULT, mbit or MBIT_DEFAULT)
    print(plan["text"], file=sys.stderr)
    holders, readers = ([node for node in plan["nodes"] if bool(node["ranges"]) == reads] for reads in (False, True))
    spans = [[range(*ends) for ends in node["ranges"]] for node in readers]
    has_layers = plan["has_files"] and not plan["has_segments"]
    row = Row("s3" if plan["has_segments"] else SOURCES[seed % len(SOURCES)], goals={"slowest": RATIO_MAX},
              mib=math.ceil(plan["bytes"] / MIB), sizes=tuple(map(len, spans[0])) if has_layers else (plan["bytes"],),
              pattern=whole if has_layers else lambda _size, rank, _ranks: spans[rank], at_once=plan["at_once"],
              nodes=len(plan["nodes"]), holders=len(holders), idle=plan["idle"], mbit=round(plan["mbit"]),
              holder_rates=tuple(node["share"] for node in holders), rates=tuple(node["share"] for node in readers),
              starts=tuple(node["start"] for node in readers), bounds=tuple(node["bound"] for node in readers),
              zones=plan["zones"], node_zones=tuple(node["zone"] for node in holders + readers), uplink=plan["uplink"])
    return row, round(plan["origin_mbit"])


def summarise_seeds(params: dict[str, Any], results: list[Figures]) -> None:
    """Prints how many healthy nodes of all seeds were near their bound."""
    ratios = sorted(ratio for figures in results for ratio in figures["healthy_ratios"])
    if not ratios:
        return
    share = round(sum(ratio <= NEAR_RATIO for ratio in ratios) / len(ratios), 3)
    report("jobs/seeds", params, value=share, unit=f"of the healthy nodes within {NEAR_RATIO} times their bound",
           healthy_nodes=len(ratios), median=ratios[len(ratios) // 2], worst=ratios[-1], goal=NEAR_SHARE_MIN,
           met=share >= NEAR_SHARE_MIN and ratios[-1] <= RATIO_MAX)
    print(f"seeds [{params.get('build') or 'this build'}]: {share:.0%} of {len(ratios)} healthy nodes within {NEAR_RATIO}, "
          f"the worst {ratios[-1]}", file=sys.stderr)
