"""An origin that serves one file as a registry, a web server, a Hub or an object store would, with drawn traits."""

import contextlib
import dataclasses
import http.server
import json
import math
import re
import socket
import threading
import time

from ..clients.overlaybd import ecr_target
from ..mocks import mock_hub
from ..network.namespace import LyingDns
from ..origins.limiter import TokenBucket
from .generator import KIB, Traits

NAME, BUCKET = "origin.test", "data"
BRIEF_ERROR_SECONDS = 0.7
LINK_SECONDS = 1  # the lifetime of an expiring URL
_REGISTRY_CODES = {401: "UNAUTHORIZED", 403: "DENIED", 404: "BLOB_UNKNOWN", 429: "TOOMANYREQUESTS"}
_STORE_CODES = {400: "InvalidRequest", 403: "AccessDenied", 404: "NoSuchKey", 412: "PreconditionFailed", 416: "InvalidRange",
                429: "TooManyRequests", 500: "InternalError", 503: "SlowDown"}


@dataclasses.dataclass
class Exchange:
    method: str
    target: str
    range: str
    began: float  # seconds since Origin.begin()
    ended: float = math.nan
    status: int = 0
    sent: int = 0  # bytes of the file

    def __str__(self):
        target = re.sub(r"([0-9a-f]{6})[0-9a-f]{34,}", r"\1", self.target)
        return f"{self.began:7.3f} {self.ended:7.3f} {self.method} {target} {self.range} -> {self.status}, {self.sent} bytes"


class SlowDns(LyingDns):
    """Answers each query after `seconds`. It needs enter_private_network()."""

    seconds = 0

    def _serve(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._reply, args=self._socket.recvfrom(512), daemon=True).start()

    def _reply(self, query, client):
        time.sleep(self.seconds)
        with contextlib.suppress(OSError):
            self._socket.sendto(self._answer(query), client)


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 256 * KIB)  # keeps `sent` close to what arrived
        self.buckets = {}  # by rate, since a connection may be older than the traits
        with contextlib.suppress(OSError):  # the client went away
            super().handle()

    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.origin.serve(self)

    do_HEAD = do_POST = do_GET

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, scratch, origin):
        super().__init__((origin.address, 0), _Handler)
        self.origin = origin
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        scratch.defer(self.server_close)
        scratch.defer(self.shutdown)

    def server_bind(self):
        """Without the base class's reverse lookup, which would go to the machine's name server."""
        self.socket.bind(self.server_address)
        self.server_port = self.socket.getsockname()[1]


