"""Thousands of open connections to an S3 port, driven by one thread.

    crowd = Crowd(context.scratch, s3(node)).open(1920)
    crowd.send(itertools.repeat(Read(BACKED, "key", content)))
    expect_equal(crowd.receive(), {"correct": 1920}, "outcomes")
"""

import collections
import contextlib
import dataclasses
import re
import resource
import selectors
import socket
import ssl
import urllib.parse

from ..runner.cases import Skip, expect
from .s3_client import byte_range, path_of

SILENCE_MAX = 60  # seconds


def need_descriptors(count):
    """Raises this process's limit on open files. The daemons that it starts raise theirs to the same."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < count:
        raise Skip(f"needs a hard limit of {count} open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def limit_descriptors(node, count):
    hard = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)[1]
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (count, hard))


@dataclasses.dataclass(frozen=True, eq=False)
class Read:
    """A GET of the object whose bytes are `content`: all of it, or `size` bytes from `first`."""

    bucket: str
    key: str
    content: bytes
    first: int = 0
    size: int = 0

    def expected(self):
        return memoryview(self.content)[self.first:self.first + self.size if self.size else None]


class _Response:
    """Compares a response with the expected one as it arrives."""

    def __init__(self, read):
        self._rest, self._text, self._status, self._left = read.expected(), b"", None, None

    def take(self, data):
        """The outcome, or None while more is to come."""
        if not data:
            return "closed"
        if self._status is None:
            head, separator, data = (self._text + data).partition(b"\r\n\r\n")
            self._text = b"" if separator else head
            if not separator:
                return None
            self._status, self._left = int(head.split()[1]), int(re.search(rb"Content-Length: (\d+)", head)[1])
        self._left -= len(data)
        if self._status not in (200, 206):
            self._text += data
            return None if self._left else f"{self._status} " + re.search(r"<Message>([^:<]*)", self._text.decode())[1]
        if self._rest[:len(data)].tobytes() != data:
            return "wrong bytes"
        self._rest = self._rest[len(data):]
        if self._left:
            return None
        return "short" if self._rest else "correct"


class Crowd:
    """Connections to the endpoint of `client`, an S3Client. They stay open until the case ends."""

    def __init__(self, scratch, client):
        self._client, self._sockets, self._awaited = client, [], {}
        self._url = urllib.parse.urlsplit(client.endpoint)
        self._tls = ssl.create_default_context(cafile=client.certificate) if self._url.scheme == "https" else None
        scratch.defer(self.close)

    def open(self, count):
        for _ in range(count):
            connection = socket.create_connection((self._url.hostname, self._url.port), SILENCE_MAX)
            self._sockets.append(self._tls.wrap_socket(connection, server_hostname=self._url.hostname)
                                 if self._tls else connection)
        return self

    def send(self, reads, padding=0):
        """Sends one of `reads` on each connection, with a header of `padding` bytes."""
        requests = {}
        for connection, read in zip(self._sockets, reads, strict=False):
            if read not in requests:
                path = path_of(read.bucket, read.key)
                headers = self._client.signed_headers("GET", path, None, byte_range(read.first, read.size) if read.size else {})
                lines = "".join(f"{name}: {value}\r\n" for name, value in {**headers, "x-padding": "x" * padding}.items())
                requests[read] = f"GET {path} HTTP/1.1\r\n{lines}\r\n".encode()
            with contextlib.suppress(ConnectionError):  # a refusal may be waiting to be read
                connection.sendall(requests[read])
            self._awaited[connection] = _Response(read)
        return self

    def receive(self, only_refusals=False):
        """Reads the responses, and counts their outcomes: "correct", "closed", or such as "503 too many connections".

        With `only_refusals` it waits for each to begin, and leaves the successful ones for the next call.
        """
        outcomes = collections.Counter()
        with selectors.DefaultSelector() as selector:
            for connection in self._awaited:
                selector.register(connection, selectors.EVENT_READ)
            while selector.get_map():
                ready = selector.select(SILENCE_MAX)
                expect(ready, f"{len(selector.get_map())} connections got no response; the others: {dict(outcomes)}")
                for connection in (key.fileobj for key, _ in ready):
                    try:
                        if only_refusals and connection.recv(10, socket.MSG_PEEK) == b"HTTP/1.1 2":
                            selector.unregister(connection)
                            continue
                        outcome = self._awaited[connection].take(connection.recv(256 * 1024))
                    except (ConnectionError, ssl.SSLError):
                        outcome = "closed"
                    if outcome:
                        outcomes[outcome] += 1
                        selector.unregister(connection)
                        del self._awaited[connection]
        return dict(outcomes)

    def close(self):
        for connection in self._sockets:
            connection.close()
