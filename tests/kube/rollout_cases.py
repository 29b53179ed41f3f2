"""Rollouts of the chart beside clients in pods, which reach waggle through its Services."""

import hashlib
import json
import os
import pathlib
import sys

from control_plane import POD_NET
from flow import start_cluster
from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import ALL_VERSIONS, ENVIRONMENTS, bearer, file_url
from harness.clients.s3_client import S3Client
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import CLOSED_PORT, merged
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, NODE_KEYS, tool
from lab import CONTROL, NET
from node_cases import rolled_out
from volume_cases import container_pid, install, model_directory, reader_pod

WEIGHTS = "model.safetensors"
HUB_SERVICE, S3_SERVICE = "http://waggle-huggingface.waggle", "http://waggle-objects.waggle"


def model_version():
    """Large enough for xet."""
    weights = os.urandom(9 * MIB)
    return {WEIGHTS: Lfs(weights), "sha256": hashlib.sha256(weights).hexdigest().encode()}


def start_hub(lab):
    with lab.host("hub", f"{NET}.3").inside():
        hub = MockHub(lab.scratch, f"{NET}.3")
    return hub, hub.add("org/model", model_version(), gated=True, readers={"hf_node", "hf_pod"})


def serving_values(control, hub, token_key):
    """All Services and the CSI driver, in values that release 0.5.0 has too. Creates their Secrets."""
    control.kubectl("create", "namespace", "waggle")
    control.kubectl("-n", "waggle", "create", "secret", "generic", "hf-token", f"--from-literal={token_key}=hf_node")
    control.kubectl("-n", "waggle", "create", "secret", "generic", "keys",
                    f"--from-literal=access-keys={NODE_KEYS.access}:{NODE_KEYS.secret}")
    return {"config": merged(hub.config(), {"mirror": {"default_registry": HOST}}), "csi": {"enabled": True},
            "huggingface": {"service": {"enabled": True, "allow": [POD_NET]}, "token": {"existingSecret": "hf-token"}},
            "objects": {"service": {"enabled": True}, "accessKeys": {"existingSecret": "keys"}},
            "clientService": {"enabled": True, "allow": [POD_NET]}}


