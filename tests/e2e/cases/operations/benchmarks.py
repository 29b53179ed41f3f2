"""CI runs no benchmark, so a moved helper could break one unnoticed."""

import os
import pathlib
import subprocess
import sys

from harness.nodes.cluster import ROOT
from harness.runner.cases import case, expect


@case("every benchmark script finds its modules")
def _(context):
    bench = pathlib.Path(ROOT, "bench")
    scripts = [path for path in sorted(bench.rglob("*.py")) if "argparse" in (code := path.read_text()) and "__main__" in code]
    expect(scripts, "no script was found")
    for script in scripts:
        search_path = f"{bench}/cloud:{bench}" if script.parent.name == "jobs" else ""  # as ./dev bench sets it
        loaded = subprocess.run([sys.executable, "-c", f"import {script.stem}"], cwd=script.parent, check=False,
                                env={**os.environ, "PYTHONPATH": search_path}, capture_output=True, text=True)
        expect(loaded.returncode == 0, f"{script}: {loaded.stderr}")
