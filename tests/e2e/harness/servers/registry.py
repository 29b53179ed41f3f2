"""Debian's docker-registry on loopback with a rate-limited, counting front: the upstream of every test.

The conda environment has no docker-registry, so a MockRegistry stands behind the front there."""

import dataclasses
import http.client
import json
import os
import re
import urllib.parse

from ..mocks.mock_registry import MockRegistry, Response
from ..origins.limiter import AccessLog, UpstreamFront
from ..runner import process
from ..runner.needs import lacks

_CONFIG = """version: 0.1
log: {{ level: warn, accesslog: {{ disabled: true }} }}
storage: {{ filesystem: {{ rootdirectory: {root} }}, delete: {{ enabled: true }} }}
http: {{ addr: "127.0.0.1:{port}", secret: waggle-e2e }}
"""


@dataclasses.dataclass
class Front:
    """One way to a registry's content."""

    front: UpstreamFront
    log: AccessLog

    @property
    def endpoint(self):
        return f"http://127.0.0.1:{self.front.port}"

    @property
    def faults(self):
        return self.front.faults

    def settle(self, deadline=30):
        """Waits until no request is open, so that the access log is complete."""
        process.wait_for(self.front.idle, deadline, "the front is idle")


class _StandIn(MockRegistry):
    """Like docker-registry 2.8, it lists tags without pages and has no referrers API."""

    def serve(self, request):
        if "/referrers/" in request.path:
            return Response(404, {"Content-Type": "text/plain"}, b"404 page not found\n")
        if (listed := re.fullmatch(r"/v2/(.+)/tags/list", request.path)) and (tags := self.tags(listed[1])):
            return Response(200, {"Content-Type": "application/json"}, json.dumps({"name": listed[1], "tags": tags}).encode())
        return super().serve(request)


class Registry:
    """`rate` [bytes/s] holds for all clients together; pushes go past the front and are not counted."""

    def __init__(self, scratch, rate=None, name="registry"):
        self._scratch, self._name, self._rate = scratch, name, rate
        self.home = scratch.dir(name)
        self._mock = _StandIn(scratch) if lacks("docker-registry") else None
        self._backend_port = self._mock.port if self._mock else process.free_port()
        self._config = os.path.join(self.home, "config.yml")
        with open(self._config, "w") as file:
            file.write(_CONFIG.format(root=scratch.dir(name, "storage"), port=self._backend_port) + self._more_config())
        self._log_path = os.path.join(scratch.dir("logs"), name + "-access.jsonl")
        self.log = AccessLog(self._log_path)
        self._port = 0
        self.start()

    def _more_config(self):
        """Sections that a kind of registry adds to its config.yml."""
        return ""

    def _authorization(self, _path):
        """Headers that let the harness itself in, which pushes."""
        return {}

    def start(self):
        if not self._mock:
            self._process = self._scratch.start(self._name, ["docker-registry", "serve", self._config])
            process.wait_for(self._answers, 20, "docker-registry answers")
        self.front = UpstreamFront(("127.0.0.1", self._backend_port), self._log_path, self._rate, self._port)
        self._port = self.front.port
        self._scratch.defer(self.front.stop)

    def stop(self):
        """From now on connections are refused; start() brings it back on the same port."""
        self.front.stop()
        if not self._mock:
            self._process.stop()

    @property
    def endpoint(self):
        return f"http://127.0.0.1:{self._port}"

    @property
    def faults(self):
        return self.front.faults

    def another_front(self, name, rate=None):
        """The same content on a port of its own: an upstream with its own log and faults."""
        path = os.path.join(self._scratch.dir("logs"), name + "-access.jsonl")
        front = UpstreamFront(("127.0.0.1", self._backend_port), path, rate)
        self._scratch.defer(front.stop)
        return Front(front, AccessLog(path))

    def settle(self, deadline=30):
        """Waits until no request is open, so that the access log is complete."""
        process.wait_for(self.front.idle, deadline, "the registry is idle")

    def _answers(self):
        if not self._process.running():
            raise AssertionError(f"docker-registry ended:\n{self._process.tail()}")
        try:
            status, _ = self._ask("GET", "/v2/")
            return status == 200
        except OSError:
            return False

    def _ask(self, method, path, body=None, headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self._backend_port, timeout=60,
                                                blocksize=1 << 20)
        try:
            connection.request(method, path, body=body, headers={**self._authorization(path), **(headers or {})})
            response = connection.getresponse()
            response.read()
            return response.status, response.getheader("Location")
        finally:
            connection.close()

    def _expect(self, wanted, what, *request):
        status, location = self._ask(*request)
        if status != wanted:
            raise AssertionError(f"{what}: status {status}, expected {wanted}")
        return location

    def push_blob(self, repo, digest, body, size):
        """Uploads `body` (bytes or a file) as it is, under whatever algorithm `digest` names."""
        if self._mock:
            self._mock.add_blob(repo, body if isinstance(body, bytes) else body.read(), digest.partition(":")[0])
            return
        location = self._expect(202, "upload", "POST", f"/v2/{repo}/blobs/uploads/")
        place = urllib.parse.urlsplit(location)
        query = (place.query + "&" if place.query else "") + "digest=" + digest
        self._expect(201, "blob", "PUT", f"{place.path}?{query}", body,
                     {"Content-Type": "application/octet-stream", "Content-Length": str(size)})

    def push_manifest(self, repo, reference, body, media_type):
        if self._mock:
            self._mock.add_manifest(repo, body, media_type, reference)
            return
        self._expect(201, "manifest", "PUT", f"/v2/{repo}/manifests/{reference}", body, {"Content-Type": media_type})

    def push(self, image, tag="v1"):
        """Uploads every blob as it is (no recompression), then the manifest or its index under `tag`."""
        for blob in image.blobs:
            with open(blob.path, "rb") as file:
                self.push_blob(image.repo, blob.digest, file, blob.size)
        if image.index:
            self._push_file(image.repo, image.manifest, image.manifest.digest)
        self._push_file(image.repo, image.top, tag)

    def _push_file(self, repo, manifest, reference):
        with open(manifest.path, "rb") as file:
            self.push_manifest(repo, reference, file.read(), manifest.media_type)
