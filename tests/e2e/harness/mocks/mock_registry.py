"""An in-memory registry that tests can script, and a table of the oddities of real registries.

Plain behaviour follows the OCI distribution spec and distribution's docs/spec/auth. A filter is a function
`(request, proceed) -> Response` that may change the request, answer it itself, or change the response.
"""

import base64
import dataclasses
import functools
import hashlib
import http.server
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse


@dataclasses.dataclass
class Request:
    method: str
    path: str
    query: dict  # name: list of values
    headers: dict  # names in lower case
    body: bytes = b""
    status: int = 0  # of the response
    sent: int = 0  # body bytes written to the socket
    target: str = ""  # path and query as they arrived

    @property
    def agent(self):
        return self.headers.get("user-agent", "").partition("/")[0]


@dataclasses.dataclass
class Response:
    status: int
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes = b""
    framing: str = "length"  # or "chunked", or "close": neither sends a Content-Length, also for HEAD
    before_piece: object = None  # called with the offset in `body` of each piece before it is sent; it may block
    piece_bytes: int = 256 * 1024


def error(status, code, **headers):
    body = json.dumps({"errors": [{"code": code, "message": code.lower().replace("_", " ")}]}).encode()
    return Response(status, {"Content-Type": "application/json", **headers}, body)


def redirect(location, status=307):
    return Response(status, {"Location": location})


def ranged(request, body, headers):
    """The response with `body`, or with the range of it that the request names. A suffix range is ignored."""
    wanted = re.fullmatch(r"bytes=(\d+)-(\d*)", request.headers.get("range", ""))
    if not wanted or not body:
        return Response(200, headers, body)
    first, last = int(wanted[1]), min(int(wanted[2] or len(body)), len(body) - 1)
    if first > last:
        return Response(416, {"Content-Range": f"bytes */{len(body)}"})
    return Response(206, {**headers, "Content-Range": f"bytes {first}-{last}/{len(body)}"}, body[first:last + 1])


def digest_of(body, algorithm="sha256"):
    return f"{algorithm}:{hashlib.new(algorithm, body).hexdigest()}"


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class Authority:
    """A private CA; `certificate` is its PEM file."""

    def __init__(self, scratch, name="ca"):
        self._home = scratch.dir("pki", name)
        self.certificate, self._key = self._make("ca", f"/CN=test {name}", "-addext", "keyUsage=critical,keyCertSign")

    def issue(self, name, *hosts):
        """(certificate file, key file) for these DNS names and IP addresses; without any, a client's."""
        names = ",".join(("IP:" if re.fullmatch(r"[\d.]+|.*:.*", host) else "DNS:") + host for host in hosts)
        return self._make(name, "/CN=" + name, "-CA", self.certificate, "-CAkey", self._key,
                          "-addext", "basicConstraints=critical,CA:FALSE",
                          *(["-addext", "subjectAltName=" + names] if hosts else []))

    def _make(self, name, subject, *more):
        certificate, key = (os.path.join(self._home, name + suffix) for suffix in (".pem", ".key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-nodes", "-days", "2", "-subj", subject, "-keyout", key, "-out", certificate, *more],
                       check=True, capture_output=True, timeout=30)
        return certificate, key


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        registry = self.server.registry
        place = urllib.parse.urlsplit(self.path)
        request = Request(self.command, place.path, urllib.parse.parse_qs(place.query),
                          {name.lower(): value for name, value in self.headers.items()},
                          self.rfile.read(int(self.headers.get("Content-Length", 0))), target=self.path)
        registry.requests.append(request)
        response = registry.answer(dataclasses.replace(request, headers=dict(request.headers)))
        if response is None or registry.stopped.is_set():
            self.close_connection = True
            return
        request.status = response.status
        self._send(request, response)

    do_HEAD = do_PATCH = do_POST = do_GET

    def _send(self, request, response):
        self.send_response(response.status)
        framing = {"length": ("Content-Length", len(response.body)), "chunked": ("Transfer-Encoding", "chunked"),
                   "close": ("Connection", "close")}[response.framing]
        for name, value in [*response.headers.items(), framing]:
            self.send_header(name, value)
        self.end_headers()
        if request.method == "HEAD":
            return
        chunked, step = response.framing == "chunked", response.piece_bytes
        for start in range(0, len(response.body), step):
            if response.before_piece:
                response.before_piece(start)
            piece = response.body[start:start + step]
            request.sent += len(piece)
            self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece) if chunked else piece)
            if self.server.registry.rate:
                time.sleep(len(piece) / self.server.registry.rate)
        if chunked:
            self.wfile.write(b"0\r\n\r\n")

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256
    tls = None

    def finish_request(self, request, client_address):
        self.registry.connections += 1
        if self.tls:
            request = self.tls.wrap_socket(request, server_side=True)
        with request:
            super().finish_request(request, client_address)

    def handle_error(self, request, client_address):
        pass  # a client went away or refused the certificate


class _Server6(_Server):
    address_family = socket.AF_INET6


