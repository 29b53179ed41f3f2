"""mirror.access: challenge. Cached content is given only to whom upstream would give it."""

import hashlib
import os

from harness.clients.basic import HOST, http_get, http_request
from harness.mocks.store import Store, blobs_url
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.token_auth import PrivateRegistry

CHALLENGE = {"mirror": {"access": "challenge"}, "ops": {"expose": "all"}}


def private_nodes(context, count, config=None):
    """A registry where ann may pull team/app and bob team/other; nodes that know no password."""
    registry = PrivateRegistry(context.scratch, {"ann": ("a-secret", ["team/app"]), "bob": ("b-secret", ["team/other"])})
    image = context.image(registry, 3 * MIB)
    return registry, image, context.cluster(registry, count, {**CHALLENGE, **(config or {})}).nodes


def bearer(registry, user, repo="team/app"):
    """What the client of `user` sends once it has its token."""
    access = [{"type": "repository", "name": repo, "actions": ["pull"]}]
    return {"Authorization": "Bearer " + registry.tokens.make_token(user, access)}


def blob_url(node, image):
    return f"{node.mirror}/v2/{image.repo}/blobs/{image.biggest.digest}?ns={HOST}"


@case("a caller without upstream's leave gets its 401, also for what lies in the cache; with it, bytes from a peer")
def _(context):
    registry, image, (one, two) = private_nodes(context, 2)
    asked = {"no token": {}, "another's repository": bearer(registry, "bob", "team/other")}
    ann = bearer(registry, "ann")
    for temperature in ("cold", "cached"):
        for node in (one, two):
            for who, headers in asked.items():
                answer = http_get(blob_url(node, image), headers)
                what = f"{temperature}, {node.name}, {who}"
                expect_equal(answer.status, 401, what)
                direct = http_get(f"{registry.endpoint}/v2/{image.repo}/blobs/{image.biggest.digest}", headers)
                expect_equal(answer.headers.get("www-authenticate"), direct.headers["www-authenticate"], what)
        got = http_get(blob_url(one, image), ann)
        expect_equal((got.status, len(got.body)), (200, image.biggest.size), f"{temperature}, with ann's token")
        wait_for(lambda: two.holders(image.biggest.digest), 10, "the other knows")
    registry.settle()
    sent = registry.log.blob_bytes()
    got = http_get(blob_url(two, image), ann)
    expect_equal((got.status, got.headers["x-waggle-source"]), (200, "peer"), "with ann's token on the other node")
    expect_equal(registry.log.blob_bytes(), sent, "bytes from upstream")


@case("manifests, tags and /v2/ itself ask for the caller's token, and clients that have one pull")
def _(context):
    registry, image, (node,) = private_nodes(context, 1)
    ann = bearer(registry, "ann")
    for path in ("/v2/", f"/v2/{image.repo}/manifests/v1", f"/v2/{image.repo}/manifests/{image.manifest.digest}",
                 f"/v2/{image.repo}/tags/list"):
        for method in ("GET", "HEAD"):
            answer = http_request(method, f"{node.mirror}{path}?ns={HOST}")
            expect_equal(answer.status, 401, f"{method} {path}")
            expect(answer.headers.get("www-authenticate", "").startswith("Bearer "), f"{method} {path}: no challenge")
        expect_equal(http_get(f"{node.mirror}{path}?ns={HOST}", ann).status, 200, f"{path} with a token")


@case("upstream down: who was let in before stays in, nobody else comes in, and nothing hangs")
def _(context):
    registry, image, (node,) = private_nodes(context, 1)
    ann = bearer(registry, "ann")
    expect_equal(http_get(blob_url(node, image), ann).status, 200, "before")
    wait_for(lambda: node.api(f"blobs/{image.biggest.digest}")["complete"], 10, "the blob is cached")
    registry.stop()
    expect_equal(http_get(blob_url(node, image), ann).status, 200, "ann")
    expect_equal(http_get(blob_url(node, image), bearer(registry, "bob")).status, 503, "one who never asked before")


@case("/blobs: a cached layer needs a URL that upstream still honours")
def _(context):
    store, content = Store(context.scratch), os.urandom(2 * MIB)
    registry = context.registry()
    node = context.cluster(registry, 1, {**CHALLENGE, "upstream": {"allow_local": [store.host]}}).nodes[0]
    path = store.add("/sha256:" + hashlib.sha256(content).hexdigest(), content)
    first = {"Range": "bytes=0-99"}
    expect_equal(http_get(blobs_url(node, store.url(path)), first).body, content[:100], "a good URL")
    wait_for(lambda: node.api("blobs")["blobs"] and node.api("blobs")["blobs"][0]["complete"], 10, "cached")
    expect_equal(http_get(blobs_url(node, store.url(path, "expired")), first).status, 403, "an expired one")
    expect_equal(http_get(blobs_url(node, store.url(path)), first).body, content[:100], "the good one again")


@case("callers' tokens reach no log, no packet and no file")
def _(context):
    registry, image, nodes = private_nodes(context, 2, {"log": {"level": "trace"}})
    token = bearer(registry, "ann")["Authorization"].split()[1]
    for node in nodes:
        expect_equal(http_get(blob_url(node, image), {"Authorization": f"Bearer {token}"}).status, 200, node.name)
    for node in nodes:
        expect_equal(node.terminate(), 0, "exit code")
    secret = token.rpartition(".")[2][:60].encode()
    for directory, _dirs, names in os.walk(context.scratch.path):
        for name in names:
            with open(os.path.join(directory, name), "rb") as file:
                expect(secret not in file.read(), f"{directory}/{name} holds the token")
