"""The chart on three real nodes: controllers make its pods, the scheduler places them, kubelets run them."""

import hashlib
import json
import os
import pathlib
import threading

from flow import NODES, start_cluster, values
from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import file_url
from harness.deployment.chart import CHART
from harness.deployment.trees import snapshot
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from lab import NET, pull


def rolled_out(control):
    """The guide's command, for the DaemonSets of all roles."""
    control.kubectl("-n", "waggle", "rollout", "status", "daemonset", "-l", "app.kubernetes.io/component=node", "--timeout=300s")


class Puller:
    """One node's containerd pulls an image again and again until it is told to stop.

    Not in Kubernetes' namespace: there a second reference of the kubelet's keeps what was pulled."""

    def __init__(self, node, image):
        self._node, self._image, self._stop = node, image, threading.Event()
        self.pulls, self.errors = 0, []
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        while not self._stop.is_set():
            try:
                pull(self._node, self._image, namespace="test")
                self.pulls += 1
                self._node.ctr("images", "rm", "--sync", f"{HOST}/{self._image.repo}:v1", namespace="test")
            except AssertionError as error:
                self.errors.append(str(error))

    def stop(self):
        self._stop.set()
        self._thread.join()


@case("helm puts waggle on three nodes; a rollout under pulls fails none; after clean-up and uninstall no file is left")
def _(context):
    lab, control, nodes = start_cluster(context)
    image = make_image(context.scratch.dir("images"), "team/app", [32 * MIB, 8 * MIB])
    lab.push(image)
    before = [snapshot(node.path("/etc/containerd")) for node in nodes]

    def upgrade(*changes):
        control.helm("upgrade", "waggle", CHART, "-n", "waggle", "--reuse-values", *changes)
        rolled_out(control)

    def from_waggle(node):
        """Bytes that this node's waggled gave out since it started."""
        status = node.run("curl", "-s", "http://127.0.0.1:30004/metrics", check=False)
        return sum(float(line.split()[-1]) for line in status.splitlines() if line.startswith("waggle_bytes_total{"))

    control.helm("install", "waggle", CHART, "-n", "waggle", "--create-namespace", "--values", "-", input=values())
    rolled_out(control)

    def pods():
        return control.kubectl("-n", "waggle", "get", "pods", "-o", "name").split()

    def members(pod):
        return control.kubectl("-n", "waggle", "exec", pod, "--", "waggle", "members").count(" alive")

    for pod in pods():
        wait_for(lambda pod=pod: members(pod) == NODES, 60, f"{pod} sees {NODES} members", every=0.5)
    control.helm("test", "waggle", "-n", "waggle")

    pullers = [Puller(node, image) for node in nodes]
    for node, puller in zip(nodes, pullers):
        wait_for(lambda puller=puller: puller.pulls, 60, f"{node.name} has pulled", every=0.2)
        expect(from_waggle(node) >= image.blob_bytes, f"{node.name} pulls through waggle")
    old = pods()
    upgrade("--set", "podAnnotations.round=two")
    for node, puller in zip(nodes, pullers):
        wait_for(lambda node=node: from_waggle(node) >= image.blob_bytes, 60,
                 f"{node.name} pulls through the new waggle", every=0.2)
        puller.stop()
    expect(not set(old) & set(pods()), "every pod is a new one")
    errors = [error for puller in pullers for error in puller.errors]
    print(f"  pulls during the rollout: {sum(puller.pulls for puller in pullers)}, failed: {len(errors)}")
    expect_equal(errors, [], "pulls that failed during the rollout")

    upgrade("--set", "cleanUp=true")
    control.helm("uninstall", "waggle", "-n", "waggle", "--wait", "--cascade=foreground")
    for node, was in zip(nodes, before):
        expect_equal(snapshot(node.path("/etc/containerd")), was, f"containerd's configuration on {node.name}")
        expect(not os.path.exists(node.path("/var/lib/waggle")), f"{node.name} has no cache any more")


