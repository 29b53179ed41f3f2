"""Under `challenge`, an approval counts only from a place that has supplied the blob. That record lasts as long as the bytes."""

import contextlib
import http.client
import os
import pathlib

from harness.access import content, routes
from harness.access.origins import ACCOUNTS, ANONYMOUS, COLLEAGUE, OBJECT_HEADERS, OWNER, STRANGER, TEAM, secret_of
from harness.access.routes import (CLAIMING_MODEL, CLAIMING_REPOSITORY, IMPOSTOR_REGISTRY, IMPOSTOR_URL, OTHER_REPOSITORY,
                                   leak_in, own_route, receive)
from harness.access.tenants import WARM, Tenants, access, in_parallel, socket_api, state_of
from harness.clients.basic import http_get
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_registry import ranged
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

CLAIMING_ROUTES = (IMPOSTOR_REGISTRY, IMPOSTOR_URL, CLAIMING_MODEL)


def records_of(node, blob):
    state = state_of(node, blob)
    expect("provenance" in state, f"{node.name} shows no provenance of the {blob.kind}")
    return state["provenance"]


def wait_recorded(node, blob, place):
    wait_for(lambda: any(place in record["place"] for record in records_of(node, blob)), 20, f"{node.name} records {place}")


@case("a server of the caller's own that approves everything does not open another tenant's layer")
def _(context):
    tenants = Tenants(context, 2, ["mirror"]).start()
    layers = [content.layer(tenants.origins, size=3 * MIB)]
    tenants.bring_in(tenants.nodes[0], layers)
    tenants.expect_closed(tenants.nodes, layers, [IMPOSTOR_URL, IMPOSTOR_REGISTRY])
    tenants.expect_served(tenants.nodes, layers, COLLEAGUE)
    tenants.expect_fetched(layers, 1)


@case("an open registry port does not serve objects or a preloaded gated model by digest, and the ops port does not list them")
def _(context):
    tenants = Tenants(context, 2, ["huggingface", "objects"]).start()
    origins, first = tenants.origins, tenants.nodes[0]
    model, objects = content.model(origins, "fleet"), content.backed_object(origins) + content.local_object(origins)
    tenants.bring_in(first, model, WARM)
    tenants.bring_in(first, objects)
    small = content.backed_object(origins, size=content.SIZE)
    tenants.expect_served(tenants.nodes, small, OWNER)
    tenants.stop()  # a node writes its packs when it stops
    tenants.start()
    tenants.expect_closed(tenants.nodes, model + objects + small, caller=ANONYMOUS)
    packs = [blob["digest"] for node in tenants.nodes for blob in socket_api(node, "blobs")["blobs"]
             if content.SIZE < blob["size"] < content.SIZE + 2000 and blob["digest"] not in {each.digest for each in model}]
    expect_equal(len(packs), 2, "packs with the small object")
    digests = packs + [blob["digest"] for blob in socket_api(first, "blobs")["blobs"]]
    expect(len(digests) > len(model + objects), "the model's listing is not among the blobs")
    for node in tenants.nodes:
        served = [digest for digest in digests if http_get(f"{node.mirror}/v2/public/app/blobs/{digest}").status < 400]
        expect_equal(served, [], f"blobs that {node.name} serves by digest")
        expect_equal(node.api("blobs")["blobs"], [], f"blobs that the ops port of {node.name} lists")


@long_case("a gated file stays closed after lookups of more files than a node keeps names for")
def _(context):
    tenants = Tenants(context, 1, challenge=()).start()
    [node], model = tenants.nodes, content.model(tenants.origins)
    tenants.bring_in(node, model)
    paths = [f"shard-{number}" for number in range(20_000)]
    tenants.origins.hub.add("public/data", {path: Lfs(path.encode()) for path in paths}, type="datasets")

    def look_up(share):
        with contextlib.closing(http.client.HTTPConnection(node.huggingface.removeprefix("http://"), timeout=60)) as connection:
            for path in share:
                connection.request("HEAD", f"/datasets/public/data/resolve/main/{path}")
                with connection.getresponse() as response:
                    expect_equal(response.status, 200, path)

    in_parallel(look_up, [paths[start::8] for start in range(8)])
    for when in ("before a restart", "after a restart"):
        tenants.wait_held(node, model)
        tenants.expect_closed([node], model, [OTHER_REPOSITORY, IMPOSTOR_URL], ANONYMOUS, when)
        tenants.restart()


