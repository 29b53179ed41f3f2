"""Nodes in front of a MinIO whose relay can fail.

With WAGGLE_CONSISTENCY_CONTROL set, clients go straight to MinIO, and outages do not reach them. Every case must pass then."""

import contextlib
import os
import signal
import threading
import time

from ..datasets.meter import Meter
from ..runner.process import stop_daemons, wait_for
from ..servers.objects import BACKED, Relay, Store, idle_nodes, minio_address, s3

IS_CONTROL = "WAGGLE_CONSISTENCY_CONTROL" in os.environ
LOSE_RESPONSE = "x-amz-meta-lose-response"
DEADLINE = 60  # seconds, for any condition
CLOSE, UNAVAILABLE, DENIED = (0, ""), (503, "ServiceUnavailable"), (403, "AccessDenied")


class FaultyRelay(Relay):
    """The store carries out a request with the header LOSE_RESPONSE, but the connection closes in place of the response."""

    def __init__(self, scratch, target):
        self.failure = lambda request: None  # or CLOSE, UNAVAILABLE or DENIED; the store does not get the request then
        self.before_response = lambda request: None  # called when the store has answered; it may block
        self._thread = threading.local()
        super().__init__(scratch, target)

    def _serve(self, client):
        self._thread.client = client
        with contextlib.suppress(ConnectionRefusedError):  # MinIO has ended with the case
            super()._serve(client)

    def _on_request(self, current, data):
        previous = current[0]
        super()._on_request(current, data)
        if (request := current[0]) is previous:
            return
        request.is_response_lost = LOSE_RESPONSE.encode() in bytes(data[:8192]).lower()
        if failure := self.failure(request):
            if failure != CLOSE:
                self._send_error(request, *failure)
            raise ConnectionAbortedError

    def _send_error(self, request, status, code):
        body = f"<Error><Code>{code}</Code><Message>{code}</Message></Error>"
        head = f"HTTP/1.1 {status} -\r\nContent-Type: application/xml\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        self._thread.client.sendall((head if request.method == "HEAD" else head + body).encode())

    def _on_response(self, current, data):
        request = current[0]
        if request.method and request.sent_bytes == 0:
            if request.is_response_lost:
                raise ConnectionAbortedError
            self.before_response(request)
        super()._on_response(current, data)


class Testbed:
    """`settings` are those of the bucket, which clients call `bucket`."""

    def __init__(self, context, node_count, **settings):
        self.store = Store(context.scratch)
        self.relay = self.store.relay = FaultyRelay(context.scratch, minio_address(context.scratch))
        self.store.endpoint = f"http://{self.relay.address}"
        self.bucket = self.store.bucket if IS_CONTROL else BACKED
        self.cluster = idle_nodes(context, node_count, self.store, {"objects": {"buckets": {BACKED: settings}}})
        self.nodes = list(self.cluster.nodes)
        self.clients = [self.client(node) for node in self.nodes]
        self._is_revalidation_rare = settings.get("revalidate") in ("5m", "never")

    def client(self, node):
        return self.store.direct if IS_CONTROL else s3(node)

    def start(self):
        self.cluster.start(DEADLINE)
        return self

    def running(self):
        return [node for node in self.cluster.nodes if node.process and node.process.running()]

    def wait_members(self, nodes=None):
        """Waits until these nodes, by default all that run, are ready and count only each other as alive or suspect."""
        nodes = nodes or self.running()

        def is_settled(node):
            return (node.ready() and (metrics := node.metrics()).total("waggle_members", state="alive") == len(nodes)
                    and metrics.total("waggle_members", state="suspect") == 0)

        wait_for(lambda: all(map(is_settled, nodes)), DEADLINE, f"the members are {[node.name for node in nodes]}", every=0.1)

    def restart(self, *nodes):
        """With SIGTERM. All stop before any starts again."""
        stop_daemons([node.process for node in nodes])
        for node in nodes:
            node.start()
        self.wait_members()

    def cache(self, clients, keys, bucket=None):
        """Reads the objects until that needs no GET at the store, and with a `revalidate` of 5m or never no request at all."""
        def is_cached():
            meter = Meter(self.store)
            for client in clients:
                for key in keys:
                    client.read(bucket or self.bucket, key)
            return not any(self._is_revalidation_rare or request.method == "GET" for request in meter.requests())

        wait_for(is_cached, DEADLINE, "the objects are served from the cache", every=0.1)

    @contextlib.contextmanager
    def outage(self, failure=CLOSE):
        before, self.relay.failure = self.relay.failure, lambda request: failure
        try:
            yield
        finally:
            self.relay.failure = before


@contextlib.contextmanager
def frozen(node):
    node.process.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.signal(signal.SIGCONT)


def let_versions_expire():
    """Lets the default `revalidate` pass."""
    time.sleep(1.1)
