"""The replicas of local buckets as an operator sees them: files on the disks, the status, and the verbs.

    nodes = start_bucket(context, 3).nodes
    contents = put_objects(nodes, [5000, 3 * MIB])    # {key: content}; each is one blob
    wait_replicated(nodes, contents)
    flip_bit(replica_path(nodes[0], contents["key-1"]), chunk=2)

Requests are not signed, so a node's clock may be wrong.
"""

import contextlib
import glob
import hashlib
import os
import shutil
import subprocess

from ..clients.s3_client import path_of, texts
from ..nodes.cluster import program
from ..runner import process
from ..runner.cases import expect, expect_equal
from ..runner.process import wait_for
from ..servers.objects import LOCAL, idle_nodes, s3

CHUNK_BYTES = 256 * 1024  # of a blob from 1 MiB to 64 MiB
TIMEOUT = 40  # seconds for anything that the cluster does by itself
ONE_REPLICA = {"objects": {"replicas": 1}}
QUICK_REPAIR = {"objects": {"repair_after": "1s"}}


def client(node):
    return s3(node, keys=None)


def data_dir(node):
    return node.config["node"]["data_dir"]


# Nodes

def wait_members(nodes):
    """Waits until these nodes, and no others, are one cluster and have their tables. S3 needs no readiness."""
    for node in nodes:
        wait_for(node.alive, TIMEOUT, f"{node.name} listens")
    for node in nodes:
        wait_for(lambda node=node: node.alive_members() == len(nodes), TIMEOUT, f"{node.name} sees {len(nodes)} members")
        wait_for(lambda node=node: client(node).request("GET", "/").status == 200, TIMEOUT, f"{node.name} has the table")


def create_bucket(nodes, bucket=LOCAL):
    wait_members(nodes)
    insist(nodes[0], "PUT", None, bucket=bucket)
    for node in nodes:
        wait_for(lambda node=node: client(node).request("HEAD", path_of(bucket)).status == 200, TIMEOUT,
                 f"{node.name} knows the bucket {bucket}")


def start_bucket(context, count, config=None):
    """A started Cluster with the bucket LOCAL."""
    cluster = idle_nodes(context, count, config=config).start()
    create_bucket(cluster.nodes)
    return cluster


def stop(nodes):
    """SIGTERM to all at once."""
    for node in nodes:
        node.process.signal(15)
    for node in nodes:
        expect_equal(node.process.wait(TIMEOUT), 0, f"the exit code of {node.name}")


def drain(node, *options):
    """The finished `waggle drain`."""
    return subprocess.run([program("waggle"), "--api", node.socket, "drain", *options], capture_output=True, text=True,
                          timeout=120, env=process.clean_environment())


def collect_garbage(nodes):
    for node in nodes:
        done = node.waggle("gc")
        expect_equal(done.returncode, 0, f"the exit code of gc on {node.name} ({done.stderr.strip()})")


# Requests

def insist(node, method, key, body=None, bucket=LOCAL):
    """Repeats a request that gets 503, as S3 clients do. It has to succeed in the end."""
    answers = []

    def is_answered():
        answers.append(client(node).request(method, path_of(bucket, key), body=body))
        return answers[-1].status != 503

    with contextlib.suppress(process.Timeout):
        wait_for(is_answered, TIMEOUT, "an answer", every=0.1)
    last = answers[-1]
    expect(last.status in (200, 204), f"{method} {key} on {node.name}: {last.status} {last.body[:400]!r}")
    return last


def put_objects(nodes, sizes, prefix="key"):
    """Writes one object of each size, through the nodes in turn; {key: content}."""
    contents = {f"{prefix}-{number}": os.urandom(size) for number, size in enumerate(sizes)}
    for number, (key, content) in enumerate(contents.items()):
        insist(nodes[number % len(nodes)], "PUT", key, content)
    return contents


def expect_readable(node, contents):
    for key, content in contents.items():
        expect(insist(node, "GET", key).body == content, f"{node.name}: {key} has other content")


def listing(node):
    """{key: ETag}, or None while the node cannot list the bucket."""
    return client(node).etags(LOCAL) if client(node).request("HEAD", path_of(LOCAL)).status == 200 else None


def wait_agreed(nodes):
    """Waits until all nodes list the same, and returns that."""
    def agreed():
        first, *others = map(listing, nodes)
        return [first] if first is not None and all(other == first for other in others) else None

    return wait_for(agreed, TIMEOUT, "all nodes list the same objects", every=0.1)[0]


