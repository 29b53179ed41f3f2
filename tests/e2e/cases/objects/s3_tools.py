"""Real S3 clients, unmodified, on a backed and a local bucket. The first node checks their signatures."""

import hashlib
import io
import json
import os
import pathlib
import subprocess
import tarfile

from harness.nodes.cluster import ROOT
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, LOCAL, NODE_KEYS, Store, create_local_bucket, idle_nodes, s3, tool

BUCKETS = (BACKED, LOCAL)


class Site:
    """Two nodes with TLS: `strict` wants signatures from everybody, and `open` from nobody on loopback."""

    def __init__(self, context):
        self.scratch = context.scratch
        cluster = idle_nodes(context, 2, Store(context.scratch), tls=True)
        cluster.nodes[0].change_config({"objects": {"access": "challenge"}})
        create_local_bucket(cluster.start().nodes)
        self.strict, self.secure = s3(cluster.nodes[0]), s3(cluster.nodes[0], tls=True)
        self.open = s3(cluster.nodes[1], keys=None)

    def run(self, *words, env=None, stdin=b""):
        """The output of a client that has to succeed. It inherits no variable but PATH."""
        done = subprocess.run(words, input=stdin, capture_output=True, timeout=120, check=False, env={
            "PATH": os.environ["PATH"], "HOME": self.scratch.dir("client-home"), "LC_ALL": "C.UTF-8",
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": NODE_KEYS.access, "AWS_SECRET_ACCESS_KEY": NODE_KEYS.secret, **(env or {})})
        expect_equal(done.returncode, 0, f"{' '.join(words):.300}: {done.stderr.decode(errors='replace')[-2000:]}")
        return done.stdout

    def tree(self):
        """(a directory of files, {path: content}); one file needs a multipart upload with parts of 5 MiB."""
        files = {"large.bin": os.urandom(11 * MIB), "empty": b"", "dir/a b+ü%20&.txt": os.urandom(100),
                 "dir/b": os.urandom(70_000)}
        root = pathlib.Path(self.scratch.dir("source"))
        for name, content in files.items():
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_bytes(content)
        return str(root), files


def expect_tree(directory, files):
    found = {str(path.relative_to(directory)): path.read_bytes() for path in pathlib.Path(directory).rglob("*") if path.is_file()}
    expect_equal(sorted(found), sorted(files), f"files in {directory}")
    expect(found == files, f"the files in {directory} have other content")


@case("boto3 writes, reads, copies, lists and deletes over http and https")
def _(context):
    site = Site(context)
    targets = [word for client in (site.strict, site.secure) for bucket in BUCKETS for word in (client.endpoint, bucket)]
    site.run(tool("python"), os.path.join(ROOT, "tests", "e2e", "harness", "clients", "boto3_tour.py"), *targets,
             env={"AWS_CA_BUNDLE": site.secure.certificate})


@case("s5cmd copies a tree in and out, lists it and removes it")
def _(context):
    site = Site(context)
    source, files = site.tree()

    def s5cmd(client, *words):
        return site.run(tool("s5cmd"), "--endpoint-url", client.endpoint, "--retry-count", "0", "--json", *words)

    for bucket in BUCKETS:
        target = context.scratch.dir("received", bucket)
        s5cmd(site.strict, "cp", "--part-size", "5", source + "/", f"s3://{bucket}/tree/")
        listed = [json.loads(line) for line in s5cmd(site.strict, "ls", f"s3://{bucket}/tree/*").splitlines()]
        expect_equal({item["key"]: item.get("size", 0) for item in listed},
                     {f"s3://{bucket}/tree/{name}": len(content) for name, content in files.items()}, "the listing")
        s5cmd(site.open, "cp", "--part-size", "5", f"s3://{bucket}/tree/*", target + "/")
        expect_tree(target, files)
        s5cmd(site.strict, "rm", f"s3://{bucket}/tree/*")
        expect_equal(site.strict.etags(bucket), {}, f"keys left in {bucket}")


@case("rclone copies a tree in and out, checks its hashes, moves a file and deletes all")
def _(context):
    site = Site(context)
    source, files = site.tree()

    def rclone(client, *words):
        remote = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": client.endpoint, "ACCESS_KEY_ID": NODE_KEYS.access,
                  "SECRET_ACCESS_KEY": NODE_KEYS.secret, "UPLOAD_CUTOFF": "5M", "CHUNK_SIZE": "5M"}
        return site.run(tool("rclone"), "--retries", "1", "--low-level-retries", "1", *words,
                        env={f"RCLONE_CONFIG_WAGGLE_{name}": value for name, value in remote.items()})

    for bucket in BUCKETS:
        target = context.scratch.dir("received", bucket)
        rclone(site.strict, "copy", source, f"waggle:{bucket}/tree")
        sums = rclone(site.strict, "md5sum", f"waggle:{bucket}/tree").decode().splitlines()
        expect_equal(set(sums), {f"{hashlib.md5(content).hexdigest()}  {name}" for name, content in files.items()}, "MD5")
        rclone(site.strict, "moveto", f"waggle:{bucket}/tree/dir/b", f"waggle:{bucket}/tree/moved")
        rclone(site.open, "copy", "--multi-thread-cutoff", "5M", f"waggle:{bucket}/tree", target)
        expect_tree(target, {"moved" if name == "dir/b" else name: content for name, content in files.items()})
        rclone(site.strict, "delete", f"waggle:{bucket}/tree")
        expect_equal(site.strict.etags(bucket), {}, f"keys left in {bucket}")


@case("curl uploads files and pipes and reads them, unsigned on loopback and signed over TLS")
def _(context):
    site = Site(context)
    source, files = site.tree()
    signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{NODE_KEYS.access}:{NODE_KEYS.secret}",
              "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--cacert", site.secure.certificate]

    def curl(*words, stdin=b""):
        return site.run("curl", "--silent", "--show-error", "--fail", *words, stdin=stdin)

    for bucket in BUCKETS:
        plain, secure = f"{site.open.endpoint}/{bucket}", f"{site.secure.endpoint}/{bucket}"
        curl("--upload-file", f"{source}/large.bin", f"{plain}/file")
        expect(curl(*signed, f"{secure}/file") == files["large.bin"], f"{bucket}: the file, over TLS")
        expect_equal(curl("--range", "-100", f"{plain}/file"), files["large.bin"][-100:], f"{bucket}: its end")
        curl(*signed, "--upload-file", f"{source}/dir/b", f"{secure}/signed")
        expect(curl(f"{plain}/signed") == files["dir/b"], f"{bucket}: the signed upload")
        curl("--upload-file", "-", f"{plain}/piped", stdin=files["large.bin"])
        expect(curl(f"{plain}/piped") == files["large.bin"], f"{bucket}: the upload without a length")


