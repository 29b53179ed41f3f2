"""The resource Pin with the real API server, kubectl and kubelets. tests/e2e has the finer cases, with a stand-in."""

import hashlib
import json
import os
import re
import shlex
import signal

from flow import add_nodes, start_cluster
from harness.clients.basic import HOST
from harness.clients.s3_client import S3Client
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_kube import condition
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import STORE_KEYS, Relay, start_minio
from lab import NET
from volume_cases import install, model_directory, reader_pod

GPU = {"matchLabels": {"pool": "gpu"}}
TOKEN, NODES_TOKEN = "hf_of_the_team", "hf_of_the_nodes"


class Site:
    """A cluster whose nodes n1 and n2 are in the pool `gpu`, with a Hub and the namespace `ml`."""

    def __init__(self, context, count=3):
        self.lab, self.control, self.nodes = start_cluster(context, count)
        self.kubectl = self.control.kubectl
        with self.lab.host("hub", f"{NET}.3").inside():
            self.hub = MockHub(context.scratch, f"{NET}.3")
        self.kubectl("label", "nodes", "n1", "n2", "pool=gpu")
        for namespace in ("ml", "waggle"):
            self.kubectl("create", "namespace", namespace)

    def add_secret(self, namespace, name, **values):
        self.kubectl("-n", namespace, "apply", "-f", "-", input=json.dumps(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}))

    def grant(self, namespace, secret):
        """As docs/guide/pins.md says."""
        self.kubectl("-n", namespace, "create", "role", secret, "--verb=get", "--resource=secrets", f"--resource-name={secret}")
        self.kubectl("-n", namespace, "create", "rolebinding", secret, f"--role={secret}", "--serviceaccount=waggle:waggle")

    def apply(self, namespace, name, **spec):
        self.kubectl("-n", namespace, "apply", "-f", "-", input=json.dumps(
            {"apiVersion": "waggle.dev/v1alpha1", "kind": "Pin", "metadata": {"name": name}, "spec": spec}))

    def wait(self, namespace, name, kind="Ready", **status):
        """Returns the Pin when `kubectl wait` has seen the condition, and the status has these fields."""
        def found():
            self.kubectl("-n", namespace, "wait", f"--for=condition={kind}", f"pin/{name}", "--timeout=5s")
            pin = self.control.get("-n", namespace, "pin", name)
            return status.items() <= pin["status"].items() and pin

        def attempt():
            try:
                return found()
            except AssertionError:
                return None

        try:
            return wait_for(attempt, 240, f"{name} is {kind} with {status}", every=0.5)
        except AssertionError as error:
            raise AssertionError(f"{error}:\n{self.kubectl('-n', namespace, 'describe', 'pin', name)}") from None

    def pod_on(self, node):
        """None if it has no running pod."""
        return self.kubectl("-n", "waggle", "get", "pods", "-o", "name", "--field-selector",
                            f"spec.nodeName={node},status.phase=Running").strip() or None

    def waggle(self, node, *words):
        return self.kubectl("-n", "waggle", "exec", self.pod_on(node), "-c", "waggled", "--", "waggle", *words)

    def log(self, node):
        return self.kubectl("-n", "waggle", "logs", self.pod_on(node), "-c", "waggled")

    def pinned(self, node):
        """The name and version of each."""
        rows = [row for row in json.loads(self.waggle(node, "--json", "ls", "--names"))["content"] if row["pinned"]]
        expect(all(row["complete"] for row in rows), f"{node}: {rows}")
        return sorted((row["name"], row["version"]) for row in rows)

    def wait_pinned(self, node, wanted):
        def is_so():
            try:
                return self.pod_on(node) and self.pinned(node) == wanted
            except AssertionError:  # the pod is starting
                return False

        wait_for(is_so, 180, f"{node} pins just {wanted}", every=1)

    def labelled(self, selector):
        return re.findall(r"node/(\S+)", self.kubectl("get", "nodes", "-o", "name", "-l", selector))


