"""Whatever a registry does, a client gets the image it named, and only if it may have it."""

import concurrent.futures
import os
import subprocess
import threading
import time

from harness.clients.basic import HOST, http_get, http_pull, http_request
from harness.mocks.mock_pulls import ask, containerd_behind, log_lines, mock_with_image, new_image, resolved
from harness.mocks.mock_registry import ODDITIES, BasicAuth, MockRegistry, Response, TokenAuth, basic, error, redirect
from harness.nodes.cluster import program
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_preload
from harness.runner.process import wait_for

CHALLENGE = {"ops": {"expose": "all"}, "mirror": {"access": "challenge"}}


@case("after a 401 that nobody can answer, containerd stores two concurrent pulls under their own names")
def _(context):
    registry = MockRegistry(context.scratch)
    web, db = (new_image(context, registry, repo=repo) for repo in ("team/web", "team/db"))
    both_asked = threading.Barrier(2)

    def slow_tags(request, proceed):
        if "/private/" in request.path:
            return error(401, "UNAUTHORIZED", **{"WWW-Authenticate": 'Basic realm="r"'})
        if request.path.endswith("/v1"):
            both_asked.wait(20)  # never passes if the two requests share a connection
        return proceed(request)
    registry.filters.append(slow_tags)
    node = context.cluster(registry, 1).nodes[0]
    client = containerd_behind(context, node, registry)
    expect(http_get(f"{node.mirror}/v2/private/app/manifests/v1").status in (401, 404), "the private image")
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda image: client.pull(None, image, reference=":v1"), (web, db)))
    listed = subprocess.run(["ctr", "--address", client.address, "images", "ls"], check=True, capture_output=True,
                            text=True).stdout
    stored = {line.split()[0]: line.split()[2] for line in listed.splitlines()[1:]}
    expect_equal(stored, {f"{HOST}/{image.repo}:v1": image.top.digest for image in (web, db)}, "containerd's images")
    expect_equal({request.agent for request in registry.requests}, {"waggle"}, "who asked the registry")


@case("access: challenge grants nothing for a redirect, a sign-in page or a redirect loop")
def _(context):
    gateway = MockRegistry(context.scratch)
    real, image = mock_with_image(context)
    real.filters.append(BasicAuth({"ann": "secret"}))
    sign_in = Response(200, {"Content-Type": "text/html"}, b"<p>Sign in</p>")
    gateway.filters = [lambda request, _: real.answer(request)]
    node = context.cluster(gateway, 1, {**CHALLENGE, "upstream": {"allow_local": [real.host]}}).nodes[0]
    blob, ann = "blobs/" + image.biggest.digest, {"Authorization": basic("ann", "secret")}
    expect_equal(ask(node, image, blob, headers=ann).status, 200, "ann")
    wait_for(lambda: node.api(f"blobs/{image.biggest.digest}")["complete"], 10, "the blob is cached")
    for number, (location, status) in enumerate([("{}", 503), ("/sign-in", 403), (real.endpoint + "{}", 401)]):
        gateway.filters = [lambda request, _, location=location: sign_in if request.path == "/sign-in"
                           else redirect(location.format(request.path))]
        stranger = {"Authorization": basic("stranger", number)}
        expect_equal(ask(node, image, blob, headers=stranger).status, status, f"a stranger sent to {location}")
    expect_equal(ask(node, image, "manifests/v1", headers=ann).status, 200, "ann through the redirect")


@case("an endpoint's path is used, for tags, blobs and the token's scope")
def _(context):
    registry = MockRegistry(context.scratch)
    new_image(context, registry, repo="library/app")
    proxied = new_image(context, registry, repo="library/app", stored_as="hub-proxy/library/app")
    registry.filters.append(TokenAuth(registry))
    nested, below_path = mock_with_image(context)

    def only_below_path(request, proceed):
        if not request.path.startswith("/api/docker/hub/v2/"):
            return error(404, "NAME_UNKNOWN")
        request.path = request.path.removeprefix("/api/docker/hub")
        return proceed(request)
    nested.filters.append(only_below_path)
    endpoints = {HOST: registry.endpoint + "/v2/hub-proxy", "nested.test": nested.endpoint + "/api/docker/hub/"}
    node = context.cluster(registry, 1, {"upstream": {"registries": {
        name: {"endpoint": endpoint} for name, endpoint in endpoints.items()}}}).nodes[0]
    for name, image in ((HOST, proxied), ("nested.test", below_path)):
        expect_equal(resolved(node, image, ns=name), image.top.digest, name)
        http_pull(node.mirror, image, ns=name)


