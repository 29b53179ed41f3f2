"""The events that waggled writes on its pod, and the zone that it reads, against a stand-in for the Kubernetes API."""

import hashlib
import json
import os
import shutil
import threading

from harness.mocks.mock_kube import IN_POD
from harness.mocks.mock_registry import Authority, MockRegistry, Response
from harness.network.lan import Dns, Lan
from harness.nodes.cluster import program
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for


class Pod:
    """A waggled on `host` with a service account, and an API server on that host's loopback."""

    def __init__(self, host, join, answer=lambda request: Response(201, {}, request.body), env=None):
        authority = Authority(host.scratch, host.name)
        with host.inside():
            self._api = MockRegistry(host.scratch, tls=authority.issue("api", "127.0.0.1"))
        self._api.filters.append(lambda request, _: answer(request))
        account = host.dir(host.name, "account")
        shutil.copy(authority.certificate, os.path.join(account, "ca.crt"))
        with open(os.path.join(account, "token"), "w") as file:
            file.write("token")
        self.node = host.lan.node(host, join, {"kubernetes": {"events": "on", "namespace": "waggle", "pod": host.name}})
        self.node.process = host.start(
            host.name, ["sh", "-ec", IN_POD, "pod", account, program("waggled"), "--config", self.node.config_path],
            env={"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(self._api.port), **(env or {})})

    def events(self):
        return [json.loads(request.body)["reason"] for request in list(self._api.requests) if request.method == "POST"]


@long_case("a pod whose peers never answer is not reported as connected until one does")
def _(context):
    lan, dns = Lan(context.scratch), Dns()
    wire = lan.switch("wire")
    dns.zone.update({"silent.test": ["10.9.0.2", "10.9.0.9"], "self.test": ["10.9.0.4"]})
    joins = {"by-address": ["10.9.0.9:7947"], "by-name": ["dns:silent.test:7947"],
             "unresolved": ["dns:unknown.test:7947"], "alone": ["dns:self.test:7947"]}
    pods = {}
    for number, (name, join) in enumerate(joins.items(), 1):
        host = lan.host(name, (wire, [f"10.9.0.{number}/24"]))
        host.use_names(dns)
        pods[name] = Pod(host, join)
    alone = pods.pop("alone")
    wait_for(lambda: alone.events() == ["P2PConnected"], 30, "the only pod behind its name is connected")
    for name, pod in pods.items():
        pod.node.wait_ready(30)
        # Events are written once a second.
        wait_for(lambda pod=pod: pod.node.api("status")["uptime_seconds"] > 12.5, 30, "two more rounds of events", 0.2)
        expect_equal(pod.events(), [], f"events of the ready pod {name}")
    before = []
    if os.environ.get("WAGGLE_WAIT_FOR_P2PFAILED"):  # takes a minute; k8s/pod_events covers it in virtual time
        before = ["P2PFailed"]
        wait_for(lambda: all(pod.events() == before for pod in pods.values()), 90, "P2PFailed", 0.2)
        expect_equal(alone.events(), ["P2PConnected"], "events of the pod that is alone")

    lan.node(lan.host("late", (wire, ["10.9.0.9/24"])), ["10.9.0.1:7947"]).start()
    wait_for(lambda: pods["by-address"].events() == [*before, "P2PConnected"], 30, "P2PConnected once a peer answers")


@case("a pod takes its zone from its Node's label, and starts without one if it cannot")
def _(context):
    label, longest = "topology.kubernetes.io/zone", "z" * 63
    ended = threading.Event()
    context.scratch.defer(ended.set)

    def labelled(labels):
        body = json.dumps({"metadata": {"labels": labels}}).encode()
        return lambda request: Response(200, {}, body) if request.path == "/api/v1/nodes/worker" else Response(404)

    def silent(_):
        ended.wait()

    rows = {"label": (labelled({label: "eu-1a"}), "eu-1a", "in zone eu-1a"),
            "long": (labelled({label: longest}), f"{longest[:23]}-{hashlib.sha256(longest.encode()).hexdigest()[:8]}", "in zone"),
            "fixed": (labelled({label: "eu-1a"}), "mine", None),
            "no-label": (labelled({}), "", "has no label"),
            "no-right": (lambda _: Response(403), "", "may not get nodes"),
            "silent": (silent, "", "timed out")}
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    for number, (name, (answer, zone, message)) in enumerate(rows.items(), 1):
        env = {"WAGGLE_KUBERNETES_ZONE_LABEL": label, "WAGGLE_KUBERNETES_NODE": "worker"}
        if name == "fixed":
            env["WAGGLE_NODE_ZONE"] = zone
        node = Pod(lan.host(name, (wire, [f"10.9.0.{number}/24"])), [], answer, env).node
        node.wait_ready(30)
        expect_equal([member["zone"] for member in node.api("members")["members"]], [zone], f"{name}: the zone")
        lines = [line for line in node.log().splitlines() if " zone" in line]
        expect(len(lines) == 1 and message in lines[0] if message else not lines, f"{name}: {lines}")
        expect_equal(node.waggle("reload").returncode, 0, f"{name}: the exit code of a reload")


@case("a ready pod removes only its startup taint, also if the Node changes meanwhile, and reports a bypass")
def _(context):
    worker = {"metadata": {"resourceVersion": "1"}, "status": {"nodeInfo": {"containerRuntimeVersion": "containerd://1.7.2"}},
              "spec": {"taints": [{"key": "example.org/new", "effect": "NoSchedule"}]}}
    other = {"key": "gpu", "value": "yes", "effect": "NoExecute"}

    def answer(request):
        if request.path != "/api/v1/nodes/worker":
            return Response(201, {}, request.body)
        if request.method == "PATCH":
            if worker["metadata"]["resourceVersion"] == "1":
                worker["metadata"]["resourceVersion"] = "2"
                worker["spec"]["taints"].append(other)
            patch = json.loads(request.body)
            if patch.get("metadata", worker["metadata"]) != worker["metadata"]:
                return Response(409)
            worker["spec"] = patch["spec"]
        return Response(200, {}, json.dumps(worker).encode())

    with open(os.path.join(context.scratch.path, "bypass"), "w") as file:
        file.write("1.0 config_path is not set\n2.2 \n")
    lan = Lan(context.scratch)
    pod = Pod(lan.host("pod", (lan.switch("wire"), ["10.9.0.1/24"])), [], answer, {
        "WAGGLE_KUBERNETES_NODE": "worker", "WAGGLE_KUBERNETES_STARTUP_TAINT": "example.org/new",
        "WAGGLE_KUBERNETES_BYPASS_FILE": file.name})
    wait_for(lambda: worker["spec"]["taints"] == [other], 30, "only the other taint is left")
    wait_for(lambda: "P2PBypassed" in pod.events(), 30, "the event")
