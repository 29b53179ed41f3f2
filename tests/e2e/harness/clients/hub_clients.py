"""Clients of a Hugging Face endpoint: the real huggingface_hub, and a light one for cases with many nodes."""

import concurrent.futures
import hashlib
import http.client
import itertools
import json
import os
import pathlib
import re
import subprocess
import urllib.parse

from ..mocks.hub_content import Lfs
from ..nodes.cluster import CLOSED_PORT, ROOT
from ..origins.image import MIB
from ..runner import process
from ..runner.cases import Skip, expect, expect_equal
from .basic import http_get

ENVIRONMENTS = os.path.join(ROOT, ".deps", "hub")  # made by dev.d/tools/hub_clients.sh
IS_SOAK = "WAGGLE_SOAK" in os.environ
ALL_VERSIONS = ("0.36", "1", "2")
VERSIONS = ALL_VERSIONS if IS_SOAK else ALL_VERSIONS[-1:]
OLD_XET = "xet-1.2"  # huggingface_hub 1.2 with hf_xet 1.2.0

_PROGRAM = """
import json, sys
import huggingface_hub as hf
results = []
for expression in sys.argv[1:]:
    try:
        results.append({"value": eval(expression)})
    except Exception as error:
        results.append({"error": [kind.__name__ for kind in type(error).__mro__], "message": str(error)})
print(json.dumps(results))
"""


def model_files(weights_bytes=2 * MIB):
    """A small model with a directory, an empty file, and a name that needs encoding."""
    return {"config.json": json.dumps({"model_type": "bert", "salt": os.urandom(8).hex()}).encode(),
            "vocab.txt": os.urandom(100_000), "onnx/a b+ü%20.txt": os.urandom(50), "__init__.py": b"",
            "model.safetensors": Lfs(os.urandom(weights_bytes)), "onnx/model.onnx": Lfs(os.urandom(70_001))}


def bearer(token):
    return {"Authorization": f"Bearer {token}"} if token else {}


def hashes_of(repo, revision="main"):
    return {path: file.sha256 for path, file in repo.files(revision).items()}


def hashes_in(directory):
    """{path: sha256} of the files below `directory`, without the client's own records."""
    found = {}
    for path in pathlib.Path(directory).rglob("*"):
        name = str(path.relative_to(directory))
        if path.is_file() and not name.startswith(".cache/"):
            with open(path, "rb") as file:
                found[name] = hashlib.file_digest(file, "sha256").hexdigest()
    return found


class HubClient:
    """One user of huggingface_hub with an empty cache. Only HF_ENDPOINT tells it about waggle.

    It inherits no variable: HF_HUB_DISABLE_XET and long timeouts would hide faults."""

    _numbers = itertools.count()

    def __init__(self, scratch, version, endpoint, token=None, **variables):
        self._bin = os.path.join(ENVIRONMENTS, version, "bin")
        if not os.path.exists(os.path.join(ENVIRONMENTS, version, "ready")):
            raise Skip("run dev.d/tools/hub_clients.sh")
        self.home = scratch.dir(f"hub-client-{next(self._numbers)}")
        self._env = {"HOME": self.home, "HF_ENDPOINT": endpoint, "LANG": "C.UTF-8",
                     # Update checks and telemetry use HTTPS, and must not leave the machine.
                     "HTTPS_PROXY": f"http://{process.private_net()}.254:{CLOSED_PORT}",
                     **({"HF_TOKEN": token} if token else {}), **variables}

    def run(self, program, *arguments):
        """The output of a program of the environment, such as `hf`, which has to succeed."""
        done = subprocess.run([os.path.join(self._bin, program), *arguments], env=self._env, cwd=self.home, text=True,
                              capture_output=True, stdin=subprocess.DEVNULL, timeout=120)
        expect(done.returncode == 0, f"{program} ended with {done.returncode}: {done.stderr[-1500:]}")
        return done.stdout

    def command(self, expression):
        """The command that evaluates a Python expression, for Scratch.start. It fails if the expression does."""
        return ["env", "-i", *(f"{name}={value}" for name, value in self._env.items()), os.path.join(self._bin, "python"),
                "-c", f"import huggingface_hub as hf; {expression}"]

    def attempt(self, *expressions):
        """For each Python expression, in which `hf` is the library: {"value"}, or {"error": class names, "message"}."""
        return json.loads(self.run("python", "-c", _PROGRAM, *expressions).splitlines()[-1])

    def evaluate(self, *expressions):
        """The values of expressions that have to succeed."""
        results = self.attempt(*expressions)
        for expression, result in zip(expressions, results, strict=True):
            expect("value" in result, f"{expression}: {result}")
        return [result["value"] for result in results]

    def used_xet(self):
        """By the log that hf_xet writes."""
        return any("s3::get_range" in log.read_text() for log in pathlib.Path(self.home).rglob("xet*.log"))

    def wait_for_partial_file(self, size=8 * MIB):
        cache = pathlib.Path(self.home, ".cache/huggingface/hub")
        process.wait_for(lambda: max(process.file_sizes(cache.glob("models--*/blobs/*.incomplete")), default=0) >= size,
                         60, "the client has written a part")

    def expect_snapshots(self, *repos, revision="main"):
        directories = self.evaluate(*(snapshot_call(repo, revision) for repo in repos))
        for repo, directory in zip(repos, directories, strict=True):
            expect_equal(os.path.basename(directory), repo.resolve(revision), f"the commit of {repo.name}")
            expect_equal(hashes_in(directory), hashes_of(repo, revision), f"the files of {repo.name}")


