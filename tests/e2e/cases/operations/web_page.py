"""The web page in headless Chromium, on one of five nodes that are downloading.

WAGGLE_SCREENSHOTS=DIR adds a case that writes pictures of a longer pull to DIR. Its light.png, taken with Debian's
fonts-inter installed, is docs/images/web-page.png:

    WAGGLE_SCREENSHOTS=build/screenshots ./dev e2e 'web_page: pictures'
"""

import concurrent.futures
import os
import re
import time

from harness.clients.basic import http_get, http_pull
from harness.clients.s3_client import quote
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import new_image
from harness.mocks.mock_registry import MockRegistry
from harness.network.namespace import enter_private_network
from harness.nodes.cluster import merged
from harness.operations.browser import Browser
from harness.operations.ops_proxy import OpsProxy
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import Timeout, wait_for
from harness.servers.objects import create_local_bucket, keys_config, s3

HTML = "<img src=x onerror=alert(1)>"
UNITS = ["B", "KiB", "MiB", "GiB"]
PHONE_WIDTH, DESKTOP_WIDTH = 320, 1200


class Scene:
    """A browser, a registry, a Hub, and one node for each (name, zone). The page is that of `node`, the first."""

    def __init__(self, context, members, cluster_name):
        scratch = context.scratch
        if os.geteuid() == 0:
            enter_private_network(scratch)
        self.browser = Browser(scratch)
        self.pool = concurrent.futures.ThreadPoolExecutor(4 * len(members))
        scratch.defer(self.pool.shutdown, False)
        self.registry, self.hub = MockRegistry(scratch), MockHub(scratch)
        cluster = context.idle_cluster(self.registry, len(members), merged(merged(self.hub.config(), keys_config(scratch)), {
            "cluster": {"name": cluster_name},
            "upstream": {"registries": {host: {"endpoint": self.registry.endpoint} for host in ("docker.io", "ghcr.io")}}}))
        for node, (name, zone) in zip(cluster.nodes, members, strict=True):
            node.change_config({"node": {"name": name, "zone": zone}})
        self.nodes, self.node = cluster.start().nodes, cluster.nodes[0]

    def on_all(self, action):
        """Starts `action(node)` for each node. Returns a function that waits for the results."""
        futures = [self.pool.submit(action, node) for node in self.nodes]
        return lambda: [future.result() for future in futures]

    def fetch_model_file(self, repo, file):
        return self.on_all(lambda node: http_get(f"{node.huggingface}/{repo}/resolve/main/{quote(file)}", timeout=120).body)


def eventually(check):
    """The page polls, so it is behind the API for a moment. Repeats `check` until it passes, or raises its last failure."""
    def passes():
        try:
            check()
        except AssertionError:
            return False
        return True
    try:
        wait_for(passes, 30, "the page", every=0.1)
    except Timeout:
        check()


def expect_sizes(text, wanted, what):
    """The sizes in `text` are `wanted`, to the precision that is shown."""
    shown = re.findall(rf"([\d.]+) ({'|'.join(UNITS)})\b", text)
    expect_equal(len(shown), len(wanted), f"{what}: the number of sizes in {text!r}")
    for (number, unit), size in zip(shown, wanted, strict=True):
        exact = size / 1024 ** UNITS.index(unit)
        expect(abs(float(number) - exact) <= (0.0501 if exact < 100 else 0.501), f"{what}: {text!r}, but the API has {size}")