class ClientPod:
    """A pod on the pod network. Its image has no programs, so this machine's run in its network, with the cluster's DNS."""

    def __init__(self, scratch, control, node):
        self._scratch, self.name = scratch, f"client-{node.name}"
        control.kubectl("run", self.name, "--image=localhost/pause:1", "--image-pull-policy=Never",
                        "--overrides", json.dumps({"spec": {"nodeName": node.name, "terminationGracePeriodSeconds": 1}}))
        control.kubectl("wait", "--for=condition=Ready", f"pod/{self.name}", "--timeout=120s")
        self._network = f"/proc/{node.init}/root/proc/{container_pid(control, node, self.name)}/ns/net"
        self._resolver = pathlib.Path(scratch.dir(self.name), "resolv.conf")
        self._resolver.write_text(f"nameserver {CONTROL}\nsearch svc.cluster.local\noptions ndots:5\n")

    def start(self, name, *command, **variables):
        variables |= {"HOME": self._scratch.dir(self.name, name), "HTTPS_PROXY": f"http://127.0.0.1:{CLOSED_PORT}"}
        return self._scratch.start(f"{self.name}-{name}", [
            "nsenter", f"--net={self._network}", "unshare", "--mount", "sh", "-ec",
            'mount --bind "$0" /etc/resolv.conf; exec env -i "$@"', self._resolver,
            *(f"{key}={value}" for key, value in variables.items()), *command])

    def status(self, url, token=None):
        """Of a GET; 0 without an answer."""
        login = ["--oauth2-bearer", token] if token else []
        curl = self.start("curl", "/usr/bin/curl", "-s", "-m30", "-o/dev/null", "-w%{http_code}\n", *login, url)
        curl.wait(60)
        return int(curl.tail(1))

    def start_loops(self):
        program = os.path.join(os.path.dirname(__file__), "client_loop.py")
        loops = [self.start(f"hub-{version}", os.path.join(ENVIRONMENTS, version, "bin", "python"), program, "hub", "org/model",
                            HF_ENDPOINT=HUB_SERVICE, HF_TOKEN="hf_pod", HF_HUB_DISABLE_PROGRESS_BARS=1)
                 for version in (ALL_VERSIONS[0], ALL_VERSIONS[-1])]
        return [*loops, self.start("boto3", tool("python"), program, "s3", f"{LOCAL}/{self.name}", AWS_ENDPOINT_URL_S3=S3_SERVICE,
                                   AWS_ACCESS_KEY_ID=NODE_KEYS.access, AWS_SECRET_ACCESS_KEY=NODE_KEYS.secret,
                                   AWS_DEFAULT_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true")]


def runs_of(loop):
    expect(loop.running(), f"{loop.name} has ended: {loop.tail()}")
    return [line for line in loop.tail(sys.maxsize).splitlines() if line == "ok" or line.startswith("failed: ")]


def wait_for_another_run(loops):
    for loop, count in [(loop, len(runs_of(loop))) for loop in loops]:
        wait_for(lambda loop=loop, count=count: len(runs_of(loop)) > count, 120, f"{loop.name} ends a run", every=0.5)


def status_on_loopback(node, port, path):
    return int(node.run("curl", "-s", "-o/dev/null", "-w%{http_code}", f"http://127.0.0.1:{port}{path}", check=False))


def mount_beside_stopping_pod(control, nodes, repo, client_pods):
    """Starts a rollout while a client on each node's loopback keeps its waggled busy."""
    holders = [node.host.start(f"holder-{node.name}", [
        "curl", "-s", "--rate", "2/s", f"http://127.0.0.1:30002{file_url('', repo, 'sha256')}?[1-100000]"]) for node in nodes]
    control.kubectl("-n", "waggle", "rollout", "restart", "daemonset/waggle")
    node = wait_for(lambda: next((node for node in nodes if status_on_loopback(node, 30004, "/readyz") == 503), None), 120,
                    "a waggled has got SIGTERM", every=0.5)
    [old] = control.get("pods", "-n", "waggle", "--field-selector", f"spec.nodeName={node.name}")
    control.kubectl("create", "-f", "-", input=reader_pod("reader", node.name, "hub"))
    control.kubectl("wait", "--for=condition=Ready", "pod/reader", "--timeout=200s")
    expect_equal(node.run("cat", model_directory(control, node, "reader") + "/sha256").strip(), repo.files()[WEIGHTS].sha256,
                 "the volume's version")
    expect("127.0.0.1:30000" in pathlib.Path(node.path("/etc/containerd/certs.d/_default/hosts.toml")).read_text(),
           "containerd no longer uses the waggled that still runs")
    # These requests reach another node, from this node's address.
    pod, weights = client_pods[nodes.index(node)], file_url(HUB_SERVICE, repo, WEIGHTS)
    expect_equal([pod.status(weights, "hf_pod"), pod.status(weights), pod.status("http://waggle.waggle/livez")],
                 [200, 401, 200], "the pod with its token, without one, and at the registry mirror")
    expect(control.try_kubectl("get", "pod", old["metadata"]["name"], "-n", "waggle") and
           status_on_loopback(node, 30004, "/readyz") == 503, "the old pod has ended before the volume was mounted")
    for holder in holders:
        holder.kill()


@case("two rollouts fail no run of huggingface_hub or boto3, and a pod with a volume starts beside a stopping waggled")
def _(context):
    lab, control, nodes = start_cluster(context)
    hub, repo = start_hub(lab)
    # Each Secret has the key that is not its reader's first choice.
    install(context, control, serving_values(control, hub, "HF_TOKEN"))
    control.kubectl("create", "secret", "generic", "hub", "--from-literal=token=hf_pod")
    expect_equal(status_on_loopback(nodes[0], 30002, file_url("", repo, WEIGHTS)), 200, "a gated file with the nodes' token")
    with lab.control_host.inside():
        expect_equal(http_get(file_url(f"http://{lab.addresses['n1']}:30002", repo, WEIGHTS), bearer("hf_pod")).status, 403,
                     "a host that is no node")
        S3Client(f"http://{lab.addresses['n1']}:30006", NODE_KEYS).create_bucket(LOCAL)
    pods = [ClientPod(context.scratch, control, node) for node in nodes]
    loops = [loop for pod in pods for loop in pod.start_loops()]
    wait_for_another_run(loops)

    repo.commit(model_version())
    control.kubectl("-n", "waggle", "rollout", "restart", "daemonset/waggle")
    rolled_out(control)
    wait_for_another_run(loops)
    repo.commit(model_version())
    mount_beside_stopping_pod(control, nodes, repo, pods)
    rolled_out(control)
    wait_for_another_run(loops)

    runs = [(loop.name, run) for loop in loops for run in runs_of(loop)]
    failed = [run for run in runs if run[1] != "ok"]
    print(f"  runs in two rollouts: {len(runs)}, failed: {len(failed)}")
    expect_equal(failed, [], "runs that failed")
    for loop in loops:
        loop.kill()
    control.kubectl("delete", "pod", "reader", "--timeout=120s")
