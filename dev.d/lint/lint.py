#!/usr/bin/env python3
"""`./dev lint`: format, the star of includes, file rules, linters. `--self-test` plants one violation per
rule in a copy of the tree and wants each to be seen. Ends with `N passed, N failed`, one per rule."""

import argparse
import collections
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import linters
from rules import empty_cases, generated, iterators, order, versions
from rules import transfer as transfer_rules

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
VENV = os.path.join(ROOT, ".deps", "venv", "bin")
SPOKES = ("gossip", "transfer", "cache", "mirror", "k8s", "objects", "table", "ops", "config")
CORES_ONLY = ("tests/sim", "tests/scenario", "bench/sim")
# What each module may include besides itself.
SHARED = ("base", "http", "content", "trees")
BELOW_NODE = (*SHARED, *SPOKES, "naming")
MAY_INCLUDE = {"base": (), "http": ("base",), "content": ("base", "http"), "trees": ("base", "http", "content"),
               **dict.fromkeys(SPOKES, SHARED), "naming": (*SHARED, "mirror"),
               "node": BELOW_NODE, "control": (*BELOW_NODE, "node"), "daemon": (*BELOW_NODE, "node", "control"),
               "cli": (*SHARED, "mirror", "objects", "naming"), "csi": (*SHARED, "mirror", "objects", "naming", "cli")}
# `Type Owner::method(` at the start of a line; captures the owner.
MEMBER_DEFINITION = re.compile(r"^(?:[^\s=(#][^=(\n]*?[ &*])?([A-Z]\w*(?:::[A-Z]\w*)*)::(?:~?\w+|operator[^\w(]+)\(", re.M)

# What only *_driver files may touch: the network, threads, clocks, files, the machine's randomness.
WORLD_INCLUDES = re.compile(
    r"(boost/(asio|beast)[/.]|(thread|mutex|shared_mutex|condition_variable|future|semaphore|latch|barrier|"
    r"stop_token|fstream|filesystem|unistd\.h|fcntl\.h|sys/[a-z_]+\.h|net/if\.h|netdb\.h|"
    r"poll\.h|pthread\.h|dirent\.h)$)")
WORLD_CALLS = re.compile(
    r"((steady|system|high_resolution|utc|file)_clock\b|std::random_device\b|\b(sleep_for|sleep_until|usleep|nanosleep|"
    r"clock_gettime|gettimeofday)\s*\(|(?<![\w>])::time\s*\(|\b(fopen|freopen|tmpfile)\s*\(|(?<![\w>])::(open|read|write|fsync|pread|"
    r"pwrite|unlink|rename|socket|fork)\s*\(|std::(this_thread|thread|jthread|async|mutex|ofstream|ifstream|"
    r"filesystem)\b)")
FORBIDDEN_WORDS = re.compile(
    r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "X" + "XX", "HA" + "CK", "T" + "BD", "W" + "IP", "lorem ip" + "sum"])
    + r")\b|\b(for n" + "ow|place" + "holder|dum" + "my|not yet impl" + "emented|temporary ha" + r"ck)\b", re.ASCII)
INCLUDE = re.compile(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]')
CODE, TEXT_SKIP = (".cpp", ".hpp"), (".png", ".jpg", ".tgz", ".gz", ".bin")


class Tree:
    """The tracked and new files of one checkout, read once."""

    def __init__(self, root):
        self.root = root
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                cwd=root, capture_output=True, check=True).stdout.decode().split("\0")
        self.files = sorted({name for name in listed if name and os.path.isfile(os.path.join(root, name))})
        self._text = {}

    def text(self, name):
        if name not in self._text:
            with open(os.path.join(self.root, name), encoding="utf-8", errors="replace") as file:
                self._text[name] = file.read()
        return self._text[name]

    def code(self, *folders):
        return [name for name in self.files if name.endswith(CODE) and
                (not folders or any(name.startswith(folder + "/") for folder in folders))]

    def includes(self, name):
        for number, line in enumerate(self.text(name).splitlines(), 1):
            if match := INCLUDE.match(line):
                yield number, match.group(1)


