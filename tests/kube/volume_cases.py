"""The chart's CSI driver, object API and monitoring objects with real kubelets."""

import base64
import hashlib
import json
import os

from flow import start_cluster, values
from harness.clients.basic import http_get
from harness.clients.s3_client import S3Client
from harness.deployment.chart import CHART
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, NODE_KEYS
from lab import NET
from node_cases import rolled_out

KUBELET_DEADLINE_SECONDS = 120  # csiTimeout in Kubernetes' pkg/volume/csi/csi_plugin.go


def install(context, control, chart):
    with open(f"{context.scratch.path}/chart.json", "w") as file:
        json.dump(chart, file)
    control.helm("install", "waggle", CHART, "-n", "waggle", "--create-namespace", "--values", "-",
                 "--values", file.name, input=values())
    rolled_out(control)
    pods = control.kubectl("-n", "waggle", "get", "pods", "-o", "name").split()
    for pod in pods:
        wait_for(lambda pod=pod: control.kubectl("-n", "waggle", "exec", pod, "-c", "waggled", "--", "waggle", "members")
                 .count(" alive") == len(pods), 60, f"{pod} sees all", every=0.5)
    return pods


def reader_pod(name, node, secret, source="hf:org/model", sub_path=""):
    """It has no program but the one that sleeps, so the test reads through its root directory."""
    volume = {"driver": "csi.waggle.dev", "volumeAttributes": {"source": source},
              **({"nodePublishSecretRef": {"name": secret}} if secret else {})}
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "nodeName": node, "terminationGracePeriodSeconds": 1, "automountServiceAccountToken": False,
        "containers": [{"name": "reader", "image": "localhost/pause:1", "imagePullPolicy": "Never",
                        "volumeMounts": [{"name": "model", "mountPath": "/model", "subPath": sub_path}]}],
        "volumes": [{"name": "model", "csi": volume}]}})


def container_pid(control, node, pod):
    """As the node sees it."""
    [status] = control.get("pod", pod)["status"]["containerStatuses"]
    expect_equal(status["restartCount"], 0, f"restarts of {pod}")
    [pid] = [line.split()[1] for line in node.ctr("tasks", "ls").splitlines() if line.split()[0] in status["containerID"]]
    return pid


def model_directory(control, node, pod):
    """The path on the node of what the pod's container sees at /model."""
    return f"/proc/{container_pid(control, node, pod)}/root/model"


def events(control, pod):
    return [event for event in control.get("events") if event["involvedObject"]["name"] == pod]


@case("pods on three nodes mount one cold model with their token, past kubelet's deadline, and outlast the DaemonSet's restart")
def _(context):
    lab, control, nodes = start_cluster(context)
    with lab.host("hub", f"{NET}.3").inside():
        hub = MockHub(context.scratch, f"{NET}.3")
    weights = os.urandom(48 * MIB)
    repo = hub.add("org/model", {"config.json": b"{}", "model.safetensors": Lfs(weights)}, gated=True, readers={"hf_pod"})
    install(context, control, {"config": hub.config(), "csi": {"enabled": True}})
    hub.rate = len(weights) // (KUBELET_DEADLINE_SECONDS + 15)
    control.kubectl("create", "secret", "generic", "hub", "--from-literal=HF_TOKEN=hf_pod")
    for node in nodes:
        control.kubectl("create", "-f", "-", input=reader_pod(node.name, node.name, "hub"))
    wait_for(lambda: any("of 48.0 MiB" in event.get("message", "") for event in events(control, "n1")), 150,
             "the pod's events show the progress", every=2)
    control.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=290s")
    share = hub.file_bytes() / repo.size()
    print(f"  the Hub sent {share:.3f} times the model")
    expect(share <= 1.05, "the nodes did not share the download")

    def expect_weights():
        for node in nodes:
            path = model_directory(control, node, node.name) + "/model.safetensors"
            expect_equal(node.run("sha256sum", path).split()[0], hashlib.sha256(weights).hexdigest(),
                         f"the weights on {node.name}")
            expect("Read-only file system" in node.run("sh", "-c", f"chmod 666 {path} 2>&1", check=False), "a pod can write")

    expect_weights()
    control.kubectl("create", "-f", "-", input=reader_pod("stranger", "n1", None))
    wait_for(lambda: any("HF_TOKEN" in event.get("message", "") for event in events(control, "stranger")), 60,
             "the pod without a token is told what it needs", every=1)
    control.kubectl("-n", "waggle", "rollout", "restart", "daemonset/waggle")
    rolled_out(control)
    expect_weights()
    expect_equal(control.get("pod", "stranger")["status"]["phase"], "Pending", "the pod without a token")
    control.kubectl("delete", "pods", "--all", "--timeout=120s")
    for node in nodes:
        wait_for(lambda node=node: not os.listdir(node.path("/var/lib/waggle/data/volumes")), 60,
                 f"{node.name} has no volume", every=1)


