"""The container image, without Kubernetes: not root, a read-only root, no capability."""

import json
import os
import re
import socket
import threading

from harness.clients.basic import HOST
from harness.deployment.chart import configurations, render
from harness.nodes.cluster import make_key, program, to_yaml
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from lab import REGISTRY, Lab, pull

WAGGLE = "localhost/waggle:0.6.0"


def run_waggled(lab, node, key):
    """In a container with the node's network, as the DaemonSet does it."""
    home = lab.scratch.dir("config", node.name)
    config = {
        "cluster": {"key_files": ["/etc/waggle/cluster.key"],
                    "join": [f"{address}:7947" for address in lab.addresses.values()]},
        "upstream": {"registries": {HOST: {"endpoint": f"http://{REGISTRY}"}}}, "transfer": {"threads": 1},
        "cache": {"max_bytes": "2GiB", "min_free": "1GiB"}}
    with open(f"{home}/waggle.yaml", "w") as file:
        file.write(to_yaml(config))
    with open(key, "rb") as source, open(f"{home}/cluster.key", "wb") as copy:
        copy.write(source.read())
    data = lab.scratch.dir("data", node.name)
    node.run("chown", "65532:65532", data)
    return lab.scratch.start(f"waggled-{node.name}", node.command(
        "ctr", f"--address={node.home}/c.sock", "--namespace=k8s.io", "run", "--rm", "--read-only", "--net-host",
        f"--mount=type=bind,src={home},dst=/etc/waggle,options=rbind:ro",
        f"--mount=type=bind,src={data},dst=/var/lib/waggle,options=rbind:rw",
        "--mount=type=tmpfs,dst=/run/waggle,options=mode=0777", WAGGLE, "waggled"))


def stop_waggled(node, daemon):
    """A signal to `daemon` would end only the nsenter before ctr."""
    node.ctr("tasks", "kill", "waggled")
    expect(daemon.wait(60) == 0, f"waggled's exit code:\n{daemon.tail()}")


def give_pod_network(node, ports):
    """A network namespace as a container runtime makes it for a pod: a bridge, and `ports` of the node's loopback.

    The plugins are called as the CNI specification says: ADD, each with the result of the one before."""
    node.run("ip", "netns", "add", "pod")
    node.run("sysctl", "-qw", "net.ipv4.ip_forward=1")
    result = None
    for plugin in (
            {"type": "bridge", "bridge": "cni0", "isGateway": True, "ipMasq": True, "ipam": {
                "type": "host-local", "dataDir": f"{node.home}/ipam", "ranges": [[{"subnet": "10.244.1.0/24"}]],
                "routes": [{"dst": "0.0.0.0/0"}]}},
            {"type": "portmap", "capabilities": {"portMappings": True}, "runtimeConfig": {"portMappings": ports}}):
        config = {"cniVersion": "0.4.0", "name": "pods", **plugin, **({"prevResult": result} if result else {})}
        result = json.loads(node.run(
            "env", "CNI_COMMAND=ADD", "CNI_CONTAINERID=pod", "CNI_NETNS=/run/netns/pod", "CNI_IFNAME=eth0",
            "CNI_PATH=/usr/lib/cni", f"/usr/lib/cni/{plugin['type']}", input=json.dumps(config)))
    return result["ips"][0]["address"].partition("/")[0]


def reaches(host, address, port):
    with host.inside():
        try:
            socket.create_connection((address, port), timeout=3).close()
            return True
        except OSError:
            return False


