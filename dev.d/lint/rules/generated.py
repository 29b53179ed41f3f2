"""Finds reference pages that differ from what `./dev docs` would write."""

import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "docs"))

from reference import commands, keys, metrics, pages, values  # noqa: E402
from reference.markdown import SourceError  # noqa: E402

_PROGRAM = "#!/bin/sh\nprintf 'a program\\nUsage: p\\n\\nOptions:\\n  --fast  hurry\\n'\n"
# A file, a text in it, its replacement, and what the finding has to name.
_PLANTED = (
    (keys.KEYS, '    add("node.zone"', '    // Planted.\n    add("node.zone"', "configuration.md is stale"),
    (keys.KEYS, "(node.zone));", '(node.zone));\n    add("node.planted", text(node.zone));', "describe node.planted"),
    (keys.FIELDS, '"/var/lib/waggle"', '"/planted"', "configuration.md is stale"),
    (metrics.METRICS, '"mounts_damaged"', '"planted"', "metrics.md is stale"),
    (metrics.METRICS, "// Labels: ", "// ", "name the labels"),
    (values.VALUES, "hostNetwork: true", "hostNetwork: false", "README.md is stale"),
    (values.VALUES, "\nhostNetwork: true", "\nhostNetwork: true\nplanted: 1", "describe planted"),
    ("programs/waggled", "--fast", "--planted", "cli.md is stale"),
    ("docs/reference/metrics.md", "| gauge |", "| planted |", "metrics.md is stale"),
)


def _problems(root: Path, programs: Path | None) -> list[str]:
    found = []
    for page in pages.all_pages(root, programs):
        try:
            if page.expected(root) != (root / page.path).read_text():
                found.append(f"{page.path} is stale: make the change in {page.source}, and run ./dev docs")
        except SourceError as error:
            found.append(str(error))
    return found


def stale_pages(root: Path) -> list[str]:
    programs = pages.built_programs(root)
    if programs is None:
        print(f"lint: {pages.COMMANDS_PAGE} is not checked, because the programs are not built")
    return _problems(root, programs)


def self_test(tree: Path) -> list[str]:
    """Plants each violation in a copy of the tree's sources and pages. Returns what was not seen."""
    failures = []
    with tempfile.TemporaryDirectory(prefix="waggle-lint-") as directory:
        root, programs = Path(directory), Path(directory, "programs")
        all_pages = pages.all_pages(root, programs)
        for name in (keys.KEYS, keys.FIELDS, *keys.CONSTANTS, metrics.METRICS, values.VALUES, commands.DETAILS,
                     *(page.path for page in all_pages)):
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(tree / name, root / name)
        programs.mkdir()
        for name in commands.PROGRAMS:
            (programs / name).write_text(_PROGRAM)
            (programs / name).chmod(0o755)
        try:
            for page in all_pages:
                page.update(root)
        except SourceError as error:
            return [f"nothing can be planted: {error}"]
        failures += [f"rule_generated objects to a fresh page: {problem}" for problem in _problems(root, programs)]
        for name, old, new, expected in _PLANTED:
            original = (root / name).read_text()
            (root / name).write_text(original.replace(old, new, 1))
            if not any(expected in problem for problem in _problems(root, programs)):
                failures.append(f"rule_generated does not see {new.strip()[:60]!r} in {name}")
            (root / name).write_text(original)
    return failures
