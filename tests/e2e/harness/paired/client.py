"""A model of each protocol's usual client. It makes a scenario's reads and compares every byte as it arrives."""

import concurrent.futures
import contextlib
import dataclasses
import http.client
import select
import threading
import time
import urllib.parse

from ..clients.overlaybd import BlockCache
from .generator import KIB, Read
from .origin import NAME

REDIRECTS_MAX = 8
_SERVER_ERRORS = (500, 502, 503, 504)
_BODY_FAULTS = ("cut body", "reset body", "stalled body")


@dataclasses.dataclass(frozen=True)
class Policy:
    timeout: float  # seconds of silence
    retried: tuple  # statuses, and "no response"
    backoff: tuple  # seconds before each retry of a request
    body_retried: tuple = ()  # of _BODY_FAULTS
    body_backoff: tuple = ()
    resumes: bool = False  # continues a broken body, and progress renews the retries; otherwise repeats the read
    obeys_retry_after: bool = False


CONTAINERD = Policy(30, (408, 429), (0,) * 5, ("cut body",), (0,) * 3, resumes=True)
# overlaybd goes on for days. The model stops after 2.5 s of back-off, so that a lasting refusal is a failure.
OVERLAYBD = Policy(30, ("no response", *range(400, 600)), (0, 0, 0, 0.02, 0.04, 0.08, 0.16, 0.32, 0.64, 1.28),
                   _BODY_FAULTS, (0.02, 0.04, 0.08, 0.16, 0.32, 0.64, 1.28))
CURL = Policy(300, (408, 429, *_SERVER_ERRORS), (1, 2, 4), obeys_retry_after=True)  # curl --location --retry 3
# huggingface_hub 0.36: hf_hub_download for a whole file, HfFileSystem for a range.
HUB_FILE = Policy(10, ("no response", *_SERVER_ERRORS), (1, 2, 4, 8, 8), ("stalled body",), (1,) * 5, resumes=True)
HUB_RANGE = dataclasses.replace(HUB_FILE, body_retried=_BODY_FAULTS, body_backoff=HUB_FILE.backoff, resumes=False)
BOTO3 = Policy(60, ("no response", 429, *_SERVER_ERRORS), (0.5, 1, 2, 4), _BODY_FAULTS, (0,) * 4)  # the mean of its jitter


class Failure(Exception):
    """`kind` is an HTTP status or a few words."""

    def __init__(self, kind, detail="", retry_after=0):
        super().__init__(f"{kind} {detail}".strip())
        self.kind, self.retry_after = kind, retry_after


