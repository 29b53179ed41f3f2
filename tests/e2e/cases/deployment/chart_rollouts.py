"""What the chart does for rollouts on each version of Kubernetes, and for roles, without a cluster; with one: tests/kube."""

import re

from harness.deployment.chart import GOOD, install_notes
from harness.runner.cases import case, expect, expect_equal

from .managed_clusters import rendered

PODS = ["10.244.0.0/16"]
SERVICES = {"huggingface": {"service": {"enabled": True, "allow": PODS}}, "clientService": {"enabled": True, "allow": PODS},
            "objects": {"service": {"enabled": True}, "accessKeys": {"existingSecret": "keys"}}}
OWN_NODE_ONLY = ["internalTrafficPolicy: Local", "publishNotReadyAddresses: true"]
OWN_NODE_FIRST = ["trafficDistribution: PreferSameNode"]


def routing(values, version):
    """The routing fields of each Service for clients."""
    return [re.findall(r"^  ((?:internalTraffic|publishNot|trafficDist).*)", text, re.M)
            for text in rendered("Service", values, "--kube-version", version) if "clusterIP: None" not in text]


def failover_keys(values, version):
    [pods] = rendered("DaemonSet", values, "--kube-version", version)
    return set(re.findall(r'WAGGLE_(\w+_(?:ALLOW_MEMBERS|LOAD_BALANCED)), value: "true"', pods))


@case("the chart's Services prefer the own node from Kubernetes 1.34 on, and only then are other nodes admitted")
def _(_context):
    balanced = {"NODE_LOAD_BALANCED"}
    all_keys = balanced | {"HUGGINGFACE_ALLOW_MEMBERS", "MIRROR_ALLOW_MEMBERS"}
    for version, values, fields, keys in (
            ("1.33.9", {}, OWN_NODE_ONLY, set()), ("v1.34.1-eks-113cf36", {}, OWN_NODE_FIRST, all_keys),
            ("1.35.0", {"preferSameNode": False}, OWN_NODE_ONLY, set()),
            ("1.33.9", {"preferSameNode": True}, OWN_NODE_FIRST, all_keys),
            ("1.34.0", {"hostNetwork": False}, OWN_NODE_FIRST, balanced)):
        expect_equal(routing({**SERVICES, **values}, version), [fields] * 3, f"Services on {version} with {values}")
        expect_equal(failover_keys({**SERVICES, **values}, version), keys, f"keys on {version} with {values}")
        [pods] = rendered("DaemonSet", {**SERVICES, **values}, "--kube-version", version)
        expect_equal(("preStop" in pods, "terminationGracePeriodSeconds: 305" in pods), (bool(keys),) * 2, "the stop's delay")
    # kube-proxy gives callers of a NodePort a node's address, so admitting the nodes would admit everybody.
    outside = {"clientService": {"enabled": True, "type": "NodePort", "allow": PODS}}
    expect_equal((routing(outside, "1.34.0"), failover_keys(outside, "1.34.0")), ([[]], set()), "a NodePort")
    expect_equal(failover_keys({}, "1.34.0"), set(), "keys without any Service")


@case("the chart's CSI driver and containerd-revert are native sidecars from Kubernetes 1.29 on")
def _(_context):
    sidecars = ["containerd-revert", "csi"]
    for version, values, is_native in (("1.28.15", {}, False), ("v1.29.0+k3s1", {}, True),
                                       ("1.34.0", {"nativeSidecars": False}, False)):
        for pods in rendered("DaemonSet", {"csi": {"enabled": True}, "roles": {"gpu": {}}, **values}, "--kube-version", version):
            lists = pods.partition("\n      volumes:")[0].split("\n      containers:")
            first, main = (re.findall(r"^        - name: (.*)", text, re.M) for text in lists)
            expect_equal(first, ["data-dir", "containerd", *sidecars * is_native], f"init containers on {version} with {values}")
            expect_equal(main, ["waggled", *sidecars * (not is_native)], f"containers on {version} with {values}")
            expect_equal(pods.count("restartPolicy: Always"), 2 * is_native, "containers that keep running")


@case("the chart's Ingress for S3 leads to pods that are ready, also for buckets in the host name")
def _(_context):
    values = GOOD["an ingress for S3"]
    [ingress] = rendered("Ingress", values)
    expect_equal(re.findall(r'- host: "(.*)"', ingress), ["s3.example", "*.s3.example"], "hosts")
    expect("name: waggle-objects, port: { name: objects }" in ingress and "secretName: s3-tls" in ingress, ingress)
    expect_equal([routing(values, version) for version in ("1.33.0", "1.34.0")], [[[]], [OWN_NODE_FIRST]], "the Service")
    expect_equal(len(rendered("Ingress", {**values, **GOOD["an ingress with TLS"]})), 2, "Ingresses with the mirror's")


@case("the chart gives a role the common preload and its own, or none for an empty list")
def _(_context):
    values = {"preload": ["hf:org/all"], "roles": {
        "a": {"preload": [{"name": "hf:org/own"}, "hf:org/all"]}, "b": {}, "c": {"preload": []}}}
    found = [re.findall(r"hf:org/(\w+)", config + pods)
             for config, pods in zip(rendered("ConfigMap", values), rendered("DaemonSet", values), strict=True)]
    expect_equal(found, [["all"], ["all", "own"], ["all"], []], "the models of the common nodes and of each role")


@case("the chart's notes name no single DaemonSet, because each role has its own")
def _(context):
    for values in ({}, {"cleanUp": True}):
        notes = install_notes(context.scratch.dir("chart"), {"roles": {"gpu": {}}, **values})
        expect("rollout status daemonset -l app.kubernetes.io/instance=waggle," in notes and "daemonset/" not in notes, notes)