WEBDATASET = """
import json, sys
import webdataset
found = []
for base in sys.argv[1:]:
    with webdataset.TarWriter(f"{base}/shard-002.tar") as sink:
        sink.write({"__key__": "written", "txt": "by webdataset"})
    samples = webdataset.WebDataset(base + "/shard-{000..002}.tar", shardshuffle=False).decode()
    found.append([[sample["__key__"], sample["txt"]] for sample in samples])
print(json.dumps(found))
"""


@case("webdataset writes a shard and reads a range of shards by URL")
def _(context):
    site, samples = Site(context), []
    for number in range(2):
        shard = io.BytesIO()
        with tarfile.open(fileobj=shard, mode="w") as archive:
            for index in range(20):
                samples.append([f"sample-{number}-{index}", os.urandom(2000).hex()])
                member = tarfile.TarInfo(samples[-1][0] + ".txt")
                member.size = len(samples[-1][1])
                archive.addfile(member, io.BytesIO(samples[-1][1].encode()))
        for bucket in BUCKETS:
            site.strict.put(bucket, f"shard-{number:03}.tar", shard.getvalue())
    found = json.loads(site.run(tool("python"), "-c", WEBDATASET, *(f"{site.open.endpoint}/{bucket}" for bucket in BUCKETS)))
    for bucket, read in zip(BUCKETS, found, strict=True):
        expect(read == [*samples, ["written", "by webdataset"]], f"{bucket}: {[key for key, _ in read]}")
