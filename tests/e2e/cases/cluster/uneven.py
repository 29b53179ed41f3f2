"""Nodes with unequal links: the rates that they report, and which of them fetches from the origin."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness.clients.basic import http_get
from harness.mocks.mock_registry import MockRegistry
from harness.network.lan import MIRROR, Lan, shape_device
from harness.nodes.cluster import Cluster, program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes

CAP, SIZE = MIB // 4, 16 * MIB  # alone, the capped node would need a minute


def is_slow(node):
    return node.api("status").get("link_slow")


def link_rate(node):
    return node.api("status").get("link_rate", 0)


def has_link_line(node):
    return any(line.startswith("link ") for line in node.waggle("status").stdout.splitlines())


@case("a capped node is reported slow, and a healthy node takes over its fetch")
def _(context):
    registry, content = MockRegistry(context.scratch), os.urandom(SIZE)
    digest = registry.add_blob("app", content)
    cluster = Cluster(context.scratch, registry, 2)
    healthy = list(cluster.nodes)
    capped = cluster.add({"transfer": {"max_download": CAP}})
    cluster.start()
    wait_for(lambda: is_slow(capped), 20, "the capped node is reported slow")
    expect_equal([is_slow(node) for node in healthy], [False, False], "link_slow of the healthy nodes")
    expect_equal([has_link_line(node) for node in cluster.nodes], [False, False, True], "the line in waggle status")

    def read(node):
        answer = http_get(f"{node.mirror}/v2/app/blobs/{digest}?ns=registry.test", timeout=90)
        expect(answer.body == content, f"{node.name} answered {answer.status} with {len(answer.body)} bytes")

    with ThreadPoolExecutor(len(cluster.nodes)) as pool:
        first = pool.submit(read, capped)
        wait_for(registry.blob_bytes, 20, "the capped node fetches from the registry")
        list(pool.map(read, healthy))
        capped.change_config({"transfer": {"max_download": 0}})
        done = capped.waggle("reload")
        expect_equal(done.returncode, 0, f"reload: {done.stderr}")
        first.result()
    wait_for(lambda: any(node.source_bytes()["upstream"] for node in healthy), 20, "a healthy node counts the origin's bytes")
    wait_for(lambda: not is_slow(capped), 20, "the node is no longer slow without its cap")


@case("nodes on a network measure their links")
def _(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    hosts = [lan.host(f"n{i}", (wire, [f"10.9.0.{i}/24"])) for i in (1, 2)]
    nodes = [lan.node(host, ["10.9.0.1:7947", "10.9.0.2:7947"]).start() for host in hosts]
    for node in nodes:
        node.wait_ready()
        wait_for(lambda node=node: link_rate(node) > 0, 20, f"{node.name} reports a link_rate")


def send_through_narrow_queue(context, is_at_router):
    """Three nodes state 100 Gb/s. Two read a blob from the first, through a queue of 40 Mb/s.

    A router joins them, because packets in a bridge's queue still count as the sending socket's own."""
    lan, content = Lan(context.scratch), os.urandom(32 * MIB)
    near, far = lan.switch("near"), lan.switch("far")
    router = lan.host("router", (near, ["10.9.0.254/24"]), (far, ["10.9.1.254/24"]))
    with router.inside(), open("/proc/sys/net/ipv4/ip_forward", "w") as file:
        file.write("1")
    nodes = []
    for number, (switch, subnet) in enumerate([(near, "10.9.0"), (far, "10.9.1"), (far, "10.9.1")], 1):
        host = lan.host(f"n{number}", (switch, [f"{subnet}.{number}/24"]))
        host.ip("route", "add", "10.9.0.0/16", "via", f"{subnet}.254")
        nodes.append(lan.node(host, ["10.9.0.1:7947", "10.9.1.2:7947"], {"transfer": {"link_rate": "12GB"}}).start())
    holder, *takers = nodes
    for node in nodes:
        wait_for(lambda node=node: len(node.members()) == 2, 20, f"{node.name} has joined")
    digest = holder.announce(content)
    wait_for(lambda: all(node.knows(digest, holder.name) for node in nodes), 30, "all know the holder")
    namespace, device = (router.namespace, "eth1") if is_at_router else (holder.host.namespace, "eth0")
    shape_device(namespace, device, 40)

    def read(node):
        with node.host.inside():
            answer = http_get(f"{MIRROR}/v2/team/app/blobs/{digest}", timeout=90)
        expect(answer.body == content, f"{node.name} answered {answer.status} with {len(answer.body)} bytes")

    with ThreadPoolExecutor(len(takers)) as pool:
        list(pool.map(read, takers))
    expect(is_slow(holder) and link_rate(holder) < 16 * MIB, f"the holder states {link_rate(holder)} bytes/s")


@case("a node whose own network device collapses is reported slow")
def _(context):
    send_through_narrow_queue(context, is_at_router=False)


@case("a node whose paths collapse at a router is reported slow")
def _(context):
    send_through_narrow_queue(context, is_at_router=True)


@case("the status reports transfer.link_rate")
def _(context):
    node = idle_nodes(context, 1, config={"transfer": {"link_rate": "100MiB"}}).start().nodes[0]
    wait_for(lambda: link_rate(node), 20, "the node reports a link_rate")
    expect_equal((link_rate(node), is_slow(node)), (100 * MIB, False), "link_rate and link_slow")


@case("too small a transfer.link_rate is refused with the minimum")
def _(context):
    node = idle_nodes(context, 1, config={"transfer": {"link_rate": 1000}}).nodes[0]
    done = subprocess.run([program("waggled"), "--check", "--config", node.config_path], capture_output=True, text=True,
                          timeout=30)
    expect_equal(done.returncode, 2, "the exit code")
    expect(all(words in done.stderr for words in ("transfer.link_rate", "at least 64KiB")), done.stderr)
