"""`waggle get`, `put`, `warm`, `objects status` and `bench objects` for objects and URLs, with MinIO as the store."""

import hashlib
import json
import os
import pathlib
import subprocess

from harness.clients.s3_client import path_of
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import file_sizes, wait_for
from harness.servers.objects import BACKED, LOCAL, STORE_KEYS, Store, create_local_bucket, idle_nodes, s3, start_nodes

SIGNED_FOR_STORE = {"AWS_ACCESS_KEY_ID": STORE_KEYS.access, "AWS_SECRET_ACCESS_KEY": STORE_KEYS.secret}


class Shell:
    """Runs `waggle` against one node, in an empty directory."""

    def __init__(self, scratch, node):
        self.home = pathlib.Path(scratch.dir("home", node.name))
        self.command = [program("waggle"), "--api", node.socket]

    def run(self, *words, stdin=b"", **env):
        return subprocess.run([*self.command, *map(str, words)], env=env, cwd=self.home, input=stdin,
                              capture_output=True, timeout=90)

    def json(self, *words, **options):
        done = self.run("--json", *words, **options)
        expect_equal(done.returncode, 0, f"{words}: {done.stdout} {done.stderr}")
        return json.loads(done.stdout)

    def fails(self, words, text, code=1, **options):
        done = self.run(*words, **options)
        output = (done.stdout + done.stderr).decode()
        expect(done.returncode == code and text in output, f"{words}: {done}")
        return output


def digests(contents):
    return {name: hashlib.sha256(content).hexdigest() for name, content in contents.items()}


def files_in(directory):
    return digests({str(path.relative_to(directory)): path.read_bytes()
                    for path in pathlib.Path(directory).rglob("*") if path.is_file()})


def signature_of(url):
    return url.partition("X-Amz-Signature=")[2][:64]


def pinned_bytes(node):
    """Without the pins' own lists of their objects."""
    digests = [blob["digest"].removeprefix("sha256:") for blob in node.api("blobs")["blobs"] if blob["pinned"]]
    blobs = [pathlib.Path(node.home, "data/blobs/sha256", digest[:2], digest).read_bytes() for digest in digests]
    return sum(len(blob) for blob in blobs if not blob.startswith(b"waggle-snapshot-1"))


@case("put and get carry files, pipes and prefixes, and objects status counts them")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, {"objects": {"replicas": 1}}).nodes[0]
    shell = Shell(context.scratch, node)
    large, small = os.urandom(6 * MIB), os.urandom(3000)
    (shell.home / "large").write_bytes(large)
    shell.fails(["put", "large", f"s3://{LOCAL}/"], "curl -X PUT")
    create_local_bucket([node])
    part_hashes = hashlib.md5(large[:5 * MIB]).digest() + hashlib.md5(large[5 * MIB:]).digest()
    expect_equal(shell.json("put", "large", f"s3://{LOCAL}/d/", "--part-size", "5MiB")["etag"],
                 hashlib.md5(part_hashes).hexdigest() + "-2", "S3's ETag of two parts")
    shell.json("put", "-", f"s3://{BACKED}/piped", "--part-size", "5MiB", stdin=large)
    expect(store.direct.read(store.bucket, "piped") == large, "the store has other bytes")
    contents = {"large": large, "sub/a b+%41?&é": small, "empty": b""}
    for name in list(contents)[1:]:
        shell.json("put", "-", f"s3://{LOCAL}/d/{name}", stdin=contents[name])
    expect_equal(list(s3(node).etags(LOCAL)), sorted(f"d/{name}" for name in contents), "keys")

    expect_equal(shell.json("get", f"s3://{LOCAL}/d/")["fetched_bytes"], 6 * MIB + 3000, "bytes of the prefix")
    expect_equal(files_in(shell.home / "d"), digests(contents), "files")
    expect_equal(shell.run("get", f"s3://{BACKED}/piped").stdout.decode(), f"{shell.home}/piped\n", "the path")
    expect((shell.home / "piped").read_bytes() == large, "the file has other bytes")
    expect(shell.run("get", f"s3://{LOCAL}/d/sub/a b+%41?&é", "-o", "-").stdout == small, "other bytes were printed")
    shell.fails(["get", f"s3://{LOCAL}/d"], "NoSuchKey")
    shell.fails(["put", "d", f"s3://{LOCAL}/"], "is a directory")
    shell.fails(["put", "large", "large"], "is not s3://", code=2)

    expect_equal(shell.json("objects", "status")["buckets"], [
        {"name": BACKED, "kind": "backed", "endpoint": store.endpoint, "bucket": store.bucket, "region": "us-east-1",
         "revalidate_seconds": 1}, {"name": LOCAL, "kind": "local", "objects": 3, "bytes": 6 * MIB + 3000}], "buckets")
    expect(f"{store.endpoint}/{store.bucket}" in shell.run("objects", "status").stdout.decode(), "no store is shown")

    s3(node).put(LOCAL, "d/../escape", small)
    shell.fails(["get", f"s3://{LOCAL}/d/", "-o", "out/in"], "cannot be a file's name")
    expect(not (shell.home / "out").exists(), "something was written")
    shell.json("get", f"s3://{LOCAL}/d/", "-o", "out/in", "--exclude", "../*")
    expect_equal(files_in(shell.home / "out"), digests({f"in/{name}": data for name, data in contents.items()}), "files")


