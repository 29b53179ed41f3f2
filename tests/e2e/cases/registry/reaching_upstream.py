"""Certificates, DNS, addresses and proxies: waggled gets through, or steps aside at once and says why."""

import os
import shutil
import socket
import subprocess
import types

from harness.clients.basic import HOST, http_get, http_pull
from harness.mocks.mock_pulls import (ask, containerd_behind, expect_only_waggle_fetched, log_lines, mock_with_image, new_image,
                                      resolved, upstream_findings, write_file)
from harness.mocks.mock_registry import ODDITIES, Authority, MockRegistry, error
from harness.network.namespace import DNS_ADDRESS, LyingDns, enter_private_network
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def expect_reported_once(node, cause, level):
    wait_for(lambda: log_lines(node, cause), 5, f"the log says {cause!r}")
    # Each failed download has its own line too, which starts with other words.
    expect_equal(len(log_lines(node, f"warning {HOST}/team/app: ", cause)), 1, f"warnings with {cause!r}")
    findings = upstream_findings(node)
    expect(cause in findings.get(level, ""), f"doctor: {findings}")


def at(endpoint):
    """Stands for a registry in a cluster's configuration."""
    return types.SimpleNamespace(endpoint=endpoint)


@case("a certificate that only containerd trusts costs one connection, one log line and a doctor finding")
def _(context):
    authority = Authority(context.scratch)
    registry, image = mock_with_image(context, 1000, 2000, 3000, tls=authority.issue("registry", "127.0.0.1"))
    node = context.cluster(registry, 1).nodes[0]
    for what in ("manifests/v1", *("blobs/" + blob.digest for blob in image.blobs)):
        expect_equal(ask(node, image, what).status, 404, what)
    expect_equal(registry.connections, 1, "connections from waggled")
    client = containerd_behind(context, node, registry)
    write_file(os.path.join(client.hosts_dir, HOST, "hosts.toml"),
               f'server = "{registry.endpoint}"\nca = "{authority.certificate}"\n[host."{node.mirror}"]\n')
    client.pull(None, image, reference=":v1")
    expect_reported_once(node, "unable to get local issuer certificate", "fail")


@case("CAs and client certificates come from certs.d, in Docker's and in containerd's form, without a reload")
def _(context):
    authority = Authority(context.scratch)
    certificate, key = authority.issue("client")
    registry = MockRegistry(context.scratch, tls=authority.issue("registry", "127.0.0.1"),
                            client_ca=authority.certificate)
    roots = [context.scratch.dir("containerd-certs"), context.scratch.dir("docker-certs")]
    docker = context.scratch.dir("docker-certs", HOST)
    shutil.copy(authority.certificate, os.path.join(docker, "ca.crt"))
    other = context.scratch.dir("containerd-certs", "other.test_5000_")
    shutil.copy(authority.certificate, os.path.join(other, "authority.pem"))
    write_file(os.path.join(other, "hosts.toml"), f'ca = "authority.pem"\nclient = [["{certificate}", "{key}"]]\n')
    node = context.cluster(registry, 1, {"upstream": {"certs_dirs": roots, "registries": {
        "other.test:5000": {"endpoint": registry.endpoint}}}}).nodes[0]
    http_pull(node.mirror, new_image(context, registry), ns="other.test:5000")

    image = new_image(context, registry)
    expect_equal(resolved(node, image), 404, "without a client certificate")
    wait_for(lambda: log_lines(node, f"{HOST}/team/app"), 5, "the failure is logged")
    shutil.copy(certificate, os.path.join(docker, "client.cert"))
    shutil.copy(key, os.path.join(docker, "client.key"))
    wait_for(lambda: resolved(node, image) == image.top.digest, 20, "the new files are used", 0.2)
    registry.requests.clear()
    containerd_behind(context, node, registry).pull(None, image, reference=":v1")
    expect_only_waggle_fetched(registry, image, "mutual TLS")


@case("a body that ends when a TLS connection is closed without close_notify is complete")
def _(context):
    authority = Authority(context.scratch)
    registry, image = mock_with_image(context, tls=authority.issue("registry", "127.0.0.1"))
    ODDITIES["manifests ended by closing"](registry)
    node = context.cluster(registry, 1, {"upstream": {"registries": {HOST: {"ca_file": authority.certificate}}}}).nodes[0]
    expect_equal(resolved(node, image), image.top.digest, "the tag")
    http_pull(node.mirror, image)


