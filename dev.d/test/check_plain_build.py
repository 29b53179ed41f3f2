#!/usr/bin/env python3
"""Checks the syntax of the programs as plain Meson compiles them: `check_plain_build.py BUILD_DIRECTORY JOBS`.

Its unity files are smaller than those of `./dev`, so it fails for a missing include that the other builds hide."""

import concurrent.futures
import json
import pathlib
import re
import subprocess
import sys


def has_errors(entry: dict[str, str]) -> bool:
    command = entry["command"].removeprefix("ccache ") + " -fsyntax-only -w"
    return subprocess.run(command, shell=True, cwd=entry["directory"], check=False).returncode != 0


def main() -> int:
    entries = json.loads(pathlib.Path(sys.argv[1], "compile_commands.json").read_text())
    # A target's first unity file is the beginning of the one that the other builds compile.
    chosen = [entry for entry in entries if re.search(r"-unity[1-9]\d*\.cpp$", entry["file"])]
    with concurrent.futures.ThreadPoolExecutor(int(sys.argv[2])) as pool:
        failed = sum(pool.map(has_errors, chosen))
    print(f"plain build: {failed} of {len(chosen)} unity files have errors")
    return 1 if failed or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())
