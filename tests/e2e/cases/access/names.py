"""The ops port shows no digest, name or event of content whose protocol is set to `challenge`."""

import contextlib
import json
import os
import pathlib
import re
import urllib.parse

from harness.access import content, routes
from harness.access.content import PROTOCOLS
from harness.access.origins import ANONYMOUS, FORGER, OWNER
from harness.access.tenants import Tenants, in_parallel, send_to_socket, socket_api, state_of
from harness.clients.basic import http_get
from harness.mocks.mock_hub import Response as HubResponse
from harness.mocks.mock_registry import Response
from harness.operations.leaks import get_routes, start_warm
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

EVENTS = "/api/v1/events"


def send_to_port(node, path):
    return routes.send("GET", node.ops + path, {})


def words_of(blob):
    """{text that identifies the blob: what it is}. Messages shorten digests. Bucket names are configuration."""
    words = {blob.sha256[:10]: "digest", blob.name: "name", blob.place.partition("/")[2]: "place", blob.commit[:10]: "commit"}
    return {word: f"{what} of the {blob.kind}" for word, what in words.items() if word}


class Scene:
    """Two nodes that have served, preloaded and pinned content of each kind, and have failed at it in several ways."""

    def __init__(self, context, challenge, config=None):
        self.tenants = Tenants(context, 2, challenge, config).start()
        self.nodes, origins = self.tenants.nodes, self.tenants.origins
        self.streams = {node: self.open_stream(context, node, send_to_port, EVENTS) for node in self.nodes}
        self.commands = {node: [] for node in self.nodes}
        self.cached = content.one_of_each_kind(origins)
        for node in self.nodes:
            self.tenants.bring_in(node, self.cached)
        self.blobs = [*self.cached, *self._preload(), *self._fail_upstream(), *self._damage_on_disk()]

    @staticmethod
    def open_stream(context, node, send, path):
        connection = send(node, path)
        context.scratch.defer(connection.close)
        stream = connection.getresponse()
        expect_equal(stream.status, 200, path)
        return stream

    def _warm_everywhere(self, blobs):
        first = self.nodes[0]
        self.commands[first] += filter(None, (start_warm(first, subject) for subject in {blob.subject for blob in blobs}))

    def _fleet_content(self):
        makers = content.image, content.model, content.backed_object, content.digest_url, content.plain_url
        return [make(self.tenants.origins, "fleet") for make in makers]

    def _preload(self):
        groups = self._fleet_content()
        for done in in_parallel(lambda blobs: self.nodes[0].waggle("warm", "--pin", blobs[0].subject), groups):
            expect_equal(done.returncode, 0, f"{done.args}: {done.stdout}{done.stderr}")
        self._warm_everywhere(blobs[0] for blobs in groups)
        blobs = sum(groups, [])
        self.tenants.wait_held(self.nodes[1], blobs)
        return blobs

    def _fail_upstream(self):
        """Refused callers, a refused node, and origins that answer with an error or with wrong bytes."""
        origins = self.tenants.origins
        refused = content.image(origins) + content.model(origins)
        missing, broken, corrupt = (sum(self._fleet_content(), []) for _ in range(3))

        def names(request, blobs):
            return any(request.path.endswith((blob.sha256, blob.name)) for blob in blobs)

        def fail(request, proceed, response_type=Response):
            for status, blobs in ((404, missing), (500, broken)):
                if names(request, blobs):
                    return response_type(status, {}, request.path.encode())
            response = proceed(request)
            if names(request, corrupt):
                response.body = bytes(len(response.body))
            return response

        for server in (origins.registry, origins.store):
            server.filters.append(fail)
        origins.hub.filters.append(lambda request, proceed: fail(request, proceed, HubResponse))
        for blob in corrupt:
            origins.hub.corrupt(blob, at=0)
        failing = missing + broken + corrupt
        requests = [(blob, caller) for blob in refused + self.cached for caller in (ANONYMOUS, FORGER)]
        in_parallel(lambda each: self.tenants.ask(self.nodes[0], each[0], routes.own_route(each[0]), each[1]),
                    [(blob, OWNER) for blob in failing] + requests)
        self._warm_everywhere(refused + failing)
        return refused + failing

    def _damage_on_disk(self):
        first, blobs = self.nodes[0], content.one_of_each_kind(self.tenants.origins)
        self.tenants.bring_in(first, blobs)
        for blob in blobs:
            path = pathlib.Path(first.config["node"]["data_dir"], "blobs", "sha256", blob.sha256[:2], blob.sha256)
            wait_for(path.exists, 20, f"the {blob.kind} is on disk")
            os.chmod(path, 0o644)
            path.write_bytes(bytes(blob.size))
        expect(first.waggle("verify").returncode != 0, "waggle verify finds no damage")
        return blobs

    @contextlib.contextmanager
    def download_under_way(self):
        first, hub = self.nodes[0], self.tenants.origins.hub
        _, weights = content.model(self.tenants.origins, size=2 * MIB)
        self.blobs.append(weights)
        hub.hold_beyond(MIB)
        with contextlib.closing(self.tenants.send(first, weights, routes.own_route(weights), OWNER)):
            wait_for(lambda: state_of(first, weights).get("have_bytes"), 20, "a part has arrived")
            yield
            hub.release()

    def _paths(self, node, route):
        if route == "/api/v1/explain":
            subjects = {subject for blob in self.blobs for subject in (blob.subject, blob.digest)}
            return [f"{route}?what={urllib.parse.quote(subject, safe='')}" for subject in subjects]
        if "{" not in route:
            return [route]
        values = {"/web/{file}": re.findall(r'web/([\w.-]+)"', http_get(node.ops + "/").body.decode()),
                  "/api/v1/blobs/{digest}": [blob.digest for blob in self.blobs], "/api/v1/commands/{id}": self.commands[node]}
        return [re.sub(r"\{\w+\}", value, route) for value in values[route]]

    def shown(self, context, send):
        """(route, path, text) of every GET route of both nodes."""
        def read(node, route, path):
            answer = routes.receive(send(node, path))
            may_be_absent = path != route or route in ("/api/v1/bench/net", "/api/v1/drain", "/api/v1/verify",
                                                       "/api/v1/publications")  # needs a name and a unix socket
            expect(answer.status in ((200, 400, 403, 404) if may_be_absent else (200,)), f"{path}: {answer.status}")
            return route, path, f"{answer.headers} {answer.body.decode(errors='replace')}"

        texts = in_parallel(lambda each: read(*each), [(node, route, path) for route in get_routes() if route != EVENTS
                                                       for node in self.nodes for path in self._paths(node, route)])
        for node in self.nodes:
            streams = [self.open_stream(context, node, send, EVENTS + "?after=0")]
            if send is send_to_port and node in self.streams:
                streams.append(self.streams.pop(node))
            # These events are about no content, so every stream gets them.
            for path in ("pause", "pause?resume=true"):
                socket_api(node, path, "POST")
            last_id = json.loads(routes.receive(send(node, "/api/v1/recent")).body)["events"][-1]["id"]
            texts += [(EVENTS, EVENTS, read_events(stream, last_id)) for stream in streams]
        return texts