def large_content(origins, size):
    makers = content.image, content.model, content.backed_object, content.digest_url, content.plain_url
    return [blob for make in makers for blob in make(origins, size=size)]


@case("three nodes whose callers have different credentials take private content from its origin once")
def _(context):
    tenants = Tenants(context, 3).start()
    blobs = large_content(tenants.origins, 4 * MIB)
    for node, caller in zip(tenants.nodes, TEAM, strict=True):
        tenants.bring_in(node, blobs, caller)
    tenants.expect_fetched(blobs, 1)


@long_case("three nodes that pull private content at the same time take it from its origin once")
def _(context):
    tenants = Tenants(context, 3).start()
    blobs = [blob for blob in large_content(tenants.origins, 64 * MIB) if blob.size > MIB]
    for blob in blobs:
        in_parallel(lambda pair, blob=blob: tenants.expect_served([pair[0]], [blob], pair[1]),
                    zip(tenants.nodes, TEAM, strict=True))
    tenants.expect_fetched(blobs, 1)


@case("the record names the place, the need for a credential and the protection, also on a peer")
def _(context):
    tenants = Tenants(context, 2, ["mirror", "huggingface"]).start()
    private, public = content.one_of_each_kind(tenants.origins), content.layer(tenants.origins, "public")
    for node in tenants.nodes:
        tenants.bring_in(node, private)
        tenants.bring_in(node, [public], ANONYMOUS)

    for node in tenants.nodes:
        for blob in private:
            records = records_of(node, blob)
            what = f"{node.name}, {blob.kind}: {records}"
            expect(len(records) == 1 and records[0]["protocol"] and secret_of(OWNER) not in str(records), what)
            expect_equal(records[0]["protected"], blob.protocol != "objects", f"{what}: protected")
            if blob.protocol != "objects":
                expect(blob.place in records[0]["place"] and records[0]["credential"], what)
        expect_equal([record["credential"] for record in records_of(node, public)], [False], f"{node.name}, a public layer")


@case("a layer in two tenants' repositories is delivered once by each, and then serves both on peers and after a restart")
def _(context):
    tenants = Tenants(context, 4).start()
    first, second, third, fourth = tenants.nodes
    ours = [content.layer(tenants.origins, size=2 * MIB) for _ in range(2)]
    theirs = [content.copy_of(tenants.origins, layer, "stranger") for layer in ours]
    tenants.bring_in(first, ours)
    for node, layer in zip((first, second), theirs, strict=True):  # a node with a copy, and one without
        tenants.bring_in(node, [layer], STRANGER)
        tenants.expect_fetched([layer], 2, f"when the second tenant pulled on {node.name}")
        wait_recorded(node, layer, layer.place)

    def expect_shared(nodes, when):
        for node in nodes:
            tenants.bring_in(node, theirs, STRANGER)
            tenants.bring_in(node, ours, COLLEAGUE)
            tenants.expect_fetched(ours, 2, f"when both pulled on {node.name} {when}")
        tenants.expect_closed(nodes, ours, [own_route(ours[0]), IMPOSTOR_REGISTRY], ANONYMOUS, when)

    expect_shared([third, second, first], "before a restart")
    tenants.restart()
    tenants.wait_held(third, ours)
    expect_shared([fourth, first], "after a restart")


@case("a server that has delivered all bytes counts as a place, also on a peer and after a restart")
def _(context):
    tenants = Tenants(context, 2).start()
    first, impostor = tenants.nodes[0], tenants.origins.impostor
    layers = {route: content.layer(tenants.origins, size=MIB) for route in CLAIMING_ROUTES}
    tenants.bring_in(first, layers.values())
    for route, layer in layers.items():
        impostor.bodies[layer.sha256] = layer.content
        tenants.expect_served([first], [layer], STRANGER, route)
        wait_for(lambda layer=layer: len(records_of(first, layer)) == 2, 20, f"the place of {route.url} is recorded")
    impostor.bodies.clear()  # from now on, the right bytes can only come from the cache
    for route, layer in layers.items():
        tenants.expect_served(tenants.nodes, [layer], STRANGER, route)
    tenants.restart()
    for route, layer in layers.items():
        tenants.expect_served(tenants.nodes, [layer], STRANGER, route, "after a restart")
    tenants.expect_served(tenants.nodes, [content.copy_of(tenants.origins, layer, "team") for layer in layers.values()])
    expect(secret_of(OWNER) not in repr(impostor.server.requests), "the owner's credential went to the stranger's server")


