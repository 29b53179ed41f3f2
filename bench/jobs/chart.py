#!/usr/bin/env python3
"""Draws the README's chart from recorded lines of `./dev bench jobs`. bench/README.md has the command."""

import argparse
import dataclasses
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
RESULTS, CHART = "bench/results/jobs.jsonl", "docs/images/speed.svg"
WIDTH, HEIGHT, MARGIN = 760, 322, 20
FIRST_GROUP_TOP, GROUP_HEIGHT, ROW_HEIGHT, BAR_HEIGHT, BAR_WIDTH_MAX = 104, 96, 27, 20, 230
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
    field: str
    number_format: str
    left: int


PANELS = (Panel("Time until the last node has it", "seconds", "{:.1f} s", 140),
          Panel("Copies that the origin sends", "copies", "{:.2f}", 465))
# The label, the CSS class, and the prefix of the result's fields.
SIDES = (("without waggle", "direct", "direct_"), ("with waggle", "waggle", ""))


def read_results(path: Path) -> list[Result]:
    """Returns the `image` row with a scarce origin, and then with an unlimited one."""
    rows = [row for row in map(json.loads, path.read_text().splitlines()) if row["name"] == "jobs/image"]
    if ["origin_mbit" in row["params"] for row in rows] != [True, False]:
        raise ValueError("expected one line of jobs/image with a limited origin, and then one with an unlimited origin")
    scarce, unlimited = (row["params"] for row in rows)
    if {key: value for key, value in scarce.items() if key != "origin_mbit"} != unlimited:
        raise ValueError("the two lines differ in more than the origin's link")
    if scarce["runs"] != scarce["direct_runs"]:
        raise ValueError("--runs and --direct-runs differ")
    return rows


def text(x: float, y: float, content: str, css_class: str = "label") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{css_class}">{content}</text>'


def origin_of(row: Result) -> str:
    mbit = row["params"].get("origin_mbit")
    return f"Scarce origin: {mbit} Mb/s, shared by all nodes" if mbit else "Unlimited origin"


def describe(row: Result) -> str:
    sides = (f"{row[prefix + 'seconds']:.1f} s and {row[prefix + 'copies']:.2f} copies {label}" for label, _, prefix in SIDES)
    return f"{origin_of(row)}. {'; '.join(sides)}."


def draw_group(row: Result, top: int, largest: dict[Panel, float]) -> Iterator[str]:
    yield text(MARGIN, top, origin_of(row), "group")
    for number, (label, css_class, prefix) in enumerate(SIDES, 1):
        baseline = top + number * ROW_HEIGHT
        yield text(MARGIN, baseline, label)
        for panel in PANELS:
            value = row[prefix + panel.field]
            width = BAR_WIDTH_MAX * value / largest[panel]
            yield f'<rect x="{panel.left}" y="{baseline - 15}" width="{width:.1f}" height="{BAR_HEIGHT}" class="{css_class}"/>'
            yield text(panel.left + width + 7, baseline, panel.number_format.format(value))


def draw(rows: list[Result]) -> str:
    params = rows[0]["params"]
    title = f"{params['nodes']} nodes pull the same new image of {params['mib']} MiB"
    method = f"Shorter is better. Each node has a link of {params['mbit']} Mb/s. Medians of {params['runs']} runs on one machine."
    largest = {panel: max(row[prefix + panel.field] for row in rows for _, _, prefix in SIDES) for panel in PANELS}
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
