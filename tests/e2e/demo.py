#!/usr/bin/env python3
"""`./dev demo`: five nodes pull one image at one moment; then the registry goes, and a sixth pulls from peers;
then all six get one model and two versions of a directory, and root mounts the model.

Everything it starts is its own: a registry and a Hugging Face Hub on loopback, six waggled on 127.0.0.11 to .16,
one client each. It ends all of it and removes its files, also when interrupted.
Exit code 0 = every promise below was kept."""

import argparse
import hashlib
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from harness.clients.basic import Containerd, Skopeo  # noqa: E402
from harness.clients.hub_clients import hashes_in, hashes_of  # noqa: E402
from harness.mocks.mock_hub import Lfs, MockHub  # noqa: E402
from harness.nodes.cluster import ROOT, Cluster, program  # noqa: E402
from harness.nodes.flash_crowd import checks, flash_crowd, make_clients, release  # noqa: E402
from harness.operations.commands import run as run_waggle  # noqa: E402
from harness.operations.trees import change_values, describe_tree, write_tree  # noqa: E402
from harness.origins.image import MIB, make_image  # noqa: E402
from harness.runner.process import Scratch, end_in_order  # noqa: E402
from harness.servers.registry import Registry  # noqa: E402

RATE = 40_000_000
LOGS = os.path.join(ROOT, "build", "demo-logs")
LAYERS = [100 * MIB, 40 * MIB, 24 * MIB, 20 * MIB, 10 * MIB, 6 * MIB]


def mib(size):
    return f"{size / MIB:9.1f}"


def table(results):
    print("   node    seconds   local MiB   peers MiB   upstream MiB")
    for node in results:
        print(f"   {node.name:<6} {node.seconds:8.1f}   {mib(node.local)}   {mib(node.peer)}      {mib(node.upstream)}")


class Promises:
    """Counts what was kept and prints each line as it is judged."""

    def __init__(self):
        self.passed = self.failed = 0

    def judge(self, text, kept):
        print(f"   {'kept  ' if kept else 'BROKEN'} {text}")
        self.passed, self.failed = self.passed + bool(kept), self.failed + (not kept)


def crowd(cluster, clients, image, registry, promises):
    """Part one: everybody at once, with cold caches."""
    print(f"\n1. Five {clients[0].kind} clients pull {image.repo} at one moment, every cache cold")
    began = time.monotonic()
    outcome = flash_crowd(cluster.nodes, clients, image, registry)
    took = time.monotonic() - began
    table(outcome.nodes)
    print(f"   the registry sent {outcome.egress_blobs / MIB:.1f} MiB of blobs for five pulls of "
          f"{image.blob_bytes / MIB:.1f} MiB; alone one pull takes {image.blob_bytes / RATE:.1f} s at its rate, "
          f"all five with their checks took {took:.1f} s")
    promises.judge(f"each of the {len(image.digests)} digests is right on each of the five clients", True)
    for text, kept in checks(outcome):
        promises.judge(text, kept)


def late_node(scratch, cluster, kind, image, registry, promises):
    """Part two: no registry any more."""
    print("\n2. The registry is stopped; a sixth node with a cold cache pulls the same image")
    registry.stop()
    late = cluster.add()
    late.start().wait_ready()
    client = make_clients(scratch, [late], kind)[0]
    seconds, errors = release([late], [client], image, registry.endpoint)
    if errors:
        raise AssertionError(f"the sixth client failed: {errors[0][1]}")
    client.verify(image)
    count = late.source_bytes()
    print(f"   {late.name} took {seconds[0]:.1f} s: {count['peer'] / MIB:.1f} MiB from peers, "
          f"{count['upstream']} bytes from upstream")
    promises.judge("each digest is right on the sixth client", True)
    promises.judge("no byte came from upstream", count["upstream"] == 0)


