"""A reader that asks as overlaybd does: whom, for what, when again, and what it takes for an answer.

After registryfs_v2.cpp, cache/store.cpp, full_file_cache/cache_store.cpp and main.cpp of containerd/overlaybd 063821f,
for a registry without login."""

import errno
import random
import socket
import time
import uuid

ACTUAL_URL_SECONDS = 300
READ_SECONDS = 30  # for a read with all its tries
DEVICE_SECONDS = 7 * 24 * 3600  # for one of the block device, with all of those
RETRIES = 3
REDIRECTS = 8
TAR_HEADER = 3 * 512  # before the layer's own file, so that its reads keep to no boundary
HEADER_BYTES = 4096  # of a layer's header, and of its trailer
SKIPPED_BYTES = 4096  # a body that nobody wants is read to its end if it is no longer, for the connection's sake
GOOD = (200, 206)
FAILED = -1  # in place of a status: no connection, or no answer in time
REFILL = 256 * 1024  # the default of cacheConfig.refillSize
PAGE = 4096
START_READ_BYTES_MAX = 64 * 1024


def ecr_target(name, signature):
    """The path and query of a presigned S3 URL, as ECR redirects to. The path depends on `name`, but does not show it."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    return (f"/store/{uuid.uuid5(uuid.NAMESPACE_URL, name)}?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date={now}"
            f"&X-Amz-SignedHeaders=host&X-Amz-Expires=3600&X-Amz-Credential=TEST%2F{now[:8]}%2Fus-east-1%2Fs3%2Faws4_request"
            f"&X-Amz-Signature={signature}")


def start_reads(size, seed, count=135):
    """Returns the (offset, length) of a container start's reads in a layer of `size` bytes, to be made one at a time.

    The shares are fitted to a measured start: 135 reads and 6 MiB of 256, which take 116 requests with the block cache."""
    chance, reads = random.Random(f"start {seed}"), []
    continuing = set(chance.sample(range(1, count), count * 17 // 100))
    for index in range(count):
        length = START_READ_BYTES_MAX if chance.random() < 0.42 else chance.randrange(PAGE, START_READ_BYTES_MAX, PAGE)
        length = min(length, size - TAR_HEADER)
        if index in continuing and sum(reads[-1]) + length <= size:
            offset = sum(reads[-1])
        else:
            offset = chance.randrange(TAR_HEADER, size - length + 1, PAGE)
        reads.append((offset, length))
    return reads


class BlockCache:
    """A node's cache of one layer, in aligned blocks. It outlives a container, and evicts nothing."""

    def __init__(self, block_bytes=REFILL):
        self.size = None  # of the layer, once it has been opened
        self._block_bytes, self._blocks = block_bytes, {}  # by offset

    def _starts(self, count, offset):
        return range(offset - offset % self._block_bytes, offset + count, self._block_bytes)

    def refill_range(self, count, offset):
        """The one range that a read requests: from its first missing block to its last. Empty for a hit."""
        missing = [start for start in self._starts(count, offset) if start not in self._blocks]
        return range(missing[0], min(missing[-1] + self._block_bytes, self.size)) if missing else range(0)

    def store(self, offset, body):
        for start in self._starts(len(body), offset):
            self._blocks[start] = bytes(body[start - offset:start - offset + self._block_bytes])

    def read(self, count, offset):
        return b"".join(self._blocks[start][max(offset - start, 0):offset + count - start]
                        for start in self._starts(count, offset))


class Connection:
    """Keep-alive, one request at a time."""

    def __init__(self, host, port, deadline):
        self._socket = socket.create_connection((host, port), timeout=max(0.001, deadline - time.monotonic()))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._buffer = memoryview(bytearray(64 * 1024))  # the most that an answer's head may take

    def close(self):
        self._socket.close()

    def usable(self):
        """Nothing has come since the last answer, no end either."""
        try:
            self._socket.setblocking(False)
            self._socket.recv(1, socket.MSG_PEEK)
        except BlockingIOError:
            return True
        except OSError:
            pass
        return False

    def _receive_into(self, place, deadline):
        self._socket.settimeout(max(0.001, deadline - time.monotonic()))
        count = self._socket.recv_into(place)
        if count == 0:
            raise ConnectionError("closed before the end")
        return count

    def ask(self, request, deadline):
        """(status, headers, how many bytes of body follow, those that came with the head)"""
        self._socket.settimeout(max(0.001, deadline - time.monotonic()))
        self._socket.sendall(request)
        have = 0
        while True:
            have += self._receive_into(self._buffer[have:], deadline)
            head, end, _ = bytes(self._buffer[:have]).partition(b"\r\n\r\n")
            if end:
                break
        first, *lines = head.decode("latin-1").split("\r\n")
        headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
        return int(first.split()[1]), headers, int(headers["content-length"]), self._buffer[len(head) + 4:have]

    def body(self, wanted, begun, deadline):
        """`wanted` bytes, or those that came before the connection broke."""
        body = memoryview(bytearray(wanted))
        have = min(len(begun), wanted)
        body[:have] = begun[:have]
        try:
            while have < wanted:
                have += self._receive_into(body[have:], deadline)
        except OSError:
            pass
        return body[:have]


