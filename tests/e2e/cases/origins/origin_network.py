"""Network faults, in namespaces of the case's own: a silent name server, and a path that drops large packets."""

import os
import pathlib
import socket
import subprocess
import time

from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import in_background
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import containerd_behind, new_image
from harness.mocks.mock_registry import MockRegistry, TokenAuth
from harness.network.namespace import DNS_ADDRESS, LyingDns, enter_private_network
from harness.nodes.cluster import GOSSIP_PORT, merged
from harness.operations.doctor import doctor
from harness.origins.content import HubFile, Layer, expect_at_most
from harness.runner.cases import alone, expect, expect_equal, long_case
from harness.runner.process import wait_for

SILENT_ADDRESS = "127.0.0.54"


def private_registry(context):
    enter_private_network(context.scratch)
    context.scratch.prefix += ["env", "-u", "HTTP_PROXY", "-u", "http_proxy"]
    return MockRegistry(context.scratch)


def use_name_servers(context, *addresses):
    """With the resolver's default timeout of 5 s. Only DNS_ADDRESS answers."""
    LyingDns(context.scratch, {"slow.test": ["127.0.0.1"]})
    silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    context.scratch.defer(silent.close)
    silent.bind((SILENT_ADDRESS, 53))
    pathlib.Path(context.scratch.dir("namespace"), "resolv.conf").write_text(
        "".join(f"nameserver {address}\n" for address in addresses))


def by_name(registry):
    """Configuration with which a node needs DNS for the registry, while other clients use its address."""
    return {"upstream": {"registries": {HOST: {"endpoint": f"http://slow.test:{registry.port}"}}}}


def pull_seconds(client, image, reference=":v1"):
    began = time.monotonic()
    client.pull_by_cri(image, reference)
    return time.monotonic() - began


def expect_silent_dns_costs_little(context, count=1, by_digest=False, is_held=False, access="open"):
    registry = private_registry(context)
    registry.filters.append(TokenAuth(registry))
    use_name_servers(context, SILENT_ADDRESS)
    image = new_image(context, registry, *range(100_000, 100_008))
    reference = "@" + image.top.digest if by_digest else ":v1"
    cluster = context.idle_cluster(registry, 1 + count, {"mirror": {"access": access}})
    healthy, *nodes = cluster.nodes
    for node in nodes:
        node.change_config(by_name(registry))
    cluster.start()
    control, *clients = (containerd_behind(context, node, registry) for node in cluster.nodes)
    if is_held:
        expect_equal(healthy.waggle("warm", f"{HOST}/{image.repo}:v1").returncode, 0, "exit code of warm")
    control.use_mirror(registry.endpoint, registry.endpoint)
    direct = pull_seconds(control, image, reference)
    for pull in [in_background(pull_seconds, client, image, reference) for client in clients]:
        expect(pull.result() <= direct + 3.5, f"the pull took {pull.result():.1f} s, and {direct:.1f} s directly")


for _what, _options in {"by tag": {}, "by digest": {"by_digest": True}, "on two nodes at once": {"count": 2},
                        "of an image that a peer holds": {"is_held": True},
                        "with access checks": {"access": "challenge"}}.items():
    long_case(f"if waggled's only name server is silent, containerd's pull {_what} takes at most 3.5 s longer")(
        alone(lambda context, options=_options: expect_silent_dns_costs_little(context, **options)))


@long_case("with a silent name server containerd falls back for a known tag, unless it is pinned or a lookup has failed")
def _(context):
    registry = private_registry(context)
    use_name_servers(context, SILENT_ADDRESS)
    cluster = context.idle_cluster(registry, 2)
    holder, node = cluster.nodes
    node.change_config(by_name(registry))
    cluster.start()
    cached, pinned = new_image(context, registry), new_image(context, registry, repo="team/pinned")
    for image, options in ((pinned, ["--pin"]), (cached, [])):
        expect_equal(holder.waggle("warm", f"{HOST}/{image.repo}:v1", *options).returncode, 0, "exit code of warm")

    def status_of(image):
        return http_get(f"{node.mirror}/v2/{image.repo}/manifests/v1?ns={HOST}", {"User-Agent": "containerd/v2.4.0"}).status

    expect_equal(status_of(cached), 404, "the cached image, while the first lookup runs")
    expect_equal(status_of(pinned), 200, "the pinned image")
    expect_equal(status_of(cached), 200, "the cached image, after that lookup has failed")


@long_case("a slow lookup that containerd does not wait for goes on, and serves its next pull")
def _(context):
    registry = private_registry(context)
    use_name_servers(context, SILENT_ADDRESS, DNS_ADDRESS)
    node = context.cluster(registry, 1, by_name(registry)).nodes[0]
    client = containerd_behind(context, node, registry)
    client.pull_by_cri(new_image(context, registry), ":v1")
    fetched = registry.blob_bytes("containerd")
    list_sockets = ["ss", "-Htp", f"dport = :{registry.port}"]
    wait_for(lambda: f"pid={node.process.pid}," in subprocess.check_output(list_sockets, text=True),
             10, "waggled connects without a further request")
    client.pull_by_cri(new_image(context, registry, tag="v2"), ":v2")
    expect_equal(registry.blob_bytes("containerd"), fetched, "bytes that containerd fetched itself")


@long_case("clients without a fallback wait for a slow lookup that containerd has given up on")
def _(context):
    registry = private_registry(context)
    use_name_servers(context, SILENT_ADDRESS, DNS_ADDRESS)
    hub = MockHub(context.scratch)
    config = merged(by_name(registry), hub.config(endpoint=hub.endpoint.replace("127.0.0.1", "slow.test")))
    node = context.cluster(registry, 1, config).nodes[0]
    image, file = new_image(context, registry), HubFile(hub, 100_000)
    layer, by_url = Layer(registry, 100_000), Layer(registry, 100_000)
    answer = http_get(f"{layer.url(node)}?ns={HOST}", {"User-Agent": "containerd/v2.4.0"})
    expect_equal(answer.status, 404, "status for containerd")
    reads = [in_background(content.expect_read, node) for content in (layer, file)]
    warm = in_background(node.waggle, "warm", f"{HOST}/{image.repo}:v1")
    answer = http_get(f"{node.mirror}/blobs/http://slow.test:{registry.port}{by_url.path}")
    expect(answer.body == by_url.body, f"/blobs answered {answer.status}")
    expect_equal(warm.result().returncode, 0, f"exit code of warm ({warm.result().stderr})")
    for read in reads:
        read.result()


@long_case("if the first name server is silent, the slow lookup serves the next request")
def _(context):
    registry = private_registry(context)
    use_name_servers(context, SILENT_ADDRESS, DNS_ADDRESS)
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
