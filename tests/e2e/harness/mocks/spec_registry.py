"""A registry in memory with what Debian's docker-registry 2.8 lacks: referrers, pages of lists, warnings."""

import hashlib
import http.server
import json
import threading
import urllib.parse

from ..origins.image import MANIFEST_TYPE

INDEX_TYPE = "application/vnd.oci.image.index.v1+json"


class SpecRegistry:
    """One repository, for reading; what is in it is added by calls. No list has more than `page` entries."""

    def __init__(self, scratch, repo="team/app", page=2):
        self.repo, self.page = repo, page
        self.manifests = {}  # digest: (media type, bytes)
        self.tags = {}  # name: digest
        self.headers = []  # (name, value) that every answer carries
        self.status = None  # instead of every answer
        self.type_parameter = ""  # behind the Content-Type of manifests
        self.asked = []  # path and query of every request
        registry = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_GET(self):
                registry._answer(self)

            do_HEAD = do_GET

            def log_message(self, *_):
                pass

        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self.endpoint = f"http://127.0.0.1:{self._server.server_address[1]}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        scratch.defer(self.stop)

    def stop(self):
        self._server.shutdown()
        self._server.server_close()

    def add(self, document, tag=None, algorithm="sha256"):
        """A manifest or index; its descriptor."""
        body, media_type = json.dumps(document).encode(), document.get("mediaType", MANIFEST_TYPE)
        digest = f"{algorithm}:{hashlib.new(algorithm, body).hexdigest()}"
        self.manifests[digest] = media_type, body
        if tag:
            self.tags[tag] = digest
        return {"mediaType": media_type, "digest": digest, "size": len(body)}

    def _answer(self, request):
        self.asked.append(request.path)
        place = urllib.parse.urlsplit(request.path)
        query = dict(urllib.parse.parse_qsl(place.query, keep_blank_values=True))
        status, headers, body = self._reply(place.path, query)
        request.send_response(status)
        for name, value in [*headers.items(), *self.headers, ("Content-Length", str(len(body)))]:
            request.send_header(name, value)
        request.end_headers()
        if request.command == "GET":
            request.wfile.write(body)

    def _reply(self, path, query):
        kind, _, reference = path.removeprefix(f"/v2/{self.repo}/").partition("/")
        if self.status:
            return self.status, {}, b""
        if path == "/v2/":
            return 200, {}, b"{}"
        if (kind, reference) == ("tags", "list"):
            return self._list_tags(path, query)
        if kind == "referrers":
            return self._list_referrers(path, reference, query)
        digest = self.tags.get(reference, reference)
        if kind != "manifests" or digest not in self.manifests:
            return 404, {"Content-Type": "application/json"}, b'{"errors":[{"code":"MANIFEST_UNKNOWN"}]}'
        media_type, body = self.manifests[digest]
        return 200, {"Content-Type": media_type + self.type_parameter, "Docker-Content-Digest": digest}, body

    def _list_tags(self, path, query):
        rest = sorted(tag for tag in self.tags if tag > query.get("last", ""))
        count = min(self.page, int(query.get("n", self.page)))
        headers = {"Content-Type": "application/json"}
        if 0 < count < len(rest):
            headers["Link"] = _next(path, {"n": count, "last": rest[count - 1]})
        return 200, headers, json.dumps({"name": self.repo, "tags": rest[:count]}).encode()

    def _list_referrers(self, path, subject, query):
        found = [descriptor for descriptor in map(self._as_referrer, self.manifests)
                 if json.loads(self.manifests[descriptor["digest"]][1]).get("subject", {}).get("digest") == subject]
        headers = {"Content-Type": INDEX_TYPE}
        if "artifactType" in query:
            found = [descriptor for descriptor in found if descriptor.get("artifactType") == query["artifactType"]]
            headers["OCI-Filters-Applied"] = "artifactType"
        first = int(query.get("from", 0))
        if len(found) > first + self.page:
            headers["Link"] = _next(path, {**query, "from": first + self.page})
        index = {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": found[first:first + self.page]}
        return 200, headers, json.dumps(index).encode()

    def _as_referrer(self, digest):
        media_type, body = self.manifests[digest]
        document = json.loads(body)
        kind = document.get("artifactType") or document.get("config", {}).get("mediaType")
        return {"mediaType": media_type, "digest": digest, "size": len(body),
                **({"artifactType": kind} if kind else {}), "annotations": document.get("annotations", {})}


def _next(path, query):
    return f'<{path}?{urllib.parse.urlencode(query)}>; rel="next"'