class Http:
    """GET, with one connection to each server. `statuses` holds every answer: (url, status)."""

    def __init__(self):
        self._connections, self.statuses = {}, []

    def get(self, url, deadline, wanted=0, first=None, redirects=0):
        """(status, headers, the first `wanted` bytes of the body); with `first` it asks for that range."""
        try:
            status, headers, body = self._get(url, deadline, wanted, first)
        except OSError:
            status, headers, body = FAILED, {}, b""
        self.statuses.append((url, status))
        if 300 <= status < 400 and redirects and "location" in headers:
            return self.get(headers["location"], deadline, wanted, first, redirects - 1)
        return status, headers, body

    def _get(self, url, deadline, wanted, first):
        scheme, _, rest = url.partition("://")
        server, _, path = rest.partition("/")
        if scheme != "http":
            raise OSError(f"{scheme}:// is not spoken here")
        span = f"Range: bytes={first}-{first + wanted - 1}\r\n" if first is not None else ""
        request = (f"GET /{path} HTTP/1.1\r\nHost: {server}\r\nUser-Agent: overlaybd/1.0\r\n"
                   f"Connection: keep-alive\r\n{span}\r\n").encode()
        connection = self._connections.pop(server, None)
        if connection and not connection.usable():
            connection.close()
            connection = None
        if not connection:
            host, _, port = server.partition(":")
            connection = Connection(host, int(port or 80), deadline)
        kept = False
        try:
            status, headers, length, begun = connection.ask(request, deadline)
            body = connection.body(length if length <= SKIPPED_BYTES else min(wanted, length), begun, deadline)
            kept = len(body) == length and headers.get("connection", "").lower() != "close"
            return status, headers, body[:wanted]
        finally:
            if kept:
                self._connections[server] = connection
            else:  # a body that nobody wants goes with its connection
                connection.close()


class Layer:
    """A layer's blob at `url` of the registry. With `p2p`, the address in p2pConfig, all content is asked of that;
    without it in pieces of `refill` bytes, which is how overlaybd fills the cache that it has only then.
    `cache` replaces `refill` with a BlockCache that several starts on one node can share."""

    def __init__(self, url, p2p=None, refill=0, patience=DEVICE_SECONDS, cache=None):
        self.url, self._p2p, self._patience = url, p2p, patience
        self.cache = None if p2p else cache or (BlockCache(refill) if refill else None)
        self.http = Http()
        self._actual, self._until = None, 0.0
        self.resolved = self.device_retries = 0
        self.size = (self.cache and self.cache.size) or self._length()
        if self.cache:
            self.cache.size = self.size

    def _resolve(self, deadline):
        """Where the registry sends readers, or the registry itself; None when it says neither."""
        if self._actual and time.monotonic() < self._until:
            return self._actual
        self.resolved += 1
        self._actual, self._until = None, time.monotonic() + ACTUAL_URL_SECONDS
        self.http.get(self.url, deadline, wanted=1, first=0)  # does it want a token?
        status, headers, _ = self.http.get(self.url, deadline)
        if 300 <= status < 400:
            self._actual = headers["location"]
        elif status == 200:
            self._actual = self.url
        return self._actual

    def _data(self, first, count, deadline):
        """(status, headers, body); the actual URL is forgotten unless all went well."""
        actual = self._resolve(deadline)
        if actual is None:
            return FAILED, {}, b""
        url = f"{self._p2p}/{actual}" if self._p2p else actual
        answer = self.http.get(url, deadline, count, first, REDIRECTS)
        if answer[0] not in GOOD:
            self._actual = None
        return answer

    def _length(self):
        deadline = time.monotonic() + READ_SECONDS
        for _ in range(1 + RETRIES):
            status, headers, _ = self._data(0, 1, deadline)
            if status in GOOD:
                total = headers.get("content-range", "").rpartition("/")[2]
                return int(total or headers["content-length"])
        code = {401: errno.EPERM, 403: errno.EPERM, 429: errno.EBUSY}.get(status, errno.ENOENT)
        raise OSError(code, f"open {self.url}: {status}")

    def pread(self, count, offset):
        """What one read of the registry's file gives: fewer bytes when the answer was cut."""
        count = min(count, self.size - offset)
        deadline = time.monotonic() + READ_SECONDS
        for attempt in range(1 + RETRIES):
            status, _, body = self._data(offset, count, deadline)
            if status in GOOD:
                return body
            if time.monotonic() >= deadline:
                raise TimeoutError(errno.ETIMEDOUT, f"read at {offset}")
            if attempt < RETRIES:
                time.sleep(0.001)
        raise OSError(errno.ENOENT, f"read at {offset}: {status}")

    def _through_cache(self, count, offset):
        """A refill that is cut fails the read, and none of it is kept."""
        if span := self.cache.refill_range(count, offset):
            body = self.pread(len(span), span.start)
            if len(body) != len(span):
                raise ConnectionError(f"read at {offset}: cut")
            self.cache.store(span.start, body)
        return self.cache.read(count, offset)

    def read(self, count, offset):
        """As the block device does it: a read that fails or comes short is done again as a whole (a compressed layer
        knows no half reads), after 20 ms, 40 ms, ... up to 30 s."""
        count = min(count, self.size - offset)
        pause, end = 0.02, time.monotonic() + self._patience
        while True:
            try:
                body = self._through_cache(count, offset) if self.cache else self.pread(count, offset)
                if len(body) == count:
                    return body
                failure = f"{len(body)} of {count} bytes came"
            except OSError as error:
                failure = error
            if time.monotonic() > end:
                raise TimeoutError(errno.ETIMEDOUT, f"the container waits for {count} bytes at {offset}: {failure}")
            self.device_retries += 1
            time.sleep(pause)
            pause = min(2 * pause, 30)

    def open_device(self):
        """What is read before the first block: the tar header, the layer's header, its trailer and its index."""
        self.read(TAR_HEADER, 0)
        self.read(HEADER_BYTES, TAR_HEADER)
        self.read(HEADER_BYTES, self.size - HEADER_BYTES)
        index = min(64 * 1024, self.size - HEADER_BYTES)
        self.read(index, self.size - HEADER_BYTES - index)