def model(scratch, cluster, hub, promises):
    """Part three: `waggle get` on every node."""
    shards = {f"model-0000{number}-of-00002.safetensors": Lfs(os.urandom(24 * MIB)) for number in (1, 2)}
    repo = hub.add("team/model", {"config.json": b'{"model_type": "demo"}\n', **shards})
    hub.rate = RATE
    print(f"\n3. All six nodes run `waggle get hf:{repo.name}` at one moment, from a mock Hugging Face Hub")
    began = time.monotonic()
    runs = [scratch.start(f"get-{node.name}", [
        program("waggle"), "--api", node.socket, "get", f"hf:{repo.name}", "--endpoint", node.huggingface,
        "-o", os.path.join(node.home, "model")], env={"HF_HUB_DISABLE_IMPLICIT_TOKEN": "1"}) for node in cluster.nodes]
    for run in runs:
        if run.wait(60) != 0:
            raise AssertionError(f"{run.name} failed: {run.tail()}")
    print(f"   the Hub sent {hub.file_bytes() / MIB:.1f} MiB for six downloads of {repo.size() / MIB:.1f} MiB, "
          f"which took {time.monotonic() - began:.1f} s")

    def is_right(node, name, wanted):
        with open(os.path.join(node.home, "model", name), "rb") as file:
            return hashlib.sha256(file.read()).hexdigest() == wanted.sha256

    promises.judge(f"each of the {len(repo.files())} files is right on each of the six nodes",
                   all(is_right(node, *entry) for node in cluster.nodes for entry in repo.files().items()))
    promises.judge("the Hub sent at most 1.1 times the model", hub.file_bytes() <= 1.1 * repo.size())
    return repo


def publish(scratch, cluster, promises):
    """Part four: a checkpoint that no origin has."""
    first, last = cluster.nodes[0], cluster.nodes[-1]
    print(f"\n4. {first.name} runs `waggle publish DIR waggle://demo --all`, changes 2 % of the values, and does it again")
    source, received = write_tree(scratch.dir("checkpoint"), {"weights": os.urandom(16 * MIB)}), []
    for version in (1, 2):
        change_values(f"{source}/weights", 0.02)
        before = last.metrics().total("waggle_bytes_total", source="peer")
        run_waggle(first, "publish", source, "waggle://demo", "--all")
        received.append(last.metrics().total("waggle_bytes_total", source="peer") - before)
        print(f"   version {version}: {last.name} received {received[-1] / MIB:.1f} MiB")
    run_waggle(last, "get", "waggle://demo", "-o", scratch.dir("received"))
    promises.judge("the second version is right", describe_tree(scratch.dir("received")) == describe_tree(source))
    promises.judge("it took less than a twentieth of the bytes", received[1] < received[0] / 20)


def mount(scratch, node, repo, promises):
    """Part five: the model as a directory."""
    print(f"\n5. {node.name} runs `waggle mount hf:{repo.name} DIR`, and its waggled is killed")
    directory, began = scratch.dir("mounted"), time.monotonic()
    run_waggle(node, "mount", f"hf:{repo.name}", directory)
    print(f"   the mount took {time.monotonic() - began:.2f} s")
    node.kill9()
    promises.judge("each file is right without the daemon", hashes_in(directory) == hashes_of(repo))
    promises.judge("the files are the cache's own, not copies",
                   all(os.stat(os.path.join(directory, name)).st_nlink > 1 for name in repo.files()))


def main():
    parser = argparse.ArgumentParser(description="five nodes, one image, one moment")
    parser.add_argument("--client", choices=("containerd", "skopeo"), help="default: containerd where it runs")
    parser.add_argument("--net", default="127.0.0", help="first three bytes of the nodes' loopback addresses")
    options = parser.parse_args()
    end_in_order()
    kind = {"containerd": Containerd, "skopeo": Skopeo, None: None}[options.client]

    promises = Promises()
    try:
        with Scratch("waggle-demo-", keep_logs_in=LOGS) as scratch:
            registry = Registry(scratch, RATE)
            image = make_image(scratch.dir("image"), "team/app", LAYERS)
            registry.push(image)
            print(f"An image of {len(image.layers)} layers, {image.blob_bytes / MIB:.1f} MiB (largest "
                  f"{image.biggest.size / MIB:.0f} MiB), made of random bytes just now;\n"
                  f"a registry on {registry.endpoint} that gives {RATE / 1e6:.0f} MB/s to all its clients together;\n"
                  f"five waggled on {options.net}.11 to .15 with one new key.")
            hub = MockHub(scratch)
            cluster = Cluster(scratch, registry, 5, net=options.net, config=hub.config()).start()
            clients = make_clients(scratch, cluster.nodes, kind)
            crowd(cluster, clients, image, registry, promises)
            late_node(scratch, cluster, type(clients[0]), image, registry, promises)
            repo = model(scratch, cluster, hub, promises)
            publish(scratch, cluster, promises)
            if os.geteuid() == 0:
                mount(scratch, cluster.nodes[0], repo, promises)
            scratch.failed = promises.failed > 0
    except AssertionError as error:
        promises.judge(str(error), False)
    if promises.failed:
        print(f"\nThe logs of every process are in {os.path.relpath(LOGS)}.")
    print(f"\n{promises.passed} passed, {promises.failed} failed")
    return 1 if promises.failed else 0


if __name__ == "__main__":
    sys.exit(main())
