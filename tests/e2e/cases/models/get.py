"""`waggle get`, against nodes that mirror the mock Hub, and against that Hub itself in the place of a faulty mirror."""

import fcntl
import json
import os
import pathlib
import subprocess
import urllib.parse

from harness.clients.hub_clients import VERSIONS, HubClient, hashes_in, hashes_of, model_files, snapshot_call
from harness.mocks.mock_hub import Lfs, MockHub, Request, Response
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import file_sizes, wait_for

FICLONE = 0x40049409


class User:
    """Runs `waggle get` in a home directory of its own. `endpoint` None leaves the mirror to be found."""

    def __init__(self, scratch, endpoint, node=None, home=None):
        self.home = pathlib.Path(home or scratch.dir("home"))
        self.command = [program("waggle"), "--api", node.socket if node else str(self.home / "none.sock"), "get",
                        *(["--endpoint", endpoint] if endpoint else [])]

    def run(self, *words, stderr=subprocess.PIPE, **env):
        return subprocess.run([*self.command, *map(str, words)], env={"HOME": str(self.home), **env}, cwd=self.home,
                              stdout=subprocess.PIPE, stderr=stderr, text=True, timeout=90)

    def get(self, *words, **env):
        done = self.run(*words, "--json", **env)
        expect_equal(done.returncode, 0, f"get {words}: {done.stderr}")
        return json.loads(done.stdout)

    def fails(self, words, text, code=1, **env):
        done = self.run(*words, **env)
        expect(done.returncode == code and text in done.stderr and not done.stdout, f"get {words}: {done}")
        return done.stderr


def one_node(context):
    hub = MockHub(context.scratch)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    return hub, node, User(context.scratch, node.huggingface, node)


def hub_as_mirror(context):
    """A Hub that, like the mirror, answers with the bytes instead of a redirect."""
    hub = MockHub(context.scratch)

    def follow(request, proceed):
        response = proceed(request)
        if "Location" not in response.headers:
            return response
        url = urllib.parse.urlsplit(response.headers["Location"])
        port = "cdn" if response.headers["Location"].startswith(hub.cdn) else "hub"
        return proceed(Request(port, request.method, f"{url.path}?{url.query}", request.headers))
    hub.filters.append(follow)
    return hub, User(context.scratch, hub.endpoint)


def sources(result):
    return {file["path"]: file["source"] for file in result["files"]}


@case("a directory gets the selected files of every page, and a second run only what is missing or edited")
def _(context):
    hub, _node, user = one_node(context)
    hub.page_size = 2
    repo = hub.add("org/model", model_files())
    target = user.home / "new" / "model"
    done = user.run("--include", "*.json", "hf:org/model", "--include", "onnx/", "--exclude", "*.txt", "-o", target)
    expect_equal((done.returncode, done.stdout), (0, f"{target}\n"), done.stderr)
    expect_equal(sorted(hashes_in(target)), ["config.json", "onnx/model.onnx"], "the selection")

    result = user.get("https://huggingface.co/org/model/tree/main", "-o", target)
    expect_equal((hashes_in(target), result["commit"]), (hashes_of(repo), repo.resolve()), "all files")
    (target / "notes").write_text("mine")
    (target / "vocab.txt").unlink()
    with open(target / "onnx/model.onnx", "r+b") as file:
        file.write(b"edited in place")
    result = user.get("hf:org/model", "-o", target)
    expect_equal([path for path, source in sources(result).items() if source != "present"],
                 ["onnx/model.onnx", "vocab.txt"], "fetched again")
    expect_equal(result["fetched_bytes"], 100_000, "bytes from the mirror; the LFS file is in the daemon's cache")
    expect_equal((target / "notes").read_text(), "mine", "the user's file")
    (target / "notes").unlink()
    expect_equal((hashes_in(target), os.listdir(target.parent)), (hashes_of(repo), ["model"]), "nothing else is left")

    user.fails(["hf:org/model", "--include", "json", "-o", "none"], "none of the repository's 6 files matches")
    user.fails(["hf:org/model@v9", "-o", "none"], "has no revision v9")
    user.fails(["hf:org/missing", "-o", "none"], "does not exist")
    user.fails(["org/model"], "hf:OWNER/NAME", code=2)
    expect_equal(os.listdir(user.home), ["new"], "what the failures left")


