"""Local buckets with two replicas, on real processes: restarts, cache pressure, lost nodes and partitions."""

import hashlib
import os

from harness.clients.s3_client import S3Client, byte_range, error_code, path_of, texts
from harness.network.lan import Lan
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, IS_SOAK, LOCAL, OBJECTS_PORT, Store, create_local_bucket, s3, start_nodes


def fill(nodes, sizes):
    """Writes one object of each size, through the nodes in turn; {key: content}."""
    contents = {f"key-{number}": os.urandom(size) for number, size in enumerate(sizes)}
    for number, (key, content) in enumerate(contents.items()):
        s3(nodes[number % len(nodes)]).put(LOCAL, key, content)
    return contents


def etags_of(contents):
    return {key: hashlib.md5(content).hexdigest() for key, content in contents.items()}


def expect_bucket(node, contents):
    wait_for(lambda: s3(node).etags(LOCAL) == etags_of(contents), 30, f"{node.name} lists {sorted(contents)}")
    for key, content in contents.items():
        expect(s3(node).read(LOCAL, key) == content, f"{node.name}: {key} has other content")


def holds(node, content):
    """The content of a single PUT is one blob."""
    return (node.api("blobs/sha256:" + hashlib.sha256(content).hexdigest()) or {}).get("complete")