@case("kubectl apply keeps an image, a gated model, objects and a publication on the selected nodes, for one origin copy")
def _(context):
    site = Site(context)
    weights = os.urandom(32 * MIB)
    repo = site.hub.add("org/model", {"config.json": b"{}", "model.safetensors": Lfs(weights)}, gated=True, readers={TOKEN})
    image = make_image(context.scratch.dir("images"), "team/app", [24 * MIB, 8 * MIB])
    site.lab.push(image)
    with site.lab.host("store", f"{NET}.4").inside():
        address = start_minio(context.scratch, "127.0.0.1", 9000)
        store, relay = S3Client("http://127.0.0.1:9000", STORE_KEYS), Relay(context.scratch, address, f"{NET}.4")
        store.create_bucket("data")
        sizes = {"set/large": 30 * MIB, "set/medium": 2 * MIB, "set/small": 1000}
        for key, size in {**sizes, "other": 8 * MIB}.items():
            store.put("data", key, os.urandom(size))
    site.add_secret("waggle", "store", credentials=f"{STORE_KEYS.access}:{STORE_KEYS.secret}\n")
    install(context, site.control, {
        "pins": {"enabled": True}, "csi": {"enabled": True}, "config": site.hub.config(),
        "objects": {"buckets": {"data": {"endpoint": f"http://{relay.address}", "existingSecret": "store"}}}})
    site.waggle("n1", "publish", "/etc/ssl/certs", "waggle://certificates", "--public")
    site.add_secret("ml", "hub", HF_TOKEN=TOKEN)
    site.add_secret("ml", "store", AWS_ACCESS_KEY_ID=STORE_KEYS.access, AWS_SECRET_ACCESS_KEY=STORE_KEYS.secret)
    for secret in ("hub", "store"):
        site.grant("ml", secret)
    pins = {"image": {"source": f"{HOST}/team/app:v1"}, "model": {"source": "hf:org/model", "secretName": "hub"},
            "objects": {"source": "s3://data/set/", "secretName": "store"}, "publication": {"source": "waggle://certificates"}}
    for name, spec in pins.items():
        site.apply("ml", name, nodeSelector=GPU, **spec)
    site.kubectl("-n", "ml", "wait", "--for=condition=Ready", "pins", "--all", "--timeout=180s")
    table = site.kubectl("-n", "ml", "get", "pins")
    print("  " + table.replace("\n", "\n  "))
    expect(re.match(r"NAME +SOURCE +VERSION +SIZE +NODES +READY +REASON +AGE\n", table), table)
    expect(re.search(rf"model +hf:org/model +{repo.resolve()[:12]} +32.0 MiB +2/2 +True +Pinned", table), table)
    for node, wanted in {"n1": pins, "n2": pins, "n3": {}}.items():
        expect_equal([name for name, _ in site.pinned(node)], sorted(spec["source"] for spec in wanted.values()), node)
    blobs = site.nodes[2].path("/var/lib/waggle/data/blobs")
    other_bytes = sum(os.path.getsize(os.path.join(folder, name)) for folder, _, names in os.walk(blobs) for name in names)
    expect(other_bytes < 64 * 1024, f"the other node has cached {other_bytes} bytes")
    site.lab.registry.settle()
    for what, copies in {"image": site.lab.registry.log.blob_bytes() / (32 * MIB), "model": site.hub.file_bytes() / repo.size(),
                         "objects": relay.sent_bytes() / sum(sizes.values())}.items():
        print(f"  the origin sent {copies:.3f} times the {what}")
        expect_copies(copies, f"the {what}")

    site.hub.stop()
    for name, attributes in {"plain": {}, "offline": {"offline": "true"}}.items():
        pod = json.loads(reader_pod(name, "n2", "hub"))
        pod["spec"]["volumes"][0]["csi"]["volumeAttributes"] |= attributes
        site.add_secret("default", "hub", HF_TOKEN=TOKEN)
        site.kubectl("create", "-f", "-", input=json.dumps(pod))
        site.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=120s")
        path = model_directory(site.control, site.nodes[1], name) + "/model.safetensors"
        expect_equal(site.nodes[1].run("sha256sum", path).split()[0], hashlib.sha256(weights).hexdigest(), name)


