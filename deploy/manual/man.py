#!/usr/bin/env python3
"""`man.py PAGE.SECTION.md VERSION PROGRAMS_DIR`: a manual page on standard output.

Pages are Markdown. `{{section FILE TITLE}}` takes a section of docs/, `{{options PROGRAM}}` and `{{verbs PROGRAM}}`
take what the program's own --help says: nothing is written twice."""

import os
import re
import sys

import help_text

DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs")


def escaped(text):
    """Nothing in it is a request or an escape; minus signs can be copied."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text[:1] in (".", "'") else text


def inline(text):
    """`code` and **words** in bold; links keep their words, and their address when it leads out of the manual."""
    text = re.sub(r"\[([^\]]+)\]\((https?://[^)]+)\)", r"\1 <\2>", text)
    text = re.sub(r" ?\(\[([^\]]+)\]\([^)]+\)\)", "", text)  # ([D-060](decisions/...)): no file of the manual's
    text = re.sub(r"\[([^\]]+)\]\([^)]+\)", r"\1", text)
    parts = re.split(r"(`[^`]+`|\*\*[^*]+\*\*)", text.replace("\\|", "|"))
    return "".join(f"\\fB{escaped(part.strip('`*') if part[0] == '*' else part[1:-1])}\\fR" if part[:1] in ("`", "*")
                   and len(part) > 2 and part[-1] == part[0] else escaped(part) for part in parts)


def cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def row(titles, line):
    """A table's line as `.TP`: the first cell, then the others."""
    head, *rest = cells(line)
    if "default" in titles and rest:
        rest = [f"default {rest[0]}", *rest[1:]]
    return [".TP", inline(head), inline("; ".join(cell for cell in rest if cell)) or "\\&"]


def roff(markdown):
    """The lines of a page: headings, paragraphs, lists, tables, code."""
    lines, code, table = [], False, []
    for line in markdown.splitlines():
        if line.startswith("```"):
            code = not code
            lines += [".PP", ".nf", ".RS 4"] if code else [".RE", ".fi"]
        elif code:
            lines.append(escaped(line) or "\\&")
        elif line.startswith("|"):
            table.append(line)
            if len(table) > 2:  # after its titles and the rule below them
                lines += row(cells(table[0]), line)
        elif line.startswith("# "):
            lines.append(f'.SH "{escaped(line[2:])}"')
        elif line.startswith(("## ", "### ")):
            lines.append(f'.SS "{escaped(line.lstrip("# "))}"')
        elif line.startswith("- "):
            lines += [".IP \\(bu 2", inline(line[2:])]
        elif not line:
            lines.append(".PP")
        else:
            lines.append(inline(line))
        table = table if line.startswith("|") else []
    return without_empty_paragraphs(lines)


def without_empty_paragraphs(lines):
    """`.PP` only where text follows."""
    return [line for line, after in zip(lines, [*lines[1:], ".SH"])
            if line != ".PP" or not after.startswith((".PP", ".SH", ".SS", ".TP", ".IP"))]


def section(file, title):
    with open(os.path.join(DOCS, file), encoding="utf-8") as text:
        found = re.search(rf"^## {re.escape(title)}\n(.*?)(?=^## |\Z)", text.read(), re.M | re.S)
    if not found:
        raise SystemExit(f"man.py: docs/{file} has no section '{title}'")
    return found.group(1).strip()


def table(entries):
    """Options or arguments as a Markdown table, which row() reads."""
    lines = ["| | |", "|---|---|"]
    for entry in entries:
        names = ", ".join(f"`{name}`" for name in entry.names)
        value = entry.value if entry.names[0][0] == "-" else ""
        value = "{" + "\\|".join(entry.choices) + "}" if entry.choices else value
        default = f" (default `{entry.default}`)" if entry.default else ""
        lines.append(f"| {names} {value} | {entry.text}{default} |")
    return "\n".join(lines)


def verbs(command):
    """A subsection per verb, those of verbs below it too."""
    text = ""
    for verb in command.verbs:
        text += f"## {verb.usage.replace(' [OPTIONS]', '')}\n{verb.about}\n"
        if entries := [*verb.arguments, *verb.own_options()]:
            text += "\n" + table(entries) + "\n"
        text += verbs(verb)
    return text


def main():
    path, version, programs, *wrapper = sys.argv[1:]
    name, number = re.fullmatch(r"(.+)\.(\d)\.md", os.path.basename(path)).groups()

    def filled(match):
        kind, argument = match.group(1), match.group(2)
        if kind == "section":
            return section(*argument.split(" ", 1))
        command = help_text.read(os.path.join(programs, argument), wrapper=wrapper)
        return verbs(command) if kind == "verbs" else table(command.options)

    with open(path, encoding="utf-8") as page:
        markdown = re.sub(r"\{\{(\w+) ([^}]+)\}\}", filled, page.read())
    sys.stdout.reconfigure(encoding="utf-8")
    print(f'.\\" Made from {os.path.basename(path)}, docs/ and --help.')
    print(f'.TH {name.upper()} {number} "" "waggle {version}"')
    print("\n".join(roff(markdown)))


if __name__ == "__main__":
    main()
