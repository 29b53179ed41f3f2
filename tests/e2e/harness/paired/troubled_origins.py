"""The mock Hub, registry and S3 store with the same two collections of files, and with drawn troubles."""

import collections
import dataclasses
import hashlib
import json
import math
import random
import threading
import time

from ..clients.basic import HOST, http_get
from ..clients.hub_clients import download_hash, file_url
from ..datasets.meter import credentials_file
from ..datasets.mock_aws import s3_error
from ..datasets.mock_stores import MockWritable
from ..mocks import mock_hub, mock_registry
from ..mocks.hub_content import Lfs
from ..nodes.cluster import merged
from ..origins.image import CONFIG_TYPE, LAYER_TYPE, MANIFEST_TYPE
from ..origins.limiter import BLOCK, TokenBucket
from ..runner.cases import expect_equal
from ..runner.process import private_net
from ..servers.objects import BACKED, keys_config, s3
from .origin import _REGISTRY_CODES, _STORE_CODES
from .troubles import Troubles

MAIN, OTHER = "main", "other"
FIRST_FILE = "0.bin"


class Content:
    """`files`: {collection: {name: bytes}}. `hashes` has the same keys."""

    def __init__(self, seed, sizes):
        stream = random.Random(seed)
        self.files = {MAIN: {f"{index}.bin": stream.randbytes(size) for index, size in enumerate(sizes)},
                      OTHER: {FIRST_FILE: stream.randbytes(sizes[0])}}
        self.hashes = {collection: {name: hashlib.sha256(body).hexdigest() for name, body in files.items()}
                       for collection, files in self.files.items()}


def collection_of(what):
    return OTHER if what == "other" else MAIN


@dataclasses.dataclass
class _Entry:
    seconds: float
    step: str
    request: object
    note: str = ""

    def __str__(self):
        request = self.request
        return (f"{self.seconds:7.3f} {self.step:8} {request.method} {request.target[:110]} {request.headers.get('range', '')}"
                f" -> {request.status}, {request.sent} bytes {self.note}")


