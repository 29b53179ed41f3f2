"""api/openapi.yaml against the routes in the code, and against a running daemon with schemathesis.

WAGGLE_SOAK=1 generates many more requests, with a new seed each time.
"""

import hashlib
import json
import os
import re
from pathlib import Path

from harness.clients.basic import http_get, http_pull, http_request
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import new_image
from harness.mocks.mock_registry import MockRegistry
from harness.network.namespace import enter_private_network
from harness.nodes.cluster import OPS_PORT, ROOT, merged
from harness.operations.ops_proxy import OpsProxy
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import IS_SOAK, create_local_bucket, keys_config, s3

DESCRIPTION = Path(ROOT, "api", "openapi.yaml")
SCHEMATHESIS = Path(ROOT, ".deps", "schemathesis", "bin", "schemathesis")
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
OTHER_ADDRESS = "10.9.0.1"  # of this machine in the test's network, but not loopback
HEALTH_PATHS = {"/livez", "/readyz", "/metrics", "/metrics/prometheus"}


def described_operations():
    """{(METHOD, path)}"""
    blocks = re.findall(r"^  (/\S*):\n((?:    .*\n)+)", DESCRIPTION.read_text(), re.M)
    return {(method.upper(), path) for path, block in blocks for method in re.findall(r"^    (\w+):", block, re.M)}


def paths_in_code():
    """The paths that the daemon's code compares requests with. One that takes a parameter ends with a slash."""
    found = set()
    for file in (file for module in ("ops", "node", "control", "daemon") for file in Path(ROOT, "src", module).rglob("*pp")):
        code = file.read_text()
        found.update(re.findall(r'"(/api/v1/[\w/-]+)"', code), re.findall(r'add_route\(\s*\{\s*"\w+",\s*"(/[^"]*)"', code))
        if file.name == "http_api.cpp":
            found.update(re.findall(r'"(/[^" ]*)"', code))
    return found


@case("every path in the daemon's code is described")
def _(_context):
    described = {re.sub(r"\{\w+\}", "", path) for _, path in described_operations()}
    embedded_files = {"/", "/web/", "/openapi.yaml"}
    expect_equal(sorted((paths_in_code() | embedded_files) ^ described), [], "paths that are only in the code, or only described")


def start_busy_nodes(context):
    """Two nodes that hold what the description's examples name. Returns them, and a digest that the first one holds."""
    registry, hub = MockRegistry(context.scratch), MockHub(context.scratch)
    image = new_image(context, registry, 100_000, repo="library/busybox", tag="1")
    hub.add("openai-community/gpt2", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(2 * MIB))})
    hub.add("org/small", {"config.json": b"{}"})
    cluster = context.idle_cluster(registry, 2, merged(merged(hub.config(), keys_config(context.scratch)), {
        "upstream": {"registries": {"docker.io": {"endpoint": registry.endpoint}}}, "cache": {"max_bytes": "64MiB"}}))
    first, second = cluster.nodes
    first.change_config({"ops": {"bind": [f"{first.address}:{OPS_PORT}", f"{OTHER_ADDRESS}:1"]}})
    second.change_config({"ops": {"bind": [f"{second.address}:{OPS_PORT}", f"{OTHER_ADDRESS}:2"], "expose": "all"}})
    for node in cluster.nodes:
        node.start(env={"HOME": node.home})
    cluster.wait_joined()
    for node in (second, first):
        http_pull(node.mirror, image, "docker.io")
    http_get(f"{first.mirror}/v2/library/busybox/blobs/sha256:{'0' * 64}?ns=docker.io")  # a download that fails
    s3(first).put(create_local_bucket([first], "datasets"), "train.tar", b"content")
    hub.hold_beyond(MIB)
    return first, image.biggest.digest


def check_exposure():
    for method, path in sorted(described_operations()):
        target = path.replace("{file}", "page.js")
        if path not in HEALTH_PATHS:
            status = http_request(method, f"http://{OTHER_ADDRESS}:1{target}").status
            expect_equal(status, 403, f"{method} {path} from another address, with ops.expose: health")
        if method != "GET" or not path.startswith("/api/"):
            status = http_request(method, f"http://{OTHER_ADDRESS}:2{target}").status
            expect_equal(status, 200 if method == "GET" else 403, f"{method} {path} from another address, with ops.expose: all")


def check_no_other_methods(proxy):
    operations = described_operations()
    for path in {path for _, path in operations}:
        for method in ("GET", "POST", "PUT", "PATCH", "DELETE"):
            if (method, path) not in operations:
                status = http_request(method, proxy.url + path).status
                expect(status in (404, 405), f"{method} {path} is not described, but is answered with {status}")