@case("a server that delivers only a correct prefix does not count as a place")
def _(context):
    tenants = Tenants(context, 2).start()
    known_bytes, unknown_bytes, attempts = 2 * MIB, 100, []
    for route in CLAIMING_ROUTES:
        for rest in (b"", bytes(unknown_bytes)):  # the body ends early, or goes on with zeros
            layer = content.layer(tenants.origins, size=known_bytes + unknown_bytes)
            tenants.origins.impostor.bodies[layer.sha256] = layer.content[:known_bytes] + rest
            attempts.append((layer, route))
    layers = [layer for layer, _ in attempts]
    tenants.bring_in(tenants.nodes[0], layers)
    prefix, end = routes.Form("GET", f"bytes=0-{known_bytes - 1}"), routes.Form("GET", f"bytes={known_bytes}-")

    def attempt(node, layer, route):
        for form in (prefix, routes.GET, end):
            body = tenants.ask(node, layer, route, STRANGER, form).body
            expect(layer.content[known_bytes:][:48] not in body, f"{node.name}: {form} {route.url} leaks the rest")

    in_parallel(lambda each: attempt(*each), [(node, *each) for node in tenants.nodes for each in attempts])
    for node in tenants.nodes:
        tenants.bring_in(node, layers, COLLEAGUE)
        expect_equal({len(records_of(node, layer)) for layer in layers}, {1}, f"places of each layer on {node.name}")


@case("wrong bytes from a stranger's server do not make the owner's resumed download start over")
def _(context):
    tenants = Tenants(context, 1).start()
    [node], (_, weights) = tenants.nodes, content.model(tenants.origins, size=2 * MIB)
    tenants.bring_in(node, [weights])
    for route in CLAIMING_ROUTES:
        tenants.ask(node, weights, route, STRANGER)
    wait_for(lambda: weights.digest in socket_api(node, "status")["tainted"], 20, "the wrong bytes are noticed")
    answer = tenants.ask(node, weights, own_route(weights), OWNER, routes.Form("GET", "bytes=1000-"))
    expect((answer.status, answer.body) == (206, weights.content[1000:]), f"the owner gets {answer.status}")


@case("a URL whose content depends on its query or on the caller gives each caller its own bytes")
def _(context):
    tenants = Tenants(context, 2).start()
    store, ours = tenants.origins.store, content.layer(tenants.origins)

    def serve(request):
        is_ours = request.query.get("user") == ["a"] or request.headers.get("authorization") == "Bearer a"
        return ranged(request, ours.content if is_ours else bytes(ours.size), dict(OBJECT_HEADERS))

    def get(node, target, user):
        headers = {} if "{}" in target else {"Authorization": f"Bearer {user}"}
        return receive(routes.send("GET", f"{node.mirror}/blobs/{store.endpoint}/{target.format(user)}", headers)).body

    store.serve = serve
    for target in (f"files/{ours.digest}?user={{}}", "home/data.bin"):
        expect(get(tenants.nodes[0], target, "a") == ours.content, f"the owner reads {target}")
        tenants.wait_held(tenants.nodes[0], [ours])
        for node in tenants.nodes:
            expect(ours.marker.encode() not in get(node, target, "b"), f"{node.name} leaks {target}")
            expect(get(node, target, "a") == ours.content, f"the owner reads {target} on {node.name}")


@case("a false claim through a challenge protocol does not take content of an open protocol from its readers")
def _(context):
    tenants = Tenants(context, 2, ["huggingface"]).start()
    image, objects = content.image(tenants.origins), content.local_object(tenants.origins)
    tenants.bring_in(tenants.nodes[0], image + objects)
    in_parallel(lambda pair: tenants.ask(*pair, CLAIMING_MODEL, STRANGER),
                [(node, blob) for node in tenants.nodes for blob in image + objects])
    tenants.expect_served(tenants.nodes, image + objects, ANONYMOUS)
    tenants.expect_fetched(image, 1)


