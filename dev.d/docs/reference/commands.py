"""Commands and their options, from what the programs print for `--help`."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from .markdown import table

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "deploy" / "manual"))

import help_text  # noqa: E402

PROGRAMS = ("waggle", "waggled", "waggle-csi")
# A command's section links to the section of this page whose heading is the command's name.
DETAILS = "docs/reference/command-details.md"


def _prose(text: str) -> str:
    """Help text is plain, so a `_` or `*` outside its code spans must not become emphasis."""
    parts = re.split(r"(`[^`]*`)", text)
    return "".join(part if part.startswith("`") else re.sub(r"[*<]|\b_", r"\\\g<0>", part) for part in parts)


def _row(entry: help_text.Entry) -> list[str]:
    value = "|".join(entry.choices) or entry.value
    is_option = entry.names[0].startswith("-")
    name = ", ".join(entry.names) + (f" {value}" if is_option and value else "")
    return [f"`{name}`", f"`{entry.default}`" if entry.default else "", _prose(entry.text)]


def _sections(command: help_text.Command, details: list[str]) -> Iterator[str]:
    name = " ".join(command.words)
    anchor = "-".join(command.words)
    about = command.about.removeprefix(name + ": ")
    text = f"{'##' if len(command.words) == 1 else '###'} {name}\n{_prose(about[0].upper() + about[1:])}."
    if name in details:
        text += f" See the [details]({DETAILS}#{anchor})."
    usage = " ".join([name, *command.usage.split()[len(command.words):]])
    text += f"\n\n```text\n{usage}\n```\n"
    if entries := [*command.arguments, *command.own_options()]:
        text += "\n" + table(["argument", "default", "meaning"], map(_row, entries))
    if command.verbs:
        text += "\n" + table(["verb", "purpose"], (
            [f"[`{verb.words[-1]}`](#{'-'.join(verb.words)})", _prose(verb.about)] for verb in command.verbs))
    yield text
    for verb in command.verbs:
        yield from _sections(verb, details)


def render(root: Path, programs: Path) -> str:
    details = re.findall(r"^#+ (.+)", (root / DETAILS).read_text(), re.M)
    return "\n".join(section for name in PROGRAMS for section in _sections(help_text.read(str(programs / name)), details))
