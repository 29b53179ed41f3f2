"""The resource Pin and `preload`, against a stand-in for the Kubernetes API; with a real one: tests/kube/pin_cases.py."""

import json
import os

from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_kube import MockKube, condition
from harness.nodes.cluster import merged
from harness.operations.commands import run, run_json
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, idle_nodes, s3

GPU = {"matchLabels": {"pool": "gpu"}}


class Site:
    """A Hub, and one node for each of `pools`, not started."""

    def __init__(self, context, pools, config=None, store=None):
        self.hub, self.kube = MockHub(context.scratch), MockKube(context.scratch)
        base = merged(self.hub.config(), config or {})
        if store:
            base["upstream"]["allow_local"].append(store.relay.address)
        self.cluster = idle_nodes(context, len(pools), store, base)
        self.nodes = self.cluster.nodes
        for node, pool in zip(self.nodes, pools, strict=True):
            self.kube.adopt(node, pool=pool)

    def model(self, name, size=MIB):
        return self.hub.add(name, {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(size))})

    def apply(self, name, namespace="waggle", **spec):
        self.kube.change("pins", namespace, name, {"spec": spec})

    def label(self, node, **labels):
        self.kube.change("nodes", "", node.name, {"metadata": {"labels": labels}})

    def labels_of(self, node):
        return self.kube.get("nodes", "", node.name)["metadata"]["labels"]


def pinned(node):
    """The name and version of all that the node has pinned and whole."""
    return sorted((row["name"], row["version"]) for row in run_json(node, "ls", "--names")["content"]
                  if row["pinned"] and row["complete"])


def wait_pinned(node, wanted):
    wait_for(lambda: pinned(node) == sorted(wanted), 60, f"{node.name} pins just {wanted}", every=0.2)


@case("a Pin follows the Nodes' labels and its branch, outlives its reporter, and ends on a node that was away")
def _(context):
    site = Site(context, ["gpu", "gpu", "cpu"])
    first, second, third = site.cluster.start().nodes
    repo = site.model("org/model", 4 * MIB)
    old = repo.resolve()
    site.apply("model", "ml", source="hf:org/model", nodeSelector=GPU, refresh="10s", labelNodes=True)
    site.kube.wait_pin("ml", "model", version=old, ready=2, desired=2, bytes=repo.size())
    expect_equal([pinned(node) for node in site.nodes], [[("hf:org/model", old)]] * 2 + [[]], "the pins")
    expect_equal(site.labels_of(first)["ml.pin.waggle.dev/model"], old[:12], "the label")
    expect_copies(site.hub.file_bytes() / repo.size(), "the model")

    site.label(second, pool="cpu")
    site.label(third, pool="gpu")
    new = repo.commit({"model.safetensors": Lfs(os.urandom(MIB))})
    site.kube.wait_pin("ml", "model", version=new, ready=2)
    for node, wanted in zip(site.nodes, ([("hf:org/model", new)], [], [("hf:org/model", new)]), strict=True):
        wait_pinned(node, wanted)
    wait_for(lambda: site.labels_of(second) == {"pool": "cpu"}, 30, "the label goes with the model")

    site.apply("model", "ml", nodeSelector=None)
    wait_pinned(second, [("hf:org/model", new)])
    [reporter] = [node for node in site.nodes if node.log().count("now reports") > node.log().count("no longer reports")]
    reporter.kill9()
    pin = site.kube.wait_pin("ml", "model", "NoDaemon", ready=2, desired=3)
    expect_equal([problem["node"] for problem in pin["status"]["problems"]], [reporter.name], "the nodes with a problem")
    site.kube.change("pins", "ml", "model", None)
    for node in site.nodes:
        if node is not reporter:
            wait_pinned(node, [])
    site.kube.is_down = True
    reporter.start().wait_ready()
    wait_pinned(reporter, [])
    site.kube.is_down = False
    wait_for(lambda: all(list(site.labels_of(node)) == ["pool"] for node in site.nodes), 60, "no label is left")


