"""What a local caller may do with the node's own Hub token and store credentials."""

import contextlib
import http.client

from harness.clients.s3_client import error_code
from harness.mocks.mock_hub import MockHub, Response
from harness.nodes.cluster import HUGGINGFACE_PORT
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, Store, s3, start_nodes, write_private

PATHS_INFO = "/api/models/a/b/paths-info/main"


@case("the node's Hub token goes with reads only")
def _(context):
    hub = MockHub(context.scratch)
    hub.filters.append(lambda *_: Response(200))
    token_file = write_private(f"{context.scratch.path}/token", "hf_node")
    node = start_nodes(context, 1, config=hub.config(token_file=token_file)).nodes[0]

    def with_token(method, target, body=None, headers=None):
        """The requests with a token that the Hub gets for this one."""
        hub.requests.clear()
        with contextlib.closing(http.client.HTTPConnection(node.address, HUGGINGFACE_PORT, timeout=30)) as connection:
            connection.request(method, target, body, headers or {})
            connection.getresponse().read()
        return [request for request in hub.requests if request.token]

    for read in (("POST", PATHS_INFO, "paths=my_method.py"), ("POST", "/api/models/gpt2/paths-info/refs%2Fpr%2F1"),
                 ("GET", "/api/models/a/b/refs"), ("HEAD", "/api/datasets/a/tag/commits/main")):
        expect_equal([request.token for request in with_token(*read)], ["hf_node"], str(read))
    for other in (("DELETE", PATHS_INFO), ("PUT", PATHS_INFO), ("DELETE", "/api/models/a/b/refs"),
                  ("POST", PATHS_INFO + "?%5Fmethod=DELETE"), ("POST", PATHS_INFO, "a=b&_method=DELETE"),
                  ("POST", PATHS_INFO + "/../../commit/main"), ("POST", "/api/models/a/b/paths-info/..%5Ccommit%5Cmain"),
                  ("POST", "/api/models/a/b/paths-info/%252e%252e%252fsettings"),
                  ("POST", "/api/models/a/b%2Fcommit/paths-info/main"), ("POST", "/api/models/a/b#/paths-info/main"),
                  ("POST", "/api/models/gpt2/Super-Squash/paths-info/x"), ("GET", "/api/models/gpt2/xet-write-token/refs"),
                  ("GET", "/api/models/a/b/refs/..;/xet-write-token/main")):
        expect_equal(with_token(*other), [], str(other))
    for name in ("x-http-method-override", "x-http-method", "x-method-override", "x-original-url"):
        expect(name not in with_token("POST", PATHS_INFO, None, {name: "DELETE"})[0].headers, f"{name} went with the token")
    expect_equal(with_token("DELETE", PATHS_INFO, None, {"Authorization": "Bearer hf_own"})[0].token, "hf_own", "its own token")


@case("a read_only bucket refuses every kind of write, and is read and copied from")
def _(context):
    store, other = Store(context.scratch), Store(context.scratch)
    store.put("key", b"content")
    buckets = {BACKED: {"read_only": True}, "writable": other.bucket_config(endpoint=store.endpoint)}
    node = start_nodes(context, 1, store, {"objects": {"buckets": buckets}}).nodes[0]
    key, upload, part = f"/{BACKED}/key", {"uploadId": "1"}, {"uploadId": "1", "partNumber": 1}
    copy = {"x-amz-copy-source": key}
    for client in (s3(node), s3(node, keys=None)):
        for write in (("PUT", key, None, None, b"new"), ("PUT", key + "2", None, copy), ("DELETE", key),
                      ("POST", f"/{BACKED}", {"delete": ""}, None, b"<Delete><Object><Key>key</Key></Object></Delete>"),
                      ("POST", key, {"uploads": ""}), ("PUT", key, part, None, b"new"), ("PUT", key, part, copy),
                      ("POST", key, upload), ("DELETE", key, upload), ("PUT", f"/{BACKED}"), ("DELETE", f"/{BACKED}"),
                      ("DELETE", f"/writable/../{store.bucket}/key")):
            answer = client.request(*write)
            expect(error_code(answer) == "AccessDenied" and b"read-only" in answer.body, f"{write}: {answer}")
    expect_equal(store.relay.requests, [], "requests at the store")
    expect_equal((s3(node).read(BACKED, "key"), list(s3(node).etags(BACKED))), (b"content", ["key"]), "reads")
    s3(node).put("writable", "copy", b"", copy)
    expect_equal(other.direct.read(other.bucket, "copy"), b"content", "a copy out of it")
