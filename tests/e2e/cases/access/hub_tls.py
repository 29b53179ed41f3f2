"""The Hugging Face mirror with a certificate."""

import ssl
import subprocess
import urllib.request

from harness.clients.basic import http_get
from harness.clients.hub_clients import expect_snapshot, hashes_in, hashes_of, model_files
from harness.mocks.mock_hub import MockHub
from harness.network.namespace import enter_private_network
from harness.nodes.cluster import HUGGINGFACE_PORT, program
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment
from harness.servers.objects import idle_nodes, tls_config, write_private


def start_with_certificate(context, address=None):
    """(node, repository, the certificate's settings). Listings have several pages."""
    hub = MockHub(context.scratch)
    hub.page_size = 2
    node = idle_nodes(context, 1, config=hub.config()).nodes[0]
    address = address or node.address
    pair = tls_config(context.scratch, [address])["objects"]
    node.change_config({"huggingface": {**pair, "bind": [f"{address}:{HUGGINGFACE_PORT}"]}})
    node.huggingface = f"http://{address}:{HUGGINGFACE_PORT}"
    return node.start().wait_ready(), hub.add("org/model", model_files(100_000)), pair


def expect_get(node, repo, pair, *options):
    done = subprocess.run([program("waggle"), "--api", node.socket, "get", "hf:org/model", "-o", f"{node.home}/got", *options],
                          env={**clean_environment(), "SSL_CERT_FILE": pair["tls_cert"], "HF_HOME": node.home},
                          capture_output=True, text=True, timeout=60)
    expect_equal(hashes_in(f"{node.home}/got"), hashes_of(repo), f"waggle get {done.stderr}")


@case("links keep the client's scheme, a reload renews the certificate, and a broken one is named")
def _(context):
    node, repo, pair = start_with_certificate(context)
    secure = node.huggingface.replace("http", "https")

    def expect_secure_link():
        trust = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=pair["tls_cert"]))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), trust).open(
                secure + "/api/models/org/model/tree/main", timeout=30) as answer:
            expect(answer.headers["Link"].startswith(f"<{secure}/"), answer.headers["Link"])

    expect_secure_link()
    expect_get(node, repo, pair, "--endpoint", secure)
    expect_snapshot(node.huggingface, repo)
    tls_config(context.scratch, [node.address])
    renewed = node.waggle("reload")
    expect(renewed.returncode == 0 and "huggingface.tls_cert" in renewed.stdout, str(renewed))
    expect_secure_link()

    problem = f"huggingface.tls_key: {write_private(pair['tls_key'], 'no key')} contains no PEM private key"
    broken = node.waggle("reload")
    expect(broken.returncode == 1 and problem in broken.stderr and broken.stderr.count("\n") == 1, str(broken))
    expect(any(problem in finding["what"] for finding in node.api("doctor")["findings"]), "the doctor names the file")
    expect_secure_link()
    checked = subprocess.run([program("waggled"), "--config", node.config_path, "--check"], capture_output=True, text=True,
                             timeout=20, env=clean_environment())
    expect(problem in checked.stderr and "the Hugging Face mirror is off" in checked.stderr, checked.stderr)
    node.stop()
    expect_equal(node.start().wait_ready().api("status")["listeners"]["huggingface"], [], "listeners without a certificate")


@case("off loopback the mirror refuses plain HTTP, and waggle get changes to TLS")
def _(context):
    enter_private_network(context.scratch, ["10.9.0.11"])
    node, repo, pair = start_with_certificate(context, "10.9.0.11")
    answer = http_get(node.huggingface + "/api/models/org/model")
    expect(answer.status == 400 and b"https://" in answer.body, str(answer))
    expect_get(node, repo, pair)
