"""The compiler launcher of `./dev`'s builds, on a small project with Meson's own unity file."""

import os
import pathlib
import shlex
import subprocess

from harness.nodes.cluster import ROOT
from harness.runner.cases import case, expect, expect_equal

LAUNCHER = pathlib.Path(ROOT, "dev.d", "build", "split_unity.py")
FILES = {
    "meson.build": "project('p', 'cpp')\nexecutable('sum', 'main.cpp', 'a.cpp', 'b.cpp')\n",
    "shared.hpp": "#pragma once\ninline int unit() { return 1; }\nint a();\nint b();\n",
    "main.cpp": '#include "shared.hpp"\nint main() { return a() + b(); }\n',
    "a.cpp": '#include "shared.hpp"\nint a() { return 1 * unit(); }\n',
    "b.cpp": '#include "shared.hpp"\nint b() { return 10 * unit(); }\n',
    # Lists the project's sources that each compilation has read.
    "compiler": '#!/bin/sh\nc++ "$@" || exit\nwhile [ $# != 0 ] && [ "$1" != -MF ]; do shift; done\n'
                '[ $# = 0 ] || grep -Eo "/(main|a|b)\\.cpp" "$2" | tr -d / >>"$(dirname "$0")/compiled"\n',
}


class Project:
    def __init__(self, context):
        self.root = pathlib.Path(context.scratch.dir("a project"))
        for name, text in FILES.items():
            (self.root / name).write_text(text)
        (self.root / "compiler").chmod(0o755)
        self.call("git", "init", "-q")
        self.call("git", "add", ".")
        self.commit()
        self.call("meson", "setup", "build", "--unity=on", "--unity-size=8",
                  env={**os.environ, "CXX": shlex.join([str(LAUNCHER), str(self.root / "compiler")])})

    def call(self, *words, status=0, env=None):
        done = subprocess.run(words, cwd=self.root, capture_output=True, text=True, check=False, timeout=120, env=env)
        expect_equal(done.returncode, status, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def commit(self):
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qam", "edit")

    def edit(self, name, old, new):
        path = self.root / name
        path.write_text(path.read_text().replace(old, new))

    def expect_build(self, result, compiled):
        log = self.root / "compiled"
        log.write_text("")
        self.call("ninja", "-C", "build")
        expect_equal(sorted(set(log.read_text().split())), compiled, "the compiled files")
        self.call("build/sum", status=result)
        expect("no work to do" in self.call("ninja", "-C", "build"), "a second build has work")


@case("after its first edit a file is compiled alone, and the program has every change")
def _(context):
    project, everything = Project(context), ["a.cpp", "b.cpp", "main.cpp"]
    project.expect_build(11, everything)
    project.edit("a.cpp", "1 *", "2 *")
    project.expect_build(12, everything)
    project.edit("a.cpp", "2 *", "3 *")
    project.expect_build(13, ["a.cpp"])
    project.edit("b.cpp", "10 *", "20 *")
    project.expect_build(23, ["b.cpp", "main.cpp"])
    project.commit()
    project.edit("a.cpp", "3 *", "4 *")
    project.expect_build(24, ["a.cpp"])
    project.edit("shared.hpp", "return 1", "return 2")
    project.expect_build(48, everything)
    project.edit("a.cpp", "4 *", "four *")
    expect("four" in project.call("ninja", "-C", "build", status=1), "the error is not shown")
    project.call("git", "checkout", "-q", ".")
    project.expect_build(23, everything)


@case("an edited file that lacks an include is still built in its unity file")
def _(context):
    project = Project(context)
    project.edit("b.cpp", '#include "shared.hpp"\n', "")
    project.expect_build(11, ["a.cpp", "b.cpp", "main.cpp"])