def check_status(page, node):
    status = node.api("status")
    totals = status["bytes"]
    for key in ("local", "peer", "upstream", "uploaded"):
        expect_sizes(page.text(f"#bytes-{key}"), [totals[key]], key)
    expect(totals["local"] > 0 and totals["peer"] > 0 and totals["upstream"] > 0, f"a source gave no bytes: {totals}")
    expect_sizes(page.text("#saved"), [totals["saved"]], "saved")
    all_bytes = totals["saved"] + totals["upstream"]
    expect_sizes(page.text("#saved-share"), [all_bytes], "all bytes")
    expect_equal(page.text("#saved-share").partition("%")[0], str(100 * totals["saved"] // all_bytes), "the percentage saved")
    expect_sizes(page.text("#cache-summary"), [status["cache"]["bytes"], status["cache"]["max_bytes"]], "the cache")
    expect_equal(page.texts("#node-name, #node-state, #banners"), [status["name"], "Ready", ""], "the header")


def check_members(page, node):
    members = node.api("members")["members"]
    zones = page.texts("#members h3")
    shown = {(zone, name) for number, zone in enumerate(zones, 1)
             for name in page.texts(f"#members .rows > li:nth-child({number}) .name")}
    expect_equal(shown, {(member["zone"], member["name"]) for member in members}, "members by zone")
    expect_equal(page.text("#members-summary"), "5 alive", "the count of members")


def check_transfer(page, node, name):
    swarms = [swarm for swarm in node.api("swarms")["swarms"] if not swarm["proven"]]
    expect_equal([swarm["name"] for swarm in swarms], [name], "the API's transfers")
    swarm = swarms[0]
    expect(0 < swarm["have_bytes"] < swarm["size"] and len(set(swarm["chunks"])) > 1, f"not in mid-transfer: {swarm}")
    expect_equal(page.texts("#transfers .name"), [name], "transfers")
    expect_sizes(page.text("#transfers .amount"), [swarm["have_bytes"], swarm["size"]], "progress")
    drawn = page.evaluate("""(() => {
        const map = document.querySelector("#transfers .chunks");
        const cells = Array.from({length: Math.ceil(map.viewBox.baseVal.width)}, (_, x) => new DOMPoint(x + 0.5, 0.5));
        return cells.map((cell) => [...map.children].find((path) => path.isPointInFill(cell))?.classList[0]);
    })()""")
    kinds = {".": "missing", "l": "local", "p": "peer", "u": "upstream"}
    expect_equal(drawn, [kinds[cell] for cell in swarm["chunks"]], "the chunk map")


def check_lists(page, node, names):
    cluster = node.api("cluster")
    expect_sizes(page.text("#cluster .amount"),
                 [row["bytes"]["saved"] for row in (cluster["totals"], *cluster["nodes"])], "savings")
    groups = sorted(node.api("names?nodes=*")["content"], key=lambda row: -row["bytes"])
    expect_sizes(page.text("#content .amount"), [group["bytes"] for group in groups], "cached content")
    expect_equal(page.texts("#content .name"), [group["name"] for group in groups if group["name"]], "names of cached content")
    expect(set(names) <= set(page.texts("#content .name")), f"{names} are not all in {page.texts('#content .name')}")
    events = node.api("recent")["events"][::-1]
    downloads = [event for event in events if event["type"] == "download_completed"][:5]
    expect_equal(page.texts("#downloads .name"), [event["name"] for event in downloads], "recent downloads")
    expect_sizes(page.text("#downloads .amount"), [event["size"] for event in downloads], "sizes of recent downloads")
    problems = [event["message"] for event in events if event["level"] != "info"][:5]
    expect_equal(page.texts("#problems .message"), problems, "recent problems")
    expect(downloads and any(HTML in message for message in problems), f"no download, or no problem with HTML: {events}")


def check_chart(page, node):
    """Steps through the samples with the keyboard."""
    history = node.api("history")
    busy = [index for index, sample in enumerate(history["samples"]) if sample["peer"]]
    expect(busy, "the history has no bytes from peers")
    page.focus("#chart")
    page.press("Home")
    for _ in range(busy[0]):
        page.press("ArrowRight")
    sample = history["samples"][busy[0]]
    rates = [sample[key] / history["interval_seconds"] for key in ("local", "peer", "upstream", "uploaded")]
    expect_sizes(page.text("#chart-legend"), rates, "the rates of a sample")
    expect(page.evaluate("document.querySelector('#chart path.peer').getBBox().height") > 0, "the chart has no area for peers")


def check_layout(page):
    expect_equal(page.evaluate("[...document.images].map((image) => image.naturalWidth > 0)"), [True], "images: only the logo")
    backgrounds = set()
    for width, color_scheme in ((PHONE_WIDTH, "dark"), (DESKTOP_WIDTH, "light")):
        page.emulate(width, color_scheme)
        expect_equal(page.evaluate("document.documentElement.scrollWidth"), width, "the width of the page")
        overflowing = "[...document.querySelectorAll('.card')].filter((card) => card.scrollWidth > card.clientWidth).length"
        expect_equal(page.evaluate(overflowing), 0, f"cards that overflow at {width} px")
        backgrounds.add(page.evaluate("getComputedStyle(document.body).backgroundColor"))
    expect_equal(len(backgrounds), 2, "backgrounds in light and dark")
    expect_equal(page.problems, [], "the browser's console")


def check_large_cluster_behind_proxy(page, proxy):
    """The proxy adds what five real nodes cannot give: 1,000 members, and an image name that no registry accepts."""
    def thousand(answer):
        other = {**answer["members"][0], "self": False}
        return {"members": [{**other, "name": f"node-{number}", "zone": f"rack-{number % 25}",
                             "state": "faulty" if number == 999 else "alive"} for number in range(1000)]}
    image = f"docker.io/{HTML}/{'long' * 40}:1"
    proxy.changes["/api/v1/members"] = thousand
    proxy.changes["/api/v1/names?nodes=*"] = lambda answer: {**answer, "content": [{**answer["content"][0], "name": image}]}
    page.open(proxy.url + "/")
    eventually(lambda: expect_equal(page.text("#members-summary"), "999 alive · 1 faulty", "the count of members"))
    eventually(lambda: expect_equal(page.texts("#content .name"), [image], "an image name"))
    shown = page.texts("#members .name")
    expect(len(shown) <= 50 and shown[0] == "node-999", f"a short list that starts with the faulty member: {shown}")
    check_layout(page)
    page.focus("#members .more")
    page.press("Enter")
    expect_equal(len(page.texts("#members .rows > li:first-child .name")), 40, "the members of an expanded zone")
    expect_equal(page.text(":focus"), "Show fewer", "the element with the focus")
    page.focus("#members-filter")
    page.call("Input.insertText", text="node-512")
    expect_equal(page.texts("#members .name"), ["node-512"], "the members that match the filter")


def check_hidden_tab_is_quiet(page):
    """Fires the page's timers at once, instead of waiting for them."""
    page.evaluate("""window.requests = 0; window.timers = [];
        const realFetch = fetch;
        window.fetch = (...request) => { requests++; return realFetch(...request); };
        window.setTimeout = (action) => void timers.push(action);""")
    page.set_hidden(True)
    page.set_hidden(False)
    wait_for(lambda: page.evaluate("timers.length") >= 6, 30, "a tab that becomes visible polls each route")
    page.set_hidden(True)
    expect_equal(page.evaluate("requests = 0; timers.forEach((action) => action()); requests"), 0, "requests of a hidden tab")
    page.set_hidden(False)


def expect_banner(page, text):
    eventually(lambda: expect(text in page.text("#banners"), f"the banner is {page.text('#banners')!r}, not {text!r}"))


@case("during a pull on five nodes the figures match the API's, and names that contain HTML stay text")
def _(context):
    members = [(HTML, "<b>a</b>"), ("</ul><script>alert(2)</script>", "<b>a</b>"), ("n" * 64, "b"), ("&amp;", "b"), ("n5", "c")]
    scene = Scene(context, members, "e2e")
    page, node = scene.browser, scene.node
    headers = http_get(node.ops + "/").headers
    expect("default-src 'none'" in headers.get("content-security-policy", ""), f"no strict policy in {headers}")
    expect_equal(headers.get("x-content-type-options"), "nosniff", "X-Content-Type-Options")
    page.open(node.ops + "/")
    eventually(lambda: expect_equal(len(page.texts(".empty")), 5, "cards with an empty state"))

    shared, own = new_image(context, scene.registry, 3 * MIB), new_image(context, scene.registry, MIB, repo="team/own")
    http_pull(scene.nodes[1].mirror, shared)
    wait_for(lambda: node.api(f"blobs/{shared.biggest.digest}"), 30, "the layer is announced")
    scene.on_all(lambda each: http_pull(each.mirror, shared))()
    for _ in range(2):
        http_pull(node.mirror, own)
    s3(node).put(create_local_bucket([node]), HTML, os.urandom(200_000))
    s3(node).read("local", HTML)
    expect_equal(node.waggle("warm", f"s3://local/{HTML}").returncode, 0, "the exit code of waggle warm")
    weights = os.urandom(12 * MIB)
    repo = scene.hub.add("org/model", {HTML: Lfs(weights), f"bad{HTML}": Lfs(os.urandom(1000))})
    scene.hub.corrupt(repo.files()[f"bad{HTML}"], 0)
    scene.pool.submit(http_get, f"{node.huggingface}/org/model/resolve/main/bad{quote(HTML)}").exception()
    scene.hub.hold_after(7 * MIB)
    finish = scene.fetch_model_file("org/model", HTML)
    eventually(lambda: (check_transfer(page, node, f"hf:org/model/{HTML}"), check_status(page, node), check_members(page, node)))
    check_layout(page)

    scene.hub.release()
    expect(finish() == [weights] * 5, "the model's file is wrong")
    wait_for(lambda: all(group["complete"] for group in node.api("content")["content"] if group["bytes"]), 30, "all is cached")
    page.open(node.ops + "/")
    eventually(lambda: (check_status(page, node), check_lists(page, node, ["hf:org/model", f"s3://local/{HTML}"])))
    eventually(lambda: check_chart(page, node))
    expect_equal(page.texts("#transfers .name"), [], "transfers after the pull")
    check_layout(page)

    proxy = OpsProxy(context.scratch, node, "/some/prefix")
    expect_equal(node.waggle("pause").returncode, 0, "the exit code of waggle pause")
    check_large_cluster_behind_proxy(page, proxy)
    expect_banner(page, "This node is paused.")
    proxy.changes["/api/v1/status"] = lambda status: {**status, "draining": True}  # a real drain is over too soon
    check_hidden_tab_is_quiet(page)
    expect_banner(page, "This node is draining.")
    page.open(node.ops + "/")
    expect_banner(page, "This node is paused.")
    expect_equal(page.problems, [], "the browser's console")
    node.kill9()
    expect_banner(page, "This node cannot be reached")


def take_pictures(context):
    directory = os.environ["WAGGLE_SCREENSHOTS"]
    os.makedirs(directory, exist_ok=True)
    scene = Scene(context, [(f"gpu-{number}", f"rack-{rack}") for number, rack in enumerate("aaabb", 1)], "training")
    page = scene.browser
    scene.registry.rate, scene.hub.rate = 3 * MIB, 6 * MIB
    base = new_image(context, scene.registry, 28 * MIB, 13 * MIB, repo="library/python", tag="3.12")
    app = new_image(context, scene.registry, 96 * MIB, repo="example/trainer", tag="v2.4")
    files = {f"model-{number}-of-2.safetensors": Lfs(os.urandom(size * MIB)) for number, size in ((1, 120), (2, 90))}
    scene.hub.add("example/speech-small", files)

    def pull(image, tag, host):
        return scene.on_all(lambda node: (http_get(f"{node.mirror}/v2/{image.repo}/manifests/{tag}?ns={host}"),
                                          http_pull(node.mirror, image, host)))
    page.open(scene.node.ops + "/")
    page.emulate(DESKTOP_WIDTH)
    page.screenshot(os.path.join(directory, "empty.png"))
    pull(base, "3.12", "docker.io")()
    time.sleep(4)  # a gap in the chart
    pull(base, "3.12", "docker.io")()
    pull(app, "v2.4", "ghcr.io")()
    for file in files:
        scene.fetch_model_file("example/speech-small", file)
    wait_for(lambda: any(not swarm["proven"] and swarm["have_bytes"] > 64 * MIB for swarm in scene.node.api("swarms")["swarms"]),
             120, "the model is under way", every=0.2)
    page.open(scene.node.ops + "/")
    wait_for(lambda: all(page.texts(f"#{card} li") for card in ("transfers", "members", "content", "downloads")), 30, "the page")
    for name, width in (("light", DESKTOP_WIDTH), ("dark", DESKTOP_WIDTH), ("phone", 390)):
        page.emulate(width, "dark" if name == "dark" else "light")
        page.screenshot(os.path.join(directory, f"{name}.png"))
    expect_equal(page.problems, [], "the browser's console")


if "WAGGLE_SCREENSHOTS" in os.environ:
    case("pictures of a pull")(take_pictures)