class _Origin:
    """Healthy until begin(). A subclass has a mock `server`, which calls _filter() first for each request."""

    def __init__(self, scratch, content):
        self._scratch, self.content, self._address = scratch, content, f"{private_net()}.200"
        self._lock = threading.Lock()
        self.sent = collections.Counter()  # bytes by (collection, name)
        self.log, self._began, self.named_time = [], time.monotonic(), 0
        self.begin(Troubles())

    def begin(self, troubles):
        self.troubles, self._bucket = troubles, TokenBucket(troubles.rate)
        self._passed, self._was_late, self._wrong_at = collections.Counter(), False, troubles.wrong_at
        self.met = {}  # Stray: when it began
        self._piece_bytes = min(BLOCK, troubles.rate // 10) if troubles.rate else 4 * BLOCK

    def expected(self, what):
        """{name: sha256} of what a download has to leave."""
        hashes = self.content.hashes[collection_of(what)]
        return {FIRST_FILE: hashes[FIRST_FILE]} if what == "one" else hashes

    def _filter(self, request, proceed):
        step = self._step(request)
        entry = _Entry(time.monotonic() - self._began, step, request)
        self.log.append(entry)
        with self._lock:
            stray, late = self._take_stray(step), self.troubles.late
            is_late = late and late.step == step and not (late.is_once and self._was_late)
            self._was_late |= bool(is_late)
        if stray:
            entry.note = "(stray)"
            wait = max(1, math.ceil(self.met.get(stray, 0) + stray.seconds - time.monotonic())) if stray.names_time else 0
            self.named_time = max(self.named_time, time.monotonic() + wait)
            response = self._error(step, stray.status, wait)
        else:
            if is_late:
                entry.note = "(late)"
                time.sleep(late.seconds)
            response = proceed(request)
        request.status = response.status
        return response

    def _take_stray(self, step):
        now, passed = time.monotonic(), self._passed[step]
        self._passed[step] += 1
        for stray in self.troubles.strays:
            if stray.step != step or passed < stray.after:
                continue
            if stray not in self.met or now < self.met[stray] + stray.seconds:
                self.met.setdefault(stray, now)
                return stray
        return None

    def _send(self, key, size):
        self._bucket.take(size)
        with self._lock:
            self.sent[key] += size

    def _meter(self, key, request, response):
        """Applies the rate and the wrong byte to a response of a MockRegistry that holds a part of the file `key`."""
        if request.method != "GET" or response.status not in (200, 206):
            return response
        first = int(response.headers.get("Content-Range", "bytes 0-").removeprefix("bytes ").partition("-")[0])
        with self._lock:
            if key == (MAIN, FIRST_FILE) and self._wrong_at is not None and 0 <= self._wrong_at - first < len(response.body):
                response.body = bytearray(response.body)
                response.body[self._wrong_at - first] ^= 1
                self._wrong_at = None

        def before_piece(offset):
            size = min(response.piece_bytes, len(response.body) - offset)
            self._send(key, size)
            request.sent += size

        response.piece_bytes, response.before_piece = self._piece_bytes, before_piece
        return response


class HubOrigin(_Origin):
    """A model for each collection. It also has a small file in git."""

    CONFIG = b'{"model_type": "bert"}'

    def __init__(self, scratch, content):
        self.repos = {}
        super().__init__(scratch, content)
        self.server = mock_hub.MockHub(scratch, self._address)
        self.repos = {collection: self.server.add(f"org/{collection}", {
            **{name: Lfs(body) for name, body in files.items()}, "config.json": self.CONFIG})
            for collection, files in content.files.items()}
        self._keys = {file: (collection, name) for collection, repo in self.repos.items() for name, file in repo.files().items()}
        self._whole_pieces, self.server.pieces = self.server.pieces, self._pieces
        self.server.filters.append(self._filter)

    def begin(self, troubles):
        super().begin(troubles)
        if self.repos:
            self.server.corrupt(self.repos[MAIN].files()[FIRST_FILE], troubles.wrong_at or 0, int(troubles.wrong_at is not None))

    def config(self):
        return self.server.config(revalidate="1s")

    def expected(self, what):
        return super().expected(what) | ({} if what == "one" else {"config.json": hashlib.sha256(self.CONFIG).hexdigest()})

    def name(self, download):
        repo = self.repos[collection_of(download.what)]
        return f"hf:{repo.name}" + f"@{repo.resolve()}" * download.is_pinned

    def read(self, node, what):
        for name in self.expected(what):
            download_hash(file_url(node.huggingface, self.repos[MAIN], name, self.repos[MAIN].resolve()))

    def _pieces(self, response):
        for piece in self._whole_pieces(response):
            step = self._piece_bytes
            for start in range(0, len(piece), step):
                self._send(self._keys[response.file], min(step, len(piece) - start))
                yield piece[start:start + step]

    @staticmethod
    def _step(request):
        if request.port != "hub":
            return "redirect" if "/reconstructions/" in request.path else "storage"
        if "/resolve" not in request.path:
            return "api" if "/org/" in request.path else "other"  # a client ignores errors of its calls for telemetry
        return "head" if request.method == "HEAD" else "redirect"

    @staticmethod
    def _error(step, status, wait):
        limit = {"RateLimit": f'"{"api" if step == "api" else "resolvers"}";r=0;t={wait}'}
        headers = ({"Retry-After": wait} if step == "storage" else limit) if wait else {}
        return mock_hub.Response(status, {"Content-Type": "application/json", **headers}, b'{"error": "a stray answer"}')


class RegistryOrigin(_Origin):
    """One repository with the tags "all", "one" and "other". Its blobs are at a storage server."""

    REPO = "team/app"

    def __init__(self, scratch, content, has_tokens):
        super().__init__(scratch, content)
        self.server, self._storage = (mock_registry.MockRegistry(scratch, self._address) for _ in range(2))
        self._keys = {self.server.add_blob(self.REPO, body): (collection, name)
                      for collection, files in content.files.items() for name, body in files.items()}
        self.manifests = {what: self._add_image(what) for what in ("all", "one", "other")}
        self.server.filters += [self._filter, *[mock_registry.TokenAuth(self.server)] * has_tokens, self._redirect]
        self._storage.filters.append(self._filter)
        self._storage.serve = self._serve_storage

    def _add_image(self, what):
        files = self.content.files[collection_of(what)]
        layers = [{"mediaType": LAYER_TYPE, "digest": f"sha256:{sha256}", "size": len(files[name])}
                  for name, sha256 in self.expected(what).items()]
        config = json.dumps({"architecture": "amd64", "os": "linux",
                             "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in layers]}}).encode()
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "layers": layers,
                    "config": {"mediaType": CONFIG_TYPE, "digest": self.server.add_blob(self.REPO, config), "size": len(config)}}
        return self.server.add_manifest(self.REPO, json.dumps(manifest).encode(), MANIFEST_TYPE, what)

    def config(self):
        return {"upstream": {"allow_local": [self.server.host, self._storage.host]}}

    def name(self, download, host=HOST):
        return f"{host}/{self.REPO}" + (f"@{self.manifests[download.what]}" if download.is_pinned else f":{download.what}")

    def read(self, node, what):
        for path in (f"manifests/{what}", *(f"blobs/sha256:{sha256}" for sha256 in self.expected(what).values())):
            expect_equal(http_get(f"{node.mirror}/v2/{self.REPO}/{path}", {"Accept": MANIFEST_TYPE}).status, 200, path)

    def _redirect(self, request, proceed):
        if request.method == "GET" and "/blobs/" in request.path:
            return mock_registry.redirect(f"{self._storage.endpoint}{request.path}?signature={len(self.log)}")
        return proceed(request)

    def _serve_storage(self, request):
        return self._meter(self._keys.get(request.path.rpartition("/")[2], ("", "config")), request, self.server.serve(request))

    @staticmethod
    def _step(request):
        if "signature" in request.query:
            return "storage"
        if request.method == "HEAD":
            return "head"
        return "redirect" if "/blobs/" in request.path else "api"

    @staticmethod
    def _error(_step, status, wait):
        return mock_registry.error(status, _REGISTRY_CODES.get(status, "UNKNOWN"), **({"Retry-After": wait} if wait else {}))


class StoreOrigin(_Origin):
    """A prefix of the bucket BACKED for each collection."""

    def __init__(self, scratch, content):
        super().__init__(scratch, content)
        self.server = MockWritable(scratch, address=self._address)
        self._keys = {}
        for collection, files in content.files.items():
            for name, body in files.items():
                self.server.put(f"{collection}/{name}", body)
                self._keys[f"/{BACKED}/{collection}/{name}"] = collection, name
        self.server.filters += [self._filter, self._serve_object]

    def config(self):
        bucket = {"endpoint": self.server.endpoint, "credentials_file": credentials_file(self._scratch)}
        return merged(keys_config(self._scratch), {"objects": {"buckets": {BACKED: bucket}}})

    def name(self, download):
        return f"s3://{BACKED}/{collection_of(download.what)}/"

    def read(self, node, what):
        for name in self.expected(what):
            s3(node).read(BACKED, f"{MAIN}/{name}")

    def _serve_object(self, request, proceed):
        response = proceed(request)
        return self._meter(self._keys[request.path], request, response) if request.path in self._keys else response

    def _step(self, request):
        if request.path not in self._keys:
            return "api"
        return "head" if request.method == "HEAD" else "storage"

    @staticmethod
    def _error(_step, status, wait):
        return s3_error(status, _STORE_CODES.get(status, "Unknown"), {"Retry-After": wait} if wait else {})


def new_origin(scratch, protocol, content, has_tokens=False):
    if protocol == "registry":
        return RegistryOrigin(scratch, content, has_tokens)
    return {"hub": HubOrigin, "s3": StoreOrigin}[protocol](scratch, content)