@case("huggingface_hub finds the result in its cache: offline, and online without downloading a file")
def _(context):
    hub, node, _user = one_node(context)
    files = model_files()
    model = hub.add("org/model", {**files, "copy/of/weights": files["model.safetensors"]})
    data = hub.add("org/data", {"a.csv": b"old"}, type="datasets")
    data.commit({"a.csv": b"new", "b/c.parquet": Lfs(os.urandom(1000))}, "refs/pr/1")
    for version in VERSIONS:
        client = HubClient(context.scratch, version, node.huggingface)
        user = User(context.scratch, node.huggingface, node, client.home)
        paths = [user.get(name)["path"] for name in ("hf:org/model", "hf:datasets/org/data@refs/pr/1")]
        expect_equal([hashes_in(path) for path in paths], [hashes_of(model), hashes_of(data, "refs/pr/1")], "files")
        calls = [snapshot_call(model), snapshot_call(data, "refs/pr/1")]
        offline = client.run("python", "-c", "import os; os.environ['HF_HUB_OFFLINE'] = '1'\n"
                             f"import huggingface_hub as hf; print({', '.join(calls)}, hf.scan_cache_dir().warnings)")
        expect_equal(offline, f"{' '.join(paths)} []\n", f"{version} offline")
        served = node.source_bytes()
        expect_equal(client.evaluate(*calls), paths, f"{version} online")
        expect(sum(node.source_bytes().values()) - sum(served.values()) < 50_000, f"{version} downloaded files again")

        theirs = hub.add(f"org/theirs-{version}", model_files())
        client.expect_snapshots(theirs)
        expect_equal(user.get(f"hf:{theirs.name}")["fetched_bytes"], 0, f"bytes after a download by {version}")


@case("the cache is where the environment says, follows a branch, and has an edited file restored")
def _(context):
    hub, user = hub_as_mirror(context)
    repo = hub.add("org/model", {"a": b"one", "b": b"same"})
    snapshot = f"models--org--model/snapshots/{repo.resolve()}"
    env = {}
    for name, value, cache in (("XDG_CACHE_HOME", f"{user.home}/x", "x/huggingface/hub"), ("HF_HOME", "~/h", "h/hub"),
                               ("HF_HUB_CACHE", "${HOME}/c", "c")):
        env[name] = value
        expect_equal(user.get("hf:org/model", **env)["path"], f"{user.home}/{cache}/{snapshot}", name)
    (user.home / "c" / snapshot / "a").write_text("ONE")
    expect_equal(sources(user.get("hf:org/model", **env)), {"a": "mirror", "b": "present"}, "after an edit")
    expect_equal(hashes_in(user.home / "c" / snapshot), hashes_of(repo), "the restored files")
    blob = (user.home / "c" / snapshot / "b").resolve()
    blob.symlink_to(blob.rename(user.home / "shared"))  # as in the shared store of huggingface_hub 2
    commit = repo.commit({"a": b"two", "b": b"same"})
    expect_equal(sources(user.get("hf:org/model", **env)), {"a": "mirror", "b": "present"}, "after a commit")
    expect_equal((user.home / "c/models--org--model/refs/main").read_text(), commit, "the branch")


