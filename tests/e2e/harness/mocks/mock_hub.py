"""A Hugging Face Hub on loopback, with three ports: the Hub itself, its CDN, and its xet store.

    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(1 << 20))})
    cluster = context.cluster(hub, 3, hub.config())   # huggingface.endpoint, and upstream.allow_local for the CDN
    ... a client with HF_ENDPOINT=cluster.nodes[0].huggingface ...
    expect_equal(hub.file_bytes(), repo.size(), "bytes from the Hub")

Content    Lfs("/a/path") serves a large file from disk. repo.commit(files, branch), repo.tag(name), repo.resolve(rev),
           repo.files(rev). Names are not validated: "../x", "/etc/x" and "a\\nb" are listed and served.
Access     hub.add(..., type="datasets", gated=True, private=True, readers={"hf_a"}); hub.tokens.add("hf_b") makes a
           token valid without opening anything.
Faults     hub.throttle(seconds), hub.truncate(file, at), hub.corrupt(file, at), hub.hold_after(bytes) or
           hold_beyond(offset) and release(), hub.stop() and start(), hub.rate, hub.page_size, hub.link_lifetime.
           hub.filters takes functions `(request, proceed) -> Response`, as in mock_registry.
Mirrors    hub.act_as_mirror(etag_of, oid_of) serves all files itself, with other ETags.
Counts     hub.requests, hub.count(kind="tree"), hub.file_bytes(), hub.xet_used().
"""

import base64
import contextlib
import dataclasses
import functools
import hmac
import http.server
import json
import math
import os
import re
import socket
import threading
import time
import urllib.parse

from ..origins.limiter import BLOCK, TokenBucket
from .hub_content import Lfs, Repository

_TYPES = ("models", "datasets", "spaces", "kernels")
_OPEN_IN_GATED = ("README.md", "LICENSE")


@dataclasses.dataclass
class Request:
    port: str  # "hub", "cdn" or "xet"
    method: str
    target: str  # as it arrived
    headers: dict  # names in lower case
    body: bytes = b""
    kind: str = "other"  # info, tree, paths-info, refs, whoami, xet-read-token, resolve, resolve-cache, cdn, xet
    file: object = None  # the GitFile or Lfs whose bytes the response holds
    status: int = 0
    sent: int = 0  # body bytes written to the socket
    time: float = dataclasses.field(default_factory=time.monotonic)

    @property
    def path(self):
        return self.target.partition("?")[0]

    @property
    def query(self):
        return dict(urllib.parse.parse_qsl(self.target.partition("?")[2]))

    @property
    def token(self):
        scheme, _, value = self.headers.get("authorization", "").partition(" ")
        return base64.b64decode(value).decode().partition(":")[2] if scheme == "Basic" else value or scheme


@dataclasses.dataclass
class Response:
    status: int
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes = b""
    file: object = None  # instead of `body`: the bytes `span` of this file
    span: range = range(0)
    is_xorb: bool = False  # each block of `file` follows the header of an uncompressed chunk

    @property
    def size(self):
        return len(self.span) + 8 * len(self.span[::BLOCK]) * self.is_xorb if self.file else len(self.body)


def _quote(text, safe="/"):
    return urllib.parse.quote(text, safe=safe)


def _json(value, status=200, headers=None):
    return Response(status, {"Content-Type": "application/json; charset=utf-8", **(headers or {})},
                    json.dumps(value).encode())


def _error(status, message, code=None, headers=None):
    named = {"X-Error-Code": code} if code else {}
    return _json({"error": message}, status, {"X-Error-Message": ascii(message)[1:-1], **named, **(headers or {})})


class _Refusal(Exception):
    """Ends a request with `_error(*args)`."""


