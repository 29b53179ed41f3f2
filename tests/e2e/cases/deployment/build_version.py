"""The commit in the programs' version, and what reads that output."""

import pathlib
import re
import shutil
import subprocess

from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import ROOT, program
from harness.operations.trees import write_tree
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import clean_environment

SCRIPT = "src/base/commit.sh"


def output_of(*words, cwd=None, **variables):
    plain = {name: value for name, value in clean_environment().items() if not name.startswith("GIT_")}
    return subprocess.run(words, cwd=cwd, env={**plain, **variables}, check=True, capture_output=True, text=True).stdout.strip()


@case("the programs and the log name the commit; the API and Ansible have the plain version")
def _(context):
    (node,) = context.cluster(MockRegistry(context.scratch), 1).nodes
    plain, daemon = node.api("status")["version"], pathlib.Path(program("waggled"))
    for path in (daemon, program("waggle"), *daemon.parent.glob("waggle-csi")):
        printed = output_of(path, "--version")
        expect(re.fullmatch(re.escape(plain) + r" \(([0-9a-f]{8}|unknown)\)", printed), f"{path} prints {printed}")
    expect(f"waggled {output_of(daemon, '--version')} is up" in node.log(), "the log lacks the commit")
    tasks = pathlib.Path(ROOT, "deploy/ansible/roles/waggle/tasks/install.yml").read_text()
    (pattern,) = re.findall(r"waggle_installed\.stdout .* regex_search\('(.*)'\)", tasks)
    expect_equal([re.search(pattern, text)[0] for text in (printed, plain)], [plain] * 2, "what Ansible compares")


@case("the commit comes from the checkout or the archive, and never from a repository around the sources")
def _(context):
    if not shutil.which("git"):
        raise Skip("needs git")
    files = {name: pathlib.Path(ROOT, name).read_bytes() for name in (SCRIPT, ".gitattributes")}
    files[SCRIPT] = re.sub(rb"[0-9a-f]{40}", b"$Format:%H$", files[SCRIPT])  # these sources may be from an archive
    checkout = write_tree(context.scratch.dir("checkout"), files)
    save = "git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m test"
    script = f"git init -q; git add .; {save}; git archive --prefix=archive/ HEAD | tar -x; {save}; git log --format=%H"
    newest, archived = output_of("sh", "-ec", script, cwd=checkout).split()
    write_tree(f"{checkout}/copy", files)
    for folder, wanted in ((".", newest[:8]), ("archive", archived[:8]), ("copy", "unknown")):
        expect_equal(output_of("sh", f"{folder}/{SCRIPT}", cwd=checkout), wanted, f"the commit of {folder}")
    expect_equal(output_of("/bin/sh", SCRIPT, cwd=checkout, PATH=checkout), "unknown", "the commit without git")
