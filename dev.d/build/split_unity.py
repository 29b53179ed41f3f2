#!/usr/bin/env python3
"""`split_unity.py COMPILER ARGUMENT...`: a compiler launcher that keeps edited files out of their unity file.

A source that differs from HEAD is compiled by itself, and the rest of its unity file apart from it. `ld -r` then joins
the parts into the object that Ninja has asked for. So only the first edit pays for the whole unit. Any other command,
and a unit without edits, goes to the compiler unchanged."""

import os
import re
import subprocess
import sys
import zlib
from pathlib import Path

MEMBER = re.compile(r'^#include ?[<"](/.+\.cpp)[>"]\n', re.M)
# Each file by itself parses the headers again, so more of them would cost more than the unit.
APART_MAX = 8


def edited(members: list[str]) -> list[str]:
    """Those that are new or differ from HEAD, the latest edit first. None outside a Git checkout."""
    status = ["git", "--no-optional-locks", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--"]
    try:
        listed = subprocess.run([*status, *members], cwd=os.path.dirname(members[0]), capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return []
    names = tuple("/" + line[3:] for line in os.fsdecode(listed.stdout).split("\0") if line)
    return sorted((member for member in members if member.endswith(names)), key=os.path.getmtime, reverse=True)


def choose_apart(edits: list[str], before: list[str]) -> list[str]:
    """Keeps the earlier choice while it serves, because any other one compiles the rest again."""
    if not edits:
        return []
    return before if edits[0] in before else list(dict.fromkeys(edits + before))[:APART_MAX]


def prerequisites(rule: str) -> list[str]:
    """Of a rule as `-MD` writes it."""
    words = re.findall(r"(?:\\.|[^\s\\])+", rule.partition(": ")[2].replace("\\\n", " "))
    return [re.sub(r"\\(.)", r"\1", word).replace("$$", "$") for word in words]


class Unit:
    """One compilation of a unity file. Its parts lie in a folder beside its object."""

    def __init__(self, command: list[str]) -> None:
        self.command = command
        self.source, self.object, self.depfile = (command[command.index(flag) + 1] for flag in ("-c", "-o", "-MF"))
        self.folder = Path(self.object + ".parts")
        self.rest = self.folder / "rest.cpp"
        self.text = Path(self.source).read_text(errors="surrogateescape")
        self.members = MEMBER.findall(self.text)

    def apart_before(self) -> list[str]:
        """The files that the latest split has left out of the rest."""
        if not self.rest.exists():
            return []
        kept = MEMBER.findall(self.rest.read_text(errors="surrogateescape"))
        return [member for member in self.members if member not in kept]

    def part(self, source: str, suffix: str) -> Path:
        """A file that belongs to this source's part."""
        return self.folder / f"{Path(source).stem}-{zlib.crc32(os.fsencode(source)):08x}{suffix}"

    def is_current(self, source: str, command: str) -> bool:
        stamp = self.part(source, ".command")
        try:
            began = stamp.stat().st_mtime_ns
            inputs = prerequisites(self.part(source, ".d").read_text(errors="surrogateescape"))
            return stamp.read_text() == command and all(os.stat(path).st_mtime_ns <= began for path in inputs)
        except OSError:
            return False

    def compile_part(self, source: str) -> subprocess.CompletedProcess[bytes]:
        paths = {self.source: source, self.depfile: str(self.part(source, ".d"))}
        command = [paths.get(word, word) for word in self.command]
        command[command.index("-o") + 1] = str(self.part(source, ".o"))
        if self.is_current(source, repr(command)):
            return subprocess.CompletedProcess(command, 0, b"")
        # The stamp has the time of the start, so that an edit during the compilation counts.
        self.part(source, ".command").unlink(missing_ok=True)
        self.part(source, ".begun").write_text(repr(command))
        print(f"compiling {'the rest of ' + self.source if source == str(self.rest) else source}", flush=True)
        ran = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        if ran.returncode == 0:
            self.part(source, ".begun").rename(self.part(source, ".command"))
            self.part(source, ".stands-alone").touch()
        return ran

    def compile_split(self, apart: list[str]) -> int:
        """Returns the exit status."""
        self.folder.mkdir(exist_ok=True)
        rest = MEMBER.sub(lambda line: "" if line[1] in apart else line[0], self.text)
        if not self.rest.exists() or self.rest.read_text(errors="surrogateescape") != rest:
            self.rest.write_text(rest, errors="surrogateescape")
        sources = [*apart, str(self.rest)]
        for source in sources:
            ran = self.compile_part(source)
            if ran.returncode != 0 and (source not in apart or not self.part(source, ".stands-alone").exists()):
                # A missing include, which the unit hides, must not stop the build.
                print("that has failed; compiling the whole unit", flush=True)
                return subprocess.run(self.command, check=False).returncode
            sys.stderr.buffer.write(ran.stdout)
            if ran.returncode != 0:
                return ran.returncode
        rules = (self.part(source, ".d").read_text(errors="surrogateescape") for source in sources)
        Path(self.depfile).write_text("".join(rules).replace(str(self.rest), self.source), errors="surrogateescape")
        compiler = self.command[:next(i for i, word in enumerate(self.command) if word.startswith("-"))]
        objects = [str(self.part(source, ".o")) for source in reversed(sources)]
        return subprocess.run([*compiler, "-r", "-nostdlib", "-o", self.object, *objects], check=False).returncode


def main(command: list[str]) -> int:
    if {"-c", "-o", "-MF"} <= set(command):
        unit = Unit(command)
        if len(unit.members) > 1 and (apart := choose_apart(edited(unit.members), unit.apart_before())):
            return unit.compile_split(apart)
    os.execvp(command[0], command)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
