"""The rule that tables in src/transfer keep their containers closed. It takes {path: text} and returns its findings.

It relies on clang-format's layout: a class ends with `};` at the indentation of its head, and its
members are indented by two more spaces.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

FOLDER = "src/transfer/"

COMMENT = re.compile(r"//.*")
CLASS = re.compile(r"^(?=( *)(class|struct) ([\w:]+)[^;{}()]*\{\n(.*?)^\1\})", re.M | re.S)
ACCESS = re.compile(r"^ (public|protected|private):", re.M)
ALIAS = re.compile(r"\busing (\w+) =\s*([^;]+);")
FUNCTION = re.compile(r"(?:\[\[nodiscard\]\]\s*)?(?P<type>[^(=]*?)\s+(?P<name>\w+)\((?P<rest>.*)", re.S)
CONST_FUNCTION = re.compile(r"[^{;]*\)\s*const\b")
CONTAINER = re.compile(r"(?:std|boost::container)::(?:\w*map|\w*set|\w*vector|deque|list|array|string)\b|Bitfield\b|Bytes\b")
MUTABLE_VIEW = re.compile(r"std::span<(?!const )|(?:.*::)?(?:reverse_)?iterator$")


class Member(NamedTuple):
    path: str
    owner: str
    is_public: bool
    text: str


def sources(files: Mapping[str, str]) -> dict[str, str]:
    """The module's C++ files, without comments."""
    return {path: COMMENT.sub("", text) for path, text in sorted(files.items())
            if path.startswith(FOLDER) and path.endswith((".hpp", ".cpp"))}


def members(code: Mapping[str, str]) -> Iterator[Member]:
    """Each member declaration of each class or struct, nested ones included, with its continuation lines."""
    for path, text in code.items():
        for indent, keyword, owner, body in CLASS.findall(text):
            is_public = keyword == "struct"
            for piece in re.split(r"^(?= {1,2}[^\s}])", re.sub(f"^{indent}", "", body, flags=re.M), flags=re.M):
                if access := ACCESS.match(piece):
                    is_public = access.group(1) == "public"
                elif piece.strip():
                    yield Member(path, owner, is_public, piece.strip())


def exposes_container(returned: str, name: str, aliases: set[str]) -> bool:
    """True if a function of this name and return type lets its caller change a container."""
    if returned.startswith("const "):
        return False
    if name in ("begin", "end", "rbegin", "rend"):
        return returned == "auto" or MUTABLE_VIEW.match(returned) is not None
    if not returned.endswith(("&", "*")):
        return MUTABLE_VIEW.match(returned) is not None
    target = returned.rstrip("&*")
    return target == "auto" or target in aliases or CONTAINER.match(target) is not None


def mutable_container_accessors(files: Mapping[str, str]) -> list[str]:
    """No public non-const function returns a container, a view of one or its iterators mutably."""
    code = sources(files)
    aliases = {name for text in code.values() for name, target in ALIAS.findall(text) if CONTAINER.match(target)}
    found = []
    for member in members(code):
        function = FUNCTION.match(member.text)
        if not member.is_public or not function or CONST_FUNCTION.match(function["rest"]):
            continue
        if exposes_container(function["type"], function["name"], aliases):
            found.append(f"{member.path}: {member.owner}::{function['name']} returns a mutable container; "
                         "add a named transition instead")
    return found
