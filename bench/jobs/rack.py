"""Nodes behind shaped links, and an origin that is a registry, a web server, a Hub and an S3 store."""

import contextlib
import json
import os
import shutil
import time
from collections.abc import Iterator
from typing import Any

from peers.swarm.lab import ORIGIN_PORT, Blob, Lab, OriginServer
from peers.swarm.meters import machine_ticks

from harness.cluster import merged
from harness.hub_content import Lfs
from harness.mock_hub import MockHub
from harness.objects import STORE_KEYS, start_minio, write_private
from harness.process import Scratch, stop_daemons, wait_for
from harness.s3_client import S3Client

BUCKET, MODEL = "weights", "org/model"
HEADER_BYTES = 66  # Ethernet, IP and TCP with timestamps


class Rack:
    def __init__(self, scratch: Scratch, nodes: int, mbit: int, queue_ms: int, origin_mbit: int = 0) -> None:
        """An `origin_mbit` of 0 leaves the origin's link unlimited. `rate` is the slower link's, in bytes per second."""
        self.scratch, self.rate = scratch, min(mbit, origin_mbit or mbit) * 1e6 / 8
        self._lab = Lab(scratch, nodes, mbit, origin_mbit or mbit, queue_ms)
        self._origin, self.hosts = self._lab.origin, self._lab.hosts
        if not origin_mbit:
            self._origin.unshape()
        with self._origin.inside():
            self._hub = MockHub(scratch, self._origin.address)
        self.web, self.hub = f"http://{self._origin.address}:{ORIGIN_PORT}", self._hub.endpoint
        self.store = f"http://{self._origin.address}:9000"

    def make_files(self, name: str, sizes: list[int]) -> list[Blob]:
        return [Blob(self.scratch.dir(name, str(number)), size) for number, size in enumerate(sizes)]

    def serve_blobs(self, files: list[Blob]) -> None:
        """In the registry, and as /files/NUMBER. Once."""
        places = "".join(f"location = /files/{number} {{ alias {file.path}; }}" for number, file in enumerate(files))
        OriginServer(self._lab, files, self._origin.address, places)

    def serve_model(self, files: list[Blob]) -> None:
        self._hub.add(MODEL, {f"{number}.safetensors": Lfs(file.path) for number, file in enumerate(files)})

    def serve_objects(self, files: list[Blob]) -> None:
        with self._origin.inside():
            start_minio(self.scratch, self._origin.address, 9000)
            client = S3Client(self.store, STORE_KEYS)
            client.create_bucket(BUCKET)
            for number, file in enumerate(files):
                with open(file.path, "rb") as content:
                    client.put(BUCKET, f"model/{number}", content.read())

    def _config(self) -> dict[str, Any]:
        keys = self.scratch.dir("keys")
        credentials = write_private(f"{keys}/store", f"[default]\naws_access_key_id = {STORE_KEYS.access}\n"
                                                     f"aws_secret_access_key = {STORE_KEYS.secret}\n")
        return {
            "upstream": {"registries": {"registry.test": {"endpoint": self.web}},
                         "allow_local": [url.removeprefix("http://") for url in (self.web, self._hub.cdn)]},
            "huggingface": {"bind": ["127.0.0.1:30002"], "endpoint": self.hub},
            "objects": {"bind": ["127.0.0.1:30006"],
                        "buckets": {BUCKET: {"endpoint": self.store, "credentials_file": credentials}},
                        "access_keys_file": write_private(f"{keys}/node", f"{STORE_KEYS.access}:{STORE_KEYS.secret}\n")},
            "cache": {"max_bytes": "8GiB", "min_free": "64MiB"},
            "transfer": {"threads": 0},
        }

    @contextlib.contextmanager
    def daemons(self, config: dict[str, Any]) -> Iterator[list[Any]]:
        """A new cluster with empty caches."""
        seeds, config = [host.address for host in self.hosts[:2]], merged(self._config(), config)
        nodes = [self._lab.lan.node(host, seeds, config, [f"{host.address}:7947"]).start() for host in self.hosts]
        wait_for(lambda: all(node.ready() and node.alive_members() == len(nodes) for node in nodes), 60, "the cluster forms", 0.2)
        time.sleep(1.5)  # members open their sessions one second after they have met
        yield nodes
        stop_daemons([node.process for node in nodes])
        for node in nodes:
            shutil.rmtree(os.path.join(node.home, "data"))

    def _origin_bytes(self) -> int:
        sent = json.loads(self._origin.ip("-j", "-s", "link", "show", "eth0"))[0]["stats64"]["tx"]
        return int(sent["bytes"] - HEADER_BYTES * sent["packets"])

    @contextlib.contextmanager
    def metered(self, size: int) -> Iterator[dict[str, float]]:
        """Afterwards the result has the copies of `size` bytes that left the origin, retransmissions included."""
        figures: dict[str, float] = {}
        sent, ticks = self._origin_bytes(), machine_ticks()
        yield figures
        busy, idle, _ = (after - before for after, before in zip(machine_ticks(), ticks, strict=True))
        figures.update(copies=(self._origin_bytes() - sent) / size, cpu_idle_percent=100 * idle / max(1, busy + idle))