@case("a file from the daemon's cache is the user's own, and needs the same token as one from the mirror")
def _(context):
    hub, node, user = one_node(context)
    repo = hub.add("org/gated", {"weights": Lfs(os.urandom(MIB))}, gated=True, readers={"hf_reader"})
    hub.tokens.add("hf_other")
    weights, data_dir = repo.files()["weights"], node.config["node"]["data_dir"]
    token = user.home / ".cache/huggingface/token"
    token.parent.mkdir(parents=True)
    token.write_bytes(b"\xef\xbb\xbfhf_reader\r\n")
    user.get("hf:org/gated", "-o", "first")
    blob = pathlib.Path(data_dir, "blobs/sha256", weights.sha256[:2], weights.sha256)
    wait_for(blob.exists, 20, "the daemon stores the file")
    with open(blob, "rb") as source, open(user.home / "probe", "wb") as probe:
        try:
            fcntl.ioctl(probe, FICLONE, source.fileno())
            method = "reflink"
        except OSError:
            method = "copy"
    result = user.get("hf:org/gated", "-o", "second", "--data-dir", data_dir)
    expect_equal((sources(result), result["fetched_bytes"]), ({"weights": method}, 0), "from the cache")
    (user.home / "second/weights").write_bytes(b"edited")
    expect_equal(hashes_in(blob.parent)[blob.name], weights.sha256, "the cache after an edit")

    def unmask(request, proceed):
        response = proceed(request)
        response.body = response.body.replace(b"*" * 64, weights.sha256.encode())
        return response
    denied = ["hf:org/gated", "-o", "denied", "--data-dir", data_dir]
    expect("hf_other" not in user.fails(denied, "gated", HF_TOKEN="hf_other"), "the token is in the message")
    expect("secret" not in user.fails(denied, "HF_TOKEN", HF_TOKEN="secret\r\nX: y"), "the token is in the message")
    token.unlink()
    hub.filters.append(unmask)
    user.fails(denied, "no token was sent")
    expect(not any("denied" in name for name in os.listdir(user.home)), "the refusals left files")


@case("names with .., absolute paths or control characters write nothing")
def _(context):
    hub, _node, user = one_node(context)
    outside = context.scratch.dir("outside")
    for number, name in enumerate(("../../outside/x", f"{outside}/x", "a/../../x", "a\x1b[2J\nb", "..\\x")):
        repo = hub.add(f"org/bad{number}", {"good": b"fine", name: b"bad"})
        for where in (["-o", "a/model"], []):
            expect("\x1b" not in user.fails([f"hf:{repo.name}", *where], "not a safe relative path"), "an escape")
    for name in ("hf:../outside", "hf:org/bad0@../../../../outside/x", "hf://org/bad0/../x", "hf:org/a\x01b"):
        user.fails([name], "waggle: '", code=2)
    expect_equal(os.listdir(user.home) + os.listdir(outside), [], "files written")
    user.get("hf:org/bad0", "--exclude", "../*", "-o", "model")
    expect_equal(list(hashes_in(user.home)), ["model/good"], "the other files")


@case("a file that the Hub corrupts never completes, and arrives once the Hub is mended")
def _(context):
    hub, _node, user = one_node(context)
    repo = hub.add("org/model", model_files())
    hub.corrupt(repo.files()["model.safetensors"], 1000)
    user.fails(["hf:org/model", "-o", "model"], "model.safetensors")
    expect(not (user.home / "model").exists(), "the directory appeared")
    hub.corrupt(repo.files()["model.safetensors"], 1000, times=0)
    wait_for(lambda: user.run("hf:org/model", "-o", "model").returncode == 0, 60, "the download", every=0.5)
    expect_equal(hashes_in(user.home / "model"), hashes_of(repo), "the files")


