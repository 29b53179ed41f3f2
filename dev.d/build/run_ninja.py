"""`run_ninja.py DIRECTORY JOBS [TARGET...]`: compiles, and shows only the progress and the errors.

All output is kept in build/compile-DIRECTORY.log."""

import collections
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from progress import Progress

LOGS = Path(__file__).resolve().parents[2] / "build"
ERROR_LINES_MAX = 80


def run_ninja(directory: str, jobs: int, targets: list[str]) -> bool:
    """Returns True if the targets were built."""
    LOGS.mkdir(exist_ok=True)
    messages: collections.deque[str] = collections.deque(maxlen=ERROR_LINES_MAX)
    with (Progress("compiling") as progress,
          (LOGS / f"compile-{Path(directory).name}.log").open("w", buffering=1) as log,
          subprocess.Popen(["ninja", "-C", directory, "-j", str(jobs), *targets], env={**os.environ, "NINJA_STATUS": "[%f/%t] "},
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as ninja):
        for line in ninja.stdout or ():
            log.write(line)
            if status := re.match(r"\[(\d+)/(\d+)\] ", line):
                progress.state = f"{status[1]} of {status[2]} steps"
            else:
                messages.append(line)
    if ninja.returncode != 0:
        sys.stderr.writelines(messages)
    return ninja.returncode == 0


if __name__ == "__main__":
    signal.signal(signal.SIGINT, lambda number, _frame: sys.exit(128 + number))
    sys.exit(0 if run_ninja(sys.argv[1], int(sys.argv[2]), sys.argv[3:]) else 1)