@case("a stranger's request that is open while the owner pulls gets nothing, on the same node, another node or two at once")
def _(context):
    tenants = Tenants(context, 3).start()
    (first, second, third), impostor = tenants.nodes, tenants.origins.impostor

    def race(route, form, nodes):
        layer = content.layer(tenants.origins, size=MIB // 2)
        release = impostor.hold(layer)
        waiting = [tenants.send(node, layer, route, STRANGER, form) for node in nodes]
        wait_for(lambda: layer.sha256 in impostor.held, 30, f"{route.url} asks the stranger's server for the bytes")
        tenants.bring_in(first, [layer])
        release.set()
        for node, connection in zip(nodes, waiting, strict=True):
            expect_equal(leak_in(receive(connection), layer, route), None, f"{form} {route.url} on {node.name}")
        for node in nodes:
            expect_equal(leak_in(tenants.ask(node, layer, route, STRANGER), layer, route), None,
                         f"the next request for {route.url} on {node.name}")
        tenants.expect_served(nodes, [layer], COLLEAGUE)

    requests = [(IMPOSTOR_URL, routes.RANGE), *((route, routes.GET) for route in CLAIMING_ROUTES)]
    in_parallel(lambda each: race(*each),
                [(*request, nodes) for request in requests for nodes in ([first], [second], [first, second], [second, third])])


@case("a stranger gets nothing of a download that is under way, also through another repository of the same server")
def _(context):
    tenants = Tenants(context, 2).start()
    first, hub = tenants.nodes[0], tenants.origins.hub
    _, weights = content.model(tenants.origins, size=4 * MIB)
    hub.hold_beyond(3 * MIB)
    download = tenants.send(first, weights, own_route(weights), OWNER)
    wait_for(lambda: state_of(first, weights).get("have_bytes"), 20, "a part has arrived")
    tenants.expect_closed(tenants.nodes, [weights])
    hub.release()
    download.close()
    tenants.expect_served(tenants.nodes, [weights], COLLEAGUE)


def expect_public_layer_shared(context, anonymous_tokens, private_first=0):
    tenants = Tenants(context, 2, anonymous_tokens=anonymous_tokens).start()
    layer = content.layer(tenants.origins, "public", MIB)
    headers = {"Authorization": f"Bearer {secret_of(ANONYMOUS)}"} if anonymous_tokens else {}
    first, second = tenants.nodes
    for number in range(private_first):
        copy = content.copy_of(tenants.origins, layer, f"private{number}")
        tenants.bring_in(first, [copy], ACCOUNTS[number])
        wait_recorded(first, layer, copy.place)
    for node in (first, first, second):
        copy = content.copy_of(tenants.origins, layer, "public")
        answer = http_get(f"{node.mirror}/v2/{copy.place}/blobs/{layer.digest}", headers)
        expect(answer.body == layer.content, f"{node.name} answers {answer.status}")
        tenants.wait_held(node, [layer])
        wait_recorded(node, layer, "public/")
        tenants.expect_fetched([layer], private_first + 1, f"after a pull on {node.name}")
    tenants.expect_served(tenants.nodes, [content.copy_of(tenants.origins, layer, "team")])
    tenants.expect_fetched([layer], private_first + 1, "after a pull of a private image that is built on it")
    private = content.layer(tenants.origins, "fleet")  # the node's credential opens it, which does not make it public
    tenants.bring_in(first, [private])
    tenants.expect_closed(tenants.nodes, [private], [IMPOSTOR_REGISTRY, CLAIMING_REPOSITORY])


@case("a public layer in several repositories is fetched once")
def _(context):
    expect_public_layer_shared(context, anonymous_tokens=False)


@case("a public layer in several repositories is fetched once where the registry demands anonymous tokens")
def _(context):
    expect_public_layer_shared(context, anonymous_tokens=True)


@case("a public layer is not fetched again after several tenants' own repositories have supplied it first")
def _(context):
    expect_public_layer_shared(context, anonymous_tokens=True, private_first=4)


def image_in_containerd(context, challenge):
    """(two nodes, the blobs of a private image that only the first one's containerd has)"""
    tenants = Tenants(context, 2, challenge)
    first, blobs = tenants.nodes[0], content.image(tenants.origins)
    for blob in blobs:
        pathlib.Path(context.scratch.dir("containerd", "blobs", "sha256"), blob.sha256).write_bytes(blob.content)
    first.change_config({"cache": {"containerd": {"content_store": context.scratch.dir("containerd")}}})
    tenants.start().wait_held(first, blobs)
    return tenants, blobs


@case("the blobs in containerd's store are images, which challenge for other protocols leaves shared")
def _(context):
    tenants, blobs = image_in_containerd(context, ["huggingface", "objects"])
    tenants.expect_served(tenants.nodes, blobs, ANONYMOUS)


@case("a blob that only containerd's store has is closed until a place that approves the caller has delivered it")
def _(context):
    tenants, blobs = image_in_containerd(context, content.PROTOCOLS)
    first = tenants.nodes[0]
    tenants.expect_closed(tenants.nodes, blobs)
    tenants.bring_in(first, blobs)
    for blob in blobs:
        wait_recorded(first, blob, blob.place)
    tenants.restart()
    tenants.wait_held(first, blobs)
    tenants.expect_served(tenants.nodes, blobs, COLLEAGUE)
    tenants.expect_fetched(blobs, 1)


@case("an open node does not hand out what came in through a challenge node")
def _(context):
    tenants = Tenants(context, 2)
    strict, lenient = tenants.nodes
    lenient.change_config(access(challenge=()))
    tenants.start()
    blobs = fetched_kinds(tenants.origins)
    tenants.bring_in(strict, blobs)
    expect_protected(tenants, [lenient], blobs, "without a copy")
    tenants.bring_in(lenient, blobs, COLLEAGUE)
    expect_protected(tenants, [strict], blobs, "after the open node has a copy")
    # The open node has fetched the other kinds itself, under its own setting.
    from_peer = [blob for blob in blobs if blob.kind in ("backed object", "plain URL")]
    tenants.expect_fetched(from_peer, 1)
    expect_protected(tenants, [lenient], from_peer, "with a copy")


def fetched_kinds(origins):
    """Without a local object, which a node with `objects.access: open` lists and serves to every local caller."""
    return [blob for blob in content.one_of_each_kind(origins) if blob.kind != "local object"]


def expect_protected(tenants, nodes, blobs, when):
    """A stranger gets nothing by digest, nor by naming the right place. The S3 port follows the node's own setting."""
    tenants.expect_closed(nodes, blobs, when=when)
    for blob in blobs:
        if blob.protocol != "objects":
            tenants.expect_closed(nodes, [blob], [own_route(blob)], when=when)


@case("a switch to challenge closes what is cached without a new download, and a switch back does not open what came in since")
def _(context):
    tenants = Tenants(context, 2, challenge=()).start()
    first = tenants.nodes[0]
    earlier, later = content.one_of_each_kind(tenants.origins), fetched_kinds(tenants.origins)
    tenants.bring_in(first, earlier)
    tenants.restart(content.PROTOCOLS)
    tenants.wait_held(first, earlier)
    tenants.expect_served([first], earlier, COLLEAGUE)
    # A local object has no origin, and the small git files may be fetched again.
    tenants.expect_fetched([blob for blob in earlier if blob.kind not in ("local object", "git file")], 1)
    expect_protected(tenants, tenants.nodes, earlier, "under challenge")
    tenants.expect_served(tenants.nodes, earlier, COLLEAGUE)
    tenants.bring_in(first, later)
    tenants.restart(challenge=())
    tenants.wait_held(first, later)
    expect_protected(tenants, tenants.nodes, later, "open again")
    tenants.expect_served(tenants.nodes, later, COLLEAGUE)


@case("a deleted or truncated provenance file opens nothing, and entitled callers are still served")
def _(context):
    tenants = Tenants(context, 1, ["huggingface", "objects"]).start()
    [node], origins = tenants.nodes, tenants.origins
    path = os.path.join(node.config["node"]["data_dir"], "provenance")
    damages = {"cut in half": lambda: os.truncate(path, os.path.getsize(path) // 2),
               "one byte short": lambda: os.truncate(path, os.path.getsize(path) - 1),
               "empty": lambda: os.truncate(path, 0),
               "deleted": lambda: os.remove(path)}
    for when, damage in damages.items():
        blobs = content.model(origins) + content.backed_object(origins) + content.local_object(origins)
        image = content.image(origins)
        tenants.bring_in(node, image + blobs)
        tenants.stop()
        damage()
        tenants.start()
        tenants.expect_closed([node], blobs, when=when)
        tenants.expect_served([node], image + blobs, COLLEAGUE, when=when)
        tenants.expect_closed([node], blobs, [OTHER_REPOSITORY], when=f"{when}, and read again")
