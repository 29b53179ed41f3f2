"""The rule that the folders of the largest modules have an order.

ARCHITECTURE.md is the only source of the order. It has a table for each module, with the highest layer first. The first cell
of a row names that layer's folders. The files at the top of a module count as one folder."""

import posixpath
import re
from collections.abc import Iterable, Mapping

PAGE = "ARCHITECTURE.md"
MODULES = ("node", "control")


def read_layers(page: str, module: str) -> list[list[str]]:
    """The folders of each layer, as paths below src/. Empty if the page has no table for the module."""
    table = re.search(rf"^\| layer of `{module}` \|.*\n\|[-|]+\n((?:\|.*\n)+)", page, re.M)
    return [re.findall(r"`([^`]+)`", row.split("|")[1]) for row in table[1].splitlines()] if table else []


def folder_of(path: str) -> str:
    return posixpath.dirname(path).removeprefix("src/")


def module_problems(module: str, page: str, includes: Mapping[str, Iterable[tuple[int, str]]]) -> list[str]:
    """`includes` has the line number and target of each include, for every C++ file of the module."""
    places = [(folder, row) for row, folders in enumerate(read_layers(page, module)) for folder in folders]
    row_of = dict(places)
    folders = {folder_of(name) for name in includes}
    found = [f"src/{folder} has no place in the order; add it to the layers in {PAGE}"
             for folder in sorted(folders - row_of.keys())]
    found += [f"{PAGE}: the layers name {folder}, which has no code" for folder in sorted(row_of.keys() - folders)]
    found += [f"{PAGE}: {folder} is in two layers" for folder, row in places if row != row_of[folder]]
    for name, targets in includes.items():
        own = folder_of(name)
        for number, target in targets:
            beside = posixpath.normpath(posixpath.join(posixpath.dirname(name), target))
            other = folder_of(beside if beside in includes else target)
            if other != own and own in row_of and other in row_of and row_of[other] <= row_of[own]:
                found.append(f"{name}:{number}: includes {target}, but {other} is not below {own} in {PAGE}")
    return found
