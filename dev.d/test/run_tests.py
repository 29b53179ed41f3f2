#!/usr/bin/env python3
"""`./dev test [name]`: Meson's tests (case by case where they are doctest programs), then the end-to-end
cases; the ten slowest, the retries, the skips by reason, and one last line `N passed, N failed`."""

import argparse
import collections
import concurrent.futures
import dataclasses
import html
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time

import conformance
import downloaded_clients

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "build"))

from progress import Progress  # noqa: E402
from run_ninja import run_ninja  # noqa: E402

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
QUICK_CASES = os.path.join(ROOT, "tests", "e2e", "quick-cases.txt")


@dataclasses.dataclass
class Case:
    name: str
    status: str  # passed | failed | skipped
    seconds: float
    details: str = ""
    retries: int = 0


@dataclasses.dataclass
class Program:
    """One entry of `meson introspect --tests`."""
    name: str
    command: list
    env: dict
    workdir: str
    timeout: float

    def run(self, *extra):
        return subprocess.run([*self.command, *extra], capture_output=True, text=True, errors="replace",
                              cwd=self.workdir, env={**os.environ, **self.env}, timeout=self.timeout,
                              stdin=subprocess.DEVNULL)

    def is_doctest(self):
        try:
            with open(self.command[0], "rb") as file:
                return file.read(4) == b"\x7fELF" and b"doctest_version" in file.read()
        except OSError:
            return False


PROGRAM_SECONDS_MAX = 900


def programs(build, seconds_max):
    listed = subprocess.run(["meson", "introspect", "--tests", build], capture_output=True, text=True, check=True)
    for entry in json.loads(listed.stdout):
        yield Program(entry["name"], entry["cmd"], entry["env"], entry["workdir"] or build,
                      seconds_max or min(PROGRAM_SECONDS_MAX, (entry["timeout"] or PROGRAM_SECONDS_MAX) * 4))


_SUITE = re.compile(r"<TestSuite(?: name=\"([^\"]*)\")?")
_CASE = re.compile(r"<TestCase name=\"([^\"]*)\"")
_END = re.compile(r"<OverallResultsAsserts [^>]*test_case_success=\"(true|false)\"(?: duration=\"([0-9.e+-]+)\")?")


def parse_doctest(xml):
    """The cases of a doctest XML report, also of one cut short by a crash: its last case then failed."""
    suite, name, cases, details = "", None, [], []
    for line in xml.splitlines():
        if match := _SUITE.search(line):
            suite = html.unescape(match.group(1) or "")
        elif "<TestCase " in line and (match := _CASE.search(line)):
            name, details = html.unescape(match.group(1)), []
            if 'skipped="true"' in line:
                name = None
        elif match := _END.search(line):
            if name is not None:
                cases.append(Case(f"{suite}: {name}", "passed" if match.group(1) == "true" else "failed",
                                  float(match.group(2) or 0), "\n".join(details)))
            name = None
        elif name is not None and line.strip() and not line.strip().startswith("</"):
            details.append(html.unescape(line.strip()))
    if name is not None:
        cases.append(Case(f"{suite}: {name}", "failed", 0, "\n".join([*details, "the program ended in this case"])))
    return cases


def run_doctest(program, name, share):
    """All its cases, or those whose suite or case holds `name`; `name` in the program's own name runs it whole."""
    filters = [[]]
    if name and name not in program.name:
        pattern = "*" + name.replace(",", "\\,") + "*"
        filters = [["-tc=" + pattern], ["-ts=" + pattern, "-tce=" + pattern]]
    cases = []
    for chosen in filters:
        ran = program.run("-r=xml", "-d=true", *chosen, *share)
        found = parse_doctest(ran.stdout)
        broken = ran.returncode != 0 and all(case.status != "failed" for case in found)
        if broken or (not found and chosen == []):
            found.append(Case(f"{program.name}: the program", "failed", 0,
                              f"exit {ran.returncode}\n{(ran.stderr or ran.stdout)[-2000:]}"))
        elif ran.returncode != 0 and ran.stderr:
            next(case for case in found if case.status == "failed").details += "\n" + ran.stderr[-4000:]
        cases += found
    return cases