def without_comments_and_strings(text):
    """The same number of lines, comments and literals blanked."""
    def blank(match):
        return "\n" * match.group(0).count("\n") if match.group(0).startswith(("/", '"')) else " "
    return re.sub(r'//[^\n]*|/\*.*?\*/|"(?:[^"\\\n]|\\.)*"', blank, text, flags=re.S)


def is_driver(name):
    return os.path.splitext(os.path.basename(name))[0].endswith("_driver")


def is_core(name):
    """A file that may not touch the world: every module below node, and node/core."""
    parts = name.split("/")
    if parts[0] != "src" or is_driver(name):
        return False
    return parts[1] in BELOW_NODE or name.startswith("src/node/core/")


def rule_format(tree):
    """every C++ file is as clang-format leaves it"""
    files = tree.code()
    if not files:
        return []
    ran = subprocess.run([os.path.join(VENV, "clang-format"), "--dry-run", "--Werror", *files], cwd=tree.root,
                         capture_output=True, text=True)
    found = sorted({line.split(":")[0] for line in ran.stderr.splitlines() if ": error:" in line})
    if ran.returncode and not found:
        return [ran.stderr.strip()]
    return [f"{name}: run ./dev fmt" for name in found]


def rule_spokes(tree):
    """modules include only those below them"""
    found = []
    for name in tree.code("src"):
        folder = name.split("/")[1]
        if folder not in MAY_INCLUDE:
            found.append(f"{name}: {folder} is no module; add it to MAY_INCLUDE and to {order.PAGE}")
            continue
        for number, target in tree.includes(name):
            other = target.split("/")[0]
            if os.path.isdir(os.path.join(tree.root, "src", other)) and "/" in target and \
                    other not in (folder, *MAY_INCLUDE[folder]):
                found.append(f"{name}:{number}: {folder} includes {target}")
    return found


def rule_order(tree):
    """the folders of node and control include only those below them"""
    return [problem for module in order.MODULES for problem in order.module_problems(
        module, tree.text(order.PAGE), {name: tree.includes(name) for name in tree.code("src/" + module)})]


def rule_world(tree):
    """only *_driver files touch sockets, threads, clocks and files"""
    found = []
    for name in filter(is_core, tree.code("src")):
        for number, target in tree.includes(name):
            if WORLD_INCLUDES.match(target):
                found.append(f"{name}:{number}: includes {target}")
        for number, line in enumerate(without_comments_and_strings(tree.text(name)).splitlines(), 1):
            if match := WORLD_CALLS.search(line):
                found.append(f"{name}:{number}: uses {match.group(0).strip()}")
    return found


def rule_cores_include_no_driver(tree):
    """cores, the simulator, its scenarios and sim benches include no driver"""
    files = [name for name in tree.code("src") if is_core(name)] + tree.code(*CORES_ONLY)
    return [f"{name}:{number}: includes {target}" for name in files for number, target in tree.includes(name)
            if is_driver(target) or (name.startswith(CORES_ONLY) and re.match(r"boost/(asio|beast)", target))]


def rule_spawn(tree):
    """coroutines are started with spawn(), which drops no exception"""
    found = []
    for name in tree.code():
        text = without_comments_and_strings(tree.text(name))
        is_awaited_only = name.startswith("src/") and name != "src/base/io/async_driver.cpp"
        for match in re.finditer(r"\bdetached\b|\bco_spawn\(", text):
            if match[0] == "detached" or (is_awaited_only and not arguments_at(text, match.end()).endswith("use_awaitable")):
                line = text.count("\n", 0, match.start()) + 1
                found.append(f"{name}:{line}: uses {match[0].rstrip('(')}; see base/io/async_driver.hpp")
    return found


