#!/usr/bin/env python3
"""The cluster of `./dev kube up`, until SIGTERM: a control plane and three machines with containerd, kubelet and kube-proxy.

dev.d/test/kube.sh starts it in the background, reads what it writes to `build/kube/cluster`, and ends it."""

import json
import os
import signal
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), "e2e"), HERE]

from control_plane import API_SERVICE, ControlPlane  # noqa: E402
from harness.clients.basic import HOST  # noqa: E402
from harness.nodes.cluster import ROOT  # noqa: E402
from harness.origins.image import MIB, make_image  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch, wait_for  # noqa: E402
from kubelet import KubeNode  # noqa: E402
from lab import CONTROL, REGISTRY, Lab  # noqa: E402

HOME = os.path.join(ROOT, "build", "kube")
NODES = 3


def values():
    """The chart's, for small machines with a registry of their own."""
    return json.dumps({"cache": {"minFree": "1GiB", "maxBytes": "2GiB"}, "config": {
        "upstream": {"registries": {HOST: {"endpoint": f"http://{REGISTRY}"}}}, "transfer": {"threads": 1}}})


def start_cluster(context, count=NODES):
    """(lab, control plane, nodes), `count` nodes ready for pods."""
    lab = Lab(context, NODES)
    control = ControlPlane(lab.control_host, CONTROL).start(lab.addresses).start_controllers().start_dns()
    return lab, control, add_nodes(lab, control, count)


def add_nodes(lab, control, count):
    """Returns all nodes, when they are ready for pods."""
    machines = lab.start_nodes(KubeNode, count, control=control)
    names = [f"node/{machine.name}" for machine in machines]
    wait_for(lambda: control.try_kubectl("get", *names), 120, "the nodes are registered", every=0.5)
    control.kubectl("wait", "--for=condition=Ready", *names, "--timeout=120s")
    for machine in machines:
        wait_for(lambda machine=machine: API_SERVICE in machine.run("iptables-save", "-t", "nat"), 120,
                 f"kube-proxy of {machine.name} leads to the API", every=0.5)
    return machines


def write_state(lab, control):
    """Words that a shell can read, in place in one step."""
    lines = {
        "keeper": os.getpid(), "scratch": lab.scratch.path, "network": control.host.namespace,
        "kubeconfig": control.kubeconfig, "image": f"{HOST}/team/app:v1", "endpoint": f"http://{REGISTRY}"}
    with open(f"{HOME}/values", "w") as file:
        file.write(values())
    with open(f"{HOME}/cluster.new", "w") as file:
        file.write("".join(f"{name}={value}\n" for name, value in lines.items()))
    os.rename(f"{HOME}/cluster.new", f"{HOME}/cluster")


def stop(number, _frame):
    raise SystemExit(0)


def main():
    os.makedirs(HOME, exist_ok=True)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, stop)
    with Scratch("waggle-kube-", keep_logs_in=f"{HOME}/logs") as scratch:
        lab, control, _ = start_cluster(Context(scratch))
        lab.push(make_image(scratch.dir("images"), "team/app", [32 * MIB, 8 * MIB]))
        write_state(lab, control)
        print("up", flush=True)
        while True:
            signal.pause()


if __name__ == "__main__":
    main()