_CASES_WORTH_SPLITTING = 40
_SHARES = 6
_LINES_SHOWN = 40


def shares(program, name, skipped):
    """Its cases in several ranges, so that one long program does not keep the other processors waiting."""
    if name or not program.is_doctest():
        return [(program, [])]
    without = ["-tce=" + ",".join(case.replace(",", "\\,") for case in skipped)] if skipped else []
    counted = program.run("--count", *without).stdout
    match = re.search(r"(?:[Uu]nskipped test cases[^:]*: |^)([0-9]+)\s*$", counted.strip(), re.M)
    count = int(match.group(1)) if match else 0
    if count < _CASES_WORTH_SPLITTING:
        return [(program, without)]
    return [(program, [*without, f"--first={count * part // _SHARES + 1}", f"--last={count * (part + 1) // _SHARES}"])
            for part in range(_SHARES)]


def run_program(program, name, share):
    began = time.monotonic()
    try:
        if program.is_doctest():
            return run_doctest(program, name, share)
        if name and name not in program.name:
            return []
        ran = program.run()
        status = {0: "passed", 77: "skipped"}.get(ran.returncode, "failed")
        last_lines = (ran.stdout + ran.stderr).splitlines()[-_LINES_SHOWN:]
        return [Case(program.name, status, time.monotonic() - began, "\n".join(last_lines))]
    except subprocess.TimeoutExpired:
        return [Case(f"{program.name}: the program", "failed", time.monotonic() - began, "did not end in time")]


def run_meson_tests(build, name, jobs, only="", without="", seconds_max=0, skipped=()):
    cases = []
    chosen = [program for program in programs(build, seconds_max)
              if only in ("", program.name) and program.name not in without.split(",")]
    with Progress("unit tests and scenarios") as progress, concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        work = [share for program in chosen for share in shares(program, name, skipped)]
        for done, found in enumerate(pool.map(lambda share: run_program(share[0], name, share[1]), work), 1):
            for case in found:
                if case.status == "failed":
                    progress.clear()
                    show_failure(case)
            cases += found
            progress.state = f"{done} of {len(work)} groups, {len(cases)} cases"
    return cases


def show_failure(case):
    print(f"FAIL {case.name}")
    for line in case.details.splitlines()[:_LINES_SHOWN]:
        print("  " + line)
    sys.stdout.flush()


def show_skips(cases):
    """A skipped test program is listed by name, because its details are its whole output."""
    reasons = collections.Counter(case.details if ": " in case.name else case.name for case in cases if case.status == "skipped")
    if reasons:
        print(f"skipped: {reasons.total()}")
    for reason, count in reasons.most_common():
        print(f"  {count:4}  {reason}")


def run_e2e(*arguments):
    with tempfile.NamedTemporaryFile("r", suffix=".json") as report:
        subprocess.run([sys.executable, os.path.join(ROOT, "tests", "e2e", "run.py"), "--json", report.name,
                        *arguments], check=False)
        content = report.read()
    if not content:
        return [Case("e2e: the runner", "failed", 0)]
    return [Case(entry["name"], entry["status"], entry["seconds"], entry["reason"], entry["retries"])
            for entry in json.loads(content)]


def missing_installer(case):
    return downloaded_clients.installer_for(case.details) if case.status == "skipped" else None


def run_quick_e2e():
    """A listed case that lacks a downloaded client fails. As a skipped one it would run in no stage of CI."""
    cases = run_e2e("--only", QUICK_CASES)
    for case in filter(missing_installer, cases):
        case.status, case.details = "failed", f"it needs a downloaded client; remove it from {QUICK_CASES}"
        show_failure(case)
    return cases


def run_named_e2e(name):
    """Installs only the clients for which cases were skipped, and runs those cases again."""
    cases, tried = run_e2e("--", name), set()
    while lacking := [case for case in cases if missing_installer(case) not in (None, *tried)]:
        installers = set(map(missing_installer, lacking))
        downloaded_clients.install(sorted(installers))
        tried |= installers
        with tempfile.NamedTemporaryFile("w") as names:
            print(*(case.name for case in lacking), sep="\n", file=names, flush=True)
            cases = [case for case in cases if case not in lacking] + run_e2e("--only", names.name)
    return cases