def check_publication(node, proxy):
    """An upload and a download of the file `a`, written from docs/internals/publication-format.md."""
    outline = b"\x94\x01\xc4\x00" + b"\x98\xc4\x01a\x00\x02\x00\xc4\x00\xc4\x21\x01" + bytes(32) + b"\x00\x00" + b"\x90"
    body = len(outline).to_bytes(8, "little") + outline + b"hi" + b"\n"
    answer = http_request("POST", f"{proxy.url}/api/v1/publications?what=waggle://a", body=body)
    version = hashlib.sha256(f"0 a\0{hashlib.sha256(b'hi').hexdigest()}\0".encode()).hexdigest()
    expected = {"name": "waggle://a", "version": f"sha256:{version}", "bytes": 2, "files": 1}
    published = json.loads(answer.body)
    expect_equal((published.pop("transfer_bytes") > 2, published), (True, expected), "the publication")
    target = "/api/v1/publications?what=waggle://a"
    expect(b"\x03\0\0\0\0\x02\0\0\0hi" in http_get(proxy.url + target).body, "no frame has the file's bytes")
    expect_equal(http_get(node.ops + target).status, 404, "the download over TCP")


def run_schemathesis(scratch, proxy, known, *options):
    run = scratch.start("schemathesis", [
        SCHEMATHESIS, "run", f"{proxy.url}/openapi.yaml", "--url", proxy.url, "--checks", CHECKS, "--no-color",
        "--exclude-operation-id", "drain", "--generation-database", "none", "--suppress-health-check", "all",
        "--warnings", "off", "--request-timeout", "60", "--max-redirects", "0", *options],
        cwd=scratch.dir("schemathesis"),
        env={"SCHEMATHESIS_HOOKS": str(Path(ROOT, "tests", "e2e", "harness", "operations", "schemathesis_hooks.py")),
             "KNOWN_PATH_PARAMETERS": json.dumps(known), "NO_PROXY": "*", "no_proxy": "*"})
    expect(run.wait(230) == 0, f"schemathesis:\n{run.tail(150)}")


@case("schemathesis finds no server error and no schema violation; ops.expose guards every route")
def _(context):
    if not SCHEMATHESIS.exists():
        raise Skip("run dev.d/tools/web_tools.sh")
    if os.geteuid() != 0:
        raise Skip("needs root for a network of its own, because generated requests name arbitrary hosts")
    enter_private_network(context.scratch, [OTHER_ADDRESS])
    node, digest = start_busy_nodes(context)
    proxy = OpsProxy(context.scratch, node)
    expect(http_get(f"{node.ops}/openapi.yaml").body == DESCRIPTION.read_bytes(), "/openapi.yaml is not api/openapi.yaml")
    check_exposure()
    check_no_other_methods(proxy)
    check_publication(node, proxy)

    expect_equal(http_request("POST", f"{proxy.url}/api/v1/bench/net?size=1MiB").status, 200, "the start of a benchmark")
    wait_for(lambda: node.api("bench/net")["ended"], 30, "the benchmark ends")
    mount = json.loads(http_request("POST", f"{proxy.url}/api/v1/commands?verb=mount&what=hf:org/small&mount=/none").body)["id"]
    wait_for(lambda: node.api(f"commands/{mount}")["ended"], 30, "the volume is made")
    volume = json.loads(http_get(f"{proxy.url}/api/v1/commands/{mount}").body)["nodes"][0]["volume"]
    expect_equal(http_request("POST", f"{proxy.url}/api/v1/mounts?volume={volume}").status, 200, "the confirmation of a mount")
    started = http_request("POST", f"{proxy.url}/api/v1/commands?verb=warm&what=hf:openai-community/gpt2")
    wait_for(lambda: any(not swarm["proven"] for swarm in node.api("swarms")["swarms"]), 30, "a download is under way")
    known = {"digest": digest, "id": json.loads(started.body)["id"]}
    # First without the pause, during which the node refuses the examples that download.
    run_schemathesis(context.scratch, proxy, known, "--phases", "examples", "--exclude-path", "/api/v1/pause")
    amount = (["--phases", "examples,coverage,fuzzing,stateful", "--max-time", "150"] if IS_SOAK else
              ["--phases", "examples,fuzzing", "--max-examples", "5", "--seed", "1"])
    run_schemathesis(context.scratch, proxy, known, *amount)

    # A schema is only checked by an answer that has it.
    succeeded = {(method, path) for method, path, status in proxy.answered if status == 200}
    for method, path in sorted(described_operations() - {("POST", "/api/v1/drain")}):
        pattern = re.sub(r"\{\w+\}", ".+", path)
        expect(method == "DELETE" or any(method == used and re.fullmatch(pattern, target) for used, target in succeeded),
               f"{method} {path} never answered 200")
    expect(node.ready(), "the node is not ready after the run")
    print(f"  {len(proxy.answered)} requests")
