"""The same files from each source of a job, and each verb's way to ask for them."""

import dataclasses
import itertools
import os
import pathlib

from ..clients.basic import HOST
from ..mocks.hub_content import Lfs
from ..mocks.mock_hub import MockHub
from ..mocks.mock_registry import MockRegistry
from ..nodes.cluster import merged
from ..servers.objects import BACKED, Store
from .artifacts import make_artifact
from .commands import run
from .trees import write_tree

SOURCES = ("an image", "a model", "objects", "a URL", "a publication")
KEEPING_VERBS = ("warm", "pin", "mount")  # these need room in the cache
COPYING_VERBS = ("to", "get")


@dataclasses.dataclass
class Job:
    verb: str
    name: str
    files: dict
    directory: str

    def words(self):
        return {"warm": ("warm", self.name), "pin": ("warm", "--pin", self.name),
                "mount": ("mount", self.name, self.directory),
                "to": ("warm", self.name, "--to", self.directory),
                "get": ("get", self.name, "-o", f"{self.directory}/")}[self.verb]

    def written(self):
        """The files that a reader of the directory sees."""
        return {path.name: path.read_bytes() for path in pathlib.Path(self.directory).glob("[!.]*")}


class JobSource:
    """The cluster is not started. `node` runs the jobs."""

    def __init__(self, context, kind, holder_count=1):
        self.kind, self._scratch, self._numbers = kind, context.scratch, itertools.count()
        self.verbs = KEEPING_VERBS + (() if kind == "an image" else COPYING_VERBS)
        self.registry, self.root = MockRegistry(context.scratch), context.scratch.dir("targets")
        config = {}
        if kind == "a model":
            self._hub = MockHub(context.scratch)
            config = self._hub.config()
        if kind in ("objects", "a URL"):
            self._store = Store(context.scratch)
            config = {"objects": {"buckets": {BACKED: self._store.bucket_config()}},
                      "upstream": {"allow_local": [self._store.relay.address]}}
        self.cluster = context.idle_cluster(self.registry, 1 + holder_count,
                                            merged(config, {"cluster": {"warm_directories": [self.root]}}))
        self.node, *self.holders = self.cluster.nodes

    def add(self, size, file_count=3):
        """New content, which the holders have. Returns its name and files."""
        label, count = f"c{next(self._numbers)}", 1 if self.kind == "a URL" else file_count
        files = {f"{number}.bin": os.urandom(size // count) for number in range(count)}
        name = self._offer(label, files)
        for holder in self.holders:
            run(holder, "warm", "--pin", name)  # a pin returns when all members know of it
        return name, files

    def job(self, verb, content):
        return Job(verb, *content, f"{self.root}/{verb}{next(self._numbers)}")

    def _offer(self, label, files):
        if self.kind == "an image":
            self.registry.push(make_artifact(self._scratch, label, files))
            return f"{HOST}/{label}:v1"
        if self.kind == "a model":
            self._hub.add(f"org/{label}", {path: Lfs(content) for path, content in files.items()})
            return f"hf:org/{label}"
        if self.kind == "a publication":
            run(self.holders[0], "publish", write_tree(self._scratch.dir(label), files), f"waggle://{label}", "--public")
            return f"waggle://{label}"
        for path, content in files.items():
            self._store.put(f"{label}/{path}", content)
        return f"s3://{BACKED}/{label}/" if self.kind == "objects" else self._store.presign(f"{label}/0.bin")