def arguments_at(text, start):
    """The text from `start` up to the parenthesis that closes the one before it."""
    depth, end = 1, start
    while depth and end < len(text):
        depth += {"(": 1, ")": -1}.get(text[end], 0)
        end += 1
    return text[start:end - 1]


def rule_one_file_per_class(tree):
    """no class in src/ is implemented in more than one .cpp file"""
    files = collections.defaultdict(set)
    for name in tree.code("src"):
        if name.endswith(".cpp"):
            for owner in MEMBER_DEFINITION.findall(without_comments_and_strings(tree.text(name))):
                files[name.split("/")[1], owner].add(name)
    return [f"{owner} is implemented in {', '.join(sorted(names))}: split the class, not the file"
            for (_, owner), names in sorted(files.items()) if len(names) > 1]


def rule_iterators(tree):
    """no iterator into a member is used after a co_await"""
    return [f"{name}:{number}: the container may have changed; copy the element before the co_await"
            for name in tree.code("src") for number in iterators.used_after_await(without_comments_and_strings(tree.text(name)))]


def rule_transfer_state(tree):
    """no class in src/transfer hands out a container mutably"""
    files = {name: tree.text(name) for name in tree.code("src/transfer")}
    return transfer_rules.mutable_container_accessors(files)


def rule_leading_comment(tree):
    """every C++ file opens with a // comment that says what it is"""
    return [f"{name}:1: no leading // comment" for name in tree.code()
            if not re.match(r"// \S", tree.text(name))]


def rule_words(tree):
    """no words that promise work instead of doing it"""
    found = []
    for name in tree.files:
        if name.endswith(TEXT_SKIP) or name in ("LICENSE", "dev.d/lint/lint.py"):
            continue
        for number, line in enumerate(tree.text(name).splitlines(), 1):
            if match := FORBIDDEN_WORDS.search(line):
                found.append(f"{name}:{number}: '{match.group(0)}'")
    return found


def rule_whitespace(tree):
    """no TAB, no trailing blank, a newline at the end"""
    found = []
    for name in tree.files:
        if name.endswith((*TEXT_SKIP, ".patch")) or name == "LICENSE":
            continue
        for number, line in enumerate(tree.text(name).splitlines(), 1):
            if "\t" in line and not name.endswith((".go", "go.mod", "debian/rules")):  # gofmt and make want them
                found.append(f"{name}:{number}: TAB")
            if line != line.rstrip():
                found.append(f"{name}:{number}: trailing blank")
        if tree.text(name) and not tree.text(name).endswith("\n"):
            found.append(f"{name}: no newline at the end")
    return found


def rule_wraps(tree):
    """every wrap carries a hash"""
    return [f"{name}: no source_hash" for name in tree.files
            if re.fullmatch(r"subprojects/[^/]+\.wrap", name) and
            not re.search(r"^source_hash = [0-9a-f]{64}$", tree.text(name), re.M)]


def rule_no_copies(tree):
    """no C, C++ or assembly source lies below subprojects/"""
    return [f"{name}: third-party source is not copied; use a package or a wrap" for name in tree.files
            if re.fullmatch(r"subprojects/.*\.(c|cc|cpp|cxx|h|hh|hpp|hxx|inc|ipp|s|asm)", name, re.I)]


def rule_version(tree):
    """the version is the same everywhere, and is not released yet"""
    return versions.version_problems(tree.files, tree.text)


def rule_empty_cases(tree):
    """no test case is empty"""
    lines = {name: empty_cases.in_cpp(without_comments_and_strings(tree.text(name))) for name in tree.code("tests")}
    lines |= {name: empty_cases.in_python(tree.text(name)) for name in tree.files
              if name.startswith("tests/") and name.endswith(".py")}
    return [f"{name}:{number}: the case checks nothing" for name, numbers in lines.items() for number in numbers]


def rule_generated(tree):
    """the generated reference pages are up to date"""
    return generated.stale_pages(Path(tree.root))


