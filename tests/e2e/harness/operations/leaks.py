"""Searching everything that a node shows or stores for secrets, in the encodings that HTTP gives them."""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import socket
import urllib.parse

from ..clients.basic import http_get
from ..nodes.cluster import ROOT
from ..runner.cases import expect


def encodings(secret):
    """The byte strings that give `secret` away: itself, hex, and base64 at any offset, each also percent-encoded."""
    raw = secret if isinstance(secret, bytes) else secret.encode()
    forms = {raw, raw.hex().encode()}
    for skipped in range(3):  # within a longer text, base64 groups may start at any of its first three bytes
        groups = raw[skipped:skipped + (len(raw) - skipped) // 3 * 3]
        forms |= {base64.b64encode(groups), base64.urlsafe_b64encode(groups)}
    for _ in range(2):  # a URL in the query of another is encoded twice
        forms |= {urllib.parse.quote(form, safe).encode() for form in forms for safe in ("", "/")}
    return {form.lower() for form in forms}


def find(secrets, places):
    """The sorted pairs (name of a secret, name of a place that has it), for `secrets` and `places` by name."""
    forms = {name: encodings(secret) for name, secret in secrets.items()}
    contents = {place: content.lower() for place, content in places.items()}
    return sorted((name, place) for name in forms for place, content in contents.items()
                  if any(form in content for form in forms[name]))


def get_routes():
    """The paths in api/openapi.yaml that have a GET operation."""
    text = pathlib.Path(ROOT, "api", "openapi.yaml").read_text()
    return [path for path, body in re.findall(r"(?m)^  (/\S*):\n((?:    .*\n|\n)*)", text) if re.search(r"(?m)^    get:", body)]


def replayed_events(node):
    """The event stream, from its start to the newest event."""
    last = f"id: {node.api('recent')['events'][-1]['id']}\n".encode()
    connection = http.client.HTTPConnection(node.ops.removeprefix("http://"), timeout=10)
    connection.request("GET", "/api/v1/events?after=0")
    stream, text = connection.getresponse(), b""
    while not (last in text and text.endswith(b"\n\n")):
        line = stream.readline()
        expect(line, f"the event stream of {node.name} ended before {last}")
        text += line
    connection.close()
    return text


def start_warm(node, subject):
    """The ID of a command that warms `subject` on all nodes, or None if it is refused."""
    connection = http.client.HTTPConnection("waggle", timeout=10)
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(node.socket)
    with contextlib.closing(connection):
        connection.request("POST", "/api/v1/commands?" + urllib.parse.urlencode({"verb": "warm", "nodes": "*", "what": subject}))
        return json.load(connection.getresponse()).get("id")


def api_answers(node, subjects):
    """{place: headers and body} of every GET route. Each of `subjects` is warmed by a command, and explained."""
    command_ids = list(filter(None, (start_warm(node, subject) for subject in subjects)))
    page = http_get(node.ops + "/").body.decode()
    values = {"/web/{file}": re.findall(r'web/([\w.-]+)"', page), "/api/v1/commands/{id}": command_ids,
              "/api/v1/blobs/{digest}": [blob["digest"] for blob in node.api("blobs")["blobs"]]}
    answers = {f"{node.name} /api/v1/events": replayed_events(node)}
    for route in get_routes():
        if route == "/api/v1/explain":
            paths = [f"{route}?what={urllib.parse.quote(subject, safe='')}" for subject in subjects]
        elif "{" in route:
            expect(values.get(route), f"{node.name}: no values for the parameter of {route}")
            paths = [re.sub(r"\{\w+\}", value, route) for value in values[route]]
        else:
            paths = [route] if route != "/api/v1/events" else []
        for number, path in enumerate(paths):
            answer = http_get(node.ops + path)
            # A subject may be refused, no network benchmark has run, and publications need a unix socket.
            allowed = {"/api/v1/explain": (200, 400), "/api/v1/bench/net": (200, 404),
                       "/api/v1/publications": (404,)}.get(route, (200,))
            expect(answer.status in allowed, f"{node.name} {route} ({number}): {answer.status} {answer.body[:200]!r}")
            answers[f"{node.name} {route} ({number})"] = json.dumps(answer.headers).encode() + answer.body
    return answers


def stored_files(node):
    """{place: name and content} of the log and of every file in the data directory."""
    files = [pathlib.Path(node.process.log), *pathlib.Path(node.config["node"]["data_dir"]).rglob("*")]
    return {str(path): bytes(path) + path.read_bytes() for path in files if path.is_file()}
