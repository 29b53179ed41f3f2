"""Web pages in a browser on the node: those of other origins get nothing, and waggle's own works."""

import contextlib
import http.client
import json

from harness.clients.basic import http_get, http_pull, http_request
from harness.clients.s3_client import error_code
from harness.mocks.mock_hub import MockHub, Response
from harness.mocks.mock_pulls import mock_with_image
from harness.nodes.cluster import MIRROR_PORT, OPS_PORT, merged
from harness.operations.browser import Browser
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Relay, Store, idle_nodes, s3, start_nodes, wait_cached

BROWSER = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/120.0.0.0 Safari/537.36"}
FOREIGN = [{"Origin": "http://other.test"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"},
           {**BROWSER, "Referer": "http://other.test/"}, {**BROWSER, "Host": "rebound.test"},
           {"Host": "rebound.test", "Origin": "http://rebound.test"}]
HTML = b"<!doctype html><p>content</p><script>window.hasRun = true</script>"


def permissive_site(context):
    """A server that answers every request with HTML and lets every page read it. It also stands for the Hub."""
    site = MockHub(context.scratch)
    site.filters.append(lambda *_: Response(200, {"Content-Type": "text/html", "Access-Control-Allow-Origin": "*",
                                                  "Cross-Origin-Resource-Policy": "cross-origin"}, HTML))
    return site


def urls_of(node):
    """One for each port."""
    return [node.mirror + "/v2/", node.huggingface + "/page", s3(node).endpoint + "/", node.ops + "/api/v1/blobs"]


@case("every port refuses other origins and a browser's unknown Host, and serves other programs with any Host")
def _(context):
    node = start_nodes(context, 1, config=permissive_site(context).config(), tls=True).nodes[0]
    for url, form in zip(urls_of(node), (b'{"errors":[', b'{"error":"', b"<Code>AccessDenied<", b'{"error":{'), strict=True):
        own = "/".join(url.split("/")[:3])
        for headers in [*FOREIGN, {"Origin": f"http://{node.address}:1"}, {"Origin": own.replace("http", "https")}]:
            for method in ("GET", "POST", "OPTIONS"):
                answer = http_request(method, url, headers)
                cause = b"node.host_names" if "Host" in headers else b"another origin"
                expect(answer.status == 403 and form in answer.body and cause in answer.body, f"{url} {headers}: {answer}")
        for headers in ({"Host": "any.test"}, {"Host": "any.test", "User-Agent": "node", "sec-fetch-mode": "cors"},
                        {**BROWSER, "Origin": own}, {**BROWSER, "Host": "localhost:8080"}, {**BROWSER, "Host": node.name}):
            answer = http_get(url, headers)
            expect(answer.status == 200 and "access-control-allow-origin" not in answer.headers, f"{url} {headers}: {answer}")
    secure = s3(node, keys=None, tls=True)
    expect_equal([error_code(secure.request("GET", "/", headers={"Origin": origin}))
                  for origin in (secure.endpoint, s3(node).endpoint)], [None, "AccessDenied"], "over TLS")


@case("node.host_names admits a browser on every port")
def _(context):
    names = {"node": {"host_names": ["https://Waggle.test:8443/", "*.nodes.test"]}}
    node = start_nodes(context, 1, config=merged(permissive_site(context).config(), names)).nodes[0]
    for url in urls_of(node):
        expect_equal([http_get(url, {**BROWSER, "Host": host}).status for host in ("waggle.test", "a.nodes.test:1", "a.test")],
                     [200, 200, 403], url)


@case("a repeated request for a cached layer is checked like the first")
def _(context):
    registry, image = mock_with_image(context)
    node = context.cluster(registry, 1).nodes[0]
    http_pull(node.mirror, image)
    wait_cached(node, sum(blob.size for blob in image.blobs))
    for foreign in FOREIGN:
        with contextlib.closing(http.client.HTTPConnection(node.address, MIRROR_PORT, timeout=30)) as connection:
            answers = []
            for headers in ({}, {}, {}, {}, foreign):
                connection.request("GET", f"/v2/{image.repo}/blobs/{image.blobs[-1].digest}",
                                   headers={"Range": "bytes=0-9", **headers})
                response = connection.getresponse()
                response.read()
                answers.append((response.status, response.getheader("Cross-Origin-Resource-Policy")))
            expect_equal(answers, [(status, "same-origin") for status in (206, 206, 206, 206, 403)], str(foreign))


@case("in Chromium, a page of another origin reads and changes nothing, and waggle's page works through a port forward")
def _(context):
    site, store = permissive_site(context), Store(context.scratch)
    cluster = idle_nodes(context, 1, store, {"huggingface": {"endpoint": site.endpoint}})
    node = cluster.nodes[0]
    forward = Relay(context.scratch, (node.address, OPS_PORT)).address.split(":")
    browser = Browser(context.scratch, {"rebound.test": node.address, node.name: node.address, "localhost": forward[0]})
    store.put("page.html", HTML, {"Content-Type": "text/html"})
    store.put("code.js", b"window.stolen = true", {"Content-Type": "text/javascript"})
    cluster.start()
    bucket = f"{s3(node).endpoint}/{BACKED}"

    browser.open(site.endpoint)
    expect(browser.evaluate("window.hasRun"), "the other site's own script runs")
    for base in (bucket, bucket.replace(node.address, node.name)):  # the second gets no Sec-Fetch-* headers
        browser.evaluate(f"""fetch("{base}?delete", {{method: "POST", mode: "no-cors", referrerPolicy: "no-referrer",
            body: "<Delete><Object><Key>page.html</Key></Object></Delete>"}}).catch(() => null)""")
        expect_equal(store.relay.count("POST"), 0, "deletes that reach the store")
        browser.evaluate(f"""new Promise((done) => document.head.append(Object.assign(document.createElement("script"),
            {{referrerPolicy: "no-referrer", src: "{base}/code.js", onload: done, onerror: done}})))""")
        expect(not browser.evaluate("window.stolen"), f"the page has loaded a script from {base}")
    for url in urls_of(node):
        expect_equal(browser.evaluate(f"fetch('{url}').then((answer) => answer.text(), () => null)"), None, url)

    def shows_node():
        with contextlib.suppress(AssertionError):  # the tab is between two pages
            return node.name in browser.text("body")

    browser.evaluate(f"location.href = {json.dumps(node.ops)}")
    wait_for(shows_node, 30, "a link from the other site opens waggle's page")
    for url in (f"http://localhost:{forward[1]}/", f"http://{node.name}:{OPS_PORT}/"):
        browser.open(url)
        wait_for(shows_node, 30, f"the page works at {url}")

    for url in urls_of(node):
        browser.open(url.replace(node.address, "rebound.test"))
        expect("node.host_names" in browser.text(":root"), f"{url} under a rebound name")
    for url in (bucket + "/page.html", node.huggingface + "/page"):
        browser.open(url)
        expect_equal(browser.evaluate("[document.body.innerText, origin, !!window.hasRun]"), ["content", "null", False], url)
    blob = http_get(f"{node.mirror}/blobs/{store.presign('page.html')}")
    expect(blob.body == HTML and blob.headers["content-security-policy"].startswith("sandbox;"), str(blob))
