"""Calls that need the Hub's xet ids. The mock's buckets and "Xet V2" repositories follow the source of huggingface_hub 2.9."""

import json
import os
import re

from harness.cases import case, expect, expect_copies, expect_equal
from harness.clients import http_request
from harness.hub_clients import HubClient, expect_snapshot, file_url, hashes_in, hashes_of, model_files, wait_until_served
from harness.hub_content import Lfs
from harness.image import MIB
from harness.mock_hub import MockHub, Response
from harness.operations.commands import run, start_nodes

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
    @case(f"a file of {weights_bytes // MIB} MiB without a sha256, whose ETag is its {tag}, is passed through until it is warmed")
    def _(context, tag_field=field, size=weights_bytes):
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", model_files(size))
        drop_sha256(hub, repo, tag_field)
        nodes = start_nodes(context, hub, hub.config(), {}, {})
        # The mock's xet service has no content.
        HubClient(context.scratch, "2", nodes[0].huggingface, HF_HUB_DISABLE_XET="1").expect_snapshots(repo)
        expect_copies(hub.file_bytes() / repo.size(), "a client's download")
        head = http_request("HEAD", file_url(nodes[0].huggingface, repo, "model.safetensors")).headers
        expect(head["x-xet-hash"] == repo.files()["model.safetensors"].xet_hash and "xet-auth" in head["link"], f"{head}")
        expect_equal(hashes_in(run(nodes[0], "get", MODEL).stdout.strip()), hashes_of(repo), "the files of get")
        hub.requests.clear()
        run(nodes[0], "warm", "--all", "--pin", MODEL)
        expect_snapshot(nodes[1].huggingface, repo)
        expect_copies(hub.file_bytes() / repo.size(), "warm on two nodes")
        hub.stop()
        wait_until_served(nodes[1].huggingface, repo)
        expect_equal(hashes_in(run(nodes[1], "get", MODEL).stdout.strip()), hashes_of(repo), "the files of get in an outage")


@case("a file without a sha256 is passed through from a mirror of the Hub that gives the CDN's ETag")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"model.safetensors": Lfs(os.urandom(MIB))})
    drop_sha256(hub, repo, "xet_hash")
    hub.act_as_mirror(lambda content: f'"{Lfs(content).xet_hash}"')
    [node] = start_nodes(context, hub, hub.config(), {})
    expect_snapshot(node.huggingface, repo)
