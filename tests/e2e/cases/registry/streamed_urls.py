"""Signed URLs without a digest on /blobs: outages, refusals, the way from a URL to a cached layer, and Azure's ranges."""

import os

from harness.access.routes import receive, send
from harness.access.tenants import in_parallel, socket_api
from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import BasicAuth, Response, basic, redirect
from harness.mocks.store import allow, blobs_url
from harness.nodes.cluster import merged
from harness.origins.image import MIB
from harness.origins.streamed import STYLES, StreamedImage, outlast_url_check
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

OUTAGES = {
    "answers 503": lambda server: server.filters.append(lambda *_: Response(503)),
    "answers 429": lambda server: server.filters.append(lambda *_: Response(429)),
    "refuses connections": lambda server: server.stop(),
    "hangs": lambda server: server.filters.append(lambda *_: server.stopped.wait()),
}

for name, outage in OUTAGES.items():
    @case(f"only an accepted URL stays good while its server {name}")
    def _(context, begin_outage=outage):
        image = StreamedImage(context, MIB)
        # A silent server is waited for 30 times this long.
        [node], url = image.cluster(1, {"upstream": {"idle_timeout": "500ms"}}).nodes, image.signed_url()
        image.expect_served(node, url, "before the outage", Authorization="Bearer a")
        begin_outage(image.storage)
        outlast_url_check()
        image.expect_served(node, url, "in the outage", Authorization="Bearer a")
        others = [(image.signed_url(), {"Authorization": "Bearer a"}), (url, {"Authorization": "Bearer b"}), (url, {})]
        statuses = in_parallel(lambda other: image.ask(node, other[0], **other[1]).status, others)
        expect_equal(statuses, [503] * 3, "another signature, another token and no token")
        image.expect_served(node, url, "later in the outage", Authorization="Bearer a")


@case("a refused URL stays closed in a later outage")
def _(context):
    image = StreamedImage(context, MIB)
    [node], refusals = image.cluster(1).nodes, {image.signed_url(): status for status in (401, 403, 404)}
    for url in refusals:
        image.expect_served(node, url, "before the refusal")
    image.refusals = refusals
    outlast_url_check()
    for url, status in zip(refusals, (403, 403, 404), strict=True):
        wait_for(lambda url=url, status=status: image.ask(node, url).status == status, 20, "the refusal is passed on")
    image.expect_served(node, image.signed_url(), "with a new signature")
    OUTAGES["answers 503"](image.storage)
    outlast_url_check()
    statuses = in_parallel(lambda url: image.ask(node, url).status, refusals)
    expect(set(statuses) <= {403, 404, 503}, f"statuses in the outage: {statuses}")


def pull(image, node, **headers):
    expect(http_get(node.mirror + image.path + "?ns=" + HOST, headers).body == image.body, "wrong bytes from /v2")


def wait_shared(image, holder, other):
    wait_for(lambda: holder.name in socket_api(other, f"blobs/{image.digest}").get("holders", ()), 30,
             f"{other.name} knows that {holder.name} has the layer")


for name, way_in, access in (("warm", StreamedImage.pin, "open"), ("a pull", pull, "challenge")):
    @case(f"after {name}, a new signature finds the cached layer on each node under access {access}")
    def _(context, bring_in=way_in, access=access):
        image = StreamedImage(context, 20 * MIB)
        nodes = image.cluster(2, {"mirror": {"access": access}}).nodes
        bring_in(image, nodes[0])
        wait_shared(image, *nodes)
        before = image.fetched_bytes()
        for node in nodes:
            image.start(node, image.scattered_reads())
            expect_equal(image.fetched_bytes() - before, 0, f"bytes for a start on {node.name}")


@case("a cached layer is not served for a refused signature or an overwritten object")
def _(context):
    image = StreamedImage(context, MIB)
    nodes, refused = image.cluster(2).nodes, image.signed_url()
    image.refusals[refused] = 403
    image.pin(nodes[0])
    wait_shared(image, *nodes)
    for node in nodes:
        image.expect_served(node, image.signed_url(), "before the change")
        expect_equal(image.ask(node, refused).status, 403, "a refused signature")
    for size, etag in ((len(image.body), '"2"'), (len(image.body) + 1, image.etag)):
        image.body, image.etag = os.urandom(size), etag
        outlast_url_check()
        for node in nodes:
            image.expect_served(node, image.signed_url(), f"with {size} bytes and ETag {etag}")


