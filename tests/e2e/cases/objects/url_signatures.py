"""/blobs URLs without a digest: which query parameters sign, and which select."""

import os
import pathlib

from harness.clients.basic import http_get
from harness.mocks.store import blobs_url
from harness.operations.commands import run, run_json
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.servers.nginx import start_nginx
from harness.servers.objects import Relay, start_nodes, wait_cached, wait_same_index


def start(context, count, config=None):
    """(URL, relay, {name: content}, nodes). The query selects file "b" by `=other`, and `=wrong` is refused.

    nginx gives both files one ETag, because they have the same size and time."""
    root, files = context.scratch.dir("files"), {name: os.urandom(MIB) for name in "ab"}
    for name, content in files.items():
        pathlib.Path(root, name).write_bytes(content)
        os.utime(f"{root}/{name}", (1e9, 1e9))
    server = start_nginx(context.scratch, f'root {root}; if ($args ~ "=wrong") {{ return 403; }} '
                                          'if ($args ~ "=other") { rewrite ^ /b break; } rewrite ^ /a break;')
    relay = Relay(context.scratch, ("127.0.0.1", int(server.rpartition(":")[2])))
    cluster = start_nodes(context, count, config={"upstream": {"allow_local": [relay.address]}, **(config or {})})
    return f"http://{relay.address}", relay, files, cluster.nodes


def expect_shared(nodes, relay, url, content):
    """Each node asks with its own number in the place of N."""
    before = relay.sent_bytes()
    for number, node in enumerate(nodes):
        expect(http_get(blobs_url(node, url.replace("N", str(number)))).body == content, f"{node.name}: {url}")
        wait_cached(node, len(content))
        wait_same_index(nodes)
    expect_copies((relay.sent_bytes() - before) / len(content), url)


@case("three nodes take one copy under the signatures of common CDNs and stores")
def _(context):
    url, relay, files, nodes = start(context, 3)
    for target in ("akamai?__token__=exp=N~acl=/*~hmac=N", f"cloudflare?verify=170000000N-{'N' * 43}%3D",
                   "swift?temp_url_sig=N&temp_url_expires=N", "oss?x-oss-date=N&x-oss-signature=N"):
        expect_shared(nodes, relay, f"{url}/{target}", files["a"])


@case("mirror.signature_parameters shares another scheme, and the server still judges each signature")
def _(context):
    url, relay, files, nodes = start(context, 3, {"mirror": {"signature_parameters": ["until", "127.*:ticket", "*.test:file"]}})
    expect_shared(nodes, relay, f"{url}/x?ticket=N&until=N", files["a"])
    run(nodes[0], "warm", f"{url}/x?ticket=7&until=7")
    expect_copies(relay.sent_bytes() / MIB, "with warm")
    explained = run_json(nodes[0], "explain", f"{url}/x?ticket=8&until=8")
    expect_equal((explained["request"]["action"], explained["notes"]), ("local", []), "explain")
    expect_equal(http_get(blobs_url(nodes[0], f"{url}/x?ticket=wrong")).status, 403, "a wrong signature")
    expect(http_get(blobs_url(nodes[0], f"{url}/x?ticket=1&file=other")).body == files["b"], "another host's parameter")


@case("a parameter that selects other content with the same ETag gets its own bytes, and explain names it")
def _(context):
    url, _, files, (node,) = start(context, 1)
    for query in ("ticket", "policy", "signature", "sig", "expires", "token", "verify", "x-oss-signature=1&x-oss-process"):
        for value, name in (("first", "a"), ("other", "b")):
            expect(http_get(blobs_url(node, f"{url}/x?{query}={value}")).body == files[name], f"the bytes for {query}={value}")
    said = " ".join(run(node, "explain", f"{url}/x?ticket=secret&secret").stdout.split())
    expect("ticket" in said and "mirror.signature_parameters" in said and "secret" not in said, said)