@case("on the pod network waggled serves its own node's containerd, and no other host")
def _(context):
    lab = Lab(context, 2)
    image = context_image(context, lab, 8 * MIB)
    node, other = lab.start_nodes()
    _, manifests, _ = render({"hostNetwork": False})
    found = re.search(r"name: mirror, containerPort: (\d+), hostPort: (\d+), hostIP: ([0-9.]+)", manifests)
    port = int(found[2])
    pod = give_pod_network(node, [
        {"hostPort": port, "containerPort": int(found[1]), "hostIP": found[3], "protocol": "tcp"}])
    home, data = context.scratch.dir("pod"), context.scratch.dir("data")
    os.chown(data, 65532, 65532)
    make_key(f"{home}/cluster.key")
    os.chmod(f"{home}/cluster.key", 0o644)
    with open(f"{home}/waggle.yaml", "w") as file:
        file.write(configurations(manifests)[0])
    endpoint = json.dumps({HOST: {"endpoint": f"http://{REGISTRY}"}})
    daemon = context.scratch.start("waggled-pod", node.command(
        "ctr", f"--address={node.home}/c.sock", "--namespace=k8s.io", "run", "--rm", "--read-only",
        "--with-ns=network:/run/netns/pod", f"--mount=type=bind,src={home},dst=/etc/waggle,options=rbind:ro",
        f"--mount=type=bind,src={data},dst=/var/lib/waggle,options=rbind:rw",
        "--mount=type=tmpfs,dst=/run/waggle,options=mode=0777",
        "--env=WAGGLE_CLUSTER_KEY_FILES=/etc/waggle/cluster.key", "--env=WAGGLE_CLUSTER_JOIN=[]",
        f"--env=WAGGLE_UPSTREAM_REGISTRIES={endpoint}", "--env=WAGGLE_CACHE_MIN_FREE=0", WAGGLE, "waggled"))

    def is_ready():
        if not daemon.running():
            raise AssertionError(f"waggled ended:\n{daemon.tail()}")
        return "ready" in node.run("curl", "-s", f"http://{pod}:30004/readyz", check=False)

    wait_for(is_ready, 60, "waggled is ready in its pod", every=0.2)
    node.run(program("waggle"), "containerd", "--hosts-dir=/etc/containerd/certs.d",
             f"--mirror=http://127.0.0.1:{port}", "apply")
    pull(node, image)
    taken = [record for record in lab.registry.log.records() if record["bytes"] and "/blobs/" in record["path"]]
    expect(taken and all("waggle/" in record["user_agent"] for record in taken),
           f"the pull went through waggled: {taken}")
    expect(reaches(node.host, "127.0.0.1", port), "the node itself reaches the mirror")
    address = lab.addresses["n1"]
    expect(not reaches(other.host, address, port), f"{address}:{port} is closed for another host")
    expect(not reaches(node.host, address, port), f"{address}:{port} is closed for the node, too: loopback alone")
    stop_waggled(node, daemon)


def in_container(node, *words):
    return node.ctr("tasks", "exec", f"--exec-id=x{threading.get_native_id()}", "waggled", *words)


@case("three nodes run waggle from its image, share one pull, and need no registry for the next")
def _(context):
    lab = Lab(context, 3, rate=60 * MIB)
    image = context_image(context, lab, 24 * MIB, 8 * MIB)
    nodes = lab.start_nodes()
    key = f"{context.scratch.dir('keys')}/image.key"
    make_key(key)
    daemons = [run_waggled(lab, node, key) for node in nodes]

    def joined(node, daemon):
        if not daemon.running():
            raise AssertionError(f"waggled of {node.name} ended:\n{daemon.tail()}")
        try:
            return in_container(node, "waggle", "members").count(" alive") == 3
        except AssertionError:
            return False

    for node, daemon in zip(nodes, daemons):
        wait_for(lambda node=node, daemon=daemon: joined(node, daemon), 60,
                 f"{node.name} sees three members", every=0.2)
        expect_equal(in_container(node, "id", "-u").strip(), "65532", "the user in the container")
        status = in_container(node, "sh", "-c", "grep -E 'Cap(Prm|Eff)' /proc/1/status || cat /proc/self/status")
        expect(all(int(line.split()[1], 16) == 0 for line in status.splitlines()), f"capabilities: {status}")
        node.run(program("waggle"), "containerd", "--hosts-dir=/etc/containerd/certs.d", "apply")
    errors = []

    def one(node):
        try:
            pull(node, image)
        except Exception as error:
            errors.append(f"{node.name}: {error}")

    threads = [threading.Thread(target=one, args=(node,)) for node in nodes[:2]]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    expect(not errors, "; ".join(errors))
    lab.registry.settle()
    egress = lab.registry.log.blob_bytes() / image.blob_bytes
    expect(egress <= 1.05, f"two pulls took {egress:.2f}x of the image from the registry")
    before = lab.registry.log.blob_bytes()
    lab.registry.stop()
    pull(nodes[2], image, "@" + image.manifest.digest)
    expect_equal(lab.registry.log.blob_bytes(), before, "bytes of the registry after it was stopped")
    for node, daemon in zip(nodes, daemons):
        stop_waggled(node, daemon)


def context_image(context, lab, *sizes):
    image = make_image(context.scratch.dir("images", "app"), "team/app", sizes)
    lab.push(image)
    return image
