"""`waggle completion` in real shells, and the wording of usage errors."""

import os
import pathlib
import re
import shutil
import subprocess

from harness.nodes.cluster import program
from harness.operations.terminal import Terminal
from harness.runner.cases import Skip, case, expect, expect_equal

# What is typed before Tab, and the line after it.
COMPLETIONS = (("who", "who-has"),
               ("--api status --json containerd rev", "--api status --json containerd revert"),
               ("bench --only up", "bench --only upstream"),
               ("bench --only=up", "bench --only=upstream"),
               ("bench objects --warm", "bench objects --warm-up"),
               ("objects st", "objects status"),
               ("completion f", "completion fish"),
               ("put my", "put my\\ file"),
               ("doctor --config my", "doctor --config my\\ file"))


def waggle(*words):
    return subprocess.run([program("waggle"), *words], capture_output=True, text=True, timeout=20)


def script_for(context, shell, name):
    made = waggle("completion", shell)
    expect_equal(made.returncode, 0, made.stderr)
    path = pathlib.Path(context.scratch.dir("completions"), name)
    path.write_text(made.stdout)
    return path


def check_completions(terminal, load):
    pathlib.Path(terminal.home, "my file").touch()
    terminal.press(load + "; echo loaded=$?", "Enter")
    terminal.wait_for("loaded=0")
    for typed, completed in COMPLETIONS:
        terminal.press("C-u", "waggle " + typed, "Tab", "X")
        terminal.wait_for(f"waggle {completed} X")


@case("bash completes every verb of --help, nested verbs, options, choices and files")
def _(context):
    script = script_for(context, "bash", "waggle")
    offered = subprocess.run(["bash", "-c", 'source "$0"; COMP_WORDS=(waggle ""); COMP_CWORD=1; _waggle; '
                              'echo "${COMPREPLY[@]}"', script], capture_output=True, text=True, timeout=20)
    listed = re.findall(r"^  ([a-z-]+) ", waggle("--help").stdout.lower().partition("subcommands:")[2], re.M)
    expect_equal((offered.stdout.split(), offered.stderr), (listed, ""), "verbs")
    expect({"top", "events", "explain", "pause"} <= set(listed), listed)
    check_completions(Terminal(context.scratch), f"source {script}")


@case("zsh and fish complete the same")
def _(context):
    if not (shutil.which("zsh") and shutil.which("fish")):
        raise Skip("zsh or fish is not installed")
    directory = script_for(context, "zsh", "_waggle").parent
    check_completions(Terminal(context.scratch, "zsh", "-f"),
                      f"fpath=({directory} $fpath); autoload -U compinit; compinit -u -D")
    script, home = script_for(context, "fish", "waggle.fish"), context.scratch.dir("terminal")
    for typed, completed in COMPLETIONS:
        offered = subprocess.run(["fish", "--no-config", "-c", f"source {script}; complete -C 'waggle {typed}'"], cwd=home,
                                 env={"PATH": os.environ["PATH"], "HOME": home}, capture_output=True, text=True, timeout=20)
        offers = [line.partition("\t")[0] for line in offered.stdout.splitlines()]
        expect(len(offers) == 1 and completed.replace("\\", "").endswith(offers[0]), f"fish, {typed}: {offered}")


@case("a usage error names the wrong word and the help to read")
def _(_context):
    for words, problem, verb in ((["statsu"], "unknown verb 'statsu'", "waggle"),
                                 (["containerd"], "takes one of: apply, show, revert", "waggle containerd"),
                                 (["who-has"], "WHAT is missing", "waggle who-has"),
                                 (["ls", "--token=secret"], "unknown option '--token'", "waggle ls"),
                                 (["top", "-i", "soon"], "'soon' is not a duration", "waggle top"),
                                 (["top", "-n", "0"], "--count: 0 is outside the range", "waggle top"),
                                 (["completion", "csh"], "bash,zsh,fish", "waggle completion")):
        done = waggle(*words)
        expect(done.returncode == 2 and problem in done.stderr and f"`{verb} --help`" in done.stderr, f"{words}: {done}")