def rule_exemptions(tree):
    """every file that is exempt from the linters exists"""
    return [f"{linters.EXEMPT}: remove {name}, or rename it there if it moved"
            for name in sorted(linters.exempt_files(tree.root) - set(tree.files))]


def rule_ruff(tree):
    """ruff finds nothing in new Python files"""
    return linters.ruff(tree.root, tree.files)


def rule_mypy(tree):
    """mypy finds nothing in new Python source"""
    return linters.mypy(tree.root, tree.files)


def rule_shellcheck(tree):
    """shellcheck finds nothing in new shell scripts"""
    return linters.shellcheck(tree.root, tree.files)


def rule_tidy(tree):
    """clang-tidy finds nothing in new C++ files"""
    return linters.clang_tidy(tree.root, tree.files)


RULES = (rule_format, rule_spokes, rule_order, rule_world, rule_cores_include_no_driver, rule_spawn, rule_iterators,
         rule_one_file_per_class, rule_transfer_state, rule_leading_comment, rule_words, rule_whitespace, rule_wraps,
         rule_no_copies, rule_version, rule_empty_cases, rule_generated, rule_exemptions, rule_ruff, rule_mypy,
         rule_shellcheck, rule_tidy)

# The order in the tree of the self-test.
LAYERS = """| layer of `node` | content |
|---|---|
| `node` | the top |
| `node/left`, `node/right` | neither includes the other |
| `node/left/inner` | not `node/right` |

| layer of `control` | content |
|---|---|
| `control/high` | |
| `control/low` | |
"""
LAYERED_FOLDERS = ("node", "node/left", "node/right", "node/left/inner", "control/high", "control/low")
# One planted violation per rule: file, text, and what the finding has to name.
PLANTED = (
    (rule_format, "src/base/planted.cpp", "// p\nint   f( );\n", "planted.cpp"),
    (rule_spokes, "src/gossip/planted.hpp", '// p\n#include "transfer/claims.hpp"\n', "planted.hpp:2"),
    (rule_spokes, "src/base/planted.hpp", '// p\n#include "gossip/gossip.hpp"\n', "planted.hpp:2"),
    (rule_world, "src/cache/planted.cpp", "// p\n#include <fstream>\n", "fstream"),
    (rule_world, "src/transfer/planted.cpp", "// p\n#include <boost/asio.hpp>\n", "asio"),
    (rule_world, "src/gossip/planted.cpp", "// p\nauto t = std::chrono::steady_clock::now();\n", "steady_clock"),
    (rule_world, "src/base/planted.cpp", "// p\nstd::random_device seed;\n", "random_device"),
    (rule_world, "src/base/planted.cpp", "// p\nint fd = ::open(path, 0);\n", "::open"),
    (rule_world, "src/node/core/planted.cpp", "// p\n#include <thread>\n", "thread"),
    (rule_world, "src/table/planted.cpp", "// p\n#include <thread>\n", "thread"),
    (rule_world, "src/trees/planted.cpp", "// p\n#include <thread>\n", "thread"),
    (rule_world, "src/naming/planted.cpp", "// p\n#include <thread>\n", "thread"),
    (rule_cores_include_no_driver, "tests/sim/planted.cpp", '// p\n#include "gossip/udp_driver.hpp"\n', "udp_driver"),
    (rule_spokes, "src/http/planted.hpp", '// p\n#include "content/origin.hpp"\n', "planted.hpp:2"),
    (rule_spokes, "src/node/planted.hpp", '// p\n#include "control/engine/job_driver.hpp"\n', "planted.hpp:2"),
    (rule_spokes, "src/trees/planted.hpp", '// p\n#include "mirror/huggingface/model_reference.hpp"\n', "planted.hpp:2"),
    (rule_spokes, "src/planted/planted.hpp", "// p\n", "planted is no module"),
    (rule_order, "src/node/left/planted.hpp", '// p\n#include "node/part.hpp"\n', "planted.hpp:2"),
    (rule_order, "src/node/left/planted.hpp", '// p\n#include "node/right/part.hpp"\n', "planted.hpp:2"),
    (rule_order, "src/node/left/inner/planted.hpp", '// p\n#include "../part.hpp"\n', "planted.hpp:2"),
    (rule_order, "src/control/low/planted.cpp", '// p\n#include "control/high/part.hpp"\n', "planted.cpp:2"),
    (rule_order, "src/node/left/planted/planted.hpp", "// p\n", "src/node/left/planted has no place"),
    (rule_order, "src/control/planted.hpp", "// p\n", "src/control has no place"),
    (rule_order, order.PAGE, "No tables.\n", "src/node has no place"),
    (rule_order, order.PAGE, LAYERS + "| `control/gone` | |\n", "control/gone, which has no code"),
    (rule_order, order.PAGE, LAYERS + "| `control/high` | |\n", "control/high is in two layers"),
    (rule_one_file_per_class, "src/base/planted.cpp", "// p\nstd::vector<int> Table::Row::cells() const {\n", "Table::Row"),
    (rule_spawn, "tests/planted.cpp", "// p\nasio::co_spawn(context, work(), asio::detached);\n", "planted.cpp:2"),
    (rule_spawn, "src/http/planted_driver.cpp", "// p\nco_spawn(executor, work(), [](auto) {});\n", "co_spawn"),
    (rule_iterators, "src/http/planted_driver.cpp", "// p\nauto a = all_.find(1);\nco_await b();\nc(a->second);\n", "driver.cpp:4"),
    (rule_transfer_state, "src/transfer/planted.hpp", "// p\nclass Table {\n public:\n  std::map<int, int>& rows();\n};\n", "rows"),
    (rule_leading_comment, "src/base/planted.hpp", "#pragma once\n", "planted.hpp"),
    (rule_words, "docs/planted.md", "This is fine " + "for n" + "ow.\n", "planted.md:1"),
    (rule_words, "src/base/planted.hpp", "// TO" + "DO: all of it\n", "planted.hpp:1"),
    (rule_whitespace, "docs/planted.md", "a\tb\n", "TAB"),
    (rule_whitespace, "docs/planted.md", "a \n", "trailing"),
    (rule_wraps, "subprojects/planted.wrap", "[wrap-file]\n", "planted.wrap"),
    (rule_no_copies, "subprojects/planted/hash.c", "int f(void);\n", "hash.c"),
    (rule_no_copies, "subprojects/packagefiles/planted/hash.S", "ret\n", "hash.S"),
    (rule_version, "meson.build", "  version: '0.4.0',\n", "already released as 483fb037"),
    (rule_version, "deploy/helm/waggle/Chart.yaml", 'version: 99.0.0\nappVersion: "0.3.0"\n', "Chart.yaml:2"),
    (rule_version, "deploy/planted.yaml", "image: localhost/waggle:0.3.0\n", "planted.yaml:1"),
    (rule_empty_cases, "tests/planted.cpp", '// p\nTEST_CASE(\n"a; {b}") {\n  // c\n}\n', "planted.cpp:2"),
    (rule_empty_cases, "tests/planted.py", '@case("a")\ndef _(context):\n    pass\n', "planted.py:2"),
    (rule_exemptions, linters.EXEMPT, "src/base: gone.cpp\n", "src/base/gone.cpp"),
    (rule_ruff, "tests/planted.py", "import os\n", "F401"),
    (rule_mypy, "dev.d/planted.py", "def f(x):\n    return x\n", "no-untyped-def"),
    (rule_shellcheck, "dev.d/planted", "#!/bin/bash\nrm $1\n", "SC2086"),
    (rule_tidy, "src/base/planted.cpp", "// p\nint PlantedName();\n", "identifier-naming"),
    (rule_tidy, "tests/planted.hpp", "// p\nint PlantedName();\n", "identifier-naming"),
)
HARMLESS = (
    (rule_version, "deploy/planted.yaml", "image: localhost/waggle:99.0.0\nother: registrar:2.1.0\n"),
    (rule_empty_cases, "tests/planted.cpp", '// p\nTEST_CASE("a") { run([](int) {}); }\n'),
    (rule_world, "src/gossip/planted.cpp", '// steady_clock::now() is told\nauto s = "std::thread";\n'),
    (rule_world, "src/cache/planted_driver.cpp", "// p\n#include <fstream>\n"),
    (rule_world, "src/gossip/planted.cpp", "// p\nauto p = crypto::open(box);\n"),
    (rule_spokes, "src/node/planted.cpp", '// p\n#include "gossip/gossip.hpp"\n'),
    (rule_order, "src/node/left/planted.cpp", '// p\n#include "node/left/part.hpp"\n#include "node/left/inner/part.hpp"\n'),
    (rule_one_file_per_class, "src/base/planted.cpp", "// p\nconst auto row = Table::Row::make();\n"),
    (rule_mypy, "tests/planted.py", "def f(x):\n    return x\n"),
)


