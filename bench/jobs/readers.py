"""Starts job_client.py on the hosts of a rack, and checks the bytes that it has read."""

import contextlib
import glob
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from lab import ROOT, program
from patterns import MIB
from peers.swarm.lab import Blob
from rack import BUCKET, MODEL, PUBLISHED, Rack
from rows import Row

from harness.clients.s3_client import S3Client
from harness.runner.process import clean_environment
from harness.servers.objects import STORE_KEYS, tool

MIRROR, HUB_PORT, S3_PORT = (f"http://127.0.0.1:{port}" for port in (30000, 30002, 30006))
ENVIRONMENT = {"AWS_ACCESS_KEY_ID": STORE_KEYS.access, "AWS_SECRET_ACCESS_KEY": STORE_KEYS.secret, "no_proxy": "*",
               "AWS_EC2_METADATA_DISABLED": "true", "AWS_DEFAULT_REGION": "us-east-1", "AWS_CONFIG_FILE": os.devnull,
               "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "HF_HUB_DISABLE_PROGRESS_BARS": "1", "HF_HUB_DISABLE_TELEMETRY": "1"}
# A bind mount would end with the mount namespace of `ip netns exec`.
WITHOUT_RIGHT_TO_MOUNT = ("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin")
Read = tuple[int, range]  # a file's number, and a range of its bytes


def waggle(node: Any, *words: str) -> float:
    began = time.monotonic()
    done = subprocess.run(["ip", "netns", "exec", node.host.namespace, *WITHOUT_RIGHT_TO_MOUNT,
                           program("waggle"), "--api", node.socket, *words],
                          env={**clean_environment(), **ENVIRONMENT}, capture_output=True, text=True, timeout=600)
    if done.returncode:
        raise RuntimeError(f"waggle {' '.join(words)}: {done.stdout}{done.stderr}")
    return time.monotonic() - began


def _python_for(client: str) -> str:
    if client in ("runai", "crt"):
        subprocess.run([f"{ROOT}/bench/jobs/streamers.sh"], check=True)
        return f"{ROOT}/.deps/streamers/bin/python"
    if client in ("boto3", "ranges"):
        return str(tool("python"))
    return f"{ROOT}/.deps/hub/2/bin/python" if client in ("hub", "xet") else sys.executable


def _next_line(client: Any) -> bytes:
    if not (line := client.stdout.readline()):
        raise RuntimeError(f"a client ended with {client.wait()}")
    return bytes(line)


def _holds(path: str, file: Blob, span: range) -> bool:
    with open(path, "rb") as copy, open(file.path, "rb") as source:
        source.seek(span.start)
        return os.path.getsize(path) == len(span) and all(
            block == source.read(len(block)) for block in iter(lambda: copy.read(MIB), b""))


class Readers:
    def __init__(self, rack: Rack, row: Row, files: list[Blob], is_direct: bool = False) -> None:
        self._rack, self._row, self._files = rack, row, files
        direct, local = {"registry": (rack.web, MIRROR), "url": (rack.web, f"{MIRROR}/blobs/{rack.web}"),
                         "hub": (rack.hub, HUB_PORT), "s3": (rack.store, S3_PORT), "publication": ("", "")}[row.source]
        self._endpoint = direct if is_direct else local
        # The mock Hub's own xet store is too slow to be a reference.
        self._environment = {**clean_environment(), **ENVIRONMENT, "HF_HUB_DISABLE_XET": str(is_direct or row.client != "xet")}

    def reads(self, rank: int, ranks: int) -> list[Read]:
        return [(number, span) for number, file in enumerate(self._files) for span in self._row.pattern(file.size, rank, ranks)]

    def _curl_request(self, read: Read, output: str) -> str:
        (number, span), row = read, self._row
        file = self._files[number]
        path = {"registry": file.url_path, "url": f"/files/{number}", "hub": f"/{MODEL}/resolve/main/{number}.safetensors",
                "s3": f"/{BUCKET}/model/{number}"}[row.source]
        headers = {"Range": f"bytes={span[0]}-{span[-1]}"} if len(span) < file.size else {}
        if row.source == "s3":
            headers |= S3Client(self._endpoint, STORE_KEYS).signed_headers("PUT" if row.is_upload else "GET", path)
        settings = [("url", self._endpoint + path), ("upload-file", file.path) if row.is_upload else ("output", output),
                    ("max-time", "600"), *(("header", f"{name}: {value}") for name, value in headers.items())]
        return "fail\nlocation\n" + "".join(f"{name} = {json.dumps(value)}\n" for name, value in settings)

    def _arguments(self, host: Any, directory: str, reads: list[Read]) -> list[str]:
        match self._row.client:
            case "curl":
                requests = Path(directory, ".requests")
                requests.write_text("next\n".join(self._curl_request(read, f"{directory}/{number}")
                                                  for number, read in enumerate(reads)))
                return ["--parallel-max", str(self._row.at_once), "--config", str(requests)]
            case "command":
                socket = f"{self._rack.scratch.dir(host.name)}/waggle.sock"
                return [program("waggle"), "--api", socket, "get", PUBLISHED, "-o", directory]
            case "hub" | "xet":
                return [MODEL]
            case "runai":
                return [f"{BUCKET}/model/0", str(self._files[0].size)]
        return [f"{BUCKET}/model/{number}" for number, _ in reads]

    def _check(self, directory: str, reads: list[Read]) -> None:
        paths = sorted(glob.glob(f"{directory}/*"), key=lambda name: (len(name), name))
        if len(paths) != len(reads) or not all(_holds(path, self._files[number], span)
                                               for path, (number, span) in zip(paths, reads, strict=True)):
            raise RuntimeError(f"{directory} has wrong bytes")

    @contextlib.contextmanager
    def on(self, hosts: list[Any], starts: list[float] | None = None) -> Iterator[Callable[[], list[float]]]:
        """Gives a function that runs a client on each host after its delay in `starts`, and returns their times."""
        plans = [(host, self._rack.scratch.dir("out", host.name), self.reads(rank, len(hosts)))
                 for rank, host in enumerate(hosts)]
        words = [_python_for(self._row.client), f"{ROOT}/bench/jobs/job_client.py", self._row.client, self._endpoint]
        with contextlib.ExitStack() as stack:
            running: list[Any] = [stack.enter_context(subprocess.Popen(
                ["ip", "netns", "exec", host.namespace, *words, directory, *self._arguments(host, directory, reads)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                env={**self._environment, "HF_HOME": f"{directory}/.home"})) for host, directory, reads in plans]
            for client in running:
                _next_line(client)

            def run() -> list[float]:
                for client, start in zip(running, starts or [0] * len(hosts), strict=True):
                    client.stdin.write(f"{start}\n".encode())
                healthy = {rank: _next_line(client) for rank, client in enumerate(running) if self._row.is_healthy(rank)}
                with self._rack.fabric.equal_links() if self._row.hurries_slow else contextlib.nullcontext():
                    return [float(healthy.get(rank) or _next_line(client)) for rank, client in enumerate(running)]

            yield run
        for _, directory, reads in plans:
            self._check(directory, [] if self._row.is_upload else reads)
            shutil.rmtree(directory)
