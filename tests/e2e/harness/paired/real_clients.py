"""Runs a Download with a real client, at a troubled origin or through a node."""

import itertools
import pathlib
import signal

from ..clients.hub_clients import OLD_XET, HubClient, hashes_in
from ..nodes.cluster import program
from ..operations.commands import run_json
from ..origins.image import sha256_file
from ..runner.process import wait_for
from ..servers.objects import BACKED, NODE_KEYS, s3, tool
from .troubled_origins import FIRST_FILE, HubOrigin, RegistryOrigin, StoreOrigin, collection_of
from .troubles import OWN_CLIENTS

PATIENT_SECONDS = 120
_PROTOCOLS = {HubOrigin: "hub", RegistryOrigin: "registry", StoreOrigin: "s3"}
_BOTO3 = """
import concurrent.futures, sys
import boto3, botocore.config
bucket, prefix, out, timeout, *names = sys.argv[1:]
client = boto3.client("s3", config=botocore.config.Config(read_timeout=int(timeout)))
def download(name):
    client.download_file(bucket, prefix + name, f"{out}/{name}")
for name in names:
    download(name)
if not names:
    listed = client.list_objects_v2(Bucket=bucket, Prefix=prefix)["Contents"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(download, [entry["Key"].removeprefix(prefix) for entry in listed]))
"""


def warm_directory(scratch):
    """Has to be in cluster.warm_directories."""
    return scratch.dir("downloads")


class Client:
    """Starts at once, with an empty cache. Without `node`, the origin's own client stands in for `get` and `warm`.

    `is_patient` raises its timeouts."""

    _numbers = itertools.count()

    def __init__(self, scratch, origin, node, download, is_patient=False):
        self._scratch, self._origin, self._node, self._download, self._is_patient = scratch, origin, node, download, is_patient
        self._is_waggle = download.client in ("get", "warm") and node is not None
        is_replaced = download.client in ("get", "warm") and node is None
        self._kind = OWN_CLIENTS[_PROTOCOLS[type(origin)]] if is_replaced else download.client
        self._is_by_file = download.what == "one" or (download.is_by_file and not is_replaced)
        name = f"{self._kind}-{next(self._numbers)}"
        self._home, self._out = scratch.dir(name), f"{warm_directory(scratch)}/{name}"
        pathlib.Path(self._out).mkdir()
        self._expected = origin.expected(download.what)
        command = {"boto3": self._boto3, "skopeo": self._skopeo, "get": self._waggle, "warm": self._waggle}
        self.process = scratch.start(name, command.get(self._kind, self._hub)(), env={
            "HOME": self._home, "TMPDIR": self._home, "HF_HOME": self._home, "HF_TOKEN": "", "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": NODE_KEYS.access, "AWS_SECRET_ACCESS_KEY": NODE_KEYS.secret,
            "AWS_ENDPOINT_URL": s3(node).endpoint if node else origin.server.endpoint, "AWS_EC2_METADATA_DISABLED": "true"})

    def cancel(self):
        """waggle gets Ctrl-C, which a `warm` outlasts by design. The others are killed, as with a pod that is deleted."""
        if self._is_waggle:
            self.process.signal(signal.SIGINT)
            self.process.wait(30)
        self.process.kill()
        if self._kind == "warm":
            for job in run_json(self._node, "jobs")["jobs"]:
                self._node.waggle("jobs", "cancel", str(job["id"]))  # it may have ended meanwhile

    def failure(self):
        """For a client that has ended: "" if it has succeeded with the right bytes."""
        if code := self.process.exit_code():
            return f"exit {code}: {self.process.tail(1)[-250:]}"
        found = self._found()
        wrong = sorted(name for name in {*found, *self._expected} if found.get(name) != self._expected.get(name))
        return f"wrong bytes: {', '.join(name + ' is missing' * (name not in found) for name in wrong)}" if wrong else ""

    def _found(self):
        if not isinstance(self._origin, RegistryOrigin):
            return hashes_in(self._out)
        root = pathlib.Path(self._node.home, "data", "blobs") if self._is_waggle else pathlib.Path(self._out)
        return {name: sha256_file(wait_for(lambda sha256=sha256: next(root.rglob(sha256), None), 10, f"{name} is stored"))[7:]
                for name, sha256 in self._expected.items()}

    def _hub(self):
        variables = {"HF_HUB_DISABLE_PROGRESS_BARS": "1"}
        if self._kind == "hub-http":
            variables["HF_HUB_DISABLE_XET"] = "1"
        if self._is_patient:
            variables |= {"HF_HUB_ETAG_TIMEOUT": PATIENT_SECONDS, "HF_HUB_DOWNLOAD_TIMEOUT": PATIENT_SECONDS}
        repo = self._origin.repos[collection_of(self._download.what)]
        options = f"revision={repo.resolve() if self._download.is_pinned else 'main'!r}, local_dir={self._out!r}"
        client = HubClient(self._scratch, OLD_XET if self._kind == "xet-1.2" else "2",
                           self._node.huggingface if self._node else self._origin.server.endpoint, **variables)
        return client.command(f"[hf.hf_hub_download({repo.name!r}, name, {options}) for name in {list(self._expected)}]"
                              if self._is_by_file else f"hf.snapshot_download({repo.name!r}, {options})")

    def _boto3(self):
        return [tool("python"), "-c", _BOTO3, BACKED, collection_of(self._download.what) + "/", self._out,
                PATIENT_SECONDS if self._is_patient else 60, *(self._expected if self._is_by_file else ())]

    def _skopeo(self):
        host = (self._node.mirror if self._node else self._origin.server.endpoint).removeprefix("http://")
        return ["skopeo", "copy", "--insecure-policy", "--src-tls-verify=false", "--preserve-digests",
                f"docker://{self._origin.name(self._download, host)}", f"dir:{self._out}"]

    def _waggle(self):
        words = [program("waggle"), "--api", self._node.socket, self._kind, self._origin.name(self._download)]
        if isinstance(self._origin, RegistryOrigin):
            return words
        return [*words, "-o" if self._kind == "get" else "--to", self._out,
                *(["--include", FIRST_FILE] if self._download.what == "one" else [])]
