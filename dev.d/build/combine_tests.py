#!/usr/bin/env python3
"""Writes a unity source for test files: `combine_tests.py OUTPUT FILE...`.

Meson's own unity build fails on tests, whose fixtures and using-directives clash. Here each file is included inside a
namespace of its own, after all headers that the files need. A dozen tests compile in a quarter of the time this way."""

import re
import sys
from pathlib import Path

INCLUDE = re.compile(r'^#include ([<"])(.+)[>"]', re.M)


def is_self_contained(path: Path) -> bool:
    """True for a test file that does not open the project's namespaces, which a wrapper namespace would hide."""
    return path.name.endswith("_test.cpp") and not re.search(r"^namespace waggle\b", path.read_text(), re.M)


def combine(paths: list[Path]) -> str:
    wrapped = [path for path in paths if is_self_contained(path)]
    lines = []
    for path in wrapped:
        for bracket, target in INCLUDE.findall(path.read_text()):
            beside = path.parent / target
            name = beside.resolve() if bracket == '"' and beside.exists() else target
            lines.append(f"#include <{name}>")
    lines = list(dict.fromkeys(lines))
    for number, path in enumerate(wrapped):
        lines += [f"namespace test_file_{number} {{", f'#include "{path.resolve()}"', "}"]
    lines += [f'#include "{path.resolve()}"' for path in paths if path not in wrapped]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(combine([Path(name) for name in sys.argv[2:]]))