@case("the chart preloads a model on three nodes, offers it to their pods, and writes it to each node")
def _(context):
    lab, control, nodes = start_cluster(context)
    with lab.host("hub", f"{NET}.3").inside():
        hub = MockHub(context.scratch, f"{NET}.3")
    weights = os.urandom(8 * MIB)
    repo = hub.add("org/model", {"config.json": b'{"layers": 3}', "model.safetensors": Lfs(weights)})
    for node in nodes:
        os.makedirs(node.path("/var/lib/models"))
        os.chown(node.path("/var/lib/models"), 65532, 65532)
    chart = {"config": hub.config(), "preload": ["hf:org/model"], "warmDirectories": ["/var/lib/models"],
             "huggingface": {"service": {"enabled": True, "allow": [f"{NET}.0/24"]}}}
    with open(f"{context.scratch.path}/models.json", "w") as file:
        json.dump(chart, file)
    control.helm("install", "waggle", CHART, "-n", "waggle", "--create-namespace", "--values", "-",
                 "--values", file.name, input=values())
    rolled_out(control)
    pods = control.kubectl("-n", "waggle", "get", "pods", "-o", "name").split()

    def waggle(pod, *arguments):
        return control.kubectl("-n", "waggle", "exec", pod, "--", "waggle", *arguments)

    weights_hash = hashlib.sha256(weights).hexdigest()
    for pod in pods:
        wait_for(lambda pod=pod: weights_hash in waggle(pod, "ls", "--json"), 90, f"{pod} has the model", every=0.5)
        wait_for(lambda pod=pod: waggle(pod, "members").count(" alive") == NODES, 60, f"{pod} sees all", every=0.5)
    waggle(pods[0], "warm", "hf:org/model", "--all", "--to", "/var/lib/models/one")
    for node in nodes:
        with open(node.path("/var/lib/models/one/model.safetensors"), "rb") as file:
            expect(file.read() == weights, f"the weights on {node.name}")
    print(f"  the Hub sent {hub.file_bytes() / repo.size():.3f} times the model")

    [service] = control.get("services", "-n", "waggle", "--field-selector", "metadata.name=waggle-huggingface")
    for node in nodes:
        with node.host.inside():
            answer = http_get(file_url(f"http://{service['spec']['clusterIP']}", repo, "model.safetensors"))
        expect(answer.body == weights, f"the weights through the Service on {node.name}")


@case("the guide's clean-up waits for the nodes of a role, and removes the directories that kubelet has made")
def _(context):
    _, control, nodes = start_cluster(context)
    control.kubectl("label", "nodes", "--all", "waggle/role=gpu")
    own_certificate = pathlib.Path(nodes[0].path("/etc/docker/certs.d/registry.example/ca.crt"))
    own_certificate.parent.mkdir(parents=True)
    own_certificate.touch()
    control.helm("install", "waggle", CHART, "-n", "waggle", "--create-namespace", "--values", "-",
                 "--set", "csi.enabled=true,roles.gpu.cache.maxBytes=1GiB", input=values())
    rolled_out(control)
    expect("alive" in control.kubectl("-n", "waggle", "exec", "service/waggle-peers", "--", "waggle", "members"), "members")
    made = ["/var/lib/waggle", "/etc/docker/certs.d", "/var/lib/kubelet/plugins/csi.waggle.dev",
            "/var/lib/kubelet/plugins_registry/csi.waggle.dev-reg.sock"]

    def existing():
        return [[path for path in made if os.path.exists(node.path(path))] for node in nodes]

    wait_for(lambda: existing() == [made] * NODES, 60, "the nodes have waggle's files", every=0.5)
    control.helm("upgrade", "waggle", CHART, "-n", "waggle", "--reuse-values", "--set", "cleanUp=true")
    rolled_out(control)
    control.helm("uninstall", "waggle", "-n", "waggle", "--wait", "--cascade=foreground")
    expect_equal(existing(), [["/etc/docker/certs.d"], [], []], "what is left on each node")
    expect(own_certificate.exists(), "the node's own certificate is gone")
