"""A real MinIO on loopback behind a relay that counts, and nodes that serve S3.

    store = Store(context.scratch)                    # an empty bucket `store.bucket`
    store.put("a/key", b"content")
    cluster = start_nodes(context, 2, store)          # the nodes call that bucket BACKED
    s3(cluster.nodes[0]).read(BACKED, "a/key")
    create_local_bucket(cluster.nodes)                # LOCAL
"""

import contextlib
import dataclasses
import functools
import itertools
import os
import re
import socket
import subprocess
import threading
import time
import types

from ..clients.basic import http_get
from ..clients.s3_client import Keys, S3Client, path_of
from ..nodes.cluster import CLOSED_PORT, ROOT, Cluster, merged
from ..runner import process
from ..runner.cases import Skip

OBJECTS_PORT = 30006
BACKED, LOCAL = "backed", "local"
STORE_KEYS = Keys("store-test-key", "store-test-secret")
NODE_KEYS = Keys("node-test-key", "node/test+secret")
IS_SOAK = "WAGGLE_SOAK" in os.environ


def tool(name):
    """The path of minio, s5cmd or rclone, or of the python that has boto3 and webdataset."""
    path = os.path.join(ROOT, ".deps", *(["s3"] if name == "python" else ["conda", "s3"]), "bin", name)
    if not os.access(path, os.X_OK):
        raise Skip("run dev.d/tools/s3_tools.sh")
    return path


def write_private(path, text):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(text)
    return path


@functools.cache
def minio_address(scratch):
    """Starts the MinIO that all stores of a case share."""
    host = f"{process.private_net()}.253"
    return start_minio(scratch, host, process.free_port(host))


def start_minio(scratch, host, port):
    program = tool("minio")
    server = scratch.start("minio", [program, "server", scratch.dir("minio"), "--address", f"{host}:{port}", "--quiet"], env={
        "HOME": scratch.dir("minio-home"), "MINIO_ROOT_USER": STORE_KEYS.access, "MINIO_ROOT_PASSWORD": STORE_KEYS.secret,
        "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_API_ODIRECT": "off"})

    def is_ready():
        if not server.running():
            raise AssertionError(f"minio ended with {server.exit_code()}:\n{server.tail()}")
        with contextlib.suppress(OSError):
            return http_get(f"http://{host}:{port}/minio/health/cluster", timeout=2).status == 200

    process.wait_for(is_ready, 60, "MinIO is ready")
    return host, port


@dataclasses.dataclass
class Request:
    method: str
    target: str = dataclasses.field(repr=False)
    range: str  # the header's value, or ""
    sent_bytes: int = 0  # of the response, with its header


class Relay:
    """Passes HTTP connections on to `target` unchanged, and records the requests and the size of their responses."""

    _REQUEST = re.compile(rb"(GET|HEAD|PUT|POST|DELETE) (\S+) HTTP/1\.1\r\n")
    _RANGE = re.compile(rb"\r\nrange: *([^\r]*)", re.IGNORECASE)

    def __init__(self, scratch, target, address=None):
        self.requests = []
        self.rate = None  # bytes per second, for all responses together
        self.held = []  # the requests whose responses hold() has stopped
        self._target, self._hold_after, self._free_at = target, None, 0.0
        self._changed = threading.Condition()
        self._listener = socket.create_server((address or f"{process.private_net()}.252", 0))
        self._sockets = {self._listener}
        self.address = "{}:{}".format(*self._listener.getsockname())
        threading.Thread(target=self._accept, daemon=True).start()
        scratch.defer(self.stop)

    def sent_bytes(self):
        return sum(request.sent_bytes for request in self.requests)

    def requested_bytes(self, object_bytes):
        """What the GET requests ask for, if all are about one object of that size."""
        total = 0
        for request in self.requests:
            if request.method == "GET":
                first, _, last = (request.range or "bytes=0-").removeprefix("bytes=").partition("-")
                total += min(int(last or object_bytes) + 1, object_bytes) - int(first) if first else int(last)
        return total

    def count(self, method):
        return sum(request.method == method for request in self.requests)

    def hold(self, after_bytes):
        """Stops each response once it has sent `after_bytes`, until hold(None)."""
        with self._changed:
            self._hold_after = after_bytes
            self._changed.notify_all()

    def stop(self):
        """Closes all connections and refuses new ones."""
        self.hold(None)
        for open_socket in list(self._sockets):
            with contextlib.suppress(OSError):
                open_socket.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, socket.create_connection(self._target) as server:
            self._sockets |= {client, server}
            current = [Request("", "", "")]
            responses = threading.Thread(target=self._copy, args=(server, client, self._on_response, current), daemon=True)
            responses.start()
            self._copy(client, server, self._on_request, current)
            responses.join()
            self._sockets -= {client, server}

    @staticmethod
    def _copy(source, sink, observe, current):
        buffer = memoryview(bytearray(256 * 1024))
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while size := source.recv_into(buffer):
                observe(current, buffer[:size])
                sink.sendall(buffer[:size])
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def _on_request(self, current, data):
        """Clients do not pipeline, so a request starts at the start of a read."""
        if line := self._REQUEST.match(data):
            wanted = self._RANGE.search(bytes(data[:8192]).partition(b"\r\n\r\n")[0])
            current[0] = Request(line[1].decode(), line[2].decode(), wanted[1].decode() if wanted else "")
            self.requests.append(current[0])

    def _on_response(self, current, data):
        request = current[0]

        def may_send():
            return self._hold_after is None or request.sent_bytes < self._hold_after

        with self._changed:
            if not may_send():
                self.held.append(request)
                self._changed.wait_for(may_send)
            request.sent_bytes += len(data)
            self._free_at = max(self._free_at, time.monotonic()) + (len(data) / self.rate if self.rate else 0)
            pause = self._free_at - time.monotonic()
        if pause > 0:
            time.sleep(pause)


