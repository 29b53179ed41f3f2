"""The Hugging Face mirror request by request: headers, ranges, revisions, proxied routes, and its listener."""

import json
import os
import socket
import urllib.request

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import bearer, expect_snapshot, file_url, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub, Response
from harness.nodes.cluster import HUGGINGFACE_PORT
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def start(context):
    hub = MockHub(context.scratch)
    return hub, hub.add("org/model", model_files()), context.cluster(hub, 1, hub.config()).nodes[0]


@case("files have the Hub's commit, ETag and size, and honour Range, If-Range and If-None-Match")
def _(context):
    _, repo, node = start(context)
    for path in ("model.safetensors", "vocab.txt"):
        file, url = repo.files()[path], file_url(node.huggingface, repo, path)
        size, content = file.size, file.read(0, file.size)
        etag = f'"{file.sha256 if isinstance(file, Lfs) else file.oid}"'
        head = http_request("HEAD", url)
        wanted = {"x-repo-commit": repo.resolve(), "etag": etag, "content-length": str(size), "accept-ranges": "bytes"}
        expect_equal((head.status, {name: head.headers.get(name) for name in wanted}), (200, wanted), f"HEAD {path}")
        expect("xet" not in str(head.headers).lower() and "x-request-id" in head.headers, f"headers: {head.headers}")
        for asked, first, end in (("0-0", 0, 1), ("70000-70009", 70000, 70010), ("-10", size - 10, size),
                                  ("5-", 5, size), (f"9-{size + 9}", 9, size)):
            answer = http_get(url, {"Range": f"bytes={asked}", "If-Range": etag})
            expect_equal((answer.status, answer.headers.get("content-range")), (206, f"bytes {first}-{end - 1}/{size}"),
                         f"range {asked} of {path}")
            expect(answer.body == content[first:end], f"range {asked} of {path} has other bytes")
        for headers, status, body in (({"Range": f"bytes={size}-"}, 416, b""), ({"If-None-Match": etag}, 304, b""),
                                      ({"If-None-Match": '"other"'}, 200, content),
                                      ({"Range": "bytes=5-", "If-Range": '"other"'}, 200, content)):
            answer = http_get(url, headers)
            expect(answer.status == status and answer.body == body, f"{path} with {headers}: {answer.status}")
        wait_for(lambda url=url: http_get(url).headers["x-waggle-source"] == "local", 10, f"{path} is cached")
    expect(node.metrics().total("waggle_bytes_total", protocol="huggingface", source="upstream") >= 2 * MIB,
           "the bytes are not counted for this protocol")


@case("tags, branches with a slash, pull requests, commits and names without an owner all resolve")
def _(context):
    hub, repo, node = start(context)
    repo.tag("v1.0")
    commit = repo.commit(model_files(1000), "release/2")
    repo.commit(model_files(1000), "refs/pr/7")
    repo.commit(model_files(1000))
    for revision in ("v1.0", "release/2", "refs/pr/7", commit, "main"):
        expect_snapshot(node.huggingface, repo, revision)
    expect_snapshot(node.huggingface, hub.add("gpt2", model_files(1000)))


@case("a signed URL that has expired is replaced in the middle of a file")
def _(context):
    hub, _, node = start(context)
    repo = hub.add("org/large", {"model.safetensors": Lfs(os.urandom(3 * MIB))})
    hub.truncate(repo.files()["model.safetensors"], MIB)

    def allow_each_url_once(request, proceed):
        is_used = request.port == "cdn" and hub.count(target=request.target) > 1
        return Response(403) if is_used else proceed(request)
    hub.filters.append(allow_each_url_once)
    expect_snapshot(node.huggingface, repo)
    expect(hub.count(port="cdn", status=403) > 0, "no URL was used twice")


@case("other routes are proxied with their method, query, token, status and xet ids")
def _(context):
    hub, repo, node = start(context)
    hub.filters.append(lambda request, proceed: Response(418, {"X-Error-Code": "Teapot"}, b"as it is")
                       if request.path == "/api/new-route" else proceed(request))
    answer = http_request("PUT", node.huggingface + "/api/new-route?a=b%20c", bearer("hf_caller"))
    expect_equal((answer.status, answer.headers["x-error-code"], answer.body), (418, "Teapot", b"as it is"), "answer")
    request = hub.requests[-1]
    expect_equal((request.method, request.query, request.token), ("PUT", {"a": "b c"}, "hf_caller"), "request")
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            node.huggingface + "/api/models/org/model/paths-info/main", b"paths=model.safetensors") as response:
        [entry] = json.load(response)
    expect_equal(entry, repo.entries(repo.resolve(), masked=False)["model.safetensors"], "the entry")


@case("a query may hold a % that begins no escape, as curl sends it")
def _(context):
    hub, _, node = start(context)
    hub.filters.append(lambda request, proceed: Response(200, body=b"[]") if request.path == "/api/models" else proceed(request))
    for path in ("/api/models", "/api/models/org/model"):
        expect_equal(http_get(f"{node.huggingface}{path}?search=100%").status, 200, path)
        expect_equal([request.query for request in hub.requests if request.path == path], [{"search": "100%"}], "queries")


@case("a redirect may hold a % that begins no escape")
def _(context):
    hub, repo, node = start(context)

    def redirect_once(request, proceed):
        if request.port == "hub" and not request.query:
            return Response(307, {"Location": request.path + "?done=100%"})
        return proceed(request)
    hub.filters.append(redirect_once)
    expect_snapshot(node.huggingface, repo)


@case("a node whose Hugging Face address is taken warns and runs without that mirror")
def _(context):
    hub = MockHub(context.scratch)
    node = context.idle_cluster(hub, 1, hub.config()).nodes[0]
    with socket.create_server((node.address, HUGGINGFACE_PORT)):
        node.start().wait_ready()
        expect_equal(http_get(node.mirror + "/v2/").status, 200, "the registry mirror")
        expect(any("huggingface.bind" in line and "without the Hugging Face mirror" in line
                   for line in node.log().splitlines()), f"no warning names the key:\n{node.log()}")
