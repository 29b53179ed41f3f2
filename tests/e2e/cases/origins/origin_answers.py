"""A registry's refusals, redirects and old manifest formats mean the same through a node as directly."""

import base64
import dataclasses
import json

from harness.clients.basic import http_get
from harness.mocks.mock_registry import MockRegistry, Response, digest_of, redirect
from harness.origins.content import Layer, expect_at_most
from harness.runner.cases import case, expect, expect_equal

SIGNED_TYPE = "application/vnd.docker.distribution.manifest.v1+prettyjws"


@case("the plain 404 of a registry without the referrers API reaches the client")
def _(context):
    registry = MockRegistry(context.scratch)
    registry.filters.append(lambda *_: Response(404, {"Content-Type": "text/plain"}, b"404 page not found\n"))
    node = context.cluster(registry, 1).nodes[0]
    path = f"/v2/team/app/referrers/{digest_of(b'subject')}"
    direct, answer = http_get(registry.endpoint + path), http_get(node.mirror + path)
    expect_equal((answer.status, answer.body), (direct.status, direct.body), "status and text")
    expect_equal(len(registry.requests), 2, "requests at the registry")


def expect_rate_limit_passed_on(context, what):
    advice = "You have reached your pull rate limit. Log in to raise it."
    body = json.dumps({"errors": [{"code": "TOOMANYREQUESTS", "message": advice}]}).encode()
    registry = MockRegistry(context.scratch)
    registry.filters.append(lambda *_: Response(429, {"Content-Type": "application/json", "Retry-After": "30"}, body))
    answer = http_get(f"{context.cluster(registry, 1).nodes[0].mirror}/v2/team/app/{what}")
    expect_equal(answer.status, 429, "status")
    expect(b"TOOMANYREQUESTS" in answer.body and advice.encode() in answer.body, f"the text is {answer.body!r}")
    expect_at_most(len(registry.requests), 2, "requests at the registry")  # the answer to a HEAD has no text


@case("a rate limit on a tag reaches the client with its status and text")
def _(context):
    expect_rate_limit_passed_on(context, "manifests/v1")


@case("a rate limit on a layer reaches the client with its status and text")
def _(context):
    expect_rate_limit_passed_on(context, "blobs/" + digest_of(b"layer"))


@case("the target of a redirect is requested byte for byte")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    for base in ("", registry.endpoint):
        for target in ("/store/sha256%3Aab%2Fc%2Bd%3D?sig=x", "/store//%7e%41+b;c=%2f%25?sig=a%2Bb+c%3d&&empty=&flag"):
            layer = Layer(registry, 1000)

            def store(request, proceed, layer=layer, location=base + target):
                if request.path == layer.path:
                    return redirect(location)
                return proceed(dataclasses.replace(request, path=layer.path))

            registry.filters[:] = [store]
            registry.requests.clear()
            layer.expect_read(node)
            expect_equal([request.target for request in registry.requests if request.path != layer.path], [target],
                         f"requests after a redirect to {base + target}")


def signed_manifest():
    """(body, digest) in Docker's schema 1. The digest covers the body without its signatures, which are placeholders."""
    def encode(data):
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    payload = json.dumps({"schemaVersion": 1, "name": "team/app", "tag": "v1", "architecture": "amd64",
                          "fsLayers": [{"blobSum": digest_of(b"layer")}], "history": [{"v1Compatibility": "{}"}]},
                         indent=3).encode()
    start, tail = payload[:-2], payload[-2:]
    protected = {"formatLength": len(start), "formatTail": encode(tail), "time": "2016-01-01T00:00:00Z"}
    signature = {"header": {"alg": "ES256"}, "signature": encode(bytes(64)), "protected": encode(json.dumps(protected).encode())}
    return start + b',\n   "signatures": ' + json.dumps([signature]).encode() + tail, digest_of(payload)


def expect_signed_manifest_passed_on(context, tag):
    body, digest = signed_manifest()
    registry = MockRegistry(context.scratch)
    registry.filters.append(lambda *_: Response(200, {"Content-Type": SIGNED_TYPE, "Docker-Content-Digest": digest}, body))
    node = context.cluster(registry, 1).nodes[0]
    answer = http_get(f"{node.mirror}/v2/team/app/manifests/{tag or digest}", {"Accept": SIGNED_TYPE})
    expect(answer.status == 200 and answer.body == body, f"status {answer.status}: {answer.body!r}")
    expect_equal((answer.headers["content-type"], answer.headers["docker-content-digest"]), (SIGNED_TYPE, digest), "headers")
    expect_equal(node.api("status")["tainted"], [], "tainted digests")
    expect_at_most(len(registry.requests), 3, "requests at the registry")


@case("a signed schema 1 manifest is passed through by tag")
def _(context):
    expect_signed_manifest_passed_on(context, "v1")


@case("a signed schema 1 manifest is passed through by digest")
def _(context):
    expect_signed_manifest_passed_on(context, None)
