"""The chart on real nodes that differ as those of managed clusters do, and its upgrade from the latest release."""

import json
import os
import pathlib
import shutil
import subprocess

from flow import NODES, start_cluster, values
from harness.clients.hub_clients import file_url
from harness.deployment.chart import CHART
from harness.nodes.cluster import ROOT, merged, program
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from lab import pull
from node_cases import rolled_out
from rollout_cases import HUB_SERVICE, WEIGHTS, ClientPod, serving_values, start_hub, status_on_loopback
from volume_cases import model_directory, reader_pod

RELEASE, RELEASE_VERSION = "50db87dd", "0.5.0"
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


def release_image(scratch):
    """A docker archive with the release's programs under its chart's tag, and today's CSI driver: release.sh builds none."""
    home = scratch.dir("release-image")
    programs = pathlib.Path(scratch.dir("release-image", "programs"))
    built = subprocess.run([f"{ROOT}/dev.d/release/release.sh", RELEASE], check=True, stdout=subprocess.PIPE, text=True).stdout
    for path in (f"{built.strip()}/waggled", f"{built.strip()}/waggle", program("waggle-csi")):
        shutil.copy(path, programs)
    name, arch = f"localhost/waggle:{RELEASE_VERSION}", {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    buildah = ["buildah", "--root", f"{home}/root", "--runroot", f"{home}/run", "--storage-driver", "vfs"]
    for command in ([f"{ROOT}/dev.d/release/image_root.sh", arch, programs, f"{home}/files"],
                    [*buildah, "build", "--quiet", "--platform", f"linux/{arch}", "-t", name,
                     "-f", f"{ROOT}/deploy/image/Dockerfile", f"{home}/files"],
                    [*buildah, "push", name, f"docker-archive:{home}/image.tar:{name}"]):
        done = subprocess.run(command, capture_output=True, text=True, timeout=600)
        expect_equal(done.returncode, 0, f"{command}: {done.stderr[-2000:]}")
    return f"{home}/image.tar"


def limit_installer(control):
    """Helm's options for a user who may create everything that the release's chart has, but no resource definition."""
    groups = ["", "apps", "discovery.k8s.io", "networking.k8s.io", "rbac.authorization.k8s.io", "storage.k8s.io"]
    control.kubectl("create", "-f", "-", input=json.dumps({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "installer"},
        "rules": [{"apiGroups": groups, "resources": ["*"], "verbs": ["*"]}]}))
    control.kubectl("create", "clusterrolebinding", "installer", "--clusterrole=installer", "--user=installer")
    expect_equal([bool(control.try_kubectl("--token=installer", "auth", "can-i", "create", kind))
                  for kind in ("daemonsets", "customresourcedefinitions")], [True, False], "the installer's rights")
    return ["--kube-token=installer", "-n", "waggle"]


@case("the release is upgraded with its values by an installer who may not define resources, and keeps its key and its cache")
def _(context):
    old_image = release_image(context.scratch)
    lab, control, nodes = start_cluster(context)
    for node in nodes:
        node.ctr("images", "import", old_image)
    old = context.scratch.dir("release")
    archive = subprocess.run(["git", "-C", ROOT, "archive", f"{RELEASE}:deploy/helm/waggle"], check=True, capture_output=True)
    subprocess.run(["tar", "-x", "-C", old], input=archive.stdout, check=True)
    image = make_image(context.scratch.dir("images"), "team/app", [8 * MIB])
    lab.push(image)
    hub, repo = start_hub(lab)
    control.kubectl("label", "node", "n3", "waggle/role=gpu")
    own = pathlib.Path(old, "own.json")
    own.write_text(json.dumps(merged(json.loads(values()), {
        **serving_values(control, hub, "token"), "preload": ["hf:org/model"],
        "roles": {"gpu": {"cache": {"maxBytes": "1GiB"}}}})))
    installer, all_values = limit_installer(control), ["--values", os.path.join(old, "values.yaml"), "--values", own]
    control.helm("install", "waggle", old, *installer, *all_values)
    rolled_out(control)

    def waggle(*words):
        return [control.kubectl("-n", "waggle", "exec", pod, "-c", "waggled", "--", "waggle", *words) for pod in
                control.kubectl("-n", "waggle", "get", "pods", "-l", "app.kubernetes.io/component=node", "-o", "name").split()]

    expect(all(RELEASE_VERSION in said for said in waggle("--version")), "the release's programs do not run")
    weights = repo.files()[WEIGHTS]
    wait_for(lambda: all(weights.sha256 in listed for listed in waggle("ls", "--json")), 90, "the model is preloaded", every=1)
    control.kubectl("create", "secret", "generic", "hub", "--from-literal=HF_TOKEN=hf_pod")
    control.kubectl("create", "-f", "-", input=reader_pod("reader", "n1", "hub"))
    control.kubectl("wait", "--for=condition=Ready", "pod/reader", "--timeout=120s")
    pull(nodes[0], image, namespace="test")
    key = control.get("secret", "waggle-key", "-n", "waggle")["data"]
    client, before = ClientPod(context.scratch, control, nodes[1]), (lab.registry.log.blob_bytes(), hub.file_bytes(weights))

    control.kubectl("label", "nodes", "--all", "topology.kubernetes.io/zone=east")
    for options in (["--reuse-values"], all_values):
        control.helm("upgrade", "waggle", CHART, *installer, *options)
        rolled_out(control)
        wait_for(lambda: list(zones(control).values()) == ["east"] * NODES, 60, "the new pods are one cluster", every=1)
        expect(not any(RELEASE_VERSION in said for said in waggle("--version")), "a pod still runs the release")
        for name in ("waggle", "waggle-huggingface", "waggle-objects"):
            spec = control.get("service", name, "-n", "waggle")["spec"]
            fields = ("trafficDistribution", "internalTrafficPolicy", "publishNotReadyAddresses")
            expect_equal([spec.get(field) for field in fields], ["PreferSameNode", "Cluster", None], f"the Service {name}")
        expect_equal(client.status(file_url(HUB_SERVICE, repo, WEIGHTS), "hf_pod"), 200, "a pod's download")
        expect_equal(status_on_loopback(nodes[2], 30002, file_url("", repo, WEIGHTS)), 200, "a download with the nodes' token")
    control.helm("test", "waggle", *installer)
    expect_equal(control.get("secret", "waggle-key", "-n", "waggle")["data"], key, "the cluster key")
    expect_equal(control.get("customresourcedefinitions"), [], "resource definitions")
    pull(nodes[1], image, namespace="test")
    expect_equal((lab.registry.log.blob_bytes(), hub.file_bytes(weights)), before, "bytes from the origins after the upgrade")
    expect_equal(nodes[0].run("sha256sum", f"{model_directory(control, nodes[0], 'reader')}/{WEIGHTS}").split()[0],
                 weights.sha256, "the volume that was mounted before")
    control.kubectl("delete", "pod", "reader", "--timeout=120s")
