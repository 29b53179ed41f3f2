"""The lab of container starts: nodes with fast links, and a registry that answers late over one shaped link."""

import argparse
import hashlib
import json
import pathlib
import time

from harness.network.lan import MIRROR
from harness.nodes.cluster import merged, program
from harness.runner.process import Process, Scratch, wait_for
from peers.swarm.lab import ORIGIN_PORT, REPOSITORY, Blob, Lab, OriginServer
from place import ORIGIN, Client, Nodes, complete_bytes, registry_locations, through_waggle

Figures = dict[str, float]
MIB = 1 << 20
SESSION_SECONDS = 1.2  # members open their sessions one second after they have met
IDLE_BYTES_MAX = 2000  # between two polls: ARP, keep-alive probes and closing connections
QUIET_WAIT_SECONDS_MAX = 600
MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"

# auth_delay is the only fixed delay in plain nginx. Each request is refused internally, and then served from below /now.
_DELAY = """
    location / {{ auth_request /refuse; auth_delay {milliseconds}ms; error_page 401 = /now$uri; }}
    location = /refuse {{ internal; return 401; }}
    location /now/ {{ return 404; }}
"""


class Content:
    """The registry's blobs, made once for all rows."""

    def __init__(self, scratch: Scratch, options: argparse.Namespace) -> None:
        def blob(name: str, mib: float) -> Blob:
            return Blob(scratch.dir(name), int(mib * MIB))

        self.layers = [blob(f"layer-{index}", options.layer_mib) for index in range(options.layers)]
        self.all, self.manifest_location = list(self.layers), ""
        if any("warm" in row for row in options.rows):
            self.pulled, warmed, config = blob("pull", options.pull_mib), blob("warm", options.warm_mib), blob("config", 0.001)
            self.all += [self.pulled, warmed, config]
            self.manifest_location = _manifest_location(config, warmed)


def _manifest_location(config: Blob, layer: Blob) -> str:
    def descriptor(blob: Blob, kind: str) -> dict[str, object]:
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": blob.digest, "size": blob.size}

    manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "config": descriptor(config, "config.v1+json"),
                           "layers": [descriptor(layer, "layer.v1.tar")]})
    return (f"location /now/v2/{REPOSITORY}/manifests/ {{ default_type {MANIFEST_TYPE}; return 200 '{manifest}'; "
            f"add_header Docker-Content-Digest sha256:{hashlib.sha256(manifest.encode()).hexdigest()}; }}")


class StartLab(Nodes):
    """Clients go directly to the origin until start_daemons() is called."""

    def __init__(self, scratch: Scratch, content: Content, options: argparse.Namespace, url_style: str, node_count: int) -> None:
        super().__init__(Lab(scratch, node_count, options.node_mbit, options.origin_mbit, options.queue_ms))
        self._content, self._options = content, options
        self._access_log = pathlib.Path(scratch.dir("nginx"), "access.log")
        OriginServer(self.lab, content.all, ORIGIN, _DELAY.format(milliseconds=options.origin_ms) + content.manifest_location
                     + registry_locations(scratch, content.all, url_style, "/now"))

    def start_daemons(self) -> None:
        config = {"cache": {"max_bytes": f"{self._options.quota_mib}MiB"},
                  "cluster": {"join": [f"{host.address}:7947" for host in self.lab.hosts[:2]]},
                  "huggingface": {"endpoint": f"http://{ORIGIN}:{ORIGIN_PORT}"}}
        self.start_waggle(merged(config, self._options.waggle_config))
        for node in self.nodes:  # a drain would wait for the downloads
            self.lab.scratch.defer(node.process.kill)
        if len(self.nodes) > 1:
            time.sleep(SESSION_SECONDS)

    def wire_bytes(self) -> int:
        """What the origin's link has carried, including headers and unfinished responses."""
        with self.lab.origin.inside(), open("/proc/thread-self/net/dev") as devices:
            return next(int(line.split(":")[1].split()[8]) for line in devices if "eth0:" in line)

    def responses(self) -> list[int]:
        """For each request that has ended, the bytes of content in its response."""
        fields = [line.split('"')[2].split() for line in self._access_log.read_text().split("\n")[:-1]]
        return [int(size) if status in ("200", "206") else 0 for status, size in fields]

    def _run(self, indexes: list[int], job: dict[str, object]) -> Figures:
        """Returns the figures of the slowest client, and the origin's until that client ended."""
        clients = [Client(self.lab.hosts[index], job, "start_client.py") for index in indexes]
        sent, answered = self.wire_bytes(), len(self.responses())
        for client in clients:
            client.start()
        slowest: Figures = max((client.figures() for client in clients), key=lambda figures: figures["seconds"])
        return slowest | {"wire_mib": (self.wire_bytes() - sent) / MIB, "requests": len(self.responses()) - answered}

    def start_containers(self, indexes: list[int], seed: int) -> Figures:
        layers = [(f"http://{ORIGIN}:{ORIGIN_PORT}{blob.url_path}", blob.path) for blob in self._content.layers]
        return self._run(indexes, {"layers": layers, "seed": seed, **(through_waggle() if self.nodes else {})})

    def pull(self) -> Figures:
        blob = self._content.pulled
        return self._run([0], {"layers": [(MIRROR + blob.url_path, blob.path)], "pull": True})

    def begin_warm(self, index: int) -> Process:
        """Returns when the warm has been downloading for --warm-lead seconds."""
        node, sent = self.nodes[index], self.wire_bytes()
        warm: Process = node.host.start(
            "warm", [program("waggle"), "--api", node.socket, "warm", f"registry.test/{REPOSITORY}:large"])
        wait_for(lambda: self.wire_bytes() > sent + MIB or not warm.running(), 30, "the warm downloads")
        time.sleep(self._options.warm_lead)
        if not warm.running():
            raise AssertionError(f"the warm ended before the measurement: {warm.tail()}")
        return warm

    def wait_quiet(self) -> float | None:
        """Waits until the origin is idle. Returns the seconds until the first node had all layers, or None."""
        began = active_at = time.monotonic()
        sent, complete_seconds = self.wire_bytes(), None
        while (now := time.monotonic()) < active_at + self._options.quiet:
            if now > began + QUIET_WAIT_SECONDS_MAX:
                raise AssertionError(f"the origin is still sending after {QUIET_WAIT_SECONDS_MAX} s")
            if complete_seconds is None and complete_bytes(self.nodes[0]) >= sum(blob.size for blob in self._content.layers):
                complete_seconds = now - began
            time.sleep(0.1)
            before, sent = sent, self.wire_bytes()
            if sent > before + IDLE_BYTES_MAX:
                active_at = time.monotonic()
        return complete_seconds
