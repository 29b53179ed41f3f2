"""The chart on real nodes that differ as those of managed clusters do, and its upgrade from the latest release."""

import json
import os
import pathlib
import re
import subprocess

from flow import NODES, start_cluster, values
from harness.deployment.chart import CHART
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from lab import pull
from node_cases import rolled_out

RELEASE = "50db87dd"
TAINT = "example.org/waggle-not-ready"


def zones(control):
    listed = control.kubectl("-n", "waggle", "exec", "daemonset/waggle", "--", "waggle", "--json", "members")
    return {member["name"]: member["zone"] for member in json.loads(listed)["members"] if member["state"] == "alive"}


@case("zones come from Node labels, the startup taint goes, and a containerd without config_path fails helm test")
def _(context):
    _, control, nodes = start_cluster(context)
    labels = {"n1": "east", "n2": "east", "n3": "west"}
    for name, zone in labels.items():
        control.kubectl("label", "node", name, f"topology.kubernetes.io/zone={zone}")
        control.kubectl("taint", "node", name, f"{TAINT}:NoSchedule", "other=yes:PreferNoSchedule")
    control.kubectl("create", "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {
        "name": "fargate", "labels": {"kubernetes.io/os": "linux", "eks.amazonaws.com/compute-type": "fargate"}}}))
    config = nodes[2].containerd_config()
    nodes[2].restart_containerd(config.replace('config_path = "/etc/containerd/certs.d"', ""))

    control.helm("install", "waggle", CHART, "-n", "waggle", "--create-namespace", "--values", "-",
                 "--set", f"startupTaint={TAINT}", input=values())
    rolled_out(control)
    wait_for(lambda: zones(control) == labels, 60, "all members have their zones", every=1)
    for name in labels:
        wait_for(lambda name=name: [taint["key"] for taint in control.get("node", name)["spec"]["taints"]] == ["other"], 60,
                 f"{name} has only the other taint", every=1)

    def warnings():
        return control.get("events", "-n", "waggle", "--field-selector", "reason=P2PBypassed,type=Warning")

    wait_for(warnings, 60, "the event", every=1)
    expect_equal(["config_path" in event["message"] for event in warnings()], [True], "events")
    expect(control.try_helm("test", "waggle", "-n", "waggle")[0] != 0, "helm test passes")
    expect("bypass waggle on n3\n" in (said := control.kubectl("-n", "waggle", "logs", "waggle-test")), said)
    # Without hostNetwork the member list is out of reach, and the same script must find the pods by DNS.
    script = control.get("pod", "waggle-test", "-n", "waggle")["spec"]["containers"][0]["command"][-1]
    said = control.kubectl("-n", "waggle", "exec", "daemonset/waggle", "--", "sh", "-c", 'sh -ec "$0" || echo failed',
                           script.replace("/api/v1/members", "/none"))
    expect(f"the {NODES} addresses" in said and "bypass waggle on" in said and said.endswith("failed\n"), said)

    hosts = pathlib.Path(nodes[2].path("/etc/containerd/certs.d/_default/hosts.toml"))
    hosts.unlink()
    nodes[2].restart_containerd(config)
    wait_for(lambda: "\nwaggle_runtime_bypassed 0" in nodes[2].run("curl", "-s", "http://127.0.0.1:30004/metrics"), 90,
             "the bypass ends", every=1)
    expect("127.0.0.1:30000" in hosts.read_text(), "the refresh has repaired the file")
    control.helm("test", "waggle", "-n", "waggle")


@case("an installation from the release's chart is upgraded with its values, and keeps its key and its cache")
def _(context):
    lab, control, nodes = start_cluster(context)
    old = context.scratch.dir("release")
    archive = subprocess.run(["git", "-C", ROOT, "archive", f"{RELEASE}:deploy/helm/waggle"], check=True, capture_output=True)
    subprocess.run(["tar", "-x", "-C", old], input=archive.stdout, check=True)
    image = make_image(context.scratch.dir("images"), "team/app", [8 * MIB])
    lab.push(image)
    # Both charts run today's image; the cases `release` mix the daemons.
    tag = re.search(r'appVersion: "(.*)"', pathlib.Path(CHART, "Chart.yaml").read_text())[1]
    control.helm("install", "waggle", old, "-n", "waggle", "--create-namespace", "--values", os.path.join(old, "values.yaml"),
                 "--values", "-", "--set", f"image.tag={tag}", input=values())
    rolled_out(control)
    pull(nodes[0], image, namespace="test")
    key = control.get("secret", "waggle-key", "-n", "waggle")["data"]

    control.kubectl("label", "nodes", "--all", "topology.kubernetes.io/zone=east")
    control.helm("upgrade", "waggle", CHART, "-n", "waggle", "--reuse-values")
    rolled_out(control)
    wait_for(lambda: list(zones(control).values()) == ["east"] * NODES, 60, "the new pods are one cluster", every=1)
    control.helm("test", "waggle", "-n", "waggle")
    expect_equal(control.get("secret", "waggle-key", "-n", "waggle")["data"], key, "the cluster key")
    before = lab.registry.log.blob_bytes()
    pull(nodes[1], image, namespace="test")
    expect_equal(lab.registry.log.blob_bytes(), before, "bytes from the registry after the upgrade")
