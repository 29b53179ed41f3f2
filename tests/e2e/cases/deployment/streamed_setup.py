"""What `waggle overlaybd apply` and `waggle doctor` say about overlaybd's configuration."""

import json
import pathlib
import subprocess

from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import program
from harness.operations.doctor import doctor, expect_diagnosis
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment

CERTIFICATE = {"certConfig": {"certFile": "client.pem", "keyFile": "client.key"}}


def config_file(context):
    return pathlib.Path(context.scratch.dir("overlaybd"), "overlaybd.json")


def apply(context, config, *words, status=0):
    """Returns the new configuration and the standard error."""
    file = config_file(context)
    file.write_text(json.dumps(config))
    ran = subprocess.run([program("waggle"), "overlaybd", "--file", file, *words, "apply"], capture_output=True, text=True,
                         timeout=30, env=clean_environment(), check=False)
    expect_equal(ran.returncode, status, ran.stderr)
    return json.loads(file.read_text()), ran.stderr


@case("apply adds a missing /blobs to the address, and refuses another path")
def _(context):
    for address in ("http://localhost:30001", "localhost:30001/", "http://localhost:30001/blobs"):
        config, _ = apply(context, {}, "--address", address)
        expect_equal(config["p2pConfig"]["address"], "http://localhost:30001/blobs", address)
    expect_equal(apply(context, {}, "--address", "localhost:30001/blob", status=2)[0], {}, "the file after a refusal")


@case("apply warns of certConfig")
def _(context):
    config, warnings = apply(context, CERTIFICATE)
    expect("certConfig" in warnings, f"no warning in {warnings!r}")
    expect("certConfig" in apply(context, config)[1], "no warning for an unchanged file")
    expect("certConfig" not in apply(context, {})[1], "a warning without certConfig")


@case("apply warns of registry outages and of starts while waggled is down")
def _(context):
    config, warnings = apply(context, {})
    for words in ("need the registry", "bypass waggle", "docs/guide/overlaybd.md"):
        expect(words in warnings, f"no {words!r} in {warnings!r}")
    expect_equal(apply(context, config)[1], "", "warnings for an unchanged file")


@case("doctor checks overlaybd.json if it exists")
def _(context):
    [node], file = context.cluster(MockRegistry(context.scratch), 1).nodes, config_file(context)

    def findings():
        return [found for found in doctor(context, node, "--overlaybd-config", file)[2] if found["check"] == "overlaybd"]

    def p2p(address):
        return {"p2pConfig": {"enable": True, "address": address}}

    expect_equal(findings(), [], "findings without overlaybd")
    for config, level, cause, fix in (
            ([], "warn", str(file), "syntax"),
            (p2p(node.mirror + "/blobs"), "ok", "use waggle", ""),
            (p2p(node.mirror + "/blobs") | CERTIFICATE, "warn", "certConfig", "overlaybd.md"),
            (p2p(node.mirror), "fail", "/blobs", "overlaybd apply"),
            (p2p("http://localhost:9731/blobs"), "warn", "9731", "overlaybd apply"),
            ({}, "warn", "is off", "overlaybd apply")):
        file.write_text(json.dumps(config))
        expect_diagnosis({"overlaybd": findings()}, "overlaybd", level, [cause], [fix])
    snapshotter = {"mirrorRegistry": [{"host": node.mirror.removeprefix("http://"), "insecure": True}]}
    pathlib.Path(context.scratch.dir("overlaybd-snapshotter"), "config.json").write_text(json.dumps(snapshotter))
    expect_diagnosis({"overlaybd": findings()}, "overlaybd", "ok", ["prefixed"], [])