class Origin:
    """Serves `file` (an Lfs) at `endpoint` + `path`, and signed URLs on a second port.

    Until begin() it has only the traits that shape URLs and headers, so that a cluster can be prepared quickly."""

    def __init__(self, scratch, address, protocol, file, traits):
        self.address, self.file, self._protocol = address, file, protocol
        self.endpoint = f"http://{NAME if traits.dns else address}:{_Server(scratch, self).server_port}"
        self._cdn = f"http://{address}:{_Server(scratch, self).server_port}"
        self.path = {"plain-url": "/files/data.bin", "hub": "/org/model/resolve/main/data.bin",
                     "object": f"/{BUCKET}/data.bin"}.get(protocol, f"/v2/team/app/blobs/sha256:{file.sha256}")
        self._links = {}  # signed target: when it expires
        self._lock = threading.Lock()
        if protocol == "hub":
            self._hub = mock_hub.MockHub(scratch)
            self._hub.stop()  # only its answers are used
            self._hub.add("org/model", {"data.bin": file})
        self.begin(Traits(redirect=traits.redirect, missing=traits.missing))

    def begin(self, traits):
        """Applies all traits, and starts the log and its clock."""
        self.traits, self.log, self.began = traits, [], time.monotonic()
        self._bucket = TokenBucket(traits.total_rate)
        self._quota_full_at, self._happened = 0.0, set()

    def serve(self, request):
        exchange = Exchange(request.command, request.path, request.headers.get("Range", ""), time.monotonic() - self.began)
        self.log.append(exchange)
        try:
            exchange.status, headers, body = self._refusal(exchange) or self._answer(request)
            time.sleep(min(self.traits.first_byte, 0.02) if "Location" in headers else self.traits.first_byte)
            is_file, has_body = isinstance(body, range), request.command != "HEAD"
            is_chunked = is_file and has_body and "Content-Length" in self.traits.missing
            request.send_response(exchange.status)
            for name, value in (headers | ({"Transfer-Encoding": "chunked"} if is_chunked else
                                           {"Content-Length": len(body)})).items():
                request.send_header(name, value)
            request.end_headers()
            if has_body and is_file:
                self._send_file(request, exchange, body, is_chunked)
            elif has_body:
                request.wfile.write(body)
        finally:
            exchange.ended = time.monotonic() - self.began

    def _is_first(self, event):
        with self._lock:
            is_first = event not in self._happened
            self._happened.add(event)
            return is_first

    def _error(self, status, wait=1):
        text = f"the origin says {status}"
        headers = {"Retry-After": math.ceil(wait)} if self.traits.retry_after and status in (429, 503) else {}
        if status == 416:
            headers["Content-Range"] = f"bytes */{self.file.size}"
        if self._protocol == "object":
            body = f"<Error><Code>{_STORE_CODES.get(status, 'Unknown')}</Code><Message>{text}</Message></Error>"
            return status, headers | {"Content-Type": "application/xml"}, body.encode()
        error = {"code": _REGISTRY_CODES.get(status, "UNKNOWN"), "message": text}
        body = json.dumps({"error": text} if self._protocol == "hub" else {"errors": [error]})
        return status, headers | {"Content-Type": "application/json"}, body.encode()

    def _refusal(self, exchange):
        status, when = self.traits.error or (0, "")
        if when == "always" or (when == "briefly" and exchange.began < self.log[0].began + BRIEF_ERROR_SECONDS):
            return self._error(status)
        if self.traits.quota and exchange.target not in self._links:
            burst, interval = self.traits.quota
            with self._lock:
                wait = self._quota_full_at - (burst - 1) * interval - exchange.began
                if wait > 0:
                    return self._error(429, wait)
                self._quota_full_at = max(self._quota_full_at, exchange.began) + interval
        return None

    def _answer(self, request):
        """(status, headers, bytes or a range of the file)"""
        if request.path.startswith("/store/"):
            is_valid = time.monotonic() < self._links.get(request.path, 0)
            is_allowed = request.command == "GET" or self.traits.redirect != "get-only"
            return self._content(request) if is_valid and is_allowed else self._error(403)
        if self._protocol == "hub":
            return self._hub_answer(request)
        if request.path.partition("?")[0] != self.path:
            return (200, {}, b"{}") if request.path == "/v2/" else self._error(404)
        return (307, {"Location": self._sign()}, b"") if self.traits.redirect else self._content(request)

    def _hub_answer(self, request):
        sent = {name.lower(): value for name, value in request.headers.items()}
        answer = self._hub.answer(mock_hub.Request("hub", request.command, request.path, sent, request.body))
        headers = {name: value for name, value in answer.headers.items() if name not in ("Link", "X-Xet-Hash")}
        if "Location" in headers:
            link = self._sign()
            headers["Location"] = self.endpoint + link if link.startswith("/") else link  # relative means "renamed" there
        return answer.status, headers, answer.body

    def _sign(self):
        """A URL that is valid only byte for byte."""
        kind = self.traits.redirect
        name = f"sha256%3A{self.file.sha256}" if "sha256" in self.path else "data.bin"
        folder, query = ("a%2Fb%2bc%3D//%7Ed+e;v=1", "x=a%2Fb+c%20%3d&&flag&") if kind == "odd" else ("files", "")
        with self._lock:
            target = f"/store/{folder}/{name if kind == 'odd' else name.replace('%3A', '/')}?{query}sig={len(self._links)}"
            if self._protocol == "ecr-url":
                target = ecr_target(name, f"{len(self._links):064x}").replace("?", f"?{query}")
            self._links[target] = time.monotonic() + (LINK_SECONDS if kind == "expiring" else math.inf)
        return target if kind == "relative" else self._cdn + target

    def _content(self, request):
        if "once" in self.traits.error and request.command == "GET" and self._is_first("error"):
            return self._error(self.traits.error[0])
        size, etag = self.file.size, f'"{self.file.xet_hash[:32]}"'
        headers = {"ETag": etag, "Accept-Ranges": "none" if self.traits.no_ranges else "bytes",
                   "Content-Type": "application/octet-stream", "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT"}
        if request.path.startswith("/v2/"):
            headers["Docker-Content-Digest"] = f"sha256:{self.file.sha256}"
        headers = {name: value for name, value in headers.items() if name not in self.traits.missing}
        if request.headers.get("If-Match", etag) != etag:
            return self._error(412)
        wanted = re.fullmatch(r"bytes=(?:(\d+)-(\d*)|-(\d+))", request.headers.get("Range", ""))
        if not wanted or self.traits.no_ranges:
            return 200, headers, range(size)
        first, last, suffix = wanted.groups()
        span = range(max(size - int(suffix), 0), size) if suffix else range(int(first), min(int(last or size) + 1, size))
        if not span:
            return self._error(416)
        return 206, headers | {"Content-Range": f"bytes {span[0]}-{span[-1]}/{size}"}, span

    def _send_file(self, request, exchange, span, is_chunked):
        traits = self.traits
        own_bucket = request.buckets.setdefault(traits.connection_rate, TokenBucket(traits.connection_rate))
        step = min([512 * KIB, *(rate // 100 for rate in (traits.connection_rate, traits.total_rate) if rate)])
        pause_at, pause_seconds, pause_when = traits.pause or (-1, 0, "")
        starts = sorted({*span[::step], *(offset for offset in (pause_at, traits.cut) if offset in span)})
        for start, end in zip(starts, [*starts[1:], span.stop], strict=True):
            if start == pause_at and (pause_when == "always" or self._is_first("pause")):
                time.sleep(pause_seconds)
            if traits.cut and start == traits.cut and self._is_first("cut"):
                request.close_connection = True
                return
            own_bucket.take(end - start)
            self._bucket.take(end - start)
            piece = self.file.read(start, end - start)
            request.wfile.write(b"%x\r\n%b\r\n" % (len(piece), piece) if is_chunked else piece)
            exchange.sent += len(piece)
        if is_chunked:
            request.wfile.write(b"0\r\n\r\n")