def plant(root, name, text):
    path = os.path.join(root, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
    return path


def findings_with(rule, root, name, text):
    """What the rule finds while that file is in the tree."""
    plant(root, "meson.build", "  version: '99.0.0',\n")
    plant(root, order.PAGE, LAYERS)
    path = plant(root, name, text)
    found = rule(Tree(root))
    os.remove(path)
    return found


def self_test():
    """[what failed]: each planted violation must be found, the harmless neighbours must not."""
    failures = []
    with tempfile.TemporaryDirectory(prefix="waggle-lint-") as root:
        subprocess.run(["git", "init", "-q", root], check=True)
        for folder in MAY_INCLUDE:
            os.makedirs(os.path.join(root, "src", folder))
        for name in (".clang-format", ".clang-tidy", "ruff.toml"):
            shutil.copy(os.path.join(ROOT, name), root)
        plant(root, versions.RELEASES, Tree(ROOT).text(versions.RELEASES))
        plant(root, ".gitignore", "/build*\n")
        plant(root, "build-quick/compile_commands.json", "[]")
        plant(root, "src/base/table.cpp", "// p\nvoid Table::Row::clear() {}\n")
        for folder in LAYERED_FOLDERS:
            plant(root, f"src/{folder}/part.hpp", "// p\n")
        for rule, name, text, names in PLANTED:
            if not any(names in finding for finding in findings_with(rule, root, name, text)):
                failures.append(f"{rule.__name__} does not see {text.strip()[:60]!r} in {name}")
        for rule, name, text in HARMLESS:
            if found := findings_with(rule, root, name, text):
                failures.append(f"{rule.__name__} objects to {name}: {found}")
    return failures + generated.self_test(Path(ROOT))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--self-test", action="store_true", help="only the lint's own test")
    parser.add_argument("--no-tidy", action="store_true", help="leave clang-tidy out")
    parser.add_argument("--root", default=ROOT)
    options = parser.parse_args()

    passed = failed = 0
    tree = Tree(os.path.abspath(options.root))
    checks = [] if options.self_test else [(rule.__doc__.strip(), rule) for rule in RULES]
    for text, rule in [*checks, ("the lint finds every planted violation", None)]:
        if rule is rule_tidy and options.no_tidy:
            continue
        began = time.monotonic()
        found = rule(tree) if rule else self_test()
        took = time.monotonic() - began
        print(f"{'FAIL' if found else 'PASS'} lint: {text}" + (f" ({took:.0f} s)" if took >= 1 else ""), flush=True)
        for finding in found[:40]:
            print("  " + finding)
        if len(found) > 40:
            print(f"  ... and {len(found) - 40} more")
        passed, failed = passed + (not found), failed + bool(found)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