class Client:
    """Reads the file of `origin`, through `node` unless that is None, and gives up after `patience` seconds."""

    policy = None

    def __init__(self, origin, node, patience):
        self.received = self.fallbacks = 0
        self.log = []
        self._origin, self._node, self._file = origin, node, origin.file
        self._direct_url = origin.endpoint + origin.path
        self._deadline = time.monotonic() + patience
        self._pool, self._lock = [], threading.Lock()  # idle connections

    def run(self, reads, workers):
        """Raises Failure. Wrong bytes take precedence over any other failure."""
        failures = []

        def read_unless_failed(read):
            try:
                if not failures:
                    self._read(read)
            except Failure as failure:
                failures.append(failure)

        try:
            self._prepare()
            with concurrent.futures.ThreadPoolExecutor(workers) as threads:
                list(threads.map(read_unless_failed, reads))
        finally:
            for connection in self._pool:
                connection.close()
        if failures:
            raise min(failures, key=lambda failure: failure.kind != "wrong bytes")

    def _prepare(self):
        """Makes the requests that precede all reads."""

    def _open(self, read, headers):
        """Returns a successful response to a GET with these headers."""
        raise NotImplementedError

    def _policy_for(self, read):
        return self.policy

    def _accepts_whole(self, read):
        """Whether the client copes with a 200 in answer to a Range."""
        return read.span is None

    def _note(self, text):
        self.log.append(f"{time.monotonic() - self._origin.began:7.3f} {text}")

    def _check_deadline(self, wait=0):
        if time.monotonic() + wait >= self._deadline:
            raise Failure("unfinished", f"after {self.received} bytes")

    def _sleep(self, seconds):
        self._check_deadline(seconds)
        time.sleep(seconds)

    def _connection(self, url):
        with self._lock:
            for connection in [idle for idle in self._pool if idle.port == url.port]:
                self._pool.remove(connection)
                if not select.select([connection.sock], [], [], 0)[0]:
                    return connection
                connection.close()
        if url.hostname == NAME:  # this process does not use the test's name server
            self._sleep(self._origin.traits.dns)
        host = self._origin.address if url.hostname == NAME else url.hostname
        if not host.startswith("127."):
            raise Failure("redirect off loopback", host)
        timeout = min(self.policy.timeout, max(self._deadline - time.monotonic(), 0.001))
        return http.client.HTTPConnection(host, url.port, timeout=timeout)

    def _release(self, response):
        if response.isclosed() and response.connection.sock:
            with self._lock:
                self._pool.append(response.connection)
        else:
            response.close()
            response.connection.close()

    def _request(self, method, url, headers, redirects=REDIRECTS_MAX):
        """One attempt. The caller releases the response to a GET if its status is below 300."""
        parts = urllib.parse.urlsplit(url)
        connection = self._connection(parts)
        try:
            connection.request(method, url.removeprefix(f"http://{parts.netloc}"), headers=headers)
            response = connection.getresponse()
            response.connection = connection
            self._note(f"{method} {parts.netloc} {headers.get('Range', '')} -> {response.status}")
            if method == "GET" and response.status < 300:
                return response
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            self._note(f"{method} {parts.netloc}: {error!r}")
            self._check_deadline()
            raise Failure("no response", repr(error)) from None
        self._release(response)
        if response.status >= 400:
            text = " ".join(body.decode(errors="replace").split())[:240]
            raise Failure(response.status, text, int(response.getheader("Retry-After", "0")))
        if response.status >= 300 and redirects:
            return self._request(method, _location(url, response), headers, redirects - 1)
        return response

    def _with_retries(self, attempt, *arguments):
        for wait in self.policy.backoff:
            try:
                return attempt(*arguments)
            except Failure as failure:
                if failure.kind not in self.policy.retried:
                    raise
                self._sleep(failure.retry_after if self.policy.obeys_retry_after and failure.retry_after else wait)
        return attempt(*arguments)

    def _expect_size(self, stated):
        if stated != str(self._file.size):
            raise Failure("wrong bytes", f"the size is given as {stated}")

    def _read(self, read):
        policy, span = self._policy_for(read), read.span or range(self._file.size)
        offset, pause, waits = span.start, read.pause, list(policy.body_backoff)
        while True:
            try:
                with contextlib.closing(self._body(read, range(offset, span.stop))) as offsets:
                    for reached in offsets:
                        if policy.resumes and offset < reached < span.stop:
                            offset, waits = reached, list(policy.body_backoff)
                        if read.abandon_at and reached >= read.abandon_at:
                            break
                        if pause and reached >= pause[0]:
                            self._sleep(pause[1])
                            pause = ()
                self._note(f"finished the read from {span.start}")
                return
            except Failure as failure:
                self._note(str(failure))
                if failure.kind not in policy.body_retried or not waits:
                    raise
                self._sleep(waits.pop(0))

    def _body(self, read, span):
        """Requests `span`, and yields the offset in the file after each piece."""
        headers = {}
        if read.span or span.start:
            last = span[-1] if read.span else ""
            headers["Range"] = f"bytes=-{len(span)}" if read.is_suffix else f"bytes={span.start}-{last}"
        response = self._open(read, headers)
        try:
            if response.status == 206:
                if (stated := response.getheader("Content-Range")) != f"bytes {span[0]}-{span[-1]}/{self._file.size}":
                    raise Failure("wrong bytes", f"{stated} for {span}")
            elif not self._accepts_whole(read):
                raise Failure("range ignored")
            offset, end = (span.start, span.stop) if response.status == 206 else (0, self._file.size)
            while offset < span.stop:
                piece = self._piece(response, offset, min(256 * KIB, span.stop - offset))
                if not piece:
                    raise Failure("cut body" if response.length else "wrong bytes", f"(ends at {offset})")
                if piece != self._file.read(offset, len(piece)):
                    raise Failure("wrong bytes", f"from {offset} on")
                offset += len(piece)
                with self._lock:
                    self.received += len(piece)
                yield offset
            if offset == end:
                if self._piece(response, offset, 1):
                    raise Failure("wrong bytes", "beyond the end")
                response.close()
        finally:
            self._release(response)

    def _piece(self, response, offset, size):
        self._check_deadline()
        try:
            return response.read1(size)
        except (OSError, http.client.HTTPException) as error:
            response.connection.close()
            self._check_deadline()
            kind = {TimeoutError: "stalled body", ConnectionResetError: "reset body"}.get(type(error), "cut body")
            raise Failure(kind, f"at {offset}") from None


