"""The chart against a real API server. No controller and no node, so no pod runs."""

import json
import os

from control_plane import ControlPlane
from harness.deployment.chart import CHART, GOOD, render
from harness.nodes.cluster import ROOT
from harness.runner.cases import case, expect, expect_equal
from lab import CONTROL, Lab

ALLOWED = {("", "events"): {"create", "patch"}, ("discovery.k8s.io", "endpointslices"): {"get", "list", "watch"}}


def control_plane(context):
    lab = Lab(context, 0)
    control = ControlPlane(lab.control_host, CONTROL).start()
    control.namespace("waggle")
    return control


def objects(control, namespace):
    """Everything that stands in a namespace, and what the cluster has of its name, but events and leases of others."""
    kinds = [kind for kind in control.kubectl("api-resources", "--verbs=list", "--namespaced", "-o", "name").split()
             if not kind.startswith("events")]
    listed = control.kubectl("get", ",".join(kinds), "-n", namespace, "-o", "name", "--ignore-not-found").split()
    return sorted(listed)


@case("the API server takes every object of every kind of deployment, with no field that it does not know")
def _(context):
    control = control_plane(context)
    control.kubectl("create", "-f", os.path.join(ROOT, ".deps", "kube", "podmonitors.yaml"))
    control.kubectl("wait", "--for=condition=Established", "crd/podmonitors.monitoring.coreos.com", "--timeout=60s")
    for name, values in GOOD.items():
        _, manifests, _ = render(values)
        answer = control.kubectl("apply", "--dry-run=server", "--validate=strict", "-f", "-", input=manifests)
        expect("daemonset.apps/" in answer, f"{name}: {answer}")
    mistyped = render({})[1].replace("hostNetwork:", "hostNetwrok:")
    expect(control.try_kubectl("apply", "--dry-run=server", "--validate=strict", "-f", "-", input=mistyped) is None,
           "an unknown field is refused, so this test can fail")
    for folder in ("base", "clean-up", "clean-up-objects", "example"):
        control.kubectl("apply", "--dry-run=server", "--validate=strict", "-k",
                        os.path.join(ROOT, "deploy", "kustomize", folder))


@case("helm installs, upgrades, rolls back and uninstalls; the key stays the same meanwhile and nothing is left after")
def _(context):
    control = control_plane(context)
    before = objects(control, "waggle")

    def key():
        return control.get("secret", "waggle-key", "-n", "waggle")["data"]["cluster.key"]

    control.helm("install", "waggle", CHART, "-n", "waggle")
    first = key()
    control.helm("upgrade", "waggle", CHART, "-n", "waggle", "--set", "registries={ghcr.io}",
                 "--set", "roles.store.cache.maxBytes=80%")
    expect_equal(key(), first, "the key after an upgrade")
    names = [item["metadata"]["name"] for item in control.get("daemonset", "-n", "waggle")]
    expect_equal(names, ["waggle", "waggle-store"], "DaemonSets after the upgrade")
    control.helm("rollback", "waggle", "1", "-n", "waggle")
    expect_equal(key(), first, "the key after a rollback")
    expect_equal(len(control.get("daemonset", "-n", "waggle")), 1, "DaemonSets after the rollback")
    control.helm("uninstall", "waggle", "-n", "waggle")
    expect_equal(objects(control, "waggle"), before, "what is left in the namespace")
    roles = control.kubectl("get", "clusterroles,clusterrolebindings", "-o", "name")
    expect("waggle" not in roles, "nothing of the cluster's own is left")


@case("waggle's service account may write events and read endpoint slices of its namespace, get nodes, and nothing else")
def _(context):
    control = control_plane(context)
    control.helm("install", "waggle", CHART, "-n", "waggle")
    control.kubectl("create", "serviceaccount", "nobody", "-n", "waggle")

    def rules(account, namespace):
        review = {"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectRulesReview",
                  "spec": {"namespace": namespace}}
        answer = json.loads(control.kubectl(
            "create", "--validate=false", "-f", "-", "-o", "json", f"--as=system:serviceaccount:waggle:{account}",
            "--as-group=system:serviceaccounts", "--as-group=system:authenticated",
            input=json.dumps(review)))["status"]["resourceRules"]
        return {(group, resource): set(rule["verbs"]) for rule in answer for group in rule["apiGroups"]
                for resource in rule["resources"]}

    everybody = rules("nobody", "waggle")
    own = {what: verbs for what, verbs in rules("waggle", "waggle").items() if what not in everybody}
    nodes = {("", "nodes"): {"get"}}
    expect_equal(own, ALLOWED | nodes, "what waggle may do in its namespace")
    expect_equal(rules("waggle", "default"), everybody | nodes, "what waggle may do elsewhere")

    token = control.kubectl("create", "token", "waggle", "-n", "waggle").strip()
    as_waggle = ("--kubeconfig", control.write_kubeconfig("waggle.yaml", token), "-n", "waggle")
    event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "waggle-x.1", "namespace": "waggle"},
             "type": "Normal", "reason": "P2PConnected", "message": "a test",
             "involvedObject": {"kind": "Pod", "name": "waggle-x", "namespace": "waggle"}}
    control.kubectl(*as_waggle, "create", "-f", "-", input=json.dumps(event))
    expect_equal(control.get("event", "waggle-x.1", "-n", "waggle")["reason"], "P2PConnected", "the event, read back")
    control.kubectl(*as_waggle, "get", "endpointslices")
    expect(control.try_kubectl(*as_waggle, "get", "secrets") is None, "secrets are refused")
