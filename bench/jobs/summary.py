"""Turns the runs of a row into its result line."""

import statistics
import sys
from typing import Any

from job import Figures
from lab import report
from rows import BESIDE_PREFETCH, PUBLISH_TREE, Row

UNITS = {"time": "of the bound", "slowest": "of the bound", "received": "of the bytes read", "partial_mib": "MiB",
         "copies": "copies from the origin", "crossed": "copies between zones", "holder_share": "of the bytes read",
         "of_cap": "of the cap", "time_ratio": "of the other job's time", "cpu_ratio": "of the other job's CPU time"}
ROW_UNITS = {BESIDE_PREFETCH: "of the image's time alone", PUBLISH_TREE: "of tar's time"}
COMPARED = ("seconds", "time", "slowest", "copies", "received", "crossed", "cpu_idle_percent", "node_seconds")
SHOWN = ("time", "seconds", "copies", "received", "direct_time", "chain_time", "of_first_build", "cpu_idle_percent")


def _median(values: list[Any]) -> Any:
    if isinstance(values[0], list):
        return [_median(list(of_node)) for of_node in zip(*values, strict=True)]
    return round(statistics.median(values), 3)


def medians_of(runs: list[Figures]) -> Figures:
    return {key: _median([run[key] for run in runs]) for key in runs[0]} if runs else {}


def compared_as(prefix: str, figures: Figures) -> Figures:
    return {f"{prefix}_{key}": figures[key] for key in COMPARED if key in figures}


def summarise(name: str, row: Row, params: dict[str, Any], runs: list[Figures], references: Figures) -> Figures:
    """Prints the JSON line, and its main figures on stderr. Returns the figures.

    `met` is left out while an unmeasured goal could change it."""
    figures, chief = medians_of(runs) | references, next(iter(row.goals))
    if chief not in figures:
        raise RuntimeError(f"with these options, the row has no figure `{chief}`")
    if "copies" in figures:
        figures["copies_max"] = round(max(run["copies"] for run in runs), 3)
    goals = {key: limit for key, limit in row.goals.items() if limit}
    missed = [key for key, limit in goals.items() if figures.get(key, 0) > limit]
    verdict: Figures = {"goal": goals[chief]} if chief in goals else {}
    if missed or (goals and goals.keys() <= figures.keys()):
        verdict["met"] = not missed
    values = sorted(round(run[chief], 3) for run in runs)
    report(f"jobs/{name}", params, value=figures[chief], unit=ROW_UNITS.get(name, UNITS[chief]), spread=[values[0], values[-1]],
           **figures, goals=goals, **verdict)
    shown = (f"{key} {figures[key]}" + (f" (MISSES {goals[key]})" if key in missed else "")
             for key in dict.fromkeys((*row.goals, *SHOWN)) if key in figures)
    print(f"{name} [{params.get('build', 'this build')}, {row.mbit} Mb/s]: {', '.join(shown)}", file=sys.stderr)
    return figures
