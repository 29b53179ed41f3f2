"""Network faults, in namespaces of the case's own: a silent name server, and a path that drops large packets."""

import os
import pathlib
import socket
import subprocess

from harness.cases import Skip, expect, expect_equal, long_case
from harness.cluster import GOSSIP_PORT
from harness.mock_registry import MockRegistry
from harness.namespace import DNS_ADDRESS, LyingDns, enter_private_network
from harness.operations.doctor import doctor
from harness.origins.content import Layer, expect_at_most

SILENT_ADDRESS = "127.0.0.54"


def private_registry(context):
    if os.geteuid() != 0:
        raise Skip("needs root")
    enter_private_network(context.scratch)
    context.scratch.prefix += ["env", "-u", "HTTP_PROXY", "-u", "http_proxy"]
    return MockRegistry(context.scratch)


@long_case("if the first name server is silent, the slow lookup serves the next request")
def _(context):
    registry = private_registry(context)
    LyingDns(context.scratch, {"slow.test": ["127.0.0.1"]})
    silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    context.scratch.defer(silent.close)
    silent.bind((SILENT_ADDRESS, 53))
    pathlib.Path(context.scratch.dir("namespace"), "resolv.conf").write_text(
        f"nameserver {SILENT_ADDRESS}\nnameserver {DNS_ADDRESS}\n")
    registry.endpoint = f"http://slow.test:{registry.port}"
    direct, first, second = (Layer(registry, 100_000) for _ in range(3))
    node = context.cluster(registry, 1).nodes[0]
    control = context.scratch.start("curl", ["curl", "--silent", "--fail", "--output", os.devnull, direct.url()])
    first.get(node)  # this client may have to fall back
    for layer in (second, first):
        layer.expect_read(node)
        # The first layer had no response header for 3 s, so it was requested a second time.
        expect_at_most(layer.origin_bytes(), (2 if layer is first else 1) * layer.size, "bytes from the registry")
    expect_equal(control.wait(30), 0, "exit code of curl")


@long_case("doctor reports a path that silently drops packets above 1,200 bytes")
def _(context):
    registry = private_registry(context)
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500"], check=True)
    node, other = context.cluster(registry, 2).nodes
    expect_equal(doctor(context, node)[1].get("mtu"), None, "findings about an intact path")
    rules = "".join(f"th {end} {GOSSIP_PORT} meta length > 1200 drop\n" for end in ("sport", "dport"))
    subprocess.run(["nft", "-f", "-"], check=True, text=True,
                   input="table inet narrow {\nchain arriving {\ntype filter hook input priority 0\n" + rules + "}\n}\n")
    findings = [finding for finding in doctor(context, node)[2] if finding["check"] == "mtu"]
    expect(any(finding["level"] != "ok" and other.name in finding["what"] for finding in findings),
           f"no warning about the path to {other.name}: {findings}")