def two_registries(context, access):
    """(image, image of other.test, nodes). Both layers have the same size, ETag and path at their storage."""
    image, other = StreamedImage(context, MIB), StreamedImage(context, MIB)
    config = {"mirror": {"access": access}, "upstream": {"registries": {"other.test": {"endpoint": other.registry.endpoint}}}}
    other.body = other.body[:len(image.body)].ljust(len(image.body))
    other.path = f"/v2/team/app/blobs/{other.registry.add_blob('team/app', other.body)}"
    return image, other, image.cluster(2, merged(config, allow(image.storage, other.storage))).nodes


def pull_from_other(node, path):
    """As much of the body as arrives."""
    return receive(send("GET", f"{node.mirror}{path}?ns=other.test", {})).body


for access in ("open", "challenge"):
    @case(f"a registry that redirects a foreign digest to its own URL gets nothing there under access {access}")
    def _(context, access=access):
        image, other, nodes = two_registries(context, access)
        image.registry.filters.insert(0, BasicAuth({"alice": "secret"}))
        pull(image, nodes[0], Authorization=basic("alice", "secret"))
        wait_shared(image, *nodes)
        other.registry.serve = lambda _: redirect(other.signed_url())
        for node in nodes:
            body = pull_from_other(node, image.path)
            expect(access == "open" or image.body[1000:2000] not in body, "/v2 gave the private layer away")
            other.expect_served(node, other.signed_url(), "the other registry's URL")

    @case(f"a registry that redirects its digest to a foreign URL does not change that URL's bytes under access {access}")
    def _(context, access=access):
        image, other, nodes = two_registries(context, access)
        foreign = [lambda *_: redirect(image.signed_url())]
        # The digest is proven from its own storage, between two redirects to the foreign URL.
        own, other.registry.filters = other.registry.filters, foreign
        pull_from_other(nodes[0], other.path)
        other.registry.filters = own
        wait_for(lambda: pull_from_other(nodes[0], other.path) == other.body, 60, "the other layer is proven")
        other.registry.filters = foreign
        for node in nodes:
            pull_from_other(node, other.path)
            image.expect_served(node, image.signed_url(), "the foreign URL")


AZURE_SIGNATURE = "sv=2025-01-05&sig"
AZURE_FIRST_RANGE = {"x-ms-range": f"bytes=0-{32 * MIB - 1}"}  # how the Python SDK begins a whole download

for name, style in {"a digest": STYLES["a digest URL"], "no digest": {}, "no ETag": {"etag": None}}.items():
    @case(f"x-ms-range is a range, and wins over Range, for a URL with {name}")
    def _(context, style=style):
        image = StreamedImage(context, MIB, parameter=AZURE_SIGNATURE, **style)
        url, size = blobs_url(image.cluster(1).nodes[0], image.signed_url()), len(image.body)
        whole = http_get(url, AZURE_FIRST_RANGE)
        expect_equal((whole.status, whole.headers.get("content-range")), (206, f"bytes 0-{size - 1}/{size}"), "the first range")
        condition = {"If-Match": whole.headers["etag"]} if image.etag else {}
        part = http_get(url, {"x-ms-range": "bytes=1024-2047", "Range": "bytes=0-9", **condition})
        expect_equal((part.status, part.headers.get("content-range")), (206, f"bytes 1024-2047/{size}"), "a later range")
        expect(whole.body == image.body and part.body == image.body[1024:2048], "wrong bytes")
        expect_equal(http_get(url, {"x-ms-range": f"bytes={size}-"}).status, 416, "a range past the end")


@case("If-Match keeps a download in ranges from mixing two versions")
def _(context):
    image = StreamedImage(context, MIB, parameter=AZURE_SIGNATURE)
    [node] = image.cluster(1).nodes
    condition = {"If-Match": image.ask(node, image.signed_url()).headers["etag"]}
    image.body, image.etag = os.urandom(MIB), '"2"'
    outlast_url_check()
    expect_equal(image.ask(node, image.signed_url(), **condition).status, 412, "the old ETag")
    for value in ('"2"', "*"):
        image.expect_served(node, image.signed_url(), f"If-Match: {value}", **{"If-Match": value})


@case("warm keeps a version that was fetched a moment ago, although another one has taken its segment's name")
def _(context):
    image = StreamedImage(context, 2 * MIB)
    [node] = image.cluster(1).nodes
    first = image.body, image.etag
    for version in (first, (os.urandom(2 * MIB), '"2"'), first):
        image.body, image.etag = version
        done = node.waggle("warm", image.signed_url())
        expect_equal(done.returncode, 0, f"warm of version {image.etag}: {done.stderr}")
