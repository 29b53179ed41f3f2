"""Calls that need the Hub's xet ids. The mock's buckets and "Xet V2" repositories follow the source of huggingface_hub 2.9."""

import json
import os
import re
import time

from harness.clients.basic import http_get
from harness.clients.hub_clients import HubClient, expect_snapshot, hashes_in, hashes_of, model_files, wait_until_served
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub, Response
from harness.operations.commands import cached, run, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal

MODEL = "hf:org/model"
BUCKET_FILES = [{"type": "file", "path": name, "size": 5, "xetHash": name[0] * 64} for name in ("a.bin", "b.bin")]
CALLS = (
    "[(file.path, file.xet_hash) for file in hf.list_bucket_tree('org/bucket')]",
    "[file.xet_hash for file in hf.get_bucket_paths_info('org/bucket', ['a.bin'])]",
    "hf.get_bucket_file_metadata('org/bucket', 'a.bin').xet_file_data.file_hash",
    "hf.create_commit('org/other', [hf.CommitOperationCopy('onnx/model.onnx', 'copy.onnx', src_repo_id='org/model', "
    "src_repo_type='model')], commit_message='Copy').oid",
    "hf.copy_files('hf://org/model/onnx/', 'hf://buckets/org/bucket/')",
)


def as_json(value, **headers):
    return Response(200, {"Content-Type": "application/json", **headers}, json.dumps(value).encode())


def add_buckets_and_copies(hub):
    """Returns the list of the bodies that write."""
    writes = []

    def answer(request, proceed):
        path = request.path
        if path == "/api/buckets/org/bucket/tree":
            if "cursor" in request.query:
                return as_json(BUCKET_FILES[1:])
            return as_json(BUCKET_FILES[:1], Link=f'<{hub.endpoint}{path}?cursor=1>; rel="next"')
        if path == "/api/buckets/org/bucket/paths-info":
            return as_json([file for file in BUCKET_FILES if file["path"] in json.loads(request.body)["paths"]])
        if path == "/buckets/org/bucket/resolve/a.bin":
            return Response(302, {"Location": "http://cdn.invalid/a", "X-Linked-Size": 5, "X-Xet-Hash": "a" * 64,
                                  "Link": f'<{hub.endpoint}/api/buckets/org/bucket/xet-read-token>; rel="xet-auth"'})
        if path.endswith(("/lfs-files/duplicate", "/commit/main", "/batch")):
            writes.append(re.sub(rb'"mtime": \d+', b"", request.body))
            return as_json({"success": True, "failed": [], "commitOid": "c" * 40,
                            "commitUrl": "https://huggingface.co/org/other/commit/" + "c" * 40})
        return proceed(request)
    hub.filters.append(answer)
    return writes


@case("buckets, and copies of weights at the Hub, work as they do directly")
def _(context):
    hub = MockHub(context.scratch)
    hub.add("org/model", {"onnx/model.onnx": Lfs(os.urandom(5000))})
    hub.add("org/other", {"README.md": b"other"})
    hub.tokens.add("hf_writer")
    writes = add_buckets_and_copies(hub)
    [node] = start_nodes(context, hub, hub.config(), {})
    expected = HubClient(context.scratch, "2", hub.endpoint, "hf_writer").evaluate(*CALLS), list(writes)
    writes.clear()
    hub.requests.clear()
    found = HubClient(context.scratch, "2", node.huggingface, "hf_writer").evaluate(*CALLS), writes
    expect_equal(found, expected, "the results and the writes")
    expect_equal({request.headers["user-agent"].partition("/")[0] for request in hub.requests}, {"waggle"}, "the Hub's clients")


def drop_sha256(hub, repo, tag_field):
    """The client's source does not tell what the ETag of such a file is, so `tag_field` names an attribute of Lfs."""
    def answer(request, proceed):
        response = proceed(request)
        if request.kind in ("tree", "paths-info") and response.status == 200:
            response.body = json.dumps([{name: value for name, value in entry.items() if name != "lfs"}
                                        for entry in json.loads(response.body)]).encode()
        for file in repo.files().values():
            if response.headers.get("X-Linked-Etag") == f'"{file.sha256}"':
                response.headers["X-Linked-Etag"] = f'"{getattr(file, tag_field)}"'
        return response
    hub.filters.append(answer)


