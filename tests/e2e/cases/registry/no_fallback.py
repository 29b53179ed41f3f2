"""A client that cannot ask the registry itself gets what the registry would have given it."""

import contextlib
import dataclasses
import gzip
import json
import time
from http.client import HTTPConnection, IncompleteRead

from harness.clients.basic import HOST, http_get, http_request
from harness.mocks.mock_pulls import mock_with_image
from harness.mocks.mock_registry import MockRegistry, Response, TokenAuth, basic, digest_of
from harness.origins.content import Layer
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

APPTAINER = {"User-Agent": "go-containerregistry/v0.20.2"}


def expect_image(node, image):
    manifest = http_get(f"{node.mirror}/v2/{image.repo}/manifests/v1", APPTAINER)
    expect_equal((manifest.status, digest_of(manifest.body)), (200, image.top.digest), "the manifest")
    for blob in image.blobs:
        answer = http_get(f"{node.mirror}/v2/{image.repo}/blobs/{blob.digest}", APPTAINER)
        expect_equal((answer.status, digest_of(answer.body)), (200, blob.digest), "a blob")


def expect_errors_passed_on(context, access):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1, {"mirror": {"access": access, "first_byte": "1s"}}).nodes[0]
    for status in (403, 404, 412, 451, 500):
        body = json.dumps({"errors": [{"code": "DENIED", "message": f"the registry's reason {status}"}]}).encode()
        refusal = Response(status, {"Content-Type": "application/json"}, body)
        registry.filters[:] = [lambda *_, refusal=refusal: refusal]
        for what in ("manifests/v1", "blobs/" + digest_of(body)):
            answer = http_get(f"{node.mirror}/v2/team/app{status}/{what}", APPTAINER)
            expect_equal((answer.status, answer.body), (status, body), what)
    registry.stop()
    answer = http_get(f"{node.mirror}/v2/team/app/manifests/v1", APPTAINER)
    expect(answer.status >= 500, f"a registry that is down gives {answer.status}")


@case("a registry's errors keep their status and text")
def _(context):
    expect_errors_passed_on(context, "open")


@case("a registry's errors keep their status and text under challenge")
def _(context):
    expect_errors_passed_on(context, "challenge")


@case("a registry that is slower than first_byte and idle_timeout is waited for")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(lambda request, proceed: time.sleep(1.5) or proceed(request))
    settings = {"mirror": {"first_byte": "500ms"}, "upstream": {"idle_timeout": "1s"}}
    expect_image(context.cluster(registry, 1, settings).nodes[0], image)


@case("a pause in a body that is longer than first_byte does not cut it")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 3 << 20)
    pauses = [2.5]

    def pause(offset):
        if offset >= 1 << 20 and pauses:
            time.sleep(pauses.pop())

    registry.filters.append(lambda request, proceed: dataclasses.replace(proceed(request), before_piece=pause))
    layer.expect_read(context.cluster(registry, 1, {"mirror": {"first_byte": "500ms"}}).nodes[0], headers=APPTAINER)
    expect_equal(pauses, [], "pauses that did not happen")


@case("on_miss: not_found and tags: off pass its pull through, with ranges, and no wrong blob completes")
def _(context):
    registry, image = mock_with_image(context, 1 << 20)
    node = context.cluster(registry, 1, {"mirror": {"on_miss": "not_found", "tags": "off"}}).nodes[0]
    expect_image(node, image)
    layer = Layer(registry, 1 << 20)
    layer.expect_read(node, range(1000, 300_000), headers=APPTAINER)
    expect_equal(http_request("HEAD", layer.url(node), APPTAINER).headers["content-length"], str(layer.size), "size")
    expect_equal(layer.get(node).status, 404, "status for a script")
    registry.filters.append(lambda *_: Response(200, body=bytes(layer.size)))
    try:
        answer = layer.get(node, headers=APPTAINER)
    except (ConnectionError, IncompleteRead):
        return
    expect(answer.status != 200, "a wrong blob was completed")


@case("what cannot be cached is passed through: an encoded blob, and a manifest that has no address by digest")
def _(context):
    registry, image = mock_with_image(context)
    layer = Layer(registry, 100_000)

    def odd(request, proceed):
        if request.path == layer.path:
            return Response(200, {"Content-Encoding": "gzip"}, gzip.compress(layer.body), "chunked")
        return Response(404) if "/manifests/sha256:" in request.path else proceed(request)

    registry.filters.append(odd)
    node = context.cluster(registry, 1).nodes[0]
    expect_image(node, image)
    answer = layer.get(node, headers=APPTAINER)
    expect_equal(answer.headers.get("content-encoding"), "gzip", "the encoding")
    expect(gzip.decompress(answer.body) == layer.body, "wrong bytes")


@case("a token server that is slower than idle_timeout is waited for")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters += [lambda request, proceed: time.sleep(1.5 * (request.path == "/token")) or proceed(request),
                         TokenAuth(registry)]
    expect_image(context.cluster(registry, 1, {"upstream": {"idle_timeout": "1s"}}).nodes[0], image)


@case("enroot and skopeo are refused a cached private manifest while its layers still need a login")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(TokenAuth(registry, {"ann": "secret"}, public=[]))
    node = context.cluster(registry, 1).nodes[0]
    base = f"{node.mirror}/v2/{HOST}/{image.repo}"
    url = f"{base}/manifests/{image.manifest.digest}"

    def statuses_after_caching(kind, blobs):
        for blob in blobs:
            answer = http_get(f"{base}/{kind}/{blob.digest}", {"Authorization": basic("ann", "secret")})
            expect_equal(answer.status, 200, "status with the login")
            wait_for(lambda blob=blob: node.holders(blob.digest), 20, "the blob is cached")
        return [http_request(method, url, {"User-Agent": agent}).status
                for method, agent in (("HEAD", "curl/7.88.1"), ("GET", "skopeo/1.9.3"))]

    expect_equal(statuses_after_caching("manifests", [image.manifest]), [401, 401], "without the layers")
    expect_equal(statuses_after_caching("blobs", image.blobs), [200, 200], "with the layers")


@case("under challenge, a registry that looks at Ollama's version gets it, and other proxy requests are refused")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(lambda request, proceed: proceed(request) if request.agent == "ollama" else Response(412))
    node = context.cluster(registry, 1, {"mirror": {"access": "challenge"}}).nodes[0]
    for method, target, status in (("GET", f"http://{HOST}/v2/{image.repo}/manifests/v1", 200),
                                   ("GET", f"http://{HOST}/index.html", 403), ("CONNECT", f"{HOST}:443", 405)):
        with contextlib.closing(HTTPConnection(node.mirror.removeprefix("http://"), timeout=30)) as proxy:
            proxy.request(method, target, headers={"User-Agent": "ollama/0.24.0"})
            expect_equal(proxy.getresponse().status, status, target)
