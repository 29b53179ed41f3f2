"""What `PROGRAM --help` says, as data: manual pages are made from it."""

import dataclasses
import re
import subprocess


@dataclasses.dataclass
class Entry:
    """An option, an argument or a verb."""

    names: list       # ["-o", "--output"], ["REGISTRY"], ["status"]
    text: str
    value: str = ""   # what an option takes: "TEXT"; "" for a flag
    default: str = ""
    choices: list = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Command:
    words: list       # ["waggle", "bench", "scan"]
    about: str
    usage: str
    options: list
    arguments: list
    verbs: list       # of Command

    def own_options(self):
        """Without --help and --version, which every page has once."""
        return [option for option in self.options if not {"--help", "--version"} & set(option.names)]


_ENTRY = re.compile(r"^  (\S.*?)(?:\s{2,}(\S.*))?$")
_HEAD_WIDTH = 28


def _entry(head, text):
    names, _, rest = head.partition(" ")
    value = re.match(r"[A-Z]+\b", rest)
    default = re.search(r"=([^\s()=]+)(?: \(Env:\w+\))?$", rest)
    choices = re.search(r"\{(.*?)\}", rest)
    return Entry(names.split(","), text, value.group() if value else "", default.group(1) if default else "",
                 choices.group(1).split(",") if choices else [])


def _entries(lines):
    """Each starts after two spaces; a long one has its text on the next line."""
    found = []
    for line in lines:
        if match := _ENTRY.match(line):
            found.append([match.group(1), match.group(2) or ""])
        elif line.strip() and found:
            found[-1][1] = (found[-1][1] + " " + line.strip()).strip()
    # A head that just fits its column is followed by a single space.
    return [_entry(head, text) if text else _entry(head[:_HEAD_WIDTH].strip(), head[_HEAD_WIDTH:]) for head, text in found]


def _in_older_layout(text):
    """Rewrites the help of CLI11 2.5 and later, which wraps text and aligns long options, as 2.1 prints it."""
    if "\nUsage: " in text:
        return text
    about, usage, sections = re.split(r"\n\s*\n", text.strip(), maxsplit=2)
    for pattern, older in ((r"^[A-Z]+:$", lambda heading: heading.group().capitalize()),
                           (r"^  (-\w), +--", r"  \1,--"),
                           (r"^ {3,20}--", "  --"),
                           (r"^(  \S+ [A-Z]\S*(?: \S+)*?) \[(\S+)\](?: (?= [A-Z(])|(?= ))", r"\1=\2"),
                           (r" +$", "")):
        sections = re.sub(pattern, older, sections, flags=re.M)
    return f"{' '.join(about.split())}\n{usage}\n{sections}"


def read(program, *words, inherited=(), wrapper=()):
    """The Command of `program words...`, and of all verbs below it. `wrapper` is a command that runs `program`."""
    text = subprocess.run([*wrapper, program, *words, "--help"], capture_output=True, text=True, check=True,
                          timeout=30).stdout
    about, usage, *rest = _in_older_layout(text).strip().splitlines()
    sections, lines = {}, []
    for line in rest:
        if line.endswith(":") and not line.startswith(" "):
            lines = sections.setdefault(line[:-1], [])
        else:
            lines.append(line)
    options = _entries(sections.get("Options", []))
    # A recent CLI11 repeats the options of the commands above.
    own = [option for option in options if option not in inherited or "--help" in option.names]
    verbs = [read(program, *words, entry.names[0], inherited=options, wrapper=wrapper)
             for entry in _entries(sections.get("Subcommands", []))]
    return Command([program.rsplit("/", 1)[-1], *words], about, usage.removeprefix("Usage: "),
                   own, _entries(sections.get("Positionals", [])), verbs)