for tag, field, weights_bytes in (("xet id", "xet_hash", 12 * MIB), ("pointer's id", "oid", 12 * MIB),
                                  ("pointer's id", "oid", 40 * MIB)):
    @case(f"a file of {weights_bytes // MIB} MiB without a sha256, whose ETag is its {tag}, is shared, and can be pinned")
    def _(context, tag_field=field, size=weights_bytes):
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", model_files(size))
        drop_sha256(hub, repo, tag_field)
        nodes = start_nodes(context, hub, hub.config(), {}, {})
        HubClient(context.scratch, "2", nodes[0].huggingface, HF_HUB_DISABLE_XET="1").expect_snapshots(repo)
        client = HubClient(context.scratch, "2", nodes[1].huggingface)
        client.expect_snapshots(repo)
        expect(client.used_xet() and not hub.xet_used(), "the client did not use the node's xet store")
        expect_copies(hub.file_bytes() / repo.size(), "two clients' downloads")
        expect_equal(hashes_in(run(nodes[0], "get", MODEL).stdout.strip()), hashes_of(repo), "the files of get")
        hub.requests.clear()
        run(nodes[0], "warm", "--all", "--pin", MODEL)
        expect_snapshot(nodes[1].huggingface, repo)
        expect_copies(hub.file_bytes() / repo.size(), "warm on two nodes")
        expect("nowhere" not in (said := run(nodes[0], "explain", MODEL).stdout), said)
        hub.stop()
        wait_until_served(nodes[1].huggingface, repo)
        expect_equal(hashes_in(run(nodes[1], "get", MODEL).stdout.strip()), hashes_of(repo), "the files of get in an outage")


@case("a file without a sha256 is served from a mirror of the Hub that gives the CDN's ETag")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"model.safetensors": Lfs(os.urandom(MIB))})
    drop_sha256(hub, repo, "xet_hash")
    hub.act_as_mirror(lambda content: f'"{Lfs(content).xet_hash}"')
    [node] = start_nodes(context, hub, hub.config(), {})
    expect_snapshot(node.huggingface, repo)


@case("a file without a sha256 that the Hub does not send by HTTP comes from the Hub's xet store")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(5 * MIB))
    drop_sha256(hub, repo, "xet_hash")
    hub.filters.append(lambda request, proceed: Response(403) if request.port == "cdn" else proceed(request))
    [node] = start_nodes(context, hub, hub.config(), {})
    HubClient(context.scratch, "2", node.huggingface).expect_snapshots(repo)


@case("an upload gets the Hub's write token, and sends its bytes to the Hub's xet store")
def _(context):
    hub = MockHub(context.scratch)
    hub.add("org/model", model_files(9 * MIB), readers={"hf_writer"})
    writes = add_buckets_and_copies(hub)
    expiry = int(time.time()) + 3600

    def answer(request, proceed):
        if "/preupload/" in request.path:
            return as_json({"files": [{"path": "new.bin", "uploadMode": "lfs", "shouldIgnore": False}]})
        if "/xet-write-token/" in request.path:
            return as_json({"casUrl": hub.xet, "accessToken": "write", "exp": expiry},
                           **{"X-Xet-Cas-Url": hub.xet, "X-Xet-Access-Token": "write", "X-Xet-Token-Expiration": expiry})
        if request.port == "xet" and request.method == "POST" and request.path.startswith(("/v1/xorbs/", "/v1/shards")):
            return as_json({"was_inserted": True, "result": 1})
        return proceed(request)
    hub.filters.append(answer)
    [node] = start_nodes(context, hub, hub.config(), {})
    HubClient(context.scratch, "2", node.huggingface, "hf_writer").evaluate(
        "hf.upload_file(path_or_fileobj=hf.hf_hub_download('org/model', 'model.safetensors'), "
        "path_in_repo='new.bin', repo_id='org/model').oid")
    sent = sum(len(request.body) for request in hub.requests if "/xorbs/" in request.path )
    expect(sent >= 9 * MIB and b"new.bin" in writes[-1], f"{sent} bytes, and the writes {writes}")


for kind, is_xet_only in (("LFS files", False), ("files without a sha256", True)):
    @case(f"a SHA-256 git repository with {kind} is shared, pinned and copied like any other")
    def _(context, is_xet_only=is_xet_only):
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", model_files(12 * MIB), object_format="sha256")
        if is_xet_only:
            drop_sha256(hub, repo, "oid")
        first, second, third = start_nodes(context, hub, hub.config(), {}, {}, {})
        HubClient(context.scratch, "2", first.huggingface).expect_snapshots(repo)
        expect_snapshot(second.huggingface, repo)
        expect_copies(hub.file_bytes() / repo.size(), "two nodes")
        run(first, "warm", "--pin", f"{MODEL}@{repo.resolve()}")
        run(first, "warm", "--pin", MODEL)
        hub.stop()
        HubClient(context.scratch, "2", third.huggingface).expect_snapshots(repo)
        directory = run(third, "get", MODEL).stdout.strip()
        expect_equal(hashes_in(directory), hashes_of(repo), "the files of get")
        expect_equal(os.path.basename(os.readlink(f"{directory}/vocab.txt")), repo.files()["vocab.txt"].oid, "a blob's name")
        run(first, "unpin", f"{MODEL}@{repo.resolve()}")
        expect_equal(cached(first, "pinned"), set(), "the pinned blobs")


@case("wrong bytes of a small file in a SHA-256 git repository are refused")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(), object_format="sha256")
    hub.corrupt(repo.files()["vocab.txt"], 5)
    [node] = start_nodes(context, hub, hub.config(), {})
    expect_equal(http_get(f"{node.huggingface}/org/model/resolve/main/vocab.txt").status, 502, "the status")
