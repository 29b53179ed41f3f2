"""Metrics: the name, type and help text of each definition, and the comment above it.

If the comment's first paragraph begins with `Labels:`, it fills that column. The next one follows the help text
in the table, and further ones become a note below it."""

import re
from pathlib import Path

from .markdown import SourceError, paragraphs, place, table

METRICS = "src/ops/metrics.cpp"

_DEFINITION = re.compile(r"(?P<comment>(?:^ *//.*\n)*)^ *(?P<family>Family<)?\w+>?& \w+ =\s*"
                         r'(?P<type>gauge|counter|histogram)s\(\s*"(?P<name>\w+)",(?P<help>(?:\s*"[^"]*")+)\)', re.M)
_LABELS = "Labels: "


def render(root: Path) -> str:
    source = (root / METRICS).read_text()
    rows, notes = [], ""
    for metric in sorted(_DEFINITION.finditer(source), key=lambda metric: metric["name"]):
        name, comment = "waggle_" + metric["name"], paragraphs(metric["comment"], "//")
        labels = comment.pop(0).removeprefix(_LABELS).removesuffix(".") if comment and comment[0].startswith(_LABELS) else ""
        if metric["family"] and not labels:
            raise SourceError(f"{place(METRICS, source, metric.start('name'))}: name the labels of {name} "
                              f"in a comment above it that begins with `{_LABELS}`")
        meaning = ["".join(re.findall(r'"([^"]*)"', metric["help"])) + ".", *comment[:1]]
        if comment[1:]:
            meaning.append(f"See [below](#{name}).")
            notes += f"\n## {name}\n" + "\n\n".join(comment[1:]) + "\n"
        rows.append([f"`{name}`", metric["type"], labels, " ".join(meaning)])
    if not rows or len(rows) != len(re.findall(r'\b(?:gauge|counter|histogram)s\(\s*"', source)):
        raise SourceError(f"{METRICS}: each metric must be a member such as `Gauge& NAME = gauges(\"NAME\", \"HELP\")`")
    return table(["metric", "type", "labels", "meaning"], rows) + notes