@case("without ns=, a first path segment names the registry; a dotted repository of the default one still works")
def _(context):
    default, other = MockRegistry(context.scratch), MockRegistry(context.scratch)
    wanted = {**dict.fromkeys(("team/app", f"{HOST}/team/app"), new_image(context, default)),
              "my.team/app": new_image(context, default, repo="my.team/app"),
              **dict.fromkeys(("b.test/team/app", "c.test_5000/team/app", "c.test:5000/team/app"),
                              new_image(context, other))}
    node = context.cluster(default, 1, {"upstream": {"allow": ["*.test"], "registries": {
        name: {"endpoint": other.endpoint} for name in ("b.test", "c.test:5000")}}}).nodes[0]
    for name, image in wanted.items():
        answer = http_get(f"{node.mirror}/v2/{name}/manifests/v1")
        expect_equal((answer.status, answer.headers.get("docker-content-digest")), (200, image.top.digest), name)
        expect_equal(http_get(f"{node.mirror}/v2/{name}/blobs/{image.biggest.digest}").status, 200, name)
    expect_equal(http_get(f"{node.mirror}/v2/my.team/app/manifests/v2").status, 404, "a tag that nobody has")


@case("a tag that moves is seen at once, also at a registry that sends no digest header")
def _(context):
    registry, first = mock_with_image(context)
    node = context.cluster(registry, 1).nodes[0]
    expect_equal(resolved(node, first), first.top.digest, "the first image")
    second = new_image(context, registry)
    expect_equal(resolved(node, second), second.top.digest, "after a push")
    ODDITIES["no digest header"](registry)
    for tag in ("v1", "v2"):
        image = new_image(context, registry, tag=tag)
        expect_equal(resolved(node, image, tag), image.top.digest, f"{tag} without the header")


@case("the last known image stands in only for an outage, and that is logged")
def _(context):
    registry, image = mock_with_image(context)
    node = context.cluster(registry, 1).nodes[0]
    expect_equal(resolved(node, image), image.top.digest, "a healthy registry")
    answers = {"a sign-in page": Response(200, {"Content-Type": "text/html"}, b"<p>Sign in</p>"),
               "a policy that blocks the image": error(412, "DENIED"), "a deleted tag": error(404, "MANIFEST_UNKNOWN")}
    for what, response in answers.items():
        registry.filters = [lambda *_, response=response: response]
        expect_equal(resolved(node, image), 404, what)
    registry.filters = [lambda *_: error(502, "UNAVAILABLE")]
    expect_equal(resolved(node, image), image.top.digest, "an outage")
    wait_for(lambda: log_lines(node, f"{HOST}/team/app:v1", "last known image"), 5, "the log names the tag")
    moved, blips = new_image(context, registry), [error(503, "UNAVAILABLE"), None]
    registry.filters = [lambda request, proceed: blips.pop() if blips else proceed(request)]
    expect_equal(resolved(node, moved), moved.top.digest, "a closed connection and one 503")


@case("a later observation of a tag wins over one from a node whose clock is a day ahead")
def _(context):
    needs_preload()
    registry, old = mock_with_image(context)
    cluster = context.idle_cluster(registry, 3)
    ahead, observer, bystander = cluster.nodes
    ahead.start({"LD_PRELOAD": program("tests/clock_ahead/clock_ahead.so")})
    observer.start()
    bystander.start()
    cluster.wait_joined()
    expect(ahead.log()[:10] > observer.log()[:10], "the first node's log has a later date")

    def all_serve_during_outage(image):
        registry.filters = [lambda *_: error(500, "UNAVAILABLE")]
        for node in cluster.nodes:
            wait_for(lambda node=node: resolved(node, image) == image.top.digest, 15, f"{node.name} has the tag", 0.2)
        registry.filters = []
    expect_equal(resolved(ahead, old), old.top.digest, "the first observation")
    all_serve_during_outage(old)
    new = new_image(context, registry)
    wait_for(lambda: resolved(observer, new) == new.top.digest, 15, "the second observation", 0.2)
    all_serve_during_outage(new)