@case("a pod that is deleted in mid-download ends its job; subPath works; a new pod gets the new revision beside the old one")
def _(context):
    lab, control, (node, *_) = start_cluster(context)
    with lab.host("hub", f"{NET}.3").inside():
        hub = MockHub(context.scratch, f"{NET}.3")
    repo = hub.add("org/model", {"sub/version": b"old"})
    hub.add("org/large", {"model.safetensors": Lfs(os.urandom(48 * MIB))})
    daemons = install(context, control, {"config": hub.config(revalidate="10ms"), "csi": {"enabled": True}})

    def jobs():
        return [job for pod in daemons for job in json.loads(
            control.kubectl("-n", "waggle", "exec", pod, "-c", "waggled", "--", "waggle", "--json", "jobs"))["jobs"]]

    hub.rate = 128 * 1024
    control.kubectl("create", "-f", "-", input=reader_pod("deleted", node.name, None, "hf:org/large"))
    wait_for(lambda: any(job["have_bytes"] for job in jobs()), 60, "the download runs", every=1)
    control.kubectl("delete", "pod", "deleted", "--timeout=120s")
    wait_for(lambda: not jobs(), 60, "the job ends", every=1)
    hub.rate = None
    for version in ("old", "new"):
        repo.commit({"sub/version": version.encode()})
        control.kubectl("create", "-f", "-", input=reader_pod(version, node.name, None, sub_path="sub"))
        control.kubectl("wait", "--for=condition=Ready", f"pod/{version}", "--timeout=120s")
    for version in ("old", "new"):
        expect_equal(node.run("cat", model_directory(control, node, version) + "/version"), version, "the pod's revision")
        control.kubectl("delete", "pod", version, "--timeout=120s")
    wait_for(lambda: not os.listdir(node.path("/var/lib/waggle/data/volumes")), 60, "no volume is left", every=1)


@case("the chart's object API keeps an object on two nodes, and its PodMonitor names ports that serve metrics")
def _(context):
    lab, control, _ = start_cluster(context)
    control.kubectl("create", "-f", os.path.join(ROOT, ".deps", "kube", "podmonitors.yaml"))
    control.kubectl("wait", "--for=condition=Established", "crd/podmonitors.monitoring.coreos.com", "--timeout=60s")
    control.kubectl("create", "namespace", "waggle")
    keys = base64.b64encode(f"{NODE_KEYS.access}:{NODE_KEYS.secret}\n".encode()).decode()
    control.kubectl("-n", "waggle", "create", "-f", "-", input=json.dumps(
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "data": {"access-keys": keys}}))
    install(context, control, {"objects": {"service": {"enabled": True}, "accessKeys": {"existingSecret": "keys"}},
                               "monitoring": {"enabled": True, "dashboard": {"enabled": True}}})
    [endpoints] = control.get("endpointslices", "-n", "waggle", "-l", "kubernetes.io/service-name=waggle-objects")
    clients = [S3Client(f"http://{endpoint['addresses'][0]}:{endpoints['ports'][0]['port']}", NODE_KEYS)
               for endpoint in endpoints["endpoints"]]
    content = os.urandom(3 * MIB)
    [monitor] = control.get("podmonitors", "-n", "waggle")
    selector = ",".join(f"{name}={value}" for name, value in monitor["spec"]["selector"]["matchLabels"].items())
    [scrape], pods = monitor["spec"]["podMetricsEndpoints"], control.get("pods", "-n", "waggle", "-l", selector)
    expect_equal((len(clients), len(pods)), (3, 3), "the Service's endpoints and the PodMonitor's pods")
    with lab.control_host.inside():
        clients[0].create_bucket(LOCAL)
        clients[0].put(LOCAL, "key", content)
        for client in clients:
            wait_for(lambda client=client: client.get(LOCAL, "key").body == content, 20, "each node serves the object", every=0.2)
        for pod in pods:
            [port] = [port["containerPort"] for port in pod["spec"]["containers"][0]["ports"] if port["name"] == scrape["port"]]
            metrics = http_get(f"http://{pod['status']['podIP']}:{port}{scrape.get('path', '/metrics')}").body
            expect(b"waggle_bytes_total" in metrics, f"the metrics of {pod['metadata']['name']}")
    [dashboard] = control.get("configmaps", "-n", "waggle", "-l", "grafana_dashboard=1")
    expect(all(json.loads(text)["panels"] for text in dashboard["data"].values()), "the dashboard")