def _ranged(request, file, headers):
    headers = {"Content-Type": "application/octet-stream", "Accept-Ranges": "bytes", **headers}
    wanted = re.fullmatch(r"bytes=(\d*)-(\d*)", request.headers.get("range", ""))
    if not wanted or not any(wanted.groups()):
        return Response(200, headers, file=file, span=range(file.size))
    if wanted[1]:
        span = range(int(wanted[1]), min(int(wanted[2] or file.size) + 1, file.size))
    else:
        span = range(max(file.size - int(wanted[2]), 0), file.size)
    if not span:
        return Response(416, {"Content-Range": f"bytes */{file.size}"})
    return Response(206, {**headers, "Content-Range": f"bytes {span[0]}-{span[-1]}/{file.size}"}, file=file, span=span)


def _revision_and_path(segments):
    """"refs/pr/1" is one revision, whether its slashes are encoded or not."""
    length = 3 if segments[:1] == ["refs"] else 1
    return "/".join(segments[:length]), "/".join(segments[length:])


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        hub = self.server.hub
        request = Request(self.server.role, self.command, self.requestline.split()[1],
                          {name.lower(): value for name, value in self.headers.items()},
                          self.rfile.read(int(self.headers.get("Content-Length", 0))))
        hub.requests.append(request)
        response = hub.answer(request)
        if response is None:
            self.close_connection = True
            return
        request.status, request.file = response.status, response.file
        size = response.size
        self.send_response(response.status)
        for name, value in {"Content-Length": size, **response.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        if request.method == "HEAD":
            return
        for piece in hub.pieces(response) if response.file else [response.body]:
            request.sent += len(piece)
            self.wfile.write(piece)
        self.close_connection |= request.sent < size

    do_HEAD = do_POST = do_PUT = do_DELETE = do_GET

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, hub, role, address):
        super().__init__(address, _Handler)
        self.hub, self.role, self._connections = hub, role, set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def process_request(self, request, client_address):
        request.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 2 * BLOCK)  # keeps `sent` close to what arrived
        self._connections.add(request)
        super().process_request(request, client_address)

    def shutdown_request(self, request):
        self._connections.discard(request)
        super().shutdown_request(request)

    def handle_error(self, request, client_address):
        with contextlib.suppress(OSError):  # a client went away; anything else is a fault of the mock
            raise

    def stop(self):
        self.shutdown()
        self.server_close()
        for connection in list(self._connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class MockHub:
    """Started at once, and stopped with `scratch`."""

    def __init__(self, scratch, address="127.0.0.1"):
        self.requests = []  # every Request, to any of the three ports
        self.filters = []  # the first one sees the request first
        self.tokens = set()  # valid tokens, besides the readers of repositories
        self.page_size = 1000  # entries in a page of /tree
        self.link_lifetime = 3600  # seconds for which a CDN URL holds
        self.rate = None
        self._repositories, self._cuts, self._flips = {}, {}, {}
        self._throttled_until, self._allowance, self._held_offset = 0, math.inf, math.inf
        self._held_end = math.inf
        self._changed = threading.Condition()
        self._key = os.urandom(16)
        self._address, self._ports, self._servers = address, {"hub": 0, "cdn": 0, "xet": 0}, []
        self.start()
        self.endpoint, self.cdn, self.xet = (f"http://{address}:{port}" for port in self._ports.values())
        scratch.defer(self.stop)

    def config(self, **huggingface):
        """The configuration of a node that uses this Hub, with further keys of its `huggingface` section."""
        return {"huggingface": {"endpoint": self.endpoint, **huggingface},
                "upstream": {"allow_local": [url.removeprefix("http://") for url in (self.cdn, self.xet)]}}

    def add(self, name, files, **options):
        """A Repository whose main branch holds `files`: {path: bytes or Lfs}."""
        repo = Repository(name, **options)
        repo.commit(files)
        self._repositories[repo.type, name] = repo
        return repo

    def start(self):
        """After stop(), listens on the same ports again."""
        self._servers = [_Server(self, role, (self._address, port)) for role, port in self._ports.items()]
        self._ports = {server.role: server.server_address[1] for server in self._servers}

    def stop(self):
        """Refuses new connections and breaks the open ones."""
        while self._servers:
            self._servers.pop().stop()
        self.release()

    def _set_rate(self, rate):
        self._bucket = TokenBucket(rate)

    rate = property(fset=_set_rate, doc="Bytes of files per second, for all connections together; None: no limit.")

    def act_as_mirror(self, etag_of, oid_of=None):
        """Follows its own redirects, and answers with the ETag `etag_of(content)` and no X-Linked headers.

        With `oid_of`, listings have `oid_of(content)` for every file, and nothing about LFS."""
        @functools.cache
        def apply(function, file):
            return function(file.read(0, file.size))

        def answer(request, proceed):
            response = proceed(request)
            files = {key: file for repo in self._repositories.values() for tree in repo.commits.values()
                     for file in tree.values() for key in (file.oid, file.sha256)}
            if request.kind == "resolve" and response.status < 400:
                file = files[(response.headers.get("X-Linked-Etag") or response.headers["ETag"]).strip('"')]
                return _ranged(request, file, {"X-Repo-Commit": response.headers["X-Repo-Commit"], "ETag": apply(etag_of, file)})
            if request.kind == "tree" and response.status == 200 and oid_of:
                entries = json.loads(response.body)
                for entry in entries:
                    entry.pop("lfs", None)
                    if entry["type"] == "file":
                        entry["oid"] = apply(oid_of, files[entry["oid"]])
                return _json(entries, headers=response.headers)
            return response
        self.filters.append(answer)

    def throttle(self, seconds):
        """The Hub's own port answers 429 for that long."""
        self._throttled_until = time.monotonic() + seconds

    def truncate(self, file, at, times=1):
        """The next `times` bodies that reach offset `at` of `file` (from repo.files()) end there."""
        self._cuts[file.sha256] = at, times

    def corrupt(self, file, at, times=math.inf):
        """The next `times` bodies that hold offset `at` of `file` have that byte inverted."""
        self._flips[file.sha256] = at, times

    def hold_after(self, size):
        """Bodies of LFS files stall once `size` more bytes are sent, until release(). See `holding`."""
        self._allowance = size

    def hold_beyond(self, offset, end=math.inf):
        """Bodies of LFS files stall at this offset in the file, until release(). Ranges from `end` on are served."""
        self._held_offset, self._held_end = offset, end

    @property
    def holding(self):
        return self._allowance <= 0

    def release(self):
        with self._changed:
            self._allowance = self._held_offset = math.inf
            self._changed.notify_all()

    def count(self, **fields):
        """How many requests have these values, such as method="HEAD", kind="resolve", status=429."""
        return sum(all(getattr(request, name) == value for name, value in fields.items())
                   for request in list(self.requests))

    def file_bytes(self, file=None):
        """Bytes sent so far of all files, or of one."""
        return sum(request.sent for request in list(self.requests) if request.file and file in (None, request.file))

    def xet_used(self):
        return self.count(port="xet") > 0

    def pieces(self, response):
        """Yields the body of a file, with the rate limit and the faults applied."""
        file, span = response.file, response.span
        for start in span[::BLOCK]:
            block = range(start, min(start + BLOCK, span.stop))
            with self._changed:
                if isinstance(file, Lfs):
                    while self.holding or self._held_offset <= start < self._held_end:
                        self._changed.wait()
                    self._allowance -= len(block)
                cut, flip = (self._take_fault(faults, file, block) for faults in (self._cuts, self._flips))
            piece = file.read(start, len(block))
            if flip is not None:
                piece = piece[:flip] + bytes([piece[flip] ^ 0xff]) + piece[flip + 1:]
            self._bucket.take(len(piece))
            yield 2 * (b"\0" + len(block).to_bytes(3, "little")) * response.is_xorb + piece[:cut]
            if cut is not None:
                return

    @staticmethod
    def _take_fault(faults, file, block):
        """The offset in `block` of the file's fault, or None."""
        at, times = faults.get(file.sha256, (0, 0))
        if times <= 0 or at not in block:
            return None
        faults[file.sha256] = at, times - 1
        return at - block.start

    def answer(self, request, first_filter=0):
        """The Response; None closes the connection without one."""
        if first_filter < len(self.filters):
            return self.filters[first_filter](request, functools.partial(self.answer, first_filter=first_filter + 1))
        try:
            return {"hub": self._serve_hub, "cdn": self._serve_cdn, "xet": self._serve_xet}[request.port](request)
        except _Refusal as refusal:
            return _error(*refusal.args)

    def _serve_hub(self, request):
        segments = [urllib.parse.unquote(segment) for segment in request.path.split("/")[1:]]
        if (left := math.ceil(self._throttled_until - time.monotonic())) > 0:
            bucket = "api" if segments[0] == "api" else "resolvers"
            raise _Refusal(429, "You have been rate-limited.", None, {
                "RateLimit": f'"{bucket}";r=0;t={left}', "RateLimit-Policy": f'"fixed window";"{bucket}";q=500;w=300'})
        if request.token and request.token not in self.tokens.union(
                *(repo.readers for repo in self._repositories.values())):
            raise _Refusal(401, "Invalid credentials in Authorization header")
        match segments:
            case ["api", "whoami-v2"]:
                request.kind = "whoami"
                if not request.token:
                    raise _Refusal(401, "Invalid username or password.")
                return _json({"type": "user", "name": "tester", "orgs": [], "auth": {
                    "type": "access_token", "accessToken": {"displayName": "test", "role": "read"}}})
            case ["api", "resolve-cache", kind, *rest] if kind in _TYPES:
                request.kind = "resolve-cache"
                repo, rest = self._repository(request, kind, rest)
                return self._serve_file(request, repo, rest)
            case ["api", kind, *rest] if kind in _TYPES and rest:
                return self._serve_api(request, *self._repository(request, kind, rest))
            case [*name, "info", "lfs", "objects", "batch"] if request.method == "POST":
                request.kind = "lfs-batch"
                name[-1] = name[-1].removesuffix(".git")
                repo, _ = self._repository(request, *((name[0], name[1:]) if name[0] in _TYPES[1:] else ("models", name)))
                return self._serve_lfs_batch(request, repo)
            case [first, *rest] if "resolve" in rest:
                request.kind = "resolve"
                repo, rest = self._repository(request, *((first, rest) if first in _TYPES[1:] else ("models", segments)))
                return self._serve_file(request, repo, rest[1:])
        raise _Refusal(404, "Sorry, we can't find the page you are looking for.")

    def _repository(self, request, kind, segments):
        """(the repository that `segments` begin with, the remaining segments). A private one looks like none."""
        for length in range(len(segments), 0, -1):
            repo = self._repositories.get((kind, "/".join(segments[:length])))
            if repo and (not repo.private or request.token in repo.readers):
                return repo, segments[length:]
        if request.token:
            raise _Refusal(404, "Repository not found", "RepoNotFound")
        raise _Refusal(401, "Invalid username or password.", None,
                       {"WWW-Authenticate": 'Bearer realm="Authentication required", charset="UTF-8"'})

    @staticmethod
    def _commit(repo, revision):
        if commit := repo.resolve(revision):
            return commit
        raise _Refusal(404, f"Invalid rev id: {revision}", "RevisionNotFound")

    @staticmethod
    def _pass_gate(request, repo):
        if repo.gated and request.token not in repo.readers:
            advice = " and you are not in the authorized list." if request.token else ". Please log in."
            raise _Refusal(403 if request.token else 401, f"Access to model {repo.name} is restricted{advice}",
                           "GatedRepo")

    def _serve_api(self, request, repo, segments):
        call = segments[0] if segments else "revision"
        request.kind = "info" if call == "revision" else call
        revision, path = _revision_and_path(segments[1:] or ["main"])
        commit = self._commit(repo, revision)
        entries = repo.entries(commit, masked=repo.gated and request.token not in repo.readers)
        match request.method.replace("HEAD", "GET"), call:
            case "GET", "revision":
                return self._serve_info(request, repo, commit, entries)
            case "GET", "tree":
                return self._serve_tree(request, entries, path)
            case "POST", "paths-info":
                is_json = "json" in request.headers.get("content-type", "")
                fields = json.loads(request.body) if is_json else urllib.parse.parse_qs(request.body.decode())
                return _json([entries[path] for path in fields.get("paths", []) if path in entries])
            case "GET", "refs":
                groups = {"branches": "refs/heads/", "tags": "refs/tags/", "converts": "refs/convert/"}
                groups |= {"pullRequests": "refs/pr/"} if "include_prs" in request.query else {}
                return _json({group: [{"name": ref.removeprefix(prefix), "ref": ref, "targetCommit": target}
                                      for ref, target in repo.refs.items() if ref.startswith(prefix)]
                              for group, prefix in groups.items()})
            case "GET", "auth-check":
                self._pass_gate(request, repo)
                return Response(200, body=b"OK")
            case "GET", "xet-read-token":
                self._pass_gate(request, repo)
                expires = int(time.time()) + 3600
                return _json({"casUrl": self.xet, "exp": expires, "accessToken": "xet-token"}, headers={
                    "X-Xet-Cas-Url": self.xet, "X-Xet-Access-Token": "xet-token", "X-Xet-Token-Expiration": expires})
        raise _Refusal(404, "Sorry, we can't find the page you are looking for.")

    @staticmethod
    def _serve_info(request, repo, commit, entries):
        siblings = []
        for path in sorted(repo.commits[commit]):
            entry, sibling = entries[path], {"rfilename": path}
            if request.query.get("blobs", "").lower() in ("true", "1"):
                sibling |= {"blobId": entry["oid"], "size": entry["size"]}
                if lfs := entry.get("lfs"):
                    sibling["lfs"] = {"sha256": lfs["oid"], "size": lfs["size"], "pointerSize": lfs["pointerSize"]}
            siblings.append(sibling)
        return _json({"id": repo.name, "author": repo.name.partition("/")[0], "sha": commit, "private": repo.private,
                      "gated": repo.gated and "manual", "disabled": False, "downloads": 0, "likes": 0, "tags": [],
                      "lastModified": "2024-01-01T00:00:00.000Z", "siblings": siblings})

    def _serve_tree(self, request, entries, folder):
        if folder and entries.get(folder, {}).get("type") != "directory":
            raise _Refusal(404, f"{folder} does not exist", "EntryNotFound")
        prefix = folder + "/" if folder else ""
        recursive = request.query.get("recursive", "").lower() in ("true", "1")
        listed = [entry for path, entry in entries.items()
                  if path.startswith(prefix) and (recursive or "/" not in path[len(prefix):])]
        first = int(request.query.get("cursor", 0))
        end, headers = first + self.page_size, {}
        if end < len(listed):
            query = urllib.parse.urlencode({**request.query, "limit": self.page_size, "cursor": end})
            headers["Link"] = f'<{self.endpoint}{request.path}?{query}>; rel="next"'
        return _json(listed[first:end], headers=headers)

    def _serve_file(self, request, repo, segments):
        revision, path = _revision_and_path(segments)
        if path not in _OPEN_IN_GATED:
            self._pass_gate(request, repo)
        commit = self._commit(repo, revision)
        file, headers = repo.commits[commit].get(path), {"X-Repo-Commit": commit, "Accept-Ranges": "bytes"}
        if not file:
            raise _Refusal(404, "Entry not found", "EntryNotFound", {"X-Repo-Commit": commit})
        typed_name = _quote(f"{repo.type}/{repo.name}")
        if isinstance(file, Lfs):
            return Response(302, {
                **headers, "Location": self._cdn_url(file.sha256),
                "X-Linked-Etag": f'"{file.sha256}"', "X-Linked-Size": file.size, "X-Xet-Hash": file.xet_hash,
                "Link": f'<{self.endpoint}/api/{typed_name}/xet-read-token/{commit}>; rel="xet-auth", '
                        f'<{self.xet}/v1/reconstructions/{file.xet_hash}>; rel="xet-reconstruction-info"',
            }, b"Found. Redirecting")
        etag = f'"{file.oid}"'
        if request.kind == "resolve" and not repo.gated and not repo.private:
            location = f"/api/resolve-cache/{typed_name}/{commit}/{_quote(path, '')}?etag={_quote(etag)}"
            return Response(307, {**headers, "Location": location, "X-Linked-Etag": etag}, b"Temporary Redirect.")
        if request.headers.get("if-none-match") == etag:
            return Response(304, {**headers, "ETag": etag})
        return _ranged(request, file, {**headers, "ETag": etag, "Content-Type": "text/plain; charset=utf-8"})

    def _serve_lfs_batch(self, request, repo):
        """git-lfs, docs/api/batch.md"""
        self._pass_gate(request, repo)
        objects = [{**wanted, "actions": {"download": {"href": self._cdn_url(wanted["oid"])}}}
                   for wanted in json.loads(request.body)["objects"]]
        return _json({"transfer": "basic", "objects": objects}, headers={"Content-Type": "application/vnd.git-lfs+json"})

    def _cdn_url(self, sha256):
        signed = f"/xet-bridge/{sha256}?Expires={time.time() + self.link_lifetime:.3f}"
        return f"{self.cdn}{signed}&Signature={self._signature(signed)}"

    def _signature(self, text):
        return hmac.new(self._key, text.encode(), "sha256").hexdigest()

    def _serve_cdn(self, request):
        request.kind = "cdn"
        signed, _, signature = request.target.rpartition("&Signature=")
        if "authorization" in request.headers:  # as S3 does
            return Response(400, body=b"Only one auth mechanism allowed")
        if signature != self._signature(signed) or float(request.query["Expires"]) < time.time():
            return Response(403, body=b"Access denied")
        file = next(file for repo in self._repositories.values() for tree in repo.commits.values()
                    for file in tree.values() if isinstance(file, Lfs) and request.path.endswith(file.sha256))
        return _ranged(request, file, {"ETag": f'"{file.xet_hash}"'})  # 64 hex digits, but not the sha256

    def _serve_xet(self, request):
        """Version 1 of the download protocol, with one xorb for each file."""
        request.kind = "xet"
        files = {file.xet_hash: file for repo in self._repositories.values() for tree in repo.commits.values()
                 for file in tree.values() if isinstance(file, Lfs)}
        call, _, name = request.path.rpartition("/")
        if name not in files or call not in ("/v1/reconstructions", "/reconstructions", "/xorbs"):  # the second: hf_xet 1.2
            return Response(404)
        file = files[name]
        xorb = Response(206, file=file, span=range(file.size), is_xorb=True)
        if call == "/xorbs":
            return xorb
        if request.token != "xet-token":
            return Response(401)
        first = int(re.match(r"bytes=(\d+)", request.headers.get("range", "bytes=0"))[1])
        if first >= file.size:
            return Response(416)
        span = {"start": 0, "end": len(xorb.span[::BLOCK])}
        place = {"url": f"{self.xet}/xorbs/{name}", "range": span, "url_range": {"start": 0, "end": xorb.size - 1}}
        return _json({"offset_into_first_range": first, "fetch_info": {name: [place]},
                      "terms": [{"hash": name, "unpacked_length": file.size, "range": span}]})