class MockRegistry:
    """`tls`: (certificate file, key file). `client_ca`: a PEM file; clients must present a certificate of that CA."""

    def __init__(self, scratch, address="127.0.0.1", port=0, tls=None, client_ca=None):
        self.scratch = scratch
        self.filters = []  # the first one sees the request first
        self.requests = []  # every Request as it arrived
        self.connections = 0
        self.rate = None  # bytes per second and connection
        self.stopped = threading.Event()
        self._blobs, self._manifests = {}, {}
        self._server = (_Server6 if ":" in address else _Server)((address, port), _Handler)
        self._server.registry = self
        if tls:
            self._server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self._server.tls.load_cert_chain(*tls)
        if client_ca:
            self._server.tls.verify_mode = ssl.CERT_REQUIRED
            self._server.tls.load_verify_locations(client_ca)
        self.port = self._server.server_address[1]
        self.host = f"[{address}]:{self.port}" if ":" in address else f"{address}:{self.port}"
        self.endpoint = ("https://" if tls else "http://") + self.host
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        scratch.defer(self.stop)

    def stop(self):
        """New connections are refused; open ones are closed at their next request."""
        if not self.stopped.is_set():
            self.stopped.set()
            self._server.shutdown()
            self._server.server_close()

    def add_blob(self, repo, body, algorithm="sha256"):
        digest = digest_of(body, algorithm)
        self._blobs[repo, digest] = body
        return digest

    def add_manifest(self, repo, body, media_type, tag=None, algorithm="sha256"):
        digest = digest_of(body, algorithm)
        for reference in filter(None, (digest, tag)):
            self._manifests[repo, reference] = digest, media_type, body
        return digest

    def push(self, image, tag="v1", repo=None):
        """Stores an Image of harness.origins.image, under `repo` if that is given."""
        def content(blob):
            with open(blob.path, "rb") as file:
                return file.read()
        for blob in image.blobs:
            self.add_blob(repo or image.repo, content(blob))
        self.add_manifest(repo or image.repo, content(image.manifest), image.manifest.media_type)
        self.add_manifest(repo or image.repo, content(image.top), image.top.media_type, tag)

    def tags(self, repo):
        return sorted(reference for owner, reference in list(self._manifests) if owner == repo and ":" not in reference)

    def blob_bytes(self, agent=None):
        """Blob bytes sent so far; only those to one kind of client if `agent` ("waggle", "containerd") is given."""
        return sum(request.sent for request in list(self.requests)
                   if "/blobs/" in request.path and request.status in (200, 206) and agent in (None, request.agent))

    def answer(self, request, first_filter=0):
        """The Response; None closes the connection without one."""
        if first_filter < len(self.filters):
            return self.filters[first_filter](request, functools.partial(self.answer, first_filter=first_filter + 1))
        return self.serve(request)

    def serve(self, request):
        """The spec's response, without filters."""
        if request.path in ("/v2", "/v2/"):
            return Response(200, {"Content-Type": "application/json"}, b"{}")
        found = re.fullmatch(r"/v2/(.+)/(manifests|blobs)/([^/]+)", request.path)
        if not found:
            return error(404, "NAME_UNKNOWN")
        repo, kind, reference = found.groups()
        if kind == "blobs":
            return self._serve_blob(request, repo, reference)
        if (repo, reference) not in self._manifests:
            return error(404, "MANIFEST_UNKNOWN")
        digest, media_type, body = self._manifests[repo, reference]
        return Response(200, {"Content-Type": media_type, "Docker-Content-Digest": digest}, body)

    def _serve_blob(self, request, repo, digest):
        if (repo, digest) not in self._blobs:
            return error(404, "BLOB_UNKNOWN")
        headers = {"Content-Type": "application/octet-stream", "Docker-Content-Digest": digest}
        return ranged(request, self._blobs[repo, digest], headers)


class BasicAuth:
    """A filter that wants one of `users` {name: password}. ECR refuses an expired password with 403, not 401."""

    def __init__(self, users, wrong_status=401):
        self.users, self._wrong_status = users, wrong_status

    def __call__(self, request, proceed):
        given = request.headers.get("authorization")
        if given in [basic(*user) for user in self.users.items()]:
            return proceed(request)
        if given and self._wrong_status != 401:
            return error(self._wrong_status, "DENIED")
        return error(401, "UNAUTHORIZED", **{"WWW-Authenticate": 'Basic realm="registry"'})