@case("get resumes one version only, and prints no signature")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store).nodes[0]
    shell = Shell(context.scratch, node)
    # The store stands in for the node, since only its responses can be held.
    direct = ["get", f"s3://{store.bucket}/file", "--endpoint", store.endpoint]

    def break_off():
        store.relay.hold(MIB)
        with subprocess.Popen([*shell.command, *direct], env=SIGNED_FOR_STORE, cwd=shell.home) as run:
            wait_for(lambda: any(size > MIB // 2 for size in file_sizes(shell.home.rglob("*.part"))), 20, "a part")
            run.kill()
        store.relay.hold(None)

    content = store.put("file", os.urandom(3 * MIB))
    break_off()
    expect(not (shell.home / "file").exists(), "an incomplete file appeared")
    expect(shell.json(*direct, **SIGNED_FOR_STORE)["fetched_bytes"] < 3 * MIB, "it did not resume")
    expect_equal(files_in(shell.home), digests({"file": content}), "the resumed file")
    store.put("file", os.urandom(3 * MIB))
    break_off()
    content = store.put("file", os.urandom(3 * MIB))
    shell.json(*direct, **SIGNED_FOR_STORE)
    expect_equal(files_in(shell.home), digests({"file": content}), "the overwritten file")

    url, missing = store.presign("file"), store.presign("missing")
    expect(signature_of(url) not in json.dumps(shell.json("get", url, "-o", "copy")), "the signature is printed")
    expect((shell.home / "copy").read_bytes() == content, "the URL gave other bytes")
    expect(signature_of(missing) not in shell.fails(["get", missing], "404"), "the signature is in the error")


@case("warm reads a prefix or a URL from the store once for all nodes, pins it and writes it")
def _(context):
    store = Store(context.scratch)
    cluster = idle_nodes(context, 2, store, {"cluster": {"warm_directories": [context.scratch.dir("out")]}})
    first, second = cluster.start().nodes
    shell, out = Shell(context.scratch, first), pathlib.Path(context.scratch.dir("out"))
    contents = {"large": os.urandom(9 * MIB), "sub/small": os.urandom(5000), "empty": b""}
    for name, content in contents.items():
        store.put(f"set/{name}", content)
    other = store.put("other", os.urandom(MIB))
    size, prefix = sum(map(len, contents.values())), f"s3://{BACKED}/set/"

    nodes = shell.json("warm", prefix, "--all", "--pin")["nodes"]
    expect_equal([(node["state"], node["size"], node["have_bytes"]) for node in nodes], [("done", size, size)] * 2, "nodes")
    expect_equal([pinned_bytes(first), pinned_bytes(second)], [size, size], "pinned bytes")
    shell.json("warm", prefix, "--to", out / "set")
    expect_equal(files_in(out / "set"), digests(contents), "files")
    expect(size <= store.relay.sent_bytes() < size + MIB // 2, f"the store sent {store.relay.sent_bytes()} of {size} bytes")

    url = store.presign("other")
    printed = json.dumps(shell.json("warm", url, "--all", "--pin")) + json.dumps(shell.json("warm", url, "--to", out))
    expect((out / "other").read_bytes() == other, "the URL gave other bytes")
    expect_equal(pinned_bytes(second), size + MIB, "pinned bytes with the URL")
    for node in (first, second):
        pins = "".join(path.read_text() for path in pathlib.Path(node.home, "data", "pins").rglob("*") if path.is_file())
        expect(url.partition("?")[0] in pins, "no pin file names the URL")
        expect(signature_of(url) not in printed + pins + node.log() + json.dumps(node.api("warm")), "the signature shows")

    expect_equal(shell.json("unpin", url.partition("?")[0])["size"], MIB, "bytes of the URL")
    shell.json("unpin", prefix, "--all")
    expect_equal([pinned_bytes(first), pinned_bytes(second)], [0, MIB], "pinned bytes at the end")
    shell.fails(["warm", f"s3://{BACKED}/none/"], "no object has this prefix")
    shell.fails(["warm", "s3://unknown"], "NoSuchBucket")
    shell.fails(["warm", prefix, "--to", shell.home], "cluster.warm_directories")
    expect_equal(shell.json("rm", prefix)["freed_bytes"], size, "the bytes that rm frees")


@case("bench objects counts what the server sees, and leaves nothing behind")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, {"objects": {"replicas": 1}}).nodes[0]
    shell = Shell(context.scratch, node)
    expect(("waggle_requests_total", {"code": "200", "protocol": "object"}, 0) in node.metrics().samples, "no series at 0")
    brief = ["bench", "objects", "--duration", "0.2", "--workers", 2, "--objects", 4]
    at_store = [*brief, "--endpoint", store.endpoint, "--bucket", store.bucket]
    kept = store.put("kept", os.urandom(1000))
    result = shell.json(*at_store, "--put-percent", 50, "--size", "1KiB", "--max-size", "8KiB", **SIGNED_FOR_STORE)
    expect_equal((result["get"]["operations"], result["put"]["operations"] + 4),
                 (store.relay.count("GET"), store.relay.count("PUT")), "GETs and PUTs")
    expect_equal(list(store.direct.etags(store.bucket)), ["kept"], "keys afterwards")
    shell.fails(at_store, "AccessDenied")

    result = shell.json(*brief, "--bucket", BACKED, "--existing", "--warm-up")["get"]
    expect(result["bytes"] == result["operations"] * len(kept) > 0, f"{result}")
    bucket = shell.json(*brief, "--size", "2KiB", "--put-percent", 50)["bucket"]
    expect_equal(s3(node).request("HEAD", path_of(bucket)).status, 404, "the bucket afterwards")
