"""The chart's values. A comment that begins with `# --` describes the value on the next line that is no comment.

A value without a default is written as a comment of the form `# (unset) NAME`, after its description."""

import re
from pathlib import Path

from .markdown import SourceError, paragraphs, table

VALUES = "deploy/helm/waggle/values.yaml"

_VALUE = re.compile(r"(?P<indent> *)(?:(?P<name>\w+):(?: (?P<default>.+))?|# \(unset\) (?P<unset>\w+))")


def render(root: Path) -> str:
    rows: list[list[str]] = []
    path: list[str] = []
    comment = ""
    for number, line in enumerate((root / VALUES).read_text().splitlines(), 1):
        if value := _VALUE.fullmatch(line):
            path[len(value["indent"]) // 2:] = [value["name"] or value["unset"]]
            if value["default"] or value["unset"]:
                if not comment:
                    raise SourceError(f"{VALUES}:{number}: describe {'.'.join(path)} in a `# --` comment above it")
                default = f"`{value['default']}`" if value["default"] else "unset"
                rows.append([f"`{'.'.join(path)}`", default, " ".join(paragraphs(comment, "#"))])
            comment = ""
        elif line.lstrip().startswith("# -- "):
            comment = line.replace("-- ", "", 1)
        elif line.lstrip().startswith("#"):
            comment += "\n" + line if comment else ""
        elif line:
            raise SourceError(f"{VALUES}:{number}: write a value on one line, so that it can be shown as the default")
    return table(["value", "default", "meaning"], rows)
