"""The commands of docs/guide/tutorial.md run in one shell, and each prints what the page shows."""

import os
import pathlib
import re
import shlex

from harness.network.lan import Lan
from harness.nodes.cluster import program
from harness.operations.documentation import blocks, commands
from harness.runner.cases import case, expect, expect_equal

PAGE = "tutorial.md"
SEPARATOR = "--- next command ---"


def matches(shown, printed):
    """`...` stands for any text within a line. The widths of columns may differ."""
    shown, printed = (re.sub(r" +", " ", text) for text in (shown, printed))
    return re.fullmatch(".*".join(map(re.escape, shown.split("..."))), printed)


def script_of(command):
    [template] = blocks(PAGE, "yaml")
    save = f"printf %s {shlex.quote(template)} >template.yaml\n" if "template.yaml" in command else ""
    return f"echo {shlex.quote(SEPARATOR)}\n{save}{command}\n"


@case("its commands lead to a shared pull, and print what the page shows")
def _(context):
    (build, _), *rest = [(command.text, command.shown) for command in commands(PAGE)]
    expect_equal(build, "./dev demo", "the command that the programs under test replace")
    scratch = context.scratch
    for name in ("waggle", "waggled"):
        pathlib.Path(scratch.dir("checkout", "build-quick"), name).symlink_to(os.path.abspath(program(name)))
    script = "".join(script_of(command) for command, _ in rest)
    shell = Lan(scratch).host("machine").start(
        "tutorial", ["bash", "-euo", "pipefail", "-c", script], cwd=scratch.dir("checkout"),
        env={"HOME": scratch.dir("home"), "TMPDIR": scratch.dir("work"), "no_proxy": "*"})
    code = shell.wait(300)
    outputs = pathlib.Path(shell.log).read_text().split(SEPARATOR + "\n")[1:]
    for (command, shown), printed in zip(rest, outputs, strict=False):
        expect(matches(shown, printed), f"`{command}` printed:\n{printed}but the page shows:\n{shown}")
    expect_equal((code, len(outputs)), (0, len(rest)), f"exit code and commands run, after `{rest[len(outputs) - 1][0]}`")
    expect_equal(os.listdir(scratch.dir("work")), [], "what the clean-up leaves")
