"""The Hugging Face mirror behind an nginx that terminates TLS."""

import json
import ssl
import urllib.request

from harness.clients.hub_clients import VERSIONS, HubClient, model_files
from harness.mocks.mock_hub import MockHub, Response
from harness.runner.cases import case, expect, expect_equal
from harness.servers.nginx import start_nginx
from harness.servers.objects import tls_config

# (path prefix, the headers that nginx sets)
TELLING = [
    ("", {"Host": "$http_host", "X-Forwarded-Proto": "$scheme"}),
    ("", {"X-Forwarded-Host": "$http_host", "X-Forwarded-Proto": "$scheme"}),
    ("", {"Forwarded": 'for=unknown;host="$http_host";proto=$scheme'}),
    ("/hub", {"Host": "$host", "X-Forwarded-Port": "$server_port", "X-Forwarded-Proto": "$scheme", "X-Forwarded-Prefix": "/hub"}),
]
SILENT = [("", {}), ("/hub", {}), ("", {"Host": "$host"}), ("", {"Host": "$http_host", "Connection": "keep-alive"}),
          ("", {"X-Forwarded-Proto": "$scheme"}), ("", {"Host": "$host", "X-Forwarded-Proto": "$scheme"})]


def start(context, proxies):
    """(hub, repository, certificate, the endpoint of each proxy)"""
    hub = MockHub(context.scratch)
    hub.page_size = 2
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    pair = tls_config(context.scratch, ["127.0.0.1"])["objects"]
    endpoints = []
    for prefix, headers in proxies:
        lines = "".join(f"proxy_set_header {name} '{value}';" for name, value in headers.items())
        location = f"location {prefix}/ {{ proxy_pass {node.huggingface}/; proxy_buffering off; {lines} }}"
        endpoints.append(start_nginx(context.scratch, location, pair) + prefix)
    return hub, hub.add("org/model", model_files(100_000)), pair["tls_cert"], endpoints


@case("huggingface_hub gets all pages of a listing, with or without forwarding headers")
def _(context):
    _, repo, certificate, endpoints = start(context, TELLING + SILENT)
    for version in VERSIONS:
        # HTTP_PROXY makes a link fail that leads past nginx, as it would on another machine.
        client = HubClient(context.scratch, version, endpoints[0], SSL_CERT_FILE=certificate, REQUESTS_CA_BUNDLE=certificate,
                           NO_PROXY="127.0.0.1", HTTP_PROXY=endpoints[0].replace("https", "http"))
        lists = client.evaluate(*(f"sorted(hf.HfApi({endpoint!r}).list_repo_files('org/model'))" for endpoint in endpoints))
        expect_equal(lists, [sorted(repo.files())] * len(endpoints), f"the files for version {version}")
        client.expect_snapshots(repo)


@case("links, redirects and the URLs for git-lfs name the address that the proxy forwards")
def _(context):
    hub, repo, certificate, endpoints = start(context, TELLING)
    extra = {"/api/models": Response(200, {"Link": f'<{hub.endpoint}/api/models?cursor=2>; rel="next"'}, b"[]"),
             "/absolute": Response(307, {"Location": f"{hub.endpoint}/api/models"}),
             "/relative": Response(307, {"Location": "/api/models"})}
    hub.filters.append(lambda request, proceed: extra.get(request.path) or proceed(request))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                         urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate)))
    weights = repo.files()["model.safetensors"]
    batch = json.dumps({"operation": "download", "objects": [{"oid": weights.sha256, "size": weights.size}]}).encode()
    for endpoint in endpoints:
        for path in ("/api/models/org/model/tree/main", *extra):
            with opener.open(endpoint + path, timeout=30) as answer:
                expect(answer.headers["Link"].startswith(f"<{endpoint}/api/models"), f"{path}: {answer.headers['Link']}")
        with opener.open(endpoint + "/org/model.git/info/lfs/objects/batch", batch, 30) as answer:
            expect_equal(json.load(answer)["objects"][0]["actions"]["download"]["href"],
                         f"{endpoint}/org/model/resolve/{repo.resolve()}/model.safetensors", "the URL for git-lfs")
    expect_equal([name for request in hub.requests for name in request.headers if "forwarded" in name], [], "headers at the Hub")
