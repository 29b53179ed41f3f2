"""The Hub's refusals, rate limits and slow calls."""

import json
import time

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import in_background
from harness.mocks.mock_hub import MockHub, Response
from harness.origins.content import HubFile
from harness.runner.cases import case, expect, expect_equal, long_case

JSON = {"Content-Type": "application/json"}


@case("the advice in a refusal reaches the client")
def _(context):
    advice = "Please enable access to public gated repositories in your fine-grained token settings to view this repository."
    hub = MockHub(context.scratch)
    hub.filters.append(lambda *_: Response(403, {**JSON, "X-Error-Message": advice}, json.dumps({"error": advice}).encode()))
    for node in context.cluster(hub, 2, hub.config()).nodes:
        for method, path in (("HEAD", "/org/model/resolve/main/config.json"), ("GET", "/org/model/resolve/main/config.json"),
                             ("GET", "/api/models/org/model/revision/main")):
            answer = http_request(method, node.huggingface + path, {"Authorization": "Bearer hf_narrow"})
            what = f"{method} {path} on {node.name}"
            expect_equal((answer.status, answer.headers.get("x-error-message")), (403, advice), what)
            expect(method == "HEAD" or advice.encode() in answer.body, f"{what}: {answer.body!r}")


@case("a 429 for a search pauses no download")
def _(context):
    hub = MockHub(context.scratch)
    limit = {**JSON, "RateLimit": '"api";r=0;t=55', "RateLimit-Policy": '"fixed window";"api";q=500;w=300'}
    hub.filters.append(lambda request, proceed: Response(429, limit, b'{"error": "You have been rate-limited."}')
                       if request.path.startswith("/api/models") else proceed(request))
    nodes = context.cluster(hub, 2, hub.config()).nodes
    expect_equal(http_get(nodes[0].huggingface + "/api/models?search=bert").status, 429, "status of the search")
    for number, node in enumerate((None, *nodes)):
        file = HubFile(hub, 100_000, f"org/model-{number}")
        file.expect_read(node, timeout=5)
        expect_equal(file.origin_bytes(), file.size, "bytes from the Hub")
    expect_equal(hub.count(status=429), 1, "API calls during the limit")


@long_case("a listing and a commit that take 12 s succeed, and the commit reaches the Hub once")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"config.json": b"{}"}, readers={"hf_writer"})
    calls = [("GET", f"/api/models/org/model/tree/{repo.resolve()}"), ("POST", "/api/models/org/model/commit/main")]

    def answer_late(request, proceed):
        if (request.method, request.path) in calls:
            time.sleep(12)
        return Response(200, JSON, b'{"success": true}') if request.method == "POST" else proceed(request)

    def call(endpoint, method, path):
        answer = http_request(method, endpoint + path, {"Authorization": "Bearer hf_writer"})
        return answer.status, json.loads(answer.body)

    hub.filters.append(answer_late)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    direct, mirrored = ([in_background(call, endpoint, *each) for each in calls] for endpoint in (hub.endpoint, node.huggingface))
    expect_equal([answer.result() for answer in mirrored], [answer.result() for answer in direct], "answers")
    # After upstream.idle_timeout, a second request races a silent GET. A POST must never be repeated.
    expect_equal([hub.count(path=path) for _, path in calls], [3, 2], "requests at the Hub, including the direct ones")


@case("a branch that moves during the pause after one 429 gives its new content")
def _(context):
    hub = MockHub(context.scratch)
    hub.add("org/model", {"config.json": b"old"})
    node = context.cluster(hub, 1, hub.config(revalidate="1ms")).nodes[0]
    url = node.huggingface + "/org/model/resolve/main/"
    expect_equal(http_get(url + "config.json").body, b"old", "before the limit")
    hub.filters.append(lambda request, proceed: Response(429, {"Retry-After": "50"})
                       if request.path.endswith("limited") else proceed(request))
    expect_equal(http_request("HEAD", url + "limited").status, 429, "status of the limited file")
    moved = hub.add("org/model", {"config.json": b"newer"})
    expect_equal(http_request("HEAD", url + "config.json").headers.get("x-repo-commit"), moved.resolve(), "commit")


@case("brackets and bars in a query reach the Hub")
def _(context):
    hub = MockHub(context.scratch)
    hub.add("org/model", {"config.json": b"{}"})
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    for path in ("/api/models/org/model?expand[]=sha", "/api/models/org/model/refs?x=a|b"):
        expect_equal(http_get(node.huggingface + path).status, http_get(hub.endpoint + path).status, path)