@case("a Pin follows new and relabelled nodes and its branch, ends on a node that was away, and outlives its reporter")
def _(context):
    site = Site(context, 2)
    repo = site.hub.add("org/model", {"model.safetensors": Lfs(os.urandom(4 * MIB))})
    away = {"key": "away", "operator": "DoesNotExist"}
    install(context, site.control, {"pins": {"enabled": True}, "config": site.hub.config(), "affinity": {"nodeAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [away]}]}}}})
    site.apply("ml", "model", source="hf:org/model", nodeSelector=GPU, refresh="10s", labelNodes=True)
    site.wait("ml", "model", nodes="2/2")
    add_nodes(site.lab, site.control, 1)
    site.kubectl("label", "node", "n3", "pool=gpu")
    site.wait("ml", "model", nodes="3/3")
    expect_copies(site.hub.file_bytes() / repo.size(), "the model")

    commit = repo.commit({"model.safetensors": Lfs(os.urandom(4 * MIB))})
    site.wait("ml", "model", nodes="3/3", version=commit)
    expect_equal(site.labelled(f"ml.pin.waggle.dev/model={commit[:12]}"), ["n1", "n2", "n3"], "the nodes with the new label")
    for node in ("n1", "n2", "n3"):
        site.wait_pinned(node, [("hf:org/model", commit)])
    site.kubectl("label", "node", "n1", "--overwrite", "pool=cpu")
    site.wait("ml", "model", nodes="2/2")
    site.wait_pinned("n1", [])
    wait_for(lambda: site.labelled("ml.pin.waggle.dev/model") == ["n2", "n3"], 60, "n1 loses its label", every=1)

    site.kubectl("label", "node", "n3", "away=yes")
    wait_for(lambda: not site.pod_on("n3"), 120, "waggle leaves n3", every=1)
    site.kubectl("-n", "ml", "delete", "pin", "model", "--timeout=30s")
    site.wait_pinned("n2", [])
    site.kubectl("label", "node", "n3", "away-")
    site.wait_pinned("n3", [])
    wait_for(lambda: not site.labelled("ml.pin.waggle.dev/model"), 60, "no label is left", every=1)

    site.apply("ml", "again", source="hf:org/model", minReady=2)
    site.wait("ml", "again", nodes="3/3")
    [reporter] = [node for node in site.nodes
                  if (log := site.log(node.name)).count("now reports") > log.count("no longer reports")]
    os.kill(reporter.init, signal.SIGKILL)
    commit = repo.commit({"model.safetensors": Lfs(os.urandom(4 * MIB))})
    site.apply("ml", "again", source="hf:org/model", minReady=2, refresh="1h")
    pin = site.wait("ml", "again", nodes="2/3", version=commit)
    expect_equal([(one["node"], one["reason"]) for one in pin["status"]["problems"]], [(reporter.name, "NoDaemon")], "problems")


@case("kubectl describe names a Pin's problem; a namespace has only its own Secret and its quota; no token shows")
def _(context):
    site = Site(context)
    site.hub.add("org/gated", {"model.safetensors": Lfs(os.urandom(MIB))}, gated=True, readers={TOKEN, NODES_TOKEN})
    site.hub.tokens.add("hf_of_a_stranger")
    for name, size in {"huge": 80, "large": 12}.items():
        site.hub.add(f"org/{name}", {"model.safetensors": Lfs(os.urandom(size * MIB))})
    site.kubectl("create", "namespace", "other")
    site.add_secret("waggle", "nodes", token=NODES_TOKEN)
    site.add_secret("ml", "hub", token=TOKEN)
    site.add_secret("other", "own", HF_TOKEN="hf_of_a_stranger")
    for secret in ("own", "hub"):
        site.grant("other", secret)
    install(context, site.control, {"pins": {"enabled": True, "quota": "10MiB"}, "config": site.hub.config(),
                                    "cache": {"maxBytes": "64MiB"}, "huggingface": {"token": {"existingSecret": "nodes"}},
                                    "preload": ["hf:org/gaeted"]})
    site.apply("waggle", "gated", source="hf:org/gated")
    site.apply("ml", "gated", source="hf:org/gated", secretName="hub")
    site.wait("waggle", "gated")
    advice = condition(site.wait("ml", "gated", "Stalled"))["message"]
    for command in re.findall(r"`kubectl (.*?)`", advice):
        site.kubectl(*shlex.split(command))
    site.wait("ml", "gated", nodes="3/3")
    rows = [("waggle", "misspelt", {"source": "hf:org/gaeted"}, "NotFound", "org/gaeted"),
            ("waggle", "huge", {"source": "hf:org/huge"}, "NoRoom", "the cache is full"),
            ("other", "large", {"source": "hf:org/large"}, "NoRoom", "may hold 10.0 MiB"),
            ("other", "refused", {"source": "hf:org/gated", "secretName": "own"}, "Denied", "org/gated"),
            ("other", "anonymous", {"source": "hf:org/gated"}, "Denied", "HF_TOKEN"),
            ("other", "borrowed", {"source": "hf:org/gated", "secretName": "hub"}, "Denied", "has no Secret hub")]
    for namespace, name, spec, _, _ in rows:
        site.apply(namespace, name, **spec)
    for namespace, name, _, reason, words in rows:
        site.wait(namespace, name, "Stalled", ready=0)
        described = site.kubectl("-n", namespace, "describe", "pin", name)
        expect(re.search(rf"Reason: +{reason}", described) and words in described, described)
    expect("org/gaeted" in site.kubectl("-n", "waggle", "get", "events", "--field-selector=reason=PreloadFailed"), "no event")

    texts = [site.kubectl("get", "pins,events", "-A", "-o", "json"), *(site.log(node.name) for node in site.nodes),
             *(node.run("sh", "-c", "cat /var/lib/waggle/data/name-records/* | tr -cd '[:print:]'") for node in site.nodes)]
    expect("hf:org/gated" in texts[-1], "the records were not read")
    expect(not any("hf_of_" in text for text in texts), "a token shows")

    token = site.kubectl("-n", "waggle", "exec", site.pod_on("n1"), "-c", "waggled", "--", "cat",
                         "/var/run/secrets/kubernetes.io/serviceaccount/token")
    as_pod = "--kubeconfig", site.control.write_kubeconfig("pod.yaml", token)
    site.kubectl(*as_pod, "label", "node", "n1", "a.pin.waggle.dev/b=c")
    for words in ("label node n2 a.pin.waggle.dev/b=c", "label node n1 pool-", "label node n1 new=label",
                  'patch node n1 -p {"spec":{"unschedulable":true}}', "taint node n1 a=b:NoSchedule", "annotate node n1 a=b",
                  "-n waggle get secret nodes", "-n ml delete pin gated"):
        expect(site.control.try_kubectl(*as_pod, *words.split()) is None, f"waggle's pod may {words}")
    site.kubectl("-n", "other", "create", "rolebinding", "edit", "--clusterrole=edit", "--user=someone")
    for words, answer in {"create pins": "yes", "patch pins --subresource=status": None}.items():
        found = site.control.try_kubectl("-n", "other", "--as=someone", "auth", "can-i", *words.split())
        expect_equal(found and found.strip(), answer, f"an editor may {words}")