class Store:
    """A new bucket in the shared MinIO. `endpoint` leads through `relay`; `direct` is a client that is not counted."""

    _numbers = itertools.count()

    def __init__(self, scratch):
        address = minio_address(scratch)
        self.direct = S3Client("http://{}:{}".format(*address), STORE_KEYS)
        self.bucket = self.direct.create_bucket(f"bucket-{next(self._numbers)}")
        scratch.defer(self.direct.request, "DELETE", path_of(self.bucket), None, {"x-minio-force-delete": "true"})
        self.relay = Relay(scratch, address)
        self.endpoint = f"http://{self.relay.address}"
        self.credentials_file = write_private(
            os.path.join(scratch.dir("keys"), f"{self.bucket}.credentials"),
            f"[default]\naws_access_key_id = {STORE_KEYS.access}\naws_secret_access_key = {STORE_KEYS.secret}\n")

    def put(self, key, content, headers=None):
        self.direct.put(self.bucket, key, content, headers)
        return content

    def presign(self, key, **options):
        """A URL that leads through the relay."""
        return S3Client(self.endpoint, STORE_KEYS).presign(self.bucket, key, **options)

    def bucket_config(self, **settings):
        """An entry of objects.buckets."""
        return {"endpoint": self.endpoint, "bucket": self.bucket, "credentials_file": self.credentials_file, **settings}


def keys_config(scratch):
    """Configuration that makes NODE_KEYS valid."""
    path = write_private(os.path.join(scratch.dir("keys"), "access-keys"), f"{NODE_KEYS.access}:{NODE_KEYS.secret}\n")
    return {"objects": {"access_keys_file": path}}


def tls_config(scratch, addresses, is_authority=True):
    """Configuration with a self-signed certificate for `addresses`."""
    certificate, key = (os.path.join(scratch.dir("keys"), name) for name in ("tls.crt", "tls.key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-days", "2", "-subj", "/CN=waggle-e2e", "-keyout", key, "-out", certificate,
                    *([] if is_authority else ["-addext", "basicConstraints=critical,CA:FALSE"]),
                    "-addext", "subjectAltName=" + ",".join(f"IP:{address}" for address in addresses)],
                   check=True, capture_output=True, timeout=30)
    return {"objects": {"tls_cert": certificate, "tls_key": key}}


def idle_nodes(context, count, store=None, config=None, tls=False):
    """A Cluster, not started, that accepts NODE_KEYS. With `store`, BACKED is its bucket and its URLs are allowed."""
    net = process.private_net()
    base = keys_config(context.scratch)
    if store:
        base = merged(base, {"objects": {"buckets": {BACKED: store.bucket_config()}},
                             "upstream": {"allow_local": [store.relay.address]}})
    if tls:
        base = merged(base, tls_config(context.scratch, [f"{net}.{11 + index}" for index in range(count)]))
    no_registry = types.SimpleNamespace(endpoint=f"http://{net}.254:{CLOSED_PORT}")
    return Cluster(context.scratch, no_registry, count, config=merged(base, config or {}))


def start_nodes(context, count, store=None, config=None, tls=False):
    """The same, started and joined."""
    return idle_nodes(context, count, store, config, tls).start()


def s3(node, keys=NODE_KEYS, tls=False, timeout=60):
    """A client of the node's S3 listener."""
    return S3Client(f"{'https' if tls else 'http'}://{node.address}:{OBJECTS_PORT}", keys,
                    node.config["objects"].get("tls_cert"), timeout)


def create_local_bucket(nodes, bucket=LOCAL):
    """Creates it through the first node and waits until all know it."""
    s3(nodes[0]).create_bucket(bucket)
    for node in nodes:
        process.wait_for(lambda node=node: s3(node).request("HEAD", path_of(bucket)).status == 200, 30,
                         f"{node.name} knows the bucket {bucket}")
    return bucket


def wait_cached(node, size):
    """Waits until the node's complete blobs have at least `size` bytes."""
    process.wait_for(lambda: sum(blob["size"] for blob in node.api("blobs")["blobs"] if blob["complete"]) >= size, 30,
                     f"{node.name} has cached {size} bytes")


def wait_same_index(nodes):
    process.wait_for(lambda: len({node.api("status")["index"]["root"] for node in nodes}) == 1, 30, "all have the same index")


def peak_memory_bytes(node):
    """The most resident memory that the daemon has had."""
    with open(f"/proc/{node.process.pid}/status") as status:
        return 1024 * int(re.search(r"VmHWM:\s*(\d+) kB", status.read())[1])
