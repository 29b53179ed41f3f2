"""Reads the user documentation: its code blocks, their shell commands, and the names of the tests that it can cite."""

import dataclasses
import pathlib
import re

from ..nodes.cluster import ROOT
from ..runner.cases import CASES

TREE = pathlib.Path(ROOT)
_SHELL_LANGUAGES = ("", "sh", "bash", "shell", "console")


@dataclasses.dataclass(frozen=True)
class Command:
    page: str  # the file's name, such as "get.md"
    text: str  # with its continuation lines and its comment


def pages():
    """{file name: path} of the README and the guides."""
    return {path.name: path for path in [TREE / "README.md", *sorted(TREE.glob("docs/guide/*.md"))]}


def blocks(page, *languages):
    """The text of the page's fenced blocks in one of these languages."""
    found = re.findall(r"^ *```(\w*)\n(.*?)^ *```$", pages()[page].read_text(), re.M | re.S)
    return [text for language, text in found if language in languages]


def commands(page):
    """The page's shell commands. In a block with `$ ` prompts, the other lines are output."""
    found = []
    for block in blocks(page, *_SHELL_LANGUAGES):
        lines = [line.strip() for line in re.split(r"(?<!\\)\n", block)]
        lines = [line[2:] for line in lines if line.startswith("$ ")] or lines
        found += [Command(page, line) for line in lines if line and not line.startswith("#")]
    return found


def test_names():
    """The names of all end-to-end, Kubernetes, unit and scenario tests, including those that only the soak runs."""
    names = {name for name, _ in CASES}
    for path in [*TREE.glob("tests/e2e/cases/**/*.py"), *TREE.glob("tests/kube/*_cases.py")]:
        names.update(f"{path.stem}: {name}" for name in re.findall(r'^@\w+\("([^"]+)"', path.read_text(), re.M))
    for path in [*TREE.glob("tests/unit/**/*.cpp"), *TREE.glob("tests/scenario/**/*.cpp")]:
        suite = ""
        for kind, name in re.findall(r'TEST_(SUITE|CASE)\(\s*"([^"]+)"', path.read_text()):
            if kind == "SUITE":
                suite = name
            else:
                names.add(f"{suite}: {name}")
    return names
