"""Configuration keys. Name, type and description come from the table of keys, and the default from its field."""

import itertools
import json
import re
from pathlib import Path

from .markdown import SourceError, paragraphs, place, table

KEYS = "src/config/config.cpp"
FIELDS = "src/config/config.hpp"
CONSTANTS = ("src/base/limits.hpp", "src/config/log_modules.hpp")

_KEY = re.compile(r'(?P<comment>(?:^ *//.*\n)*)^ *add\(\s*"(?P<name>[\w.]+)",\s*(?P<spec>[^;]*)\);', re.M)
_SPEC = re.compile(r"(?P<kind>\w+)\((?:config\.)?(?P<owner>\w+)\.(?P<field>\w+)(?P<rest>.*)\)", re.S)
# For each function of config/key_spec.hpp: the type's name in the manual, and the value of a field without an initialiser.
_KINDS = {
    "text": ("text", '""'), "exact_text": ("text", '""'), "path": ("path", '""'), "url": ("URL", '""'),
    "size": ("size", "0"), "size_or_percent": ("size or share", "0"), "rate": ("rate", "0"), "count": ("number", "0"),
    "duration": ("duration", "0"), "duration_or_never": ("duration or `never`", "never"), "flag": ("boolean", "false"),
    "words": ("list", "[]"), "host_lists": ("list", "[]"), "paths": ("list of paths", "[]"), "texts": ("list", "[]"),
    "text_map": ("map", "{}"), "choice": ("", '""'),
}
_UNITS = {"milliseconds": "ms", "seconds": "s", "minutes": "m", "hours": "h", "days": "d"}


def _initialiser(fields: str, owner: str, field: str) -> str:
    """The C++ text that initialises a field, or "". `owner` is the variable's name, such as `cache` or `bucket`."""
    name = owner.replace("_", "")
    struct = re.search(rf"^( *)struct {name}(?:Config)?\b[^{{]*\{{(.*?)^\1\}}", fields, re.M | re.S | re.I)
    if struct is None:
        raise SourceError(f"{FIELDS}: no struct for `{owner}`")
    if member := re.search(rf"^ *[\w:<>, ]+ {field}(?: = ([^;]+)|(\{{[^;]*\}}))?;", struct[2], re.M):
        return member[1] or member[2] or ""
    listener = re.search(r"TlsListener\{[^{]*(\{[^}]*\})", struct[2])
    if listener is None or field not in ("bind", "tls_cert", "tls_key"):
        raise SourceError(f"{FIELDS}: no field `{field}` for `{owner}`")
    return listener[1] if field == "bind" else ""


def _as_yaml(value: str, constants: str) -> str:
    """An initialiser as an operator would write it."""
    if re.fullmatch(r"\d+|true|false", value):
        return value
    if text := re.fullmatch(r'"(.+)"', value):
        return text[1]
    if re.fullmatch(r'\{("[^"]*",?\s*)+\}', value):
        return json.dumps(re.findall(r'"([^"]*)"', value))
    if share := re.search(r"\.percent = (\d+), \.is_percent = true", value):
        return share[1] + "%"
    if days := re.fullmatch(r"std::chrono::hours\(24 \* (\d+)\)", value):
        return days[1] + "d"
    if duration := re.fullmatch(rf"std::chrono::({'|'.join(_UNITS)})\((\d+)\)", value):
        return duration[2] + _UNITS[duration[1]]
    if size := re.fullmatch(r"(?:(\d+) \* )?limits::([KMGT]iB)", value):
        return (size[1] or "1") + size[2]
    if constant := re.search(rf" {re.escape(value.removeprefix('limits::'))} = (\d+);", constants):
        return constant[1]
    raise SourceError(f"{FIELDS}: cannot read the default `{value}`; teach {Path(__file__).name} its form")


def _choices(argument: str, constants: str) -> str:
    """The argument lists the words, or names an array of them."""
    if name := re.search(r"(\w+)\.begin\(\)", argument):
        array = re.search(rf"\b{name[1]} =[^;]*;", constants)
        if array is None:
            raise SourceError(f"{KEYS}: `{name[1]}` is in none of {', '.join(CONSTANTS)}")
        argument = array[0]
    return ", ".join(f"`{word}`" for word in re.findall(r'"([^"]*)"', argument))


def _default_and_type(spec: str, fields: str, constants: str) -> tuple[str, str]:
    if "Shape::entries" in spec:
        return "{}", "map"
    call = _SPEC.fullmatch(spec)
    if call is None or call["kind"] not in _KINDS:
        raise SourceError(f"{KEYS}: cannot read `{spec}`; teach {Path(__file__).name} its form")
    type_name, empty = _KINDS[call["kind"]]
    value = _initialiser(fields, call["owner"], call["field"])
    return (empty if value in ("", "{}") else _as_yaml(value, constants)), type_name or _choices(call["rest"], constants)


def render(root: Path) -> str:
    source, fields = (root / KEYS).read_text(), (root / FIELDS).read_text()
    constants = "".join((root / name).read_text() for name in CONSTANTS)
    rows = []
    for key in _KEY.finditer(source):
        description = " ".join(paragraphs(key["comment"], "//"))
        if not description:
            raise SourceError(f"{place(KEYS, source, key.start('name'))}: describe {key['name']} in a comment above it")
        default, type_name = _default_and_type(key["spec"], fields, constants)
        rows.append([f"`{key['name']}`", f"`{default}`", type_name, description])
    if not rows or len(rows) != len(re.findall(r'\badd\(\s*"', source)):
        raise SourceError(f"{KEYS}: each key must be a statement `add(\"NAME\", ...);` on lines of its own")
    sections = itertools.groupby(rows, lambda row: row[0].strip("`").partition(".")[0])
    titles = ["key", "default", "type", "meaning"]
    return "## Keys\n" + "\n".join(f"### {name}\n" + table(titles, keys) for name, keys in sections)