@case("two Pins, preload and `waggle unpin` do not release each other, and a deleted model comes back")
def _(context):
    site = Site(context, ["gpu"], {"kubernetes": {"preload": json.dumps(["hf:org/model"])}})
    held = [("hf:org/model", site.model("org/model").resolve())]
    [node] = site.cluster.start().nodes
    for namespace in ("a", "b"):
        site.apply("model", namespace, source="hf:org/model")
    run(node, "warm", "--pin", "hf:org/model")
    for namespace in ("a", "b"):
        site.kube.wait_pin(namespace, "model")
    expect("the Pin a/model, the Pin b/model, the preload list" in run(node, "unpin", "hf:org/model").stderr, "unpin warns")
    run(node, "rm", "hf:org/model")
    wait_for(lambda: node.log().count("pinned hf:org/model") == 6, 60, "each owner fetches it again")

    def release(count, change):
        change()
        wait_for(lambda: node.log().count("released a version") == count, 60, "an owner ends")
        run(node, "unpin", "hf:org/model")
        run(node, "gc")
        return pinned(node)

    expect_equal(release(1, lambda: site.kube.change("pins", "a", "model", None)), held, "without the first Pin")
    node.kill9()
    site.hub.stop()
    node.change_config({"kubernetes": {"preload": ""}})
    expect_equal(release(2, lambda: node.start().wait_ready()), held, "without preload, after a crash")
    site.hub.start()
    run(node, "warm", "--pin", "hf:org/model")
    site.kube.change("pins", "b", "model", None)
    wait_for(lambda: node.log().count("released a version") == 3, 60, "the last owner ends")
    expect_equal(pinned(node), held, "the pin of the command")
    run(node, "unpin", "hf:org/model")
    expect_equal(pinned(node), [], "without any pin")


@case("a node that is selected later gets the version of the Pin, although its origin has moved on")
def _(context):
    store = Store(context.scratch)
    registry = context.registry()
    site = Site(context, ["gpu", "cpu"], {"upstream": {"registries": {"registry.test": {"endpoint": registry.endpoint}}}}, store)
    first, second = site.cluster.start().nodes
    create_local_bucket(site.nodes)
    repo = site.model("org/model")

    def write_versions():
        repo.commit({"model.safetensors": Lfs(os.urandom(MIB))})
        context.image(registry, MIB)
        store.put("data/small", os.urandom(100))
        store.put("data/large", os.urandom(9 * MIB))
        tree = write_tree(context.scratch.dir("tree"), {"weights": os.urandom(MIB)})
        run(first, "publish", tree, "waggle://run", "--keep", "1")

    write_versions()
    s3(first).put(LOCAL, "tiny/a", b"in the table")
    sources = {"model": "hf:org/model", "image": "registry.test/team/app:v1", "objects": f"s3://{BACKED}/data/",
               "publication": "waggle://run", "url": store.presign("data/large"), "tiny": f"s3://{LOCAL}/tiny/"}
    for name, source in sources.items():
        site.apply(name, source=source, nodeSelector=GPU)
    versions = {name: site.kube.wait_pin("waggle", name, ready=1)["status"]["version"] for name in sources}
    before = pinned(first)
    expect_equal(pinned(second), [], "the pins of the other node")
    write_versions()
    site.label(second, pool="gpu")
    for name, version in versions.items():
        site.kube.wait_pin("waggle", name, ready=2, version=version)
    expect_equal(pinned(second), before, "the pins of the second node")
    site.apply("objects", minReady=1)
    wait_for(lambda: site.kube.wait_pin("waggle", "objects")["status"]["version"] != versions["objects"], 60,
             "a new spec resolves the source again")


@case("a Pin's status names what a person has to correct, and the Pin recovers afterwards")
def _(context):
    site = Site(context, ["gpu"], {"cache": {"max_bytes": "32MiB"}, "kubernetes": {"pin_quota": "5MiB"}})
    [node] = site.cluster.start().nodes
    site.hub.add("org/gated", {"model.safetensors": Lfs(os.urandom(MIB))}, gated=True, readers={"hf_right"})
    site.hub.tokens.add("hf_wrong")
    for name, size in {"huge": 40, "first": 3, "second": 3}.items():
        site.model(f"org/{name}", size * MIB)
    site.hub.corrupt(site.model("org/corrupt").files()["model.safetensors"], 1000)
    site.kube.add_secret("team", "token", {"HF_TOKEN": "hf_wrong"})
    rows = [("waggle", "misspelt", {"source": "hf:org/frist"}, "NotFound", "org/frist"),
            ("waggle", "malformed", {"source": "hf:"}, "Invalid", "spec.source"),
            ("waggle", "nothing", {"source": "hf:org/first", "include": ["*.gguf"]}, "NotFound", "hf:org/first"),
            ("waggle", "corrupt", {"source": "hf:org/corrupt"}, "Corrupt", "do not match their digest"),
            ("waggle", "hasty", {"source": "hf:org/first", "refresh": "1s"}, "Invalid", "spec.refresh"),
            ("waggle", "huge", {"source": "hf:org/huge"}, "NoRoom", "cache.max_bytes"),
            ("waggle", "nowhere", {"source": "hf:org/huge", "nodeSelector": {"matchLabels": {"pool": "none"}}}, "NoNodes", ""),
            ("team", "refused", {"source": "hf:org/gated", "secretName": "token"}, "Denied", "org/gated"),
            ("team", "ungranted", {"source": "hf:org/gated", "secretName": "other"}, "Denied", "create rolebinding"),
            ("ml", "first", {"source": "hf:org/first"}, "Pinned", ""),
            ("ml", "second", {"source": "hf:org/second"}, "NoRoom", "pins.quota")]
    for namespace, name, spec, reason, _ in rows:
        site.apply(name, namespace, **spec)
        if reason == "Pinned":
            site.kube.wait_pin(namespace, name)
    for namespace, name, _, reason, words in rows:
        pin = site.kube.wait_pin(namespace, name, reason)
        expect(words in condition(pin)["message"], f"{name}: {condition(pin)}")
        expect_equal(condition(pin, "Stalled")["status"], str(bool(words)), f"{name}: Stalled")
    expect_equal([name for name, _ in pinned(node)], ["hf:org/first"], "the pins")
    site.kube.add_secret("team", "token", {"HF_TOKEN": "hf_right"})
    site.kube.change("pins", "ml", "first", None)
    site.apply("misspelt", source="hf:org/first")
    for namespace, name in (("team", "refused"), ("ml", "second"), ("waggle", "misspelt")):
        expect("problems" not in site.kube.wait_pin(namespace, name)["status"], f"{name} still has a problem")


