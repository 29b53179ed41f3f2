"""The runner of these cases: lists of cases, retries, skips and the programs' environment."""

import json
import os
import pathlib
import subprocess
import sys

from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import ROOT
from harness.runner.case_lists import listed_names
from harness.runner.cases import CASES, case, expect, expect_equal

HERE = pathlib.Path(ROOT, "tests", "e2e")
SAMPLE_RUNNER = """
import os, pathlib, sys, run
from harness.runner.cases import Skip, expect_copies
mark = pathlib.Path(os.environ["MARK"])
def passes_every_second_time(_):
    if not mark.exists():
        mark.touch()
        expect_copies(2, "a blob")
    mark.unlink()
def skips(_):
    raise Skip("no client")
run.load_cases = lambda: [("a: passes", lambda _: None), ("a: repeats", passes_every_second_time), ("b: skips", skips)]
sys.exit(run.main())
"""
# Imports come first, because the user nobody may be unable to read this Python or this tree.
RUNNER_WITHOUT_ROOT = """
import multiprocessing.popen_fork, multiprocessing.resource_tracker, os, sys, run
cases = run.load_cases()
chosen = [next(entry for entry in cases if entry[0].startswith(file)) for file in ("paths:", "network:", "diagnosis:", "mount:")]
run.load_cases = lambda: chosen
if os.geteuid() == 0:
    os.setgroups([])
    os.setgid(65534)
    os.setuid(65534)
sys.exit(run.main())
"""
RUNNER_WITHOUT_PROGRAMS = """
import os, subprocess, sys, run
def without_path(start):
    def function(context):
        os.environ.update(PATH=context.scratch.path, WAGGLE_TOOLCHAIN=os.environ["TOOLCHAIN"])
        start(context)
    return function
run.load_cases = lambda: [("nft", without_path(lambda _: subprocess.run(["nft", "--version"]))),
                          ("skopeo", without_path(lambda _: subprocess.run(["skopeo", "--version"]))),
                          ("registry", without_path(lambda context: context.image(context.registry(), 1000)))]
sys.exit(run.main())
"""


def run_samples(context, *words, status=0, runner=SAMPLE_RUNNER, **variables):
    done = subprocess.run([sys.executable, "-c", runner, *words], cwd=HERE, check=False, capture_output=True, text=True,
                          timeout=60, env={**os.environ, "MARK": f"{context.scratch.path}/mark", **variables})
    expect_equal(done.returncode, status, f"{words}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


@case("each line of the lists of cases names one case")
def _(_context):
    for file in ("quick-cases.txt", "thread-cases.txt"):
        expect(listed_names(HERE / file, {name for name, _ in CASES}), f"{file} is empty")


@case("a list divides the cases, and a line that names none or several is refused")
def _(context):
    listed = pathlib.Path(context.scratch.path, "list")
    listed.write_text("# a comment\n\na: pass\n")
    expect_equal(run_samples(context, "--list", "--only", listed), "a: passes\n", "the listed cases")
    expect_equal(run_samples(context, "--list", "--without", listed), "a: repeats\nb: skips\n", "the others")
    for line, count in (("c: ", 0), ("a: ", 2)):
        listed.write_text(line)
        expect(f"list:1: {count} cases" in run_samples(context, "--only", listed, status=2), line)


@case("retries are counted and named at the end, and --no-skips fails a skipped case")
def _(context):
    expect_equal(run_samples(context).splitlines()[-2:], ["retries: 1", "  a: repeats"], "the last lines")
    report = pathlib.Path(context.scratch.path, "report")
    run_samples(context, "--no-skips", "--json", report, status=1)
    expect_equal({row["name"]: (row["status"], row["retries"]) for row in json.loads(report.read_text())},
                 {"a: passes": ("passed", 0), "a: repeats": ("passed", 1), "b: skips": ("failed", 0)}, "the report")


@case("without root, the cases that need it are skipped and counted")
def _(context):
    lines = run_samples(context, runner=RUNNER_WITHOUT_ROOT).splitlines()
    expect_equal((lines.count("  needs root"), lines[-2]), (4, "skipped: 4"), "the reasons and the count")


@case("a missing program fails its case, unless the set-up is conda's and only apt has the program")
def _(context):
    report = pathlib.Path(context.scratch.path, "report")
    for toolchain, nft, registry in (("", "failed", "failed"), ("conda", "skipped", "passed")):
        run_samples(context, "--json", report, status=1, runner=RUNNER_WITHOUT_PROGRAMS, TOOLCHAIN=toolchain)
        expect_equal({row["name"]: row["status"] for row in json.loads(report.read_text())},
                     {"nft": nft, "skopeo": "failed", "registry": registry}, f"with the toolchain {toolchain!r}")


@case("daemons run with an allocator that overwrites freed memory")
def _(context):
    (node,) = context.cluster(MockRegistry(context.scratch), 1).nodes
    expect(b"MALLOC_PERTURB_=" in pathlib.Path(f"/proc/{node.process.pid}/environ").read_bytes(), "MALLOC_PERTURB_ is not set")
