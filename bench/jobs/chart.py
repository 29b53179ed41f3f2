#!/usr/bin/env python3
"""Draws the README's chart from recorded lines of `./dev bench jobs`. bench/README.md has the command."""

import argparse
import dataclasses
import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
RESULTS, CHART = "bench/results/chart.jsonl", "docs/images/speed.svg"
WIDTH, HEIGHT, MARGIN = 760, 490, 20
FIRST_GROUP_TOP, GROUP_HEIGHT, ROW_HEIGHT, BAR_HEIGHT, BAR_WIDTH_MAX = 104, 90, 26, 20, 230
# The chart has its own background, because a page's theme can differ from the browser's.
STYLE = """<style>
text { font: 14px Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-size: 17px; font-weight: bold } .group { font-weight: bold } .note { font-size: 13px; fill: #59636e }
.card { fill: #ffffff; stroke: #d1d9e0 } .direct { fill: #818b98 } .waggle { fill: #d98200 }
@media (prefers-color-scheme: dark) {
text { fill: #f0f6fc } .note { fill: #b7bdc8 } .card { fill: #0d1117; stroke: #3d444d } .waggle { fill: #f5b335 }
}
</style>"""
Result = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Panel:
    heading: str
    value: Callable[[Result, str], float]  # of a row, and of the side with that prefix
    number_format: str
    left: int


def slowest_seconds(row: Result, prefix: str) -> float:
    """From the node's own start. `slowest` and `time` are both multiples of the bound."""
    return float(row[prefix + "slowest"] * row[prefix + "seconds"] / row[prefix + "time"])


PANELS = (Panel("Time of the slowest node", slowest_seconds, "{:.1f} s", 140),
          Panel("Copies that the origin sends", lambda row, prefix: row[prefix + "copies"], "{:.2f}", 465))
# The label, the CSS class, and the prefix of the result's fields.
SIDES = (("without waggle", "direct", "direct_"), ("with waggle", "waggle", ""))
JOBS = {"jobs/image": "{nodes} nodes start together", "jobs/rollout-cold-image": "A rollout to {nodes} nodes in three zones"}


def read_results(path: Path) -> list[Result]:
    """Returns each job's row with a scarce origin, and then with an unlimited one."""
    rows = [row for row in map(json.loads, path.read_text().splitlines()) if row["name"] in JOBS]
    expected = [(name, is_scarce) for name in JOBS for is_scarce in (True, False)]
    if [(row["name"], "origin_mbit" in row["params"]) for row in rows] != expected:
        raise ValueError(f"expected a line with a limited and then one with an unlimited origin, for {' and '.join(JOBS)}")
    shared = [{key: value for key, value in row["params"].items() if key not in ("origin_mbit", "nodes")} for row in rows]
    if any(params != shared[0] for params in shared):
        raise ValueError("the lines differ in more than the origin's link and the number of nodes")
    if shared[0]["runs"] != shared[0]["direct_runs"]:
        raise ValueError("--runs and --direct-runs differ")
    return rows


def text(x: float, y: float, content: str, css_class: str = "label") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{css_class}">{content}</text>'


def heading_of(row: Result) -> str:
    origin = "scarce" if "origin_mbit" in row["params"] else "unlimited"
    return f"{JOBS[row['name']].format(**row['params'])}, {origin} origin"


def describe(row: Result) -> str:
    sides = (f"{slowest_seconds(row, prefix):.1f} s and {row[prefix + 'copies']:.2f} copies {label}"
             for label, _, prefix in SIDES)
    return f"{heading_of(row)}: {'; '.join(sides)}."


def draw_group(row: Result, top: int, largest: dict[Panel, float]) -> Iterator[str]:
    yield text(MARGIN, top, heading_of(row), "group")
    for number, (label, css_class, prefix) in enumerate(SIDES, 1):
        baseline = top + number * ROW_HEIGHT
        yield text(MARGIN, baseline, label)
        for panel in PANELS:
            value = panel.value(row, prefix)
            width = BAR_WIDTH_MAX * value / largest[panel]
            figure = panel.number_format.format(value)
            if panel is PANELS[-1] and not prefix and "crossed" in row:
                figure += f", and {row['crossed']:.1f} between zones"
            yield f'<rect x="{panel.left}" y="{baseline - 15}" width="{width:.1f}" height="{BAR_HEIGHT}" class="{css_class}"/>'
            yield text(panel.left + width + 7, baseline, figure)


def draw(rows: list[Result]) -> str:
    params = rows[0]["params"]
    title = f"All nodes pull the same new image of {params['mib']} MiB"
    method = (f"Shorter is better. Nodes have links of {params['mbit']} Mb/s, and the scarce origin one of "
              f"{params['origin_mbit']} Mb/s. Medians of {params['runs']} runs on one machine.")
    largest = {panel: max(panel.value(row, prefix) for row in rows for _, _, prefix in SIDES) for panel in PANELS}
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" viewBox="0 0 {WIDTH} {HEIGHT}">',
             f"<title>{title}</title>", f"<desc>{' '.join(map(describe, rows))}</desc>", STYLE,
             f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{HEIGHT - 1}" rx="6" class="card"/>',
             text(MARGIN, 36, title, "title"), *(text(panel.left, 72, panel.heading) for panel in PANELS)]
    for number, row in enumerate(rows):
        lines += draw_group(row, FIRST_GROUP_TOP + number * GROUP_HEIGHT, largest)
    return "\n".join([*lines, text(MARGIN, HEIGHT - MARGIN, method, "note"), "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help=f"write nothing, and fail if {CHART} is out of date")
    options = parser.parse_args()
    try:
        chart = draw(read_results(ROOT / RESULTS))
    except KeyError as error:
        sys.exit(f"{RESULTS}: a line lacks the field {error}")
    except (OSError, ValueError) as error:
        sys.exit(f"{RESULTS}: {error}")
    path = ROOT / CHART
    if not options.check:
        path.write_text(chart)
    elif not path.exists() or path.read_text() != chart:
        sys.exit(f"{CHART} is not what {RESULTS} gives; run bench/jobs/chart.py")


if __name__ == "__main__":
    main()
