"""Many clients that take their time."""

import hashlib
import selectors
import socket
import threading
import time
import urllib.parse

from harness.clients.basic import HOST, http_get
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal

CLIENTS, SIPS, SIP = 1000, 12, 2048


class SlowClients:
    """So many connections that all ask for one blob and take `SIP` bytes at a time, a few times; then they end."""

    def __init__(self, url):
        parts = urllib.parse.urlsplit(url)
        self._request = f"GET {parts.path}?{parts.query} HTTP/1.1\r\nHost: {parts.netloc}\r\n\r\n".encode()
        self._address = (parts.hostname, parts.port)
        self.heads, self.sips, self.ended = set(), 0, 0

    def run(self):
        selector = selectors.DefaultSelector()
        for _ in range(CLIENTS):
            client = socket.socket()
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(self._address)
            client.sendall(self._request)
            selector.register(client, selectors.EVENT_READ, [0])
        while selector.get_map():
            ready = selector.select(timeout=15)
            if not ready:
                break  # somebody hangs: `ended` tells
            for key, _ in ready:
                self._sip(selector, key)
            time.sleep(0.1)

    def _sip(self, selector, key):
        received = key.fileobj.recv(SIP)
        if key.data[0] == 0:
            self.heads.add(received.split(b"\r\n")[0])
        key.data[0] += 1
        self.sips += 1
        if key.data[0] >= SIPS or not received:
            self.ended += bool(received)
            selector.unregister(key.fileobj)
            key.fileobj.close()


def peak_memory(process):
    """[MiB]"""
    with open(f"/proc/{process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


@case("a thousand slow clients and a slow upstream: nobody hangs, others are served, memory stays bounded")
def _(context):
    registry = context.registry(rate=3 * MIB)
    slow, other = context.image(registry, 12 * MIB), context.image(registry, 3 * MIB, repo="team/other")
    node = context.cluster(registry, 1).nodes[0]

    def blob(image):
        return f"{node.mirror}/v2/{image.repo}/blobs/{image.biggest.digest}?ns={HOST}"

    expect_equal(http_get(blob(other)).status, 200, "the other blob, beforehand")
    before = peak_memory(node.process)
    clients = SlowClients(blob(slow))
    crowd = threading.Thread(target=clients.run)
    crowd.start()
    served, slowest = 0, 0
    while crowd.is_alive():
        began = time.monotonic()
        answer = http_get(blob(other), timeout=20)
        slowest = max(slowest, time.monotonic() - began)
        expect_equal("sha256:" + hashlib.sha256(answer.body).hexdigest(), other.biggest.digest, "another client's blob")
        served += 1
    crowd.join()
    used = peak_memory(node.process) - before
    print(f"  {CLIENTS} slow clients: {used:.0f} MiB more at most; meanwhile {served} others, the slowest {slowest:.2f} s")
    expect_equal(clients.heads, {b"HTTP/1.1 200 OK"}, "first lines")
    expect_equal(clients.ended, CLIENTS, "slow clients that got all they asked for")
    expect(served > 0, "nobody else was served meanwhile")
    expect(used < 100, f"{used:.0f} MiB for {CLIENTS} clients")