def snapshot_call(repo, revision="main"):
    return f"hf.snapshot_download({repo.name!r}, repo_type={repo.type[:-1]!r}, revision={revision!r})"


def file_url(endpoint, repo, path, revision="main"):
    prefix = "" if repo.type == "models" else f"/{repo.type}"
    return f"{endpoint}{prefix}/{repo.name}/resolve/{urllib.parse.quote(revision, '')}/{urllib.parse.quote(path)}"


def download_hash(url, token=None):
    """The sha256 of a body, by HEAD and GET. Raises ConnectionError unless both are a complete 200."""
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(parts.hostname, parts.port, timeout=90)
    try:
        for method in ("HEAD", "GET"):
            connection.request(method, parts.path, headers=bearer(token))
            response = connection.getresponse()
            hasher = hashlib.file_digest(response, "sha256")
            if response.status != 200 or response.length:
                raise ConnectionError(f"{method} {url}: {response.status}, {response.length} bytes missing, "
                                      f"{response.getheader('X-Error-Message')}")
        return hasher.hexdigest()
    finally:
        connection.close()


def expect_snapshot(endpoint, repo, revision="main", token=None):
    """Makes the requests of snapshot_download, and compares the files with the repository's."""
    def document(url):
        answer = http_get(url, bearer(token), timeout=90)
        if answer.status != 200:
            raise ConnectionError(f"GET {url}: {answer.status} {answer.body[:300]!r}")
        following = re.fullmatch(r'<(.*)>; rel="next"', answer.headers.get("link", ""))
        expect(not following or following[1].startswith(endpoint + "/"), f"the next page is elsewhere: {following}")
        return json.loads(answer.body) + document(following[1]) if following else json.loads(answer.body)

    api = f"{endpoint}/api/{repo.type}/{repo.name}"
    commit = document(f"{api}/revision/{urllib.parse.quote(revision, '')}")["sha"]
    paths = [entry["path"] for entry in document(f"{api}/tree/{commit}?recursive=true&expand=false")
             if entry["type"] == "file"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        hashes = pool.map(lambda path: download_hash(file_url(endpoint, repo, path, commit), token), paths)
        expect_equal(dict(zip(paths, hashes, strict=True)), hashes_of(repo, revision), f"the files from {endpoint}")


def in_background(function, *arguments):
    """A Future of the call."""
    pool = concurrent.futures.ThreadPoolExecutor(1)
    future = pool.submit(function, *arguments)
    pool.shutdown(wait=False)
    return future


def wait_until_served(endpoint, repo, revision="main", token=None):
    """expect_snapshot, repeated while it is refused: what other nodes know arrives by gossip."""
    refusals = []

    def is_served():
        try:
            expect_snapshot(endpoint, repo, revision, token)
        except ConnectionError as refusal:
            refusals.append(refusal)
            return False
        return True
    try:
        process.wait_for(is_served, 20, f"{endpoint} serves {repo.name}", every=0.1)
    except process.Timeout as timeout:
        raise AssertionError(f"{timeout}: {refusals[-1]}") from None