def _location(url, response):
    """Where the response redirects to, byte for byte; `url` if it does not."""
    location = response.getheader("Location", url)
    return f"http://{urllib.parse.urlsplit(url).netloc}{location}" if location.startswith("/") else location


class RegistryClient(Client):
    """Tries the mirror and then the registry for each request, and repeats a server error of the registry once."""

    policy = CONTAINERD

    def _accepts_whole(self, read):
        return True

    def _open(self, read, headers):
        if self._node:
            url = f"{self._node.mirror}{self._origin.path}?ns=registry.test"
            with contextlib.suppress(Failure):
                return self._with_retries(self._request, "GET", url, headers)
            self._check_deadline()
            with self._lock:
                self.fallbacks += 1
        try:
            return self._with_retries(self._request, "GET", self._direct_url, headers)
        except Failure as failure:
            if failure.kind not in (500, 503, 504):
                raise
        return self._with_retries(self._request, "GET", self._direct_url, headers)


class PlainUrlClient(Client):
    policy = CURL

    def _get(self, url, headers):
        return self._request("GET", f"{self._node.mirror}/blobs/{url}" if self._node else url, headers)

    def _open(self, read, headers):
        return self._with_retries(self._get, self._direct_url, headers)


class DigestUrlClient(PlainUrlClient):
    """Follows the registry's redirect itself, and keeps the signed URL until a request fails or another container starts.

    A direct container start reads through overlaybd's block cache."""

    policy = OVERLAYBD
    _signed_url = _cache = None

    def _read(self, read):
        if read.begins_start:
            self._signed_url = None
        if not self._cache:
            super()._read(read)
            if read.begins_start and not self._node:
                self._cache = BlockCache()
                self._cache.size = self._file.size
        elif span := self._cache.refill_range(len(read.span), read.span.start):
            super()._read(Read(span))
            self._cache.store(span.start, self._file.read(span.start, len(span)))

    def _get(self, url, headers):
        if self._origin.traits.redirect:
            url = self._signed_url = self._signed_url or _location(url, self._request("GET", url, {}, 0))
        try:
            return super()._get(url, headers)
        except Failure:
            self._signed_url = None
            raise


class HubClient(Client):
    """A whole file comes from where a HEAD points; each range goes through the redirect."""

    policy = HUB_FILE

    def _policy_for(self, read):
        return HUB_RANGE if read.span else HUB_FILE

    def _prepare(self):
        self._url = self._node.huggingface + self._origin.path if self._node else self._direct_url
        self._file_url = self._look_up()

    def _look_up(self):
        response = self._with_retries(self._request, "HEAD", self._url, {}, 0)
        self._expect_size(response.getheader("X-Linked-Size") or response.getheader("Content-Length"))
        return _location(self._url, response)

    def _read(self, read):
        if self.received and not read.span:  # a second download
            self._file_url = self._look_up()
        super()._read(read)

    def _open(self, read, headers):
        return self._with_retries(self._request, "GET", self._url if read.span else self._file_url, headers)


class ObjectClient(Client):
    """Asks for the size first, and ties ranges to the ETag."""

    policy = BOTO3

    def _prepare(self):
        self._url = f"http://{self._node.config['objects']['bind'][0]}{self._origin.path}" if self._node else self._direct_url
        response = self._with_retries(self._request, "HEAD", self._url, {})
        self._expect_size(response.getheader("Content-Length"))
        self._etag = response.getheader("ETag")

    def _open(self, read, headers):
        condition = {"If-Match": self._etag} if read.span and self._etag else {}
        return self._with_retries(self._request, "GET", self._url, headers | condition)


CLIENTS = {"registry": RegistryClient, "digest-url": DigestUrlClient, "plain-url": PlainUrlClient, "hub": HubClient,
           "object": ObjectClient, "ecr-url": DigestUrlClient}