def run_chosen_e2e(options):
    if options.name:
        return run_named_e2e(options.name)
    if options.quick:
        return run_quick_e2e()
    downloaded_clients.install(downloaded_clients.INSTALLERS)
    return run_e2e("--without", QUICK_CASES) if options.rest else run_e2e()


def run_e2e_while_compiling(build, options):
    """The end-to-end cases mostly wait, so the other tests are compiled on their idle processor time. The kernel shares
    processors between sessions (autogroup) whatever a process's priority is, so the session's is lowered too."""
    ninja = ["ninja", "-C", build, "-j", str(options.jobs)]
    idle = ["chrt", "--idle", "0", "sh", "-c", 'echo 19 2>/dev/null >/proc/$$/autogroup; exec "$@"', "sh"]
    with subprocess.Popen([*idle, *ninja], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          start_new_session=True) as background:
        try:
            cases = run_chosen_e2e(options)
        finally:
            background.send_signal(signal.SIGINT)
    if not run_ninja(build, options.jobs, []):
        sys.exit("the tests do not compile")
    return cases


def run_conformance(cases):
    """docs/reference/oci-conformance.md against what ran."""
    found = conformance.check([{"name": case.name, "status": case.status} for case in cases])
    case = Case(f"every clause of {conformance.PAGE} is proven", "failed" if found else "passed", 0, "\n".join(found))
    if found:
        show_failure(case)
    return case


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("name", nargs="?", default="")
    parser.add_argument("--build", default="build-quick")
    parser.add_argument("--no-e2e", action="store_true")
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--all", action="store_true", help="every end-to-end case")
    part.add_argument("--quick", action="store_true", help="of the end-to-end cases, only those of quick-cases.txt")
    part.add_argument("--rest", action="store_true", help="only the end-to-end cases that --quick leaves out")
    parser.add_argument("--compile", action="store_true", help="only the end-to-end programs are built yet")
    parser.add_argument("--program", default="", help="only the test program of this name")
    parser.add_argument("--without-program", default="", help="all test programs but these, joined by commas")
    parser.add_argument("--without-cases", help="a file with the names of doctest cases to leave out, one a line")
    parser.add_argument("--program-seconds", type=int, default=0,
                        help="a test program that takes longer is stopped; default: what meson says")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--json", help="write names and results there")
    options = parser.parse_args()

    build = os.path.join(ROOT, options.build)
    left_out = []
    if options.without_cases:
        with open(options.without_cases) as file:
            left_out = [line for line in file.read().splitlines() if not line.startswith("#")]
    e2e_cases = run_e2e_while_compiling(build, options) if options.compile else None
    cases = []
    if not options.rest:
        cases = run_meson_tests(build, options.name, options.jobs, options.program, options.without_program,
                                options.program_seconds, left_out)
        passed = sum(case.status == "passed" for case in cases)
        failed = sum(case.status == "failed" for case in cases)
        print(f"cases in {options.build}: {passed} passed, {failed} failed", flush=True)
    if not options.no_e2e:
        cases += run_chosen_e2e(options) if e2e_cases is None else e2e_cases
    if not (options.name or options.no_e2e or options.quick or options.rest or options.program or options.without_program):
        cases.append(run_conformance(cases))
    if options.json:
        with open(options.json, "w") as file:
            json.dump([{"name": case.name, "status": case.status} for case in cases], file)

    if slowest := sorted(cases, key=lambda case: -case.seconds)[:10]:
        print("slowest:")
    for case in slowest:
        print(f"  {case.seconds:8.3f} s  {case.name}")
    if not options.no_e2e:
        retries = [case.name for case in cases for _ in range(case.retries)]
        print(f"retries: {len(retries)}", *retries, sep="\n  ")
    show_skips(cases)
    if failures := [case.name for case in cases if case.status == "failed"]:
        print("failed:", *failures, sep="\n  ")
    count = {status: sum(case.status == status for case in cases) for status in ("passed", "failed")}
    if not count["passed"] + count["failed"]:
        print(f"no test matches {options.name!r}" if options.name and not cases else "no test was run")
        print("0 passed, 0 failed")
        return 1
    print(f"{count['passed']} passed, {count['failed']} failed")
    return 1 if count["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
