"""Runs `waggle doctor` and asserts on its findings."""

import concurrent.futures
import json
import os
import subprocess

from ..nodes.cluster import program
from ..runner.cases import expect, expect_equal
from ..runner.process import clean_environment


def containerd_files(context, mirror, hosts=None, config=True):
    """Writes a config.toml whose config_path has one hosts.toml, and returns its path."""
    home = f"etc-containerd-{len(os.listdir(context.scratch.path))}"
    certs = context.scratch.dir(home, "certs.d", "_default")
    with open(os.path.join(certs, "hosts.toml"), "w") as file:
        file.write(hosts or f'[host."{mirror}"]\n  capabilities = ["pull", "resolve"]\n')
    path = os.path.join(context.scratch.dir(home), "config.toml")
    with open(path, "w") as file:
        file.write('version = 2\n[plugins."io.containerd.grpc.v1.cri".registry]\n')
        file.write(f'  config_path = "{os.path.dirname(certs)}"\n' if config else "\n")
    return path


def doctor(context, node, *args, containerd=None, root=None, variables=None):
    """(exit code, {check: its findings that are not ok}, all findings)"""
    containerd = containerd or containerd_files(context, node.mirror)
    ran = subprocess.run(
        [program("waggle"), "doctor", "--api", node.socket, "--json", "--config", node.config_path,
         "--containerd-config", containerd, "--containerd-root", root or context.scratch.dir("no-containerd"), *args],
        capture_output=True, text=True, timeout=30, env=clean_environment() | (variables or {}))
    expect(ran.returncode in (0, 1), f"exit {ran.returncode}: {ran.stderr}")
    document = json.loads(ran.stdout)
    found = {}
    for finding in document["findings"]:
        if finding["level"] != "ok":
            expect(finding["to_do"], f"nothing to do: {finding}")
            found.setdefault(finding["check"], []).append(finding)
    failed = any(finding["level"] == "fail" for finding in document["findings"])
    expect_equal((ran.returncode, document["ok"]), (1, False) if failed else (0, True), "exit code and ok")
    return ran.returncode, found, document["findings"]


def problems_of_all(context, nodes):
    """Examines the nodes at the same time. For each: {check: its findings that are not ok}."""
    files = [containerd_files(context, node.mirror) for node in nodes]
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        return list(pool.map(lambda node, file: doctor(context, node, containerd=file)[1], nodes, files))


def expect_diagnosis(found, check, level, cause, fix):
    """One finding has that level, all words of `cause` in `what`, and all of `fix` in `to_do`."""
    expect(any(finding["level"] == level and all(words in finding["what"] for words in cause) and
               all(words in finding["to_do"] for words in fix) for finding in found.get(check, [])),
           f"no {level} of check {check} with cause {cause} and fix {fix} in {json.dumps(found, indent=1)}")
