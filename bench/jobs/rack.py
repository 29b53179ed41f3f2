"""Nodes behind shaped links, and an origin that is a registry, a web server, a Hub and an S3 store."""

import contextlib
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from fabric import Fabric
from lab import ROOT
from peers.swarm.lab import ORIGIN_PORT, Blob, OriginServer
from rows import Row

from harness.clients.s3_client import S3Client
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.network.lan import unix_get
from harness.nodes.cluster import merged, program
from harness.runner.process import Scratch, stop_daemons, wait_for
from harness.servers.objects import STORE_KEYS, start_minio, write_private

BUCKET, MODEL, PUBLISHED = "weights", "org/model", "waggle://bench"


class Rack:
    def __init__(self, scratch: Scratch, row: Row, queue_ms: int, origin_mbit: int = 0, keep_in: str | None = None) -> None:
        """An `origin_mbit` of 0 leaves the origin's link unlimited. `rate` is the slower link's, in bytes per second."""
        self.scratch, self.rate = scratch, min(row.mbit, origin_mbit or row.mbit) * 1e6 / 8
        self.fabric = Fabric(scratch, row, queue_ms, origin_mbit)
        self._lab, self._settings, self._keep_in = self.fabric.lab, row.config, keep_in
        self._origin, self.hosts = self._lab.origin, self._lab.hosts
        self._old_daemon = _latest_release() / "waggled" if row.is_half_upgraded else None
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

    def _config(self, host: Any) -> dict[str, Any]:
        keys = self.scratch.dir("keys")
        credentials = write_private(f"{keys}/store", f"[default]\naws_access_key_id = {STORE_KEYS.access}\n"
                                                     f"aws_secret_access_key = {STORE_KEYS.secret}\n")
        return {
            "node": {"zone": self.fabric.zone_of[host]},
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
    def daemons(self) -> Iterator[list[Any]]:
        """A new cluster with empty caches."""
        seeds = [host.address for host in self.hosts[:2]]
        configs = {host: merged(self._config(host), self._settings) for host in self.hosts}
        nodes = [self._lab.lan.node(host, seeds, config, [f"{host.address}:7947"]) for host, config in configs.items()]
        for number, node in enumerate(nodes):
            node.waggled = self._old_daemon if number % 2 else None
            node.start()
        wait_for(lambda: all(node.ready() and node.alive_members() == len(nodes) for node in nodes), 60, "the cluster forms", 0.2)
        time.sleep(1.5)  # members open their sessions one second after they have met
        try:
            yield nodes
        finally:
            if self._keep_in:
                _keep_records(nodes, Path(self._keep_in))
        stop_daemons([node.process for node in nodes])
        for node in nodes:
            shutil.rmtree(os.path.join(node.home, "data"))
            os.unlink(node.process.log)


def _latest_release() -> Path:
    return Path(subprocess.check_output([f"{ROOT}/dev.d/release/release.sh"], text=True).strip())


def _keep_records(nodes: list[Any], parent: Path) -> None:
    """Saves the logs and metrics in a new directory, which is named by the next number and the build."""
    directory = parent / f"{len(list(parent.glob('*'))) + 1}-{Path(program('waggled')).parent.name}"
    directory.mkdir(parents=True, exist_ok=True)
    for node in nodes:
        shutil.copy(node.process.log, directory)
        with contextlib.suppress(OSError):  # a daemon that has crashed leaves only its log
            (directory / f"{node.name}.metrics").write_bytes(unix_get(node.socket, "/metrics").body)