@case("objects, overwrites, deletions and an unfinished upload survive when all nodes are killed")
def _(context):
    cluster = start_nodes(context, 3)
    client = s3(cluster.nodes[0])
    create_local_bucket(cluster.nodes)
    contents = fill(cluster.nodes, [0, 100, 5000, 5000, 70_000, 3 * MIB])
    parts = [os.urandom(5 * MIB), os.urandom(100)]
    client.put_parts(LOCAL, "parts", parts)
    contents["key-0"] = os.urandom(4000)
    client.put(LOCAL, "key-0", contents["key-0"])
    client.delete(LOCAL, "key-3")
    del contents["key-3"]
    upload = {"uploadId": texts(client.must("POST", path_of(LOCAL, "later"), {"uploads": ""}).body, "UploadId")[0]}
    etag = client.must("PUT", path_of(LOCAL, "later"), {**upload, "partNumber": 1}, None, parts[0]).headers["etag"]
    for node in cluster.nodes:
        node.kill9()
    cluster.start()
    client.must("POST", path_of(LOCAL, "later"), upload, None, (
        f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>").encode())
    for key, content in (("parts", b"".join(parts)), ("later", parts[0])):
        expect(client.read(LOCAL, key) == content, f"the multipart object {key}")
        client.delete(LOCAL, key)
    for node in cluster.nodes:
        expect_bucket(node, contents)


@case("cache pressure evicts no replica, a PUT into a full cache is refused, and deleting makes room")
def _(context):
    store = Store(context.scratch)
    filler = store.put("filler", os.urandom(48 * MIB))
    nodes = start_nodes(context, 2, store, {"cache": {"max_bytes": "32MiB"}}).nodes
    create_local_bucket(nodes)
    contents = fill(nodes, [4 * MIB, 4 * MIB, 5000])
    for node in nodes:
        expect(s3(node).read(BACKED, "filler") == filler, "the object that is larger than the cache")
    for number in range(10):
        content = os.urandom(4 * MIB)
        answer = s3(nodes[0]).request("PUT", path_of(LOCAL, f"more-{number}"), body=content)
        if answer.status != 200:
            break
        contents[f"more-{number}"] = content
    expect(answer.status in (503, 507) and error_code(answer), f"the last PUT: {answer.status} {answer.body!r}")
    expect(number >= 3, f"only {number} more objects fitted: {answer.body!r}")
    for node in nodes:
        expect(all(holds(node, content) for content in contents.values()), f"{node.name} has evicted a replica")
        expect_bucket(node, contents)
    for key in contents:
        s3(nodes[0]).delete(LOCAL, key)
    wait_for(lambda: s3(nodes[0]).request("PUT", path_of(LOCAL, "again"), body=content).status == 200, 60,
             "a PUT fits again", every=0.2)


@case("a node whose cache has no room for an object reads it from the holder, whole and in ranges")
def _(context):
    cluster = start_nodes(context, 1, config={"objects": {"replicas": 1}})
    holder = cluster.nodes[0]
    create_local_bucket([holder])
    contents = fill([holder], [40 * MIB + 5, 3 * MIB, 5000])
    reader = cluster.add({"cache": {"max_bytes": "2MiB"}}).start()
    cluster.wait_joined()
    expect_bucket(reader, contents)
    for first in (0, 30 * MIB + 1, 40 * MIB - 1000):
        expect(s3(reader).read(LOCAL, "key-0", byte_range(first, 1005)) == contents["key-0"][first:first + 1005],
               f"the range at {first}")


@case("replicas are restored after a node is lost; without a second node a PUT fails clearly and reads go on")
def _(context):
    first, second, last = nodes = start_nodes(context, 3, config={"objects": {"repair_after": "1s"}}).nodes
    create_local_bucket(nodes)
    contents = fill([first], [5000] * 10 + [3 * MIB])
    expect(not all(holds(node, content) for node in (second, last) for content in contents.values()),
           "all three nodes hold everything, so this case shows nothing")
    first.kill9()
    wait_for(lambda: all(holds(node, content) for node in (second, last) for content in contents.values()), 90,
             "both remaining nodes hold every object", every=0.2)
    expect_equal(second.terminate(), 0, "exit code")
    expect_bucket(last, contents)
    answer = s3(last).request("PUT", path_of(LOCAL, "refused"), body=os.urandom(5000))
    expect(answer.status == 503 and "replica" in texts(answer.body, "Message")[0], f"{answer.status} {answer.body!r}")


class LanClient(S3Client):
    """Talks to the loopback listener of a node in its own network namespace."""

    def __init__(self, node):
        super().__init__(f"http://127.0.0.1:{OBJECTS_PORT}")
        self._machine = node.host

    def request(self, *arguments, **options):
        with self._machine.inside():
            return super().request(*arguments, **options)

    def insist(self, method, key, body=None):
        """Retries as S3 clients do."""
        wait_for(lambda: self.request(method, path_of(LOCAL, key), body=body).status in (200, 204), 90, f"{method} {key}")


def cut_and_heal(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    addresses = [f"10.9.0.{number}" for number in range(1, 5)]
    hosts = [lan.host(f"n{number}", (wire, [address + "/24"])) for number, address in enumerate(addresses, 1)]
    nodes = [lan.node(host, ["10.9.0.1:7947", "10.9.0.3:7947"]).start() for host in hosts]
    wait_for(lambda: all(len(node.members()) == 3 for node in nodes), 30, "four members")
    left, _, right, _ = clients = [LanClient(node) for node in nodes]
    left.insist("PUT", None)
    contents = {key: os.urandom(5000) for key in ("kept", "both", "deleted", "written-then-deleted", "deleted-then-written")}
    for key, content in contents.items():
        left.insist("PUT", key, content)

    def all_agree():
        return all(client.request("HEAD", path_of(LOCAL)).status == 200 and client.etags(LOCAL) == etags_of(contents)
                   for client in clients)

    wait_for(all_agree, 30, "all nodes list the first objects")
    for index, host in enumerate(hosts):
        host.drop_from(addresses[2:] if index < 2 else addresses[:2])
    wait_for(lambda: all(len(node.members()) == 1 for node in nodes), 60, "the halves have lost each other")
    for client, method, key in ((left, "PUT", "both"), (left, "PUT", "written-then-deleted"), (left, "PUT", "only-left"),
                                (left, "DELETE", "deleted-then-written"), (left, "DELETE", "deleted"),
                                (right, "PUT", "only-right"), (right, "PUT", "both"),
                                (right, "DELETE", "written-then-deleted"), (right, "PUT", "deleted-then-written")):
        contents.pop(key, None)
        if method == "PUT":
            contents[key] = os.urandom(5000)
        client.insist(method, key, contents.get(key))
    expect(left.etags(LOCAL)["both"] != right.etags(LOCAL)["both"], "the halves were not cut apart")
    for host in hosts:
        host.drop_nothing()
    wait_for(all_agree, 90, "all nodes list the last write of each key", every=0.1)
    for client in clients:
        for key, content in contents.items():
            wait_for(lambda client=client, key=key: client.get(LOCAL, key).status == 200, 30, f"{key} can be read")
            expect_equal(client.read(LOCAL, key), content, key)


if IS_SOAK:  # CI leaves partitions to the simulator
    case("after a partition with conflicting writes all nodes agree on the last one, and deleted keys stay deleted")(cut_and_heal)