def expect_bucket(nodes, contents):
    """The nodes come to agree, and on exactly these objects."""
    listed = wait_agreed(nodes)
    expect_equal(sorted(listed), sorted(contents), "the keys")
    expect_equal([key for key, content in contents.items() if listed[key] != hashlib.md5(content).hexdigest()], [],
                 "the keys with another version")
    for node in nodes:
        expect_readable(node, contents)


class Upload:
    """A multipart upload whose steps may go through any node. They return the answer, whatever it is."""

    def __init__(self, node, key):
        self.key, self._path, self._etags = key, path_of(LOCAL, key), {}
        self._query = {"uploadId": texts(client(node).must("POST", self._path, {"uploads": ""}).body, "UploadId")[0]}

    def put_part(self, node, number, content):
        answer = client(node).request("PUT", self._path, {**self._query, "partNumber": number}, None, content)
        if answer.status == 200:
            self._etags[number] = answer.headers["etag"]
        return answer

    def complete(self, node):
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
                        for number, etag in sorted(self._etags.items()))
        return client(node).request("POST", self._path, self._query, None,
                                    f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())

    def abort(self, node):
        return client(node).request("DELETE", self._path, self._query)


def succeeded(answer):
    """CompleteMultipartUpload may report an error in the body of a 200."""
    return answer.status in (200, 204) and b"<Error>" not in answer.body[:1000]


def expect_success(answer, what):
    expect(succeeded(answer), f"{what}: {answer.status} {answer.body[:400]!r}")


def open_uploads(node):
    """The keys of the unfinished uploads."""
    return texts(client(node).must("GET", path_of(LOCAL), {"uploads": ""}).body, "Upload/Key")


# The status

def table(node):
    return node.api("objects")["table"]


def lost_keys(node):
    return sorted(entry["key"] for entry in node.api("objects")["lost_objects"])


def says_replicated(node):
    status = table(node)
    return status["synced"] and status["under_replicated"] == 0


def held(nodes):
    """How many replicas the nodes protect together."""
    return sum(table(node)["replicas_here"] for node in nodes)


def wait_replicated(nodes, contents, replicas=2):
    """Waits until the status says that all is replicated, and then expects that to be true of the disks."""
    wait_for(lambda: says_replicated(nodes[0]), TIMEOUT, f"{nodes[0].name} reports nothing under-replicated", every=0.1)
    expect_equal(short_of_copies(nodes, contents, replicas), [],
                 f"the status reports nothing under-replicated, but these have fewer than {replicas} good copies")


# The disks

def replica_path(node, content):
    name = hashlib.sha256(content).hexdigest()
    return os.path.join(data_dir(node), "blobs", "sha256", name[:2], name)


def set_aside_path(node, content):
    return replica_path(node, content) + ".damaged"


def file_bytes(path):
    """None if there is no such file."""
    try:
        with open(path, "rb") as file:
            return file.read()
    except FileNotFoundError:
        return None


def with_good_copy(nodes, content):
    return [node for node in nodes if file_bytes(replica_path(node, content)) == content]


def short_of_copies(nodes, contents, replicas=2):
    """The keys that have fewer good copies on these nodes."""
    return sorted(key for key, content in contents.items() if len(with_good_copy(nodes, content)) < replicas)


def blob_files(node):
    return sorted(glob.glob(f"{data_dir(node)}/blobs/sha256/*/*"))


def disk_bytes(path):
    """The blocks of all files below `path`."""
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(folder, name)).st_blocks * 512
    return total


@contextlib.contextmanager
def tampering(path):
    """Yields the read-only file, open for writing. As with a fault of the disk, its mode and its times stay."""
    before = os.stat(path)
    os.chmod(path, 0o644)
    with open(path, "r+b", buffering=0) as file:
        os.fchmod(file.fileno(), before.st_mode)
        yield file
        os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))


def flip_bit(path, chunk=0):
    offset = chunk * CHUNK_BYTES + 100
    with tampering(path) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)


def erase(node, *names):
    """Deletes these entries of data_dir, or all."""
    for name in names or os.listdir(data_dir(node)):
        path = os.path.join(data_dir(node), name)
        if os.path.isdir(path):
            shutil.rmtree(path)
        else:
            os.remove(path)