@case("a node does not drain while it alone keeps a Pin's publication")
def _(context):
    site = Site(context, ["cpu", "gpu", "cpu"])
    publisher, holder, other = site.cluster.start().nodes
    tree = write_tree(context.scratch.dir("tree"), {"weights": os.urandom(MIB)})
    run(publisher, "publish", tree, "waggle://run", "--public")
    site.apply("run", "ml", source="waggle://run", nodeSelector=GPU)
    site.kube.wait_pin("ml", "run")
    run(publisher, "unpin", "waggle://run")
    expect("the Pin ml/run" in run(holder, "drain", "--stay", status=1).stderr, "the drain names the Pin")
    site.label(other, pool="gpu")
    site.kube.wait_pin("ml", "run", ready=2)
    run(holder, "drain", "--stay")
    site.kube.change("pins", "ml", "run", None)
    for node in site.nodes:
        wait_pinned(node, [])


@case("a preload entry that fails is an event and a metric, and holds up no other; the startup taint waits for the others")
def _(context):
    entries = ["hf:org/misspelt", {"name": "hf:org/model", "exclude": ["*.bin"]}]
    site = Site(context, ["gpu"], {"kubernetes": {"preload": json.dumps(entries), "startup_taint": "new", "pins_wait": "1h"}})
    [node] = site.nodes
    node.change_config({"kubernetes": {"pins": False}})
    site.kube.change("nodes", "", node.name, {"spec": {"taints": [{"key": "new", "effect": "NoSchedule"}]}})
    weights = Lfs(os.urandom(MIB))
    repo = site.hub.add("org/model", {"model.safetensors": weights, "model.bin": Lfs(os.urandom(MIB))})
    site.hub.hold_after(1000)
    site.cluster.start()
    event, *_ = wait_for(lambda: [one for one in site.kube.events if one.get("reason") == "PreloadFailed"], 60, "an event")
    expect(event["type"] == "Warning" and "hf:org/misspelt" in event["message"], event)
    expect(site.kube.get("nodes", "", node.name)["spec"]["taints"], "the taint went before the model came")
    site.hub.release()
    wait_for(lambda: not site.kube.get("nodes", "", node.name)["spec"]["taints"], 60, "the taint goes")
    expect_equal(pinned(node), [("hf:org/model", repo.resolve())], "the pins")
    expect_equal(site.hub.file_bytes(), site.hub.file_bytes(weights), "the bytes that the Hub has sent")
    counts = {state: node.metrics().total("waggle_declared_pins", state=state) for state in ("ready", "fetching", "failed")}
    expect_equal(counts, {"ready": 1, "fetching": 0, "failed": 1}, "the metric")


@case("a node takes its zone when its Node's label, or the API, comes after its start")
def _(context):
    label = "topology.kubernetes.io/zone"
    site = Site(context, ["a", "b"], {"kubernetes": {"zone_label": label}})
    first, second = site.nodes
    site.label(first, **{label: "eu-1a"})
    site.kube.is_down = True
    site.cluster.start()

    def zones(node):
        return {member["name"]: member["zone"] for member in node.api("members")["members"]}

    expect_equal(zones(first), {"n1": "", "n2": ""}, "the zones without the API")
    site.kube.is_down = False
    wait_for(lambda: zones(second) == {"n1": "eu-1a", "n2": ""}, 60, "the first zone")
    site.label(second, **{label: "eu-1b"})
    wait_for(lambda: zones(first) == {"n1": "eu-1a", "n2": "eu-1b"}, 60, "the second zone")
    expect_equal(second.api("status")["zone"], "eu-1b", "the zone in the status")
    run(second, "reload")