class TokenAuth:
    """A filter with a token server at /token. `users` {name: password} may pull everything.

    Anonymous callers get a token too, as at Docker Hub. It opens the repositories in `public`; None: all."""

    def __init__(self, registry, users=None, public=None):
        self.users, self.public = users or {}, public
        self.realm = registry.endpoint + "/token"
        self.service = "mock"
        self.tokens = {}  # token: repositories
        self.user_tokens = set()  # those that were issued for a password

    def __call__(self, request, proceed):
        if request.path == "/token":
            return self._issue(request)
        found = re.fullmatch(r"/v2/(.+)/(?:manifests|blobs|tags|referrers)/[^/]+", request.path)
        opens = self.tokens.get(request.headers.get("authorization", "").removeprefix("Bearer "))
        if opens is not None and (not found or found[1] in opens):
            return proceed(request)
        challenge = f'Bearer realm="{self.realm}",service="{self.service}"'
        challenge += f',scope="repository:{found[1]}:pull"' if found else ""
        challenge += ',error="insufficient_scope"' if opens is not None else ""
        return error(401, "UNAUTHORIZED", **{"WWW-Authenticate": challenge})

    def _issue(self, request):
        fields = {**request.query, **urllib.parse.parse_qs(request.body.decode())}
        given = request.headers.get("authorization")
        if "username" in fields:
            given = basic(fields["username"][0], fields["password"][0])
        if given and given not in [basic(*user) for user in self.users.items()]:
            return error(401, "UNAUTHORIZED")
        asked = [scope.split(":")[1] for scope in " ".join(fields.get("scope", [])).split()]
        token = os.urandom(12).hex()
        self.tokens[token] = [repo for repo in asked if given or self.public is None or repo in self.public]
        if given:
            self.user_tokens.add(token)
        body = {"token": token, "access_token": token, "expires_in": 300}
        return Response(200, {"Content-Type": "application/json"}, json.dumps(body).encode())


def _changes(where, method=None, without=None, **fields):
    """An oddity that drops the header `without` from successful responses, or replaces `fields` of them."""
    def change(request, proceed):
        response = proceed(request)
        if where in request.path and method in (None, request.method) and response.status < 300:
            response.headers.pop(without, None)
            return dataclasses.replace(response, **fields)
        return response
    return lambda registry: registry.filters.append(change)


def _all(*oddities):
    return lambda registry: [oddity(registry) for oddity in oddities]


def _no_ranges(registry):
    def ignore_range(request, proceed):
        request.headers.pop("range", None)
        return proceed(request)
    registry.filters.append(ignore_range)


def _ranges_refused(registry):
    registry.filters.append(lambda request, proceed: Response(416) if "range" in request.headers else proceed(request))


def _once(where, response):
    """An oddity that gives `response` to each kind of client's first request for each path."""
    def install(registry):
        seen = set()

        def first_time(request, proceed):
            key = request.agent, request.method, request.path
            if where not in request.path or key in seen:
                return proceed(request)
            seen.add(key)
            return response
        registry.filters.append(first_time)
    return install


def _behind(registry):
    """A second server with the same content."""
    other = MockRegistry(registry.scratch)
    other.requests = registry.requests
    other.serve = registry.serve
    return other


def _storage_redirect(registry):
    """Object storage refuses a request that has a signed URL and an Authorization header, as S3 does."""
    storage = _behind(registry)
    storage.filters.append(lambda request, proceed: Response(400) if "authorization" in request.headers
                           else proceed(request))
    registry.filters.append(lambda request, proceed: redirect(f"{storage.endpoint}{request.path}?signature=1")
                            if "/blobs/" in request.path else proceed(request))


def _gateway_redirect(registry):
    real = _behind(registry)
    real.filters.append(TokenAuth(real))
    registry.filters.append(lambda request, _: redirect(real.endpoint + request.path))


def _anonymous_token(registry):
    registry.filters.append(TokenAuth(registry))


def _token_redirect(registry):
    auth = TokenAuth(registry)
    auth.realm = registry.endpoint + "/moved"
    registry.filters += [lambda request, proceed: redirect("/token?" + urllib.parse.urlencode(request.query, True))
                         if request.path == "/moved" else proceed(request), auth]


def _long_redirect_chain(registry):
    def hop(request, proceed):
        done = int(request.query.get("hop", [0])[0])
        return proceed(request) if done == 8 else redirect(f"{request.path}?hop={done + 1}", 302)
    registry.filters.append(hop)


# name: function that makes a MockRegistry behave so. None of them needs a credential.
ODDITIES = {
    "plain": lambda registry: None,
    "no digest header": _changes("/manifests/", without="Docker-Content-Digest"),
    "manifest HEAD without a length": _changes("/manifests/", "HEAD", framing="close"),
    "chunked manifests": _changes("/manifests/", framing="chunked"),
    "manifests ended by closing": _changes("/manifests/", framing="close"),
    "manifest HEAD not allowed": _changes("/manifests/", "HEAD", status=405, body=b""),
    "chunked blobs": _changes("/blobs/", framing="chunked"),
    "chunked blobs without ranges": _all(_changes("/blobs/", framing="chunked"), _no_ranges),
    "no ranges": _no_ranges,
    "ranges refused": _ranges_refused,
    "anonymous token": _anonymous_token,
    "redirecting token server": _token_redirect,
    "blobs on object storage": _all(_anonymous_token, _storage_redirect),
    "gateway that redirects to a token registry": _gateway_redirect,
    "eight redirects": _long_redirect_chain,
    "429 without Retry-After": _once("/manifests/", error(429, "TOOMANYREQUESTS")),
    "408 once": _once("/manifests/", error(408, "UNAVAILABLE")),
}
