"""A stand-in for the Kubernetes API with Nodes, Pins, Secrets and Events. tests/kube has the real one.

It follows the API concepts: paged lists, watches from a resource version, and merge patches that fail with 409."""

import base64
import copy
import json
import os
import re
import shutil
import threading
import uuid

from ..nodes.cluster import program
from ..runner.needs import needs_mounts
from ..runner.process import wait_for
from .mock_registry import Authority, MockRegistry, Response

ACCOUNT_DIR = "/run/secrets/kubernetes.io/serviceaccount"
# For a mount namespace of its own: IN_POD NAME ACCOUNT COMMAND...
IN_POD = f'mount -t tmpfs tmpfs /run; mkdir -p {ACCOUNT_DIR}; mount --bind "$1" {ACCOUNT_DIR}; shift; exec "$@"'
_PATH = re.compile(r"/(?:api/v1|apis/waggle.dev/v1alpha1)(?:/namespaces/([^/]+))?/(\w+)(?:/([^/]+))?(?:/status)?")


def _patched(value, patch):
    """RFC 7386"""
    if not isinstance(patch, dict):
        return patch
    base = value if isinstance(value, dict) else {}
    return {key: _patched(base.get(key), patch[key]) if key in patch else base[key]
            for key in {*base, *patch} if patch.get(key, True) is not None}


def _json(value):
    return Response(200, {"Content-Type": "application/json"}, json.dumps(value).encode())


def condition(pin, kind="Ready"):
    """As `kubectl wait` sees it: {} while it is about an earlier spec."""
    return next((one for one in pin.get("status", {}).get("conditions", ())
                 if one["type"] == kind and one["observedGeneration"] == pin["metadata"]["generation"]), {})


class MockKube:
    def __init__(self, scratch):
        needs_mounts()
        self.granted = set()  # the (namespace, name) of each Secret that waggle may get
        self.is_down = False
        self.events = []
        self._scratch, self._objects, self._log, self._changed = scratch, {}, [], threading.Condition()
        authority = Authority(scratch, "kube")
        self.server = MockRegistry(scratch, tls=authority.issue("api", "127.0.0.1"))
        self.server.serve = self._serve
        self._account = scratch.dir("account")
        shutil.copy(authority.certificate, os.path.join(self._account, "ca.crt"))
        with open(os.path.join(self._account, "token"), "w") as file:
            file.write("token")

    def adopt(self, node, **labels):
        """Gives a Node of harness.nodes.cluster a Node here, and makes it start in a pod of the namespace `waggle`."""
        self.change("nodes", "", node.name, {"metadata": {"labels": labels}})
        node.change_config({"kubernetes": {"pins": True, "events": "on", "namespace": "waggle", "pod": node.name,
                                           "node": node.name}})
        node.waggled = os.path.join(node.home, "in-pod")
        with open(node.waggled, "w") as file:
            file.write(f"#!/bin/sh\nexport KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT={self.server.port}\n"
                       f"exec unshare --mount sh -ec '{IN_POD}' pod '{self._account}' '{program('waggled')}' \"$@\"\n")
        os.chmod(node.waggled, 0o755)

    def get(self, kind, namespace, name):
        with self._changed:
            return copy.deepcopy(self._objects.get((kind, namespace, name)))

    def change(self, kind, namespace, name, patch):
        """Creates or patches an object; None deletes it."""
        with self._changed:
            key = kind, namespace, name
            old = self._objects.pop(key, None)
            new = old or {"metadata": {"name": name, "namespace": namespace, "uid": str(uuid.uuid4()), "generation": 0,
                                       "creationTimestamp": f"2030-01-01T00:{len(self._log) // 60:02}:{len(self._log) % 60:02}Z"}}
            new = _patched(new, patch or {})
            new = _patched(new, {"metadata": {
                "resourceVersion": str(len(self._log) + 1),
                "generation": new["metadata"]["generation"] + (new.get("spec") != (old or {}).get("spec"))}})
            if patch is not None:
                self._objects[key] = new
            self._log.append((key, {"type": "DELETED" if patch is None else "MODIFIED" if old else "ADDED", "object": new}))
            self._changed.notify_all()
            return new

    def add_secret(self, namespace, name, values):
        self.granted.add((namespace, name))
        self.change("secrets", namespace, name,
                    {"data": {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}})

    def wait_pin(self, namespace, name, reason="Pinned", **status):
        """Returns the Pin once its condition Ready has this reason, and its status these fields."""
        def found():
            pin = self.get("pins", namespace, name)
            return condition(pin).get("reason") == reason and status.items() <= pin["status"].items() and pin

        try:
            return wait_for(found, 90, f"the Pin {namespace}/{name} has {reason} {status}", every=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.get('pins', namespace, name).get('status')}") from None

    def _serve(self, request):
        namespace, kind, name = _PATH.fullmatch(request.path).groups(default="")
        if self.is_down:
            return None
        if kind == "events":
            self.events.append(json.loads(request.body))
            return Response(201, {}, request.body)
        if kind == "secrets" and (namespace, name) not in self.granted:
            return Response(403)
        if not name:
            only = request.query.get("fieldSelector", [""])[0].removeprefix("metadata.name=")
            serve = self._watch if "watch" in request.query else self._list
            return serve(request.query, lambda key: key[0] == kind and only in ("", key[2]))
        with self._changed:
            found = self.get(kind, namespace, name)
            if not found or request.method == "GET":
                return _json(found) if found else Response(404)
            patch, version = json.loads(request.body), found["metadata"]["resourceVersion"]
            if patch.get("metadata", {}).get("resourceVersion", version) != version:
                return Response(409)
            return _json(self.change(kind, namespace, name, patch))

    def _list(self, query, matches):
        with self._changed:
            items = [self._objects[key] for key in sorted(self._objects) if matches(key)]
            start, version = map(int, query.get("continue", [f"0/{len(self._log)}"])[0].split("/"))
        end = start + int(query["limit"][0])
        return _json({"items": items[start:end], "metadata": {
            "resourceVersion": str(version), "continue": f"{end}/{version}" if end < len(items) else ""}})

    def _watch(self, query, matches):
        """A server may end a watch at any time. This one does after the first events."""
        def news():
            return [event for key, event in self._log[int(query["resourceVersion"][0]):] if matches(key)]

        with self._changed:
            events = self._changed.wait_for(news, 5)
        lines = "".join(json.dumps(event) + "\n" for event in events)
        return None if self.is_down else Response(200, {}, lines.encode(), "chunked", piece_bytes=200)