@case("a broken body and a killed run resume by Range, and wrong bytes from the mirror are caught")
def _(context):
    hub, user = hub_as_mirror(context)
    repo = hub.add("org/model", {"weights": Lfs(os.urandom(4 * MIB))})
    weights = repo.files()["weights"]
    hub.truncate(weights, MIB + 5)
    hub.throttle(1)
    expect_equal(user.get("hf:org/model", "-o", "cut")["fetched_bytes"], 4 * MIB, "bytes with a broken body")
    expect_equal([request.headers.get("range") for request in hub.requests if request.file],
                 [None, f"bytes={MIB + 5}-"], "ranges")

    hub.hold_after(MIB)
    run = context.scratch.start("get", [*user.command, "hf:org/model", "-o", user.home / "killed"],
                                env={"HF_HUB_DISABLE_IMPLICIT_TOKEN": "1"})
    wait_for(lambda: MIB in file_sizes(user.home.glob(".killed*/*")), 20, "the first part")
    run.kill()
    hub.release()
    expect(not (user.home / "killed").exists(), "the directory appeared")
    expect_equal(user.get("hf:org/model", "-o", "killed")["fetched_bytes"], 3 * MIB, "bytes of the second run")

    hub.corrupt(weights, 7, times=1)
    user.get("hf:org/model", "-o", "once")
    hub.corrupt(weights, 7)
    user.fails(["hf:org/model", "-o", "always"], "do not match")
    expect_equal(hashes_in(user.home), {f"{name}/weights": weights.sha256 for name in ("cut", "killed", "once")}, "files")


@case("the token follows no redirect, link or proxy")
def _(context):
    hub, user = hub_as_mirror(context)
    elsewhere = MockHub(context.scratch)
    hub.add("org/model", {"a": b"1", "b": b"2"}, private=True, readers={"hf_reader"})
    hub.page_size = 1

    def mislead(request, proceed):
        if "/resolve/" in request.path:
            return Response(302, {"Location": elsewhere.endpoint + request.target})
        response = proceed(request)
        response.headers = {name: value.replace(hub.endpoint, elsewhere.endpoint)
                            for name, value in response.headers.items()}
        return response
    hub.filters.insert(0, mislead)
    user.fails(["hf:org/model"], "redirects are not followed", HF_TOKEN="hf_reader", http_proxy=elsewhere.endpoint,
               HF_ENDPOINT=elsewhere.endpoint)
    expect_equal((hub.count(kind="tree"), elsewhere.requests), (2, []), "pages, and requests elsewhere")


@case("the mirror is the one that the daemon names, or else a waggle at HF_ENDPOINT")
def _(context):
    hub, node, _user = one_node(context)
    hub.add("org/model", {"a": b"1"})
    api = MockHub(context.scratch)
    status = {}
    api.filters.append(lambda _request, _proceed: Response(200, body=json.dumps(status).encode()))
    user = User(context.scratch, None)
    user.fails(["hf:org/model"], "cannot reach waggled at")
    user.command[2] = api.endpoint
    user.get("hf:org/model", HF_ENDPOINT=node.huggingface)
    status["listeners"] = {"huggingface": [node.huggingface.removeprefix("http://")]}
    user.get("hf:org/model", HF_ENDPOINT=api.cdn)
    status["listeners"] = {"huggingface": []}
    user.fails(["hf:org/model"], "set huggingface.bind")
    expect_equal({request.path for request in api.requests}, {"/api/v1/status"}, "requests to the other server")


@case("a digest comes from the node or its peers")
def _(context):
    hub = MockHub(context.scratch)
    first, second = context.cluster(hub, 2, hub.config()).nodes
    weights = hub.add("org/model", {"weights": Lfs(os.urandom(3 * MIB))}).files()["weights"]
    digest = f"sha256:{weights.sha256}"
    User(context.scratch, first.huggingface, first, context.scratch.dir("other")).get("hf:org/model")
    wait_for(lambda: second.holders(digest), 20, "the second node knows a holder")
    user = User(context.scratch, second.mirror, second)
    expect_equal(user.get(digest, "-o", "blob")["fetched_bytes"], 3 * MIB, "bytes")
    expect_equal(user.get(digest, "-o", "blob")["source"], "present", "the second run")
    expect_equal(user.run(weights.sha256).stdout, f"{user.home}/{weights.sha256}\n", "the default path")
    expect_equal(hashes_in(user.home), {"blob": weights.sha256, weights.sha256: weights.sha256}, "files")
    expect_equal(second.source_bytes()["peer"], 3 * MIB, "bytes from the peer")
    user.fails(["sha256:" + "0" * 64], "no node holds")
    os.mkfifo(user.home / "pipe")
    user.fails([digest, "-o", "pipe"], "special file")
