"""A build without AEGIS beside one with it. WAGGLE_AEGIS_BUILD names the directory of the latter; see
dev.d/test/install_test.sh."""

import concurrent.futures
import os

from harness.clients.basic import http_get
from harness.network.lan import MIRROR, Blobs, Lan
from harness.nodes.cluster import program
from harness.runner.cases import case, expect
from harness.runner.process import wait_for

AEGIS_BUILD = os.environ.get("WAGGLE_AEGIS_BUILD")
GROUP, REGISTRY = "239.255.79.48", "10.9.0.9:8000"


def mixed(name):
    return case(name) if AEGIS_BUILD else lambda function: function


@mixed("nodes with and without AEGIS share blobs in both directions, whichever of them multicasts")
def _(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    hosts = [lan.host(f"n{number}", (wire, [f"10.9.0.{number}/24"])) for number in range(1, 7)]
    origin = lan.host("origin", (wire, ["10.9.0.9/24"]))
    with origin.inside():
        blobs = Blobs(lan.scratch, REGISTRY)
    config = {"transfer": {"multicast": f"{GROUP}:7948"}, "upstream": {
        "allow_local": [REGISTRY], "registries": {"registry.test": {"endpoint": f"http://{REGISTRY}"}}}}
    for host in [*hosts, origin]:
        host.shape(80, 100)
    origin.count(sent="output tcp sport 8000")
    nodes = [lan.node(host, ["10.9.0.1:7947"], config) for host in hosts]
    for node, waggled in zip(nodes, [program("waggled"), os.path.join(AEGIS_BUILD, "waggled")] * 3, strict=True):
        node.host.ip("route", "add", "224.0.0.0/4", "dev", "eth0")
        # A datagram's first byte names its cipher.
        node.host.count(aegis=f"output ip daddr {GROUP} udp dport 7948 @th,64,8 1",
                        aes=f"output ip daddr {GROUP} udp dport 7948 @th,64,8 2")
        node.process = node.host.start(node.name, [waggled, "--config", node.config_path])
    for node in nodes:
        wait_for(lambda node=node: node.ready() and len(node.members()) == len(nodes) - 1, 30, f"{node.name} has joined")

    def fetch(host, digest):
        with host.inside():
            return http_get(f"{MIRROR}/v2/team/app/blobs/{digest}", timeout=60).body

    for first, cipher, other in ((nodes[0], "aes", "aegis"), (nodes[1], "aegis", "aes")):
        content = os.urandom(24 << 20)
        digest = blobs.add(content)
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            pulls = [pool.submit(fetch, first.host, digest)]
            wait_for(lambda first=first, digest=digest: first.have_bytes(digest) > 0, 20, f"{first.name} fetches")
            pulls += [pool.submit(fetch, host, digest) for host in hosts if host is not first.host]
            expect(all(pull.result() == content for pull in pulls), "not everybody got the blob")
        datagrams, copies = first.host.counted(), origin.counted("bytes")["sent"] / len(content)
        print(f"  {first.name} first: datagrams {datagrams}, {copies:.2f} copies from the registry")
        expect(datagrams[cipher] > 0 and datagrams[other] == 0, f"{first.name} sent {datagrams}")
        expect(copies < 2, f"the registry sent {copies:.2f} copies")