@case("a known tag is served while the registry or its token server stays silent")
def _(context):
    registry, image = mock_with_image(context)
    auth = TokenAuth(registry)
    silent_at = [None]

    def silence(request, proceed):
        if silent_at[0] and request.path.startswith(silent_at[0]):
            registry.stopped.wait()
        return proceed(request)
    registry.filters += [silence, auth]
    first, *others = context.cluster(registry, 3, {"mirror": {"first_byte": "4s"}}).nodes
    containerd_behind(context, first, registry).pull(None, image, reference=":v1")
    for node, path in zip(others, ("/v2/", "/token"), strict=False):
        wait_for(lambda node=node: node.holders(image.biggest.digest), 10, "announced")
        silent_at[0] = path
        client = containerd_behind(context, node, registry)
        client.pull(None, image, deadline=30, reference=":v1")
        client.verify(image)
    expect_equal({request.agent for request in registry.requests}, {"waggle"}, "who asked the registry")


@case("a slow registry's answer for a moved tag is waited for")
def _(context):
    registry, image = mock_with_image(context)
    node = context.cluster(registry, 1).nodes[0]
    expect_equal(resolved(node, image), image.top.digest, "before")
    moved = new_image(context, registry)
    registry.filters.append(lambda request, proceed: time.sleep(1.5) or proceed(request))
    expect_equal(resolved(node, moved), moved.top.digest, "after the push")


@case("containerd pulls through waggled from every odd registry, and fetches nothing itself")
def _(context):
    registries = {name: MockRegistry(context.scratch) for name in ODDITIES}
    names = {name: f"odd{number}.test" for number, name in enumerate(ODDITIES)}
    node = context.cluster(registries["plain"], 1, {"upstream": {"allow_local": ["127.0.0.1"], "registries": {
        names[name]: {"endpoint": registry.endpoint} for name, registry in registries.items()}}}).nodes[0]
    client = containerd_behind(context, node, registries["plain"])
    failed = []
    for name, registry in registries.items():
        ODDITIES[name](registry)
        image = new_image(context, registry, 5_000_000, 1_000)  # one layer is too large to be read ahead
        with open(os.path.join(context.scratch.dir("hosts", names[name]), "hosts.toml"), "w") as file:
            file.write(f'server = "{registry.endpoint}"\n[host."{node.mirror}"]\n')
        ran = subprocess.run(["ctr", "--address", client.address, "content", "fetch", "--hosts-dir",
                              context.scratch.dir("hosts"), f"{names[name]}/team/app:v1"],
                             check=False, capture_output=True, text=True)
        agents = {request.agent for request in registry.requests}
        if ran.returncode != 0 or agents != {"waggle"}:
            failed.append(f"{name}: asked by {sorted(agents)}; {ran.stderr.strip()[-200:]}")
            continue
        client.verify(image)
        head = http_request("HEAD", f"{node.mirror}/v2/team/app/manifests/v1?ns={names[name]}")
        expect_equal(head.headers["content-length"], str(image.top.size), f"{name}: the manifest's length")
    expect(not failed, "\n  ".join(failed))


@case("a registry that compresses blobs unasked sends the client upstream before any wrong byte")
def _(context):
    registry, image = mock_with_image(context, 2_000_000)

    def compress(request, proceed):
        response = proceed(request)
        response.headers["Content-Encoding"], response.body = "gzip", os.urandom(len(response.body))
        return response
    registry.filters.append(compress)
    node = context.cluster(registry, 1).nodes[0]
    expect_equal(ask(node, image, "blobs/" + image.biggest.digest).status, 404, "the layer")
