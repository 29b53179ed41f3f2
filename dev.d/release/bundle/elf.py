"""Reads and changes programs and libraries of any architecture, without running them."""

import os
import platform
import re
import subprocess
from pathlib import Path

from components import TOP


class Elf:
    def __init__(self, path: Path) -> None:
        self.path = path
        text = subprocess.run(
            ["readelf", "--wide", "--file-header", "--dynamic", "--version-info", path],
            check=True,
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "LC_ALL": "C"},
        ).stdout
        self.cpu = "aarch64" if "AArch64" in text else "x86_64"
        self.needed: list[str] = re.findall(r"\(NEEDED\).*\[(.*)\]", text)
        self.search_path = [
            Path(entry.replace("$ORIGIN", str(path.parent)))
            for entries in re.findall(r"\(R(?:UN)?PATH\).*\[(.*)\]", text)
            for entry in entries.split(":")
            if entry
        ]
        minors = [int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", text.partition("Version needs")[2])]
        # Packed relocations need glibc 2.36, which not every linker records.
        self.glibc_minor = max([*minors, 36 if "(RELR)" in text else 0])

    def install(self, target: Path, search_path: str, mode: int) -> None:
        """Copies it without symbols."""
        strip = (
            "strip" if self.cpu == platform.machine() else str(TOP / f".deps/conda/cross/bin/{self.cpu}-conda-linux-gnu-strip")
        )
        target.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run([strip, "--strip-unneeded", "-o", target, self.path], check=True)
        # Unlike RUNPATH, RPATH goes before LD_LIBRARY_PATH, which jobs on GPU clusters often point at an older libstdc++.
        subprocess.run(["patchelf", "--force-rpath", "--set-rpath", search_path, target], check=True)
        target.chmod(mode)


def replace_prefix(path: Path, old: str, new: str) -> None:
    """Changes the C strings of a file in place, as conda does when it installs one."""
    if old.encode() not in path.read_bytes():
        return
    assert len(new) <= len(old)
    path.write_bytes(
        re.sub(
            re.escape(old.encode()) + b"[^\0]*",
            lambda found: found[0].replace(old.encode(), new.encode()).ljust(len(found[0]), b"\0"),
            path.read_bytes(),
        )
    )
