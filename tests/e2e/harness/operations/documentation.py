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
    shown: str = ""  # the output below it


@dataclasses.dataclass(frozen=True)
class File:
    """A block whose first line is a comment with a path, such as `# /etc/waggle/waggle.yaml`."""

    path: str
    text: str


def pages():
    """{file name: path} of the guides and the project's README."""
    guides = [path for path in sorted(TREE.glob("docs/guide/*.md")) if path.name != "README.md"]
    return {path.name: path for path in [TREE / "README.md", *guides]}


def _fenced(page):
    found = re.findall(r"^( *)```(\w*)\n(.*?)^ *```$", pages()[page].read_text(), re.M | re.S)
    return [(language, re.sub(f"(?m)^{indent}", "", text)) for indent, language, text in found]


def blocks(page, *languages):
    """The text of the page's fenced blocks in one of these languages."""
    return [text for language, text in _fenced(page) if language in languages]


def _commands_in(page, block):
    """In a block with `$ ` prompts, the other lines are output. A script is one command."""
    if block.startswith("#!"):
        return [Command(page, block)]
    if prompted := re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", block, re.M):
        return [Command(page, text, shown) for text, shown in prompted]
    lines = [line.strip() for line in re.split(r"(?<!\\)\n", block)]
    return [Command(page, line) for line in lines if line and not line.startswith("#")]


def steps(page):
    """The page's commands and files, in their order."""
    found = []
    for language, text in _fenced(page):
        if language in _SHELL_LANGUAGES:
            found += _commands_in(page, text)
        elif heading := re.match(r"# (/\S+)\n", text):
            found.append(File(heading[1], text[heading.end():]))
    return found


def commands(page):
    return [step for step in steps(page) if isinstance(step, Command)]


def _masked(line):
    line = re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+Z?|\b[0-9a-f]{4,}\b", "0", line.strip())
    line = re.sub(r"(?<![\w.])[\d.]+ ([KMGT]i)?B/s", "-", line)  # a rate that is too high to measure is a dash
    line = re.sub(r"(?<![\w.])\d+(\.\d+)?( ([KMGT]i)?B\b| ?m?s\b|m\d+s\b|%)|(?<![\w.])\d+\.\d+", "0", line)
    return re.sub(r" +", " ", line)


def resembles(shown, printed):
    """True if each shown line was printed, in this order. Sizes, times, rates, ids and the widths of columns may differ,
    but small counts may not. `...` stands for any text. Further lines may be printed, such as a slow command's progress."""
    left = map(_masked, printed.splitlines())
    patterns = [".*".join(map(re.escape, _masked(line).split("..."))) for line in shown.splitlines() if line.strip(". ")]
    return all(any(re.fullmatch(pattern, line) for line in left) for pattern in patterns)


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
