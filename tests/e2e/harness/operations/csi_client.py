"""kubelet's side of the CSI, with curl as the gRPC client. Field numbers are those of the specification's csi.proto."""

import os
import re
import struct
import subprocess
import threading
import urllib.parse

from ..nodes.cluster import program
from ..runner.cases import Skip
from ..runner.process import wait_for

OK, INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS, FAILED_PRECONDITION, UNAVAILABLE = 0, 3, 5, 6, 9, 14


def _varint(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7f | 0x80]) + _varint(number >> 7)


def field(number, value):
    if isinstance(value, int):
        return _varint(number << 3) + _varint(value)
    data = value.encode() if isinstance(value, str) else value
    return _varint(number << 3 | 2) + _varint(len(data)) + data


def _map(number, entries):
    return b"".join(field(number, field(1, key) + field(2, value)) for key, value in entries.items())


class CsiDriver:
    """A running waggle-csi beside `node`."""

    def __init__(self, scratch, node, prefix=()):
        try:
            path = program("waggle-csi")
        except AssertionError:
            raise Skip("this build has no waggle-csi") from None
        self._home = scratch.dir(node.name, "csi")
        self.socket = os.path.join(self._home, "csi.sock")
        self.process = scratch.start(f"csi-{node.name}", [
            *prefix, path, "--endpoint", f"unix://{self.socket}", "--api", node.socket, "--node-id", node.name])
        wait_for(lambda: self.call("Identity/Probe")[0] == OK, 20, "waggle-csi answers")

    def call(self, method, message=b"", seconds=120):
        """(status, its message, the response); the status is None without an answer."""
        head = os.path.join(self._home, f"head-{threading.get_ident()}")
        with open(head, "w"):
            pass
        done = subprocess.run([
            "curl", "-s", "--http2-prior-knowledge", "--noproxy", "*", "--unix-socket", self.socket, "-D", head,
            "-H", "content-type: application/grpc", "-H", "te: trailers", "-H", f"grpc-timeout: {seconds}S",
            "--data-binary", "@-", f"http://localhost/csi.v1.{method}"],
            input=struct.pack(">BI", 0, len(message)) + message, capture_output=True, check=False, timeout=seconds + 10)
        with open(head) as file:
            found = dict(re.findall(r"^grpc-(status|message): (.*)$", file.read(), re.MULTILINE))
        status = int(found["status"]) if "status" in found else None
        return status, urllib.parse.unquote(found.get("message", "")), done.stdout[5:]

    def publish(self, target, attributes, secrets=None, readonly=True, seconds=120):
        capability = field(2, b"") + field(3, field(1, 1))  # a file system, SINGLE_NODE_WRITER
        context = {**attributes, "csi.storage.k8s.io/ephemeral": "true", "csi.storage.k8s.io/pod.name": "pod"}
        message = (field(1, "csi-" + os.path.basename(target)) + field(4, target) + field(5, capability)
                   + field(6, int(readonly)) + _map(7, secrets or {}) + _map(8, context))
        return self.call("Node/NodePublishVolume", message, seconds)[:2]

    def unpublish(self, target):
        return self.call("Node/NodeUnpublishVolume", field(1, "csi-" + os.path.basename(target)) + field(2, target))[:2]