@case("a 429 without Retry-After gets five attempts, and later ones get one; a runtime then falls back")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(lambda *_: error(429, "TOOMANYREQUESTS"))
    node = context.cluster(registry, 1).nodes[0]
    # A tag takes a HEAD, and a GET for the text. containerd falls back at once after either status.
    for what, status, requests in (("blobs/" + image.biggest.digest, 503, 5), ("manifests/v1", 404, 2)):
        registry.requests.clear()
        answer = http_get(f"{node.mirror}/v2/{image.repo}/{what}?ns={HOST}", {"User-Agent": "containerd/v1.7.0"})
        expect_equal((answer.status, len(registry.requests)), (status, requests), f"{what}: status, requests")
        expect(b"toomanyrequests" in answer.body, f"{what}: the registry's text is not in {answer.body!r}")
    registry.filters = []
    http_pull(node.mirror, image)


@case("a good address behind dead IPv6 and IPv4 ones is reached")
def _(context):
    dead = ["2001:db8::1", "2001:db8::2", "2001:db8::3", "192.0.2.1", "192.0.2.2", "192.0.2.3"]
    enter_private_network(context.scratch, [*dead, "192.0.2.9"], {"many.test": [*dead, "192.0.2.9"]})
    registry, image = mock_with_image(context, address="192.0.2.9")
    subprocess.run(["nft", "-f", "-"], check=True, text=True, input=(
        "table inet dead { chain input { type filter hook input priority 0; "
        f"tcp dport {registry.port} ip6 daddr 2001:db8::/32 drop; "
        f"tcp dport {registry.port} ip daddr 192.0.2.1-192.0.2.3 drop; }}; }}\n"))
    node = context.cluster(at(f"http://many.test:{registry.port}"), 1).nodes[0]
    containerd_behind(context, node, registry).pull(None, image, reference=":v1")
    expect_only_waggle_fetched(registry, image, "dead addresses")


@case("a silent name server is not waited for again for each blob, and a known address outlives it")
def _(context):
    enter_private_network(context.scratch, ["192.0.2.9"])
    registry, image = mock_with_image(context, 1000, 2000, 3000, address="192.0.2.9")
    silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    silent.bind((DNS_ADDRESS, 53))
    node = context.cluster(at(f"http://by-dns.test:{registry.port}"), 1).nodes[0]
    containerd_behind(context, node, registry).pull(None, image, reference=":v1")
    attempts = node.metrics().total("waggle_upstream_requests_total")
    expect(attempts <= 1 + len(image.digests), f"{attempts} attempts for a tag and {len(image.digests)} digests")
    expect_reported_once(node, "host name does not resolve", "warn")

    silent.close()
    dns = LyingDns(context.scratch, {"by-dns.test": ["192.0.2.9"]})
    registry.filters.append(closing_connections)
    wait_for(lambda: resolved(node, image) == image.top.digest, 20, "the name resolves", 0.2)
    dns.fall_silent()
    http_pull(node.mirror, new_image(context, registry))


def closing_connections(request, proceed):
    """Every request needs a new connection, and so a lookup."""
    response = proceed(request)
    response.headers["Connection"] = "close"
    return response


@case("HTTP_PROXY is used; an unsupported HTTPS_PROXY is named by the log and doctor and voids nothing")
def _(context):
    enter_private_network(context.scratch)
    proxy, image = mock_with_image(context)  # it reads absolute request targets, as a proxy does
    node = context.idle_cluster(at("http://behind-proxy.test"), 1).nodes[0]
    unset = dict.fromkeys(("http_proxy", "https_proxy", "no_proxy", "NO_PROXY"), "")
    node.start({**unset, "HTTP_PROXY": proxy.endpoint, "HTTPS_PROXY": "socks5://ann:secret@127.0.0.1:9"}).wait_ready()
    http_pull(node.mirror, image)
    expect_equal({request.headers["host"] for request in proxy.requests}, {"behind-proxy.test"}, "asked of the proxy")
    expect(log_lines(node, "HTTPS_PROXY", "socks5") and "secret" not in node.log(), node.log())
    expect("socks5" in upstream_findings(node).get("warn", ""), "doctor names the proxy")

    proxy.filters.append(lambda *_: error(407, "DENIED"))
    expect_equal(resolved(node, image), 404, "a proxy that refuses this node")
    expect_reported_once(node, "the proxy answers 407", "fail")


@case("a redirect to a host that the policy refuses is logged once and reported by doctor")
def _(context):
    registry, image = mock_with_image(context, 1000, 2000)
    registry.filters.append(lambda request, proceed: error(307, "MOVED", Location="http://cdn.elsewhere.test/blob")
                            if "/blobs/" in request.path else proceed(request))
    node = context.cluster(registry, 1, {"upstream": {"allow": [HOST]}}).nodes[0]
    for blob in image.blobs:
        expect_equal(ask(node, image, "blobs/" + blob.digest).status, 404, "a blob")
    expect_reported_once(node, "cdn.elsewhere.test:80: host is not in upstream.allow", "warn")
