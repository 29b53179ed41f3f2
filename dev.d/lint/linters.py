"""Runs clang-tidy, ruff, mypy and shellcheck on the files that are not listed in EXEMPT.

Each function takes the checkout's root and its files, and returns one line per finding."""

import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "build"))

import combine_tests  # noqa: E402

EXEMPT = "dev.d/lint/lint-exempt.txt"
VENV = Path(__file__).resolve().parents[2] / ".deps" / "venv" / "bin"
CLANG_TIDY = "clang-tidy-22"  # skips the declarations of system headers, which halves its time
FINDING = re.compile(r"^(/\S+?):\d+:\d+: (?:warning|error): .*$", re.M)


def exempt_files(root: str) -> set[str]:
    """The paths in EXEMPT, whose lines are `FOLDER: NAME NAME ...`."""
    path = Path(root, EXEMPT)
    found: set[str] = set()
    for line in path.read_text().splitlines() if path.exists() else []:
        if line and not line.startswith("#"):
            folder, _, names = line.partition(":")
            found.update(os.path.normpath(os.path.join(folder, name)) for name in names.split())
    return found


def new_files(root: str, files: list[str]) -> list[str]:
    exempt = exempt_files(root)
    return [name for name in files if name not in exempt]


def run_on(root: str, command: list[str], names: list[str]) -> list[str]:
    if not names:
        return []
    ran = subprocess.run([*command, *names], cwd=root, capture_output=True, text=True)
    if ran.returncode == 0:
        return []
    return (ran.stdout + ran.stderr).strip().splitlines() or [f"{command[0]} exited with {ran.returncode}"]


def ruff(root: str, files: list[str]) -> list[str]:
    names = [name for name in new_files(root, files) if name.endswith(".py")]
    return run_on(root, [str(VENV / "ruff"), "check", "--no-cache", "--quiet", "--output-format=concise"], names)


def mypy(root: str, files: list[str]) -> list[str]:
    """Tests need no annotations. Exempt modules have none, so calls into them are allowed."""
    names = [name for name in new_files(root, files) if name.endswith(".py") and not name.startswith("tests/")]
    command = ["env", "MYPYPATH=tests/e2e:bench:deploy/manual",  # the harness for benchmarks, help_text for ./dev docs
               str(VENV / "mypy"), "--strict", "--allow-untyped-calls", "--follow-imports=silent",
               "--cache-dir=build/mypy", "--no-error-summary"]
    return run_on(root, command, names)


def is_shell_script(path: Path) -> bool:
    with path.open("rb") as file:
        return path.suffix == ".sh" or re.match(rb"#!\S*(/|env )(ba|da)?sh\b", file.readline(100)) is not None


def shellcheck(root: str, files: list[str]) -> list[str]:
    names = [name for name in new_files(root, files) if is_shell_script(Path(root, name))]
    return run_on(root, ["shellcheck", "--external-sources", "--format=gcc"], names)


def compiler_flags(root: str) -> list[str]:
    """The include paths and definitions of all targets together, so that any file compiles with them."""
    flags = {f"-I{root}/{folder}": None for folder in ("src", "tests", "bench")}
    for entry in json.loads(Path(root, "build-quick", "compile_commands.json").read_text()):
        for word in shlex.split(entry["command"]):
            if word.startswith(("-D", "-I/", "-isystem/")):
                flags[word] = None
    return ["-std=c++23", *flags]


def tidy_group(root: str, name: str) -> str:
    """Files of one group are checked as one translation unit, so that their headers are analysed once."""
    parts = name.split("/")
    if name.endswith("_fuzz.cpp"):
        return name
    if re.search(r"^(extern \"C\" )?int (main|LLVMFuzzerTestOneInput)\(", Path(root, name).read_text(), re.M):
        return name
    if parts[0] == "src":
        return parts[1]
    return "/".join(parts[:-1][:3])


@functools.cache
def project_includes(root: str, path: Path) -> list[Path]:
    folders = [path.parent, *(Path(root, folder) for folder in ("src", "tests", "bench"))]
    targets = [folder / target for _, target in combine_tests.INCLUDE.findall(path.read_text()) for folder in folders]
    return [target.resolve() for target in targets if target.is_file()]


def with_includes(root: str, names: list[str]) -> list[Path]:
    """The files, and all files of the project that they include. The preprocessor would take seconds for that."""
    waiting, found = [Path(root, name).resolve() for name in names], set()
    while waiting:
        path = waiting.pop()
        if path not in found:
            found.add(path)
            waiting += project_includes(root, path)
    return sorted(found)


def tidy_unit(root: str, group: str, names: list[str], flags: list[str]) -> list[str]:
    """Checks one group. A clean result is cached under a hash of the flags and of the project's files that it reads."""
    cache = Path(root, "build", "tidy")
    cache.mkdir(parents=True, exist_ok=True)
    unit = cache / (group.replace("/", "-") + ".cpp")
    unit.write_text(combine_tests.combine([Path(root, name) for name in names]))
    key = hashlib.sha256(" ".join([CLANG_TIDY, *flags]).encode())
    for path in (Path(root, ".clang-tidy"), *with_includes(root, names)):
        key.update(path.read_bytes())
    stamp = cache / key.hexdigest()
    if stamp.exists():
        return []
    ran = subprocess.run([CLANG_TIDY, "--quiet", f"--config-file={root}/.clang-tidy", str(unit), "--", "-w", *flags],
                         capture_output=True, text=True)
    exempt = exempt_files(root)
    found = [match.group(0).removeprefix(root + "/") for match in FINDING.finditer(ran.stdout)
             if os.path.relpath(match.group(1), root) not in exempt or "clang-diagnostic-error" in match.group(0)]
    if ran.returncode != 0 and not FINDING.search(ran.stdout):
        found.append(f"{group}: {CLANG_TIDY} exited with {ran.returncode}: {ran.stderr.strip()[-300:]}")
    if not found:
        stamp.touch()
    return found


def clang_tidy(root: str, files: list[str]) -> list[str]:
    groups = collections.defaultdict(list)
    for name in new_files(root, files):
        if name.endswith((".cpp", ".hpp")):
            groups[tidy_group(root, name)].append(name)
    flags = compiler_flags(root)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = pool.map(lambda group: tidy_unit(root, group, groups[group], flags), groups)
        return sorted({finding for found in results for finding in found})