def read_events(stream, last_id):
    text = ""
    while not (f"id: {last_id}\n" in text and text.endswith("\n\n")):
        line = stream.readline()
        expect(line, f"the event stream ended before event {last_id}")
        text += line.decode()
    return text


def mentions(texts, blobs):
    """{(route, what it shows): an excerpt}. A response may repeat what its request said."""
    words = {word: what for blob in blobs for word, what in words_of(blob).items()}
    return {(route, what): text[max(text.find(word) - 100, 0):][:200] for route, path, text in texts
            for word, what in words.items() if word in text and word not in path}


def expect_hidden(texts, blobs, when):
    found = mentions(texts, blobs)
    for route, path, text in texts:
        for blob in blobs:
            if any(word in path for word in words_of(blob)) and re.search(rf'\b{blob.size}\b|"holders": ?\[[^\]]', text):
                found[route, f"size or holders of the {blob.kind}"] = text[-300:]
    lines = [f"{route} shows the {what}: {excerpt!r}" for (route, what), excerpt in sorted(found.items())]
    expect(not lines, "\n    ".join([when, *lines]))


def expect_listed(texts, scene, protocols):
    for blob in scene.cached:
        if blob.protocol in protocols:
            expect(("/api/v1/blobs", f"digest of the {blob.kind}") in mentions(texts, [blob]), f"the {blob.kind} is not listed")
    wanted = {f"/api/v1/{name}" for name in ("blobs", "blobs/{digest}", "content", "explain", "recent", "events", "warm",
                                             "commands/{id}")}
    for protocol in protocols:
        showing = {route for route, _ in mentions(texts, [blob for blob in scene.blobs if blob.protocol == protocol])}
        expect_equal(wanted - showing, set(), f"routes that show no content of {protocol}")


def expect_only_open_content(context, challenge):
    """Returns the scene."""
    scene = Scene(context, challenge)
    with scene.download_under_way():
        texts = scene.shown(context, send_to_port)
    expect_listed(texts, scene, set(PROTOCOLS) - set(challenge))
    expect_hidden(texts, [blob for blob in scene.blobs if blob.protocol in challenge], "on the ops port")
    return scene


@case("with challenge everywhere the ops port names no content, also after a restart; the unix socket shows all")
def _(context):
    scene = expect_only_open_content(context, PROTOCOLS)
    expect_listed(scene.shown(context, send_to_socket), scene, PROTOCOLS)
    scene.tenants.restart()
    scene.tenants.origins.stop()
    in_parallel(lambda blob: scene.tenants.ask(scene.nodes[0], blob, routes.own_route(blob), OWNER), scene.cached)
    expect_hidden(scene.shown(context, send_to_port), scene.blobs, "after a restart, with the origins down")


@case("with challenge for the mirror, the ops port names models and objects, but no images or URLs")
def _(context):
    expect_only_open_content(context, ["mirror"])


@long_case("with challenge for models and objects, the ops port names only images and URLs")
def _(context):
    expect_only_open_content(context, ["huggingface", "objects"])


@case("with ops.expose: all, the ops port names all content")
def _(context):
    scene = Scene(context, PROTOCOLS, {"ops": {"expose": "all"}})
    expect_listed(scene.shown(context, send_to_port), scene, PROTOCOLS)
