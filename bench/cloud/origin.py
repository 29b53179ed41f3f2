"""A registry that behaves like a cloud store: it limits each connection but not the total, and answers with a delay."""

import contextlib
import dataclasses
import hashlib
import mmap
import os
import re
import socket
import ssl
import threading
import time

MIB = 1 << 20
PACING_SECONDS = 0.01  # a connection sends this much of its rate at a time


@dataclasses.dataclass(frozen=True)
class Limits:
    rate: float | None = None  # bytes per second and connection
    latency: float = 0.04  # seconds before each response
    refuses_above: int | None = None  # requests at once; further ones get 429
    retry_after: int | None = None
    collapses_above: int | None = None  # with more requests at once, the total falls to a quarter


@dataclasses.dataclass
class Counts:
    body_bytes: int = 0
    requests: int = 0
    refused: int = 0
    most_at_once: int = 0


def make_blob(directory: str, size: int) -> str:
    """Writes incompressible bytes to a file named by their sha256, and returns that name."""
    block, hasher = bytearray(os.urandom(min(size, MIB))), hashlib.sha256()
    with open(f"{directory}/new", "wb") as file:
        for offset in range(0, size, MIB):
            block[:8] = os.urandom(8)
            piece = memoryview(block)[:size - offset]
            hasher.update(piece)
            file.write(piece)
    os.rename(f"{directory}/new", f"{directory}/{hasher.hexdigest()}")
    return hasher.hexdigest()


class Origin:
    """Serves each file of `directory` as a blob of every repository, and under that path in every bucket."""

    def __init__(self, directory: str, limits: Limits, certificate: tuple[str, str] | None = None) -> None:
        self.counts = Counts()
        self._directory, self._limits = directory, limits
        self._lock, self._active = threading.Lock(), 0
        self._tls = None
        if certificate:
            self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self._tls.load_cert_chain(*certificate)
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=512)
        self.endpoint = f"{'https' if certificate else 'http'}://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def stop(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, plain: socket.socket) -> None:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), \
                self._tls.wrap_socket(plain, server_side=True) if self._tls else plain as connection:
            head = b""
            while received := connection.recv(8192):
                head += received
                if head.endswith(b"\r\n\r\n"):
                    self._answer(connection, head.decode())
                    head = b""

    def _answer(self, connection: socket.socket, request: str) -> None:
        time.sleep(self._limits.latency)
        name = re.search(r"/blobs/sha256(?::|%3A)(\w+) ", request)
        if not name:
            connection.sendall(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
        elif not self._admit():
            wait = f"Retry-After: {self._limits.retry_after}\r\n" if self._limits.retry_after else ""
            connection.sendall(f"HTTP/1.1 429 Too Many Requests\r\n{wait}Content-Length: 0\r\n\r\n".encode())
        else:
            try:
                self._send_blob(connection, request, f"{self._directory}/{name[1]}")
            finally:
                with self._lock:
                    self._active -= 1

    def _admit(self) -> bool:
        with self._lock:
            self.counts.requests += 1
            if self._active == self._limits.refuses_above:
                self.counts.refused += 1
                return False
            self._active += 1
            self.counts.most_at_once = max(self.counts.most_at_once, self._active)
            return True

    def _rate(self) -> float | None:
        rate, most = self._limits.rate, self._limits.collapses_above
        return rate * most / 4 / self._active if rate and most and self._active > most else rate

    def _send_blob(self, connection: socket.socket, request: str, path: str) -> None:
        size = os.path.getsize(path)
        first, end, status = 0, size, "200 OK"
        if asked := re.search(r"^range: bytes=(\d+)-(\d*)", request, re.I | re.M):
            first, end = int(asked[1]), min(size, int(asked[2] or size) + 1)
            status = f"206 Partial Content\r\nContent-Range: bytes {first}-{end - 1}/{size}"
        connection.sendall(f'HTTP/1.1 {status}\r\nAccept-Ranges: bytes\r\nETag: "{path[-32:]}"\r\n'
                           f"Content-Length: {end - first}\r\n\r\n".encode())
        if request.startswith("HEAD"):
            return
        with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as content:
            due = time.monotonic()
            while first < end:
                rate = self._rate()
                count = min(end - first, int(rate * PACING_SECONDS) if rate else MIB)
                if self._tls:
                    connection.sendall(content[first:first + count])
                else:
                    count = os.sendfile(connection.fileno(), file.fileno(), first, count)
                first += count
                with self._lock:
                    self.counts.body_bytes += count
                if rate and first < end:
                    due = max(due + count / rate, time.monotonic() - 2 * PACING_SECONDS)
                    time.sleep(max(0.0, due - time.monotonic()))
