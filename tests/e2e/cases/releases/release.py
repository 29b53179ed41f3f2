"""The promises to users of a release, checked against its real programs and its files in git history.

1. What was written against the release keeps working, and old and new nodes work in one cluster.
2. A data directory of the release opens whole."""

import ast
import concurrent.futures
import json
import os
import random
import re
import runpy
import subprocess

from harness.clients.basic import HOST, http_get, http_pull
from harness.clients.s3_client import byte_range
from harness.deployment.chart import CHART, configurations, helm
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, digest_of, error
from harness.nodes.cluster import ROOT, make_key, merged
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_copies, expect_equal
from harness.runner.process import Scratch, wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3, wait_cached, wait_same_index

from .release_builds import (builds, close, execute, expect_no_blame, is_complete, is_first_release, read,
                             release_commit, switch, wait_complete, write)
from .release_tour import Tour


def released_tree(scratch):
    """The release's deploy files, API description and test harness."""
    tree = scratch.dir("released")
    archive = subprocess.run(["git", "-C", ROOT, "archive", release_commit(), "deploy", "api", "tests/e2e/harness"],
                             check=True, capture_output=True, timeout=60).stdout
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True, timeout=60)
    return tree


def expect_kept(old, new, least):
    """Both are sets of facts; the new build may add facts. `least` guards against an empty comparison."""
    expect(len(old) >= least, f"only {len(old)} facts were collected from the release")
    lost = sorted(old - new)
    expect(not lost, f"{len(lost)} of {len(old)} facts no longer hold:\n    " + "\n    ".join(lost[:40]))
    print(f"  {len(old)} facts of the release hold")


def help_facts(command):
    name = " ".join(command.words)
    yield name
    for option in command.options:
        for spelling in option.names:
            takes_value = option.value in ("TEXT", "UINT", "INT", "FLOAT", "ENUM", "PATH", "URL", "SIZE")
            yield f"{name} {spelling} takes {'a value' if takes_value else 'nothing'}, default {option.default!r}"
            yield from (f"{name} {spelling} accepts {choice}" for choice in option.choices)
    yield from (f"{name} takes argument {number}" for number in range(1, len(command.arguments) + 1))
    required = [word for word in command.usage.split()[len(command.words):] if not word.startswith("[")]
    yield from (f"{name} needs no more than {count} arguments" for count in range(len(required), 3))
    for verb in command.verbs:
        yield from help_facts(verb)


def verbs_of(command):
    """Every complete verb as a tuple of words."""
    return {words for verb in command.verbs for words in verbs_of(verb)} or {tuple(command.words[1:])}


def read_help(path):
    return runpy.run_path(os.path.join(ROOT, "deploy", "manual", "help_text.py"))["read"](path)


@case("every verb, flag and default of the release's --help is still there")
def _(_context):
    old, new = ({fact for path in (build.waggle, build.waggled) for fact in help_facts(read_help(path))}
                for build in builds())
    expect_kept(old, new, 100)


@case("exit codes, routes, headers, JSON fields and metric series of the release are kept, also for its own CLI")
def _(context):
    old, new = builds()
    openapi = read(released_tree(context.scratch), "api", "openapi.yaml")
    tours = []
    for daemons, client in ((old, old), (new, new), (new, old)):
        with Scratch("waggle-tour-") as scratch:
            tours.append(Tour(scratch, daemons, client).run(openapi))
    left_out = {verb for verb in verbs_of(read_help(old.waggle))
                if not any(used[:len(verb)] == verb for used in tours[0].verbs)}
    expect_equal(left_out, set(), "verbs that the tour does not run")
    for tour in tours[1:]:
        expect_kept(tours[0].facts, tour.facts, 500)


def check_config(scratch, build, text):
    """`waggled --check`, with the paths and names that a machine or a pod would supply."""
    home = scratch.dir("checked")
    make_key(f"{home}/cluster.key")
    return execute(build.waggled, "--check", "--config", write(f"{home}/waggle.yaml", text), env={
        "WAGGLE_CLUSTER_KEY_FILES": f"{home}/cluster.key", "WAGGLE_NODE_DATA_DIR": f"{home}/data",
        "WAGGLE_UPSTREAM_DOCKER_CONFIG": "", "WAGGLE_NODE_NAME": "n1", "WAGGLE_KUBERNETES_NODE": "n1",
        "WAGGLE_KUBERNETES_NAMESPACE": "waggle", "WAGGLE_KUBERNETES_POD": "waggle-abcde"})


@case("the release's configuration files, with every key, are accepted; a wrong one still exits with 2")
def _(context):
    tree = released_tree(context.scratch)
    texts = {name: read(tree, "deploy", name) for name in ("waggle.yaml", "etc/waggle.yaml")}
    registries = "upstream:\n  registries:\n    a.test: { endpoint: 'http://127.0.0.1:9', insecure: true }\n"
    for build in builds():
        for name, text in {**texts, "registries": registries}.items():
            done = check_config(context.scratch, build, text)
            expect_equal(done.returncode, 0, f"{build.waggled}, {name}: {done.stderr}")
        expect_equal(check_config(context.scratch, build, "clutser: {}\n").returncode, 2, "an unknown key")


def render(chart, values):
    done = execute(helm(), "template", "waggle", chart, "--namespace", "waggle", "--values", "-", text_in=values)
    expect_equal(done.returncode, 0, f"{chart}: {done.stderr}")
    return done.stdout


def chart_facts(name, manifests, values):
    """The objects that are made, and the values that reach them."""
    for document in manifests.split("\n---"):
        if found := re.search(r"^kind: (\S+).*?^  name: (\S+)", document, re.MULTILINE | re.DOTALL):
            yield f"{name}: {found[1]} {found[2]}"
    for value in re.findall(r'[:\[,] ?"?([^\s"{}\[\],]{3,})"?(?=[,\]}])', values):
        if value in manifests:
            yield f"{name}: {value} is used"


@case("the chart takes the release's values and makes the same objects; the release's ConfigMaps are accepted")
def _(context):
    _, new = builds()
    tree = released_tree(context.scratch)
    old_chart = os.path.join(tree, "deploy", "helm", "waggle")
    good = next(node.value for node in ast.parse(read(tree, "tests/e2e/harness/chart.py")).body
                if isinstance(node, ast.Assign) and node.targets[0].id == "GOOD")
    deployments = {name: json.dumps(values) for name, values in eval(ast.unparse(good)).items()}
    old_facts, new_facts = set(), set()
    for name, values in {**deployments, "values.yaml": read(old_chart, "values.yaml")}.items():
        before, after = render(old_chart, values), render(CHART, values)
        old_facts.update(chart_facts(name, before, deployments.get(name, "")))
        new_facts.update(chart_facts(name, after, deployments.get(name, "")))
        for text in {*configurations(before), *configurations(after)}:
            done = check_config(context.scratch, new, text)
            expect_equal(done.returncode, 0, f"{name}: {done.stderr}")
    expect_kept(old_facts, new_facts, 100)


@case("revert restores the files that the release's apply changed")
def _(context):
    old, new = builds()
    hosts = context.scratch.dir("certs.d")
    own = 'server = "https://a.test"\n\n[host."https://mirror.test"]\n  capabilities = ["pull"]\n'
    paths = {write(os.path.join(context.scratch.dir("certs.d", "a.test"), "hosts.toml"), own): own,
             write(os.path.join(context.scratch.path, "overlaybd.json"), '{"logLevel": 1}\n'): '{"logLevel": 1}\n'}
    config = write(os.path.join(context.scratch.path, "config.toml"),
                   f'version = 2\n[plugins."io.containerd.grpc.v1.cri".registry]\n  config_path = "{hosts}"\n')
    tools = [("containerd", "--config", config), ("overlaybd", "--file", list(paths)[1])]
    drop_ins = context.scratch.dir("registries.conf.d")
    registries = ("registries", "--config", write(os.path.join(context.scratch.path, "registries.conf"),
                                                  'unqualified-search-registries = ["a.test"]\n'))
    if not is_first_release():
        tools.append(registries)
    for build, verb in ((old, "apply"), (new, "revert")):
        for tool in tools:
            done = execute(build.waggle, *tool, verb)
            expect_equal(done.returncode, 0, f"{tool[0]} {verb}: {done.stderr}")
        expect_equal(bool(os.listdir(drop_ins)), verb == "apply" and registries in tools, f"after {verb}, a drop-in exists")
        for path, text in paths.items():
            expect_equal(read(path) == text, verb == "revert", f"after {verb}, {path} is as it was")
    expect(not os.path.exists(os.path.join(hosts, "_default", "hosts.toml")), "the release's _default is left")


def mixed_cluster(context, registry, config=None):
    """(two old nodes, two new nodes), joined."""
    cluster = context.idle_cluster(registry, 4, config)
    for node, build in zip(cluster.nodes, builds() * 2, strict=False):
        build.start(context.scratch, node)
    cluster.wait_joined()
    return cluster.nodes[0::2], cluster.nodes[1::2]


def at_once(work, nodes):
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(work, nodes))


@case("old and new nodes share images and tags in both directions, cold and warm")
def _(context):
    registry = MockRegistry(context.scratch)
    old, new = mixed_cluster(context, registry)
    registry.rate = 20e6
    for number, (pullers, what) in enumerate(((old + new, "all"), ([old[0], new[0]], "one of each"))):
        image, before = context.image(registry, 40 * MIB, 5 * MIB, 1000, tag=f"cold{number}"), registry.blob_bytes()
        at_once(lambda node, image=image: http_pull(node.mirror, image), pullers)
        share = (registry.blob_bytes() - before) / image.blob_bytes
        print(f"  cold, {what}: the registry sent {share:.3f} times the image")
        expect_copies(share, f"cold, {what}")
    warm = []
    for tag, source, takers in (("from-old", old[0], new), ("from-new", new[0], old)):
        image = context.image(registry, 20 * MIB, 1000, tag=tag)
        expect_equal(http_get(f"{source.mirror}/v2/team/app/manifests/{tag}?ns={HOST}").status, 200, tag)
        http_pull(source.mirror, image)
        for node in takers:
            wait_for(lambda node=node, image=image: all(node.holders(digest) for digest in image.digests), 20,
                     f"{node.name} knows who holds {tag}")
        before = registry.blob_bytes()
        http_pull(takers[0].mirror, image)
        expect_equal(registry.blob_bytes() - before, 0, f"{tag}: bytes from the registry")
        warm.append((tag, image, takers[1]))
    registry.stop()
    for tag, image, node in warm:
        answer = http_get(f"{node.mirror}/v2/team/app/manifests/{tag}?ns={HOST}")
        expect_equal((answer.status, digest_of(answer.body)), (200, image.manifest.digest), f"{tag} without the registry")
        http_pull(node.mirror, image)
    expect_no_blame(old + new)


@case("old and new nodes share one download of a blob that is large and fast enough for wide stripes")
def _(context):
    registry = MockRegistry(context.scratch)
    old, new = mixed_cluster(context, registry)
    for number, first in enumerate((new[0], old[0])):
        image, before = context.image(registry, 192 * MIB, tag=f"wide{number}"), registry.blob_bytes()

        def pull(node, image=image, before=before, first=first):
            wait_for(lambda: node is first or registry.blob_bytes() > before, 20, f"{first.name} fetches")
            http_pull(node.mirror, image)

        at_once(pull, old + new)
        share = (registry.blob_bytes() - before) / image.blob_bytes
        print(f"  {first.name} first: the registry sent {share:.3f} times the image")
        expect(share <= 1.1, f"{first.name} first: the registry sent {share:.3f} times the image")
    expect_no_blame(old + new)


@case("old and new nodes read ranges of cold layers together on /blobs")
def _(context):
    registry = MockRegistry(context.scratch)
    old, new = mixed_cluster(context, registry)
    registry.rate = 20e6
    for _ in range(4):  # the digest decides whether the first registrar is old or new
        content, before = os.urandom(24 * MIB), registry.blob_bytes()
        url = f"{registry.endpoint}/v2/team/app/blobs/{registry.add_blob('team/app', content)}"

        def read_all(node, content=content, url=url):
            for first in random.Random(node.name).sample(range(0, len(content), MIB // 4), 96):
                answer = http_get(f"{node.mirror}/blobs/{url}", {"Range": f"bytes={first}-{first + 4095}"})
                expect(answer.body == content[first:first + 4096], f"{node.name} at {first}: {answer.status}")

        at_once(read_all, old + new)
        share = (registry.blob_bytes() - before) / len(content)
        print(f"  the origin sent {share:.3f} times the layer")
        expect(share < 2, f"the origin sent {share:.3f} times the layer to four nodes")
    expect_no_blame(old + new)


@case("warm --all names old nodes as too old and leaves them undisturbed")
def _(context):
    if not is_first_release():
        raise Skip("this release takes commands from other nodes")
    registry = MockRegistry(context.scratch)
    old, new = mixed_cluster(context, registry)
    image = context.image(registry, MIB)
    done = new[0].waggle("--json", "warm", "--all", f"{HOST}/team/app:v1")
    expect_equal(done.returncode, 1, f"exit code: {done.stderr}")
    expect_equal({node["name"]: node["state"] for node in json.loads(done.stdout)["nodes"]},
                 {node.name: "done" if node in new else "too_old" for node in old + new}, "states")
    wait_complete(new[1], image.digests)
    for node in old:
        expect_equal((node.api("warm")["images"], node.metrics().total("waggle_gossip_dropped_total", reason="malformed")),
                     ([], 0), f"{node.name}: jobs and malformed datagrams")
        http_pull(node.mirror, image)
    expect_no_blame(old + new)


@case("warm, unpin, rm, pause and resume reach old and new nodes from either")
def _(context):
    if is_first_release():
        raise Skip("this release takes no commands from other nodes")
    registry = MockRegistry(context.scratch)
    old, new = mixed_cluster(context, registry)
    nodes = old + new
    for build, sender in zip(builds(), (old[0], new[0]), strict=True):
        image, name = context.image(registry, MIB, tag=sender.name), f"{HOST}/team/app:{sender.name}"
        layer = image.biggest.digest
        for words, has_effect in (
                (("warm", "--pin", name), lambda node, layer=layer: node.api(f"blobs/{layer}")["pinned"]),
                (("unpin", name), lambda node, layer=layer: not node.api(f"blobs/{layer}")["pinned"]),
                (("rm", layer), lambda node, layer=layer: not is_complete(node, layer)),
                (("pause",), lambda node: node.api("status")["paused"]),
                (("resume",), lambda node: not node.api("status")["paused"])):
            answer = json.loads(build.must(sender, "--json", *words, "--all"))
            expect_equal({node["name"]: node["state"] for node in answer["nodes"]}, {node.name: "done" for node in nodes},
                         f"{words[0]} from {sender.name}")
            for node in nodes:
                wait_for(lambda node=node, has_effect=has_effect: has_effect(node), 20,
                         f"{words[0]} from {sender.name} has its effect on {node.name}")
    expect_no_blame(nodes)


def cache_halves(old, new, key, content):
    half = len(content) // 2
    for node, first in ((old[0], 0), (new[0], half)):
        expect(s3(node).read(BACKED, key, byte_range(first, half)) == content[first:first + half], f"{node.name}: wrong half")
        wait_cached(node, half)
    wait_same_index(old + new)


@case("new nodes take no cached segment from the store while old ones read it too")
def _(context):
    """Nodes of 0.4.0 do when their holders are busy, also in a cluster of their own."""
    if is_first_release():
        raise Skip("this release serves no objects")
    store = Store(context.scratch)
    content = store.put("key", os.urandom(48 * MIB))
    # Without a common limit, four nodes on few cores are slow holders, which the store may help.
    config = {"objects": {"buckets": {BACKED: store.bucket_config()}}, "transfer": {"max_upload": "16MB"}}
    old, new = mixed_cluster(context, MockRegistry(context.scratch), config)
    cache_halves(old, new, "key", content)
    at_once(lambda node: expect(s3(node).read(BACKED, "key") == content, f"{node.name}: wrong object"), old + new)
    taken = sum(node.metrics().total("waggle_bytes_total", source="upstream") for node in new)
    expect_copies(taken / (len(content) // 2), "the new nodes' half")


@case("old and new nodes fetch a model once, and share complete segments of an object")
def _(context):
    if is_first_release():
        raise Skip("this release serves no objects or models")
    hub, store = MockHub(context.scratch), Store(context.scratch)
    weights, content = os.urandom(24 * MIB), store.put("key", os.urandom(48 * MIB))
    hub.add("org/model", {"model.safetensors": Lfs(weights)})
    old, new = mixed_cluster(context, hub, merged(hub.config(), {"objects": {"buckets": {BACKED: store.bucket_config()}}}))
    cache_halves(old, new, "key", content)
    for node in old[::-1] + new:
        expect(s3(node).read(BACKED, "key") == content, f"{node.name}: wrong object")
    at_once(lambda node: expect(http_get(f"{node.huggingface}/org/model/resolve/main/model.safetensors").body == weights,
                                f"{node.name}: wrong weights"), old + new)
    for origin, share in (("store", store.relay.sent_bytes() / len(content)), ("Hub", hub.file_bytes() / len(weights))):
        print(f"  the {origin} sent {share:.3f} times the file")
        expect_copies(share, origin)
    cold = store.put("cold", os.urandom(20 * MIB))
    at_once(lambda node: expect(s3(node).read(BACKED, "cold") == cold, f"{node.name}: wrong cold object"), old + new)
    expect_no_blame(old + new)


@case("segments that the release cached serve ranges and whole reads after an upgrade, also on another node")
def _(context):
    if is_first_release():
        raise Skip("this release serves no objects")
    (released, current), store = builds(), Store(context.scratch)
    content = store.put("key", os.urandom(20 * MIB))
    cluster = context.idle_cluster(MockRegistry(context.scratch), 2, {"objects": {"buckets": {BACKED: store.bucket_config()}}})
    for node in cluster.nodes:
        released.start(context.scratch, node)
    cluster.wait_joined()
    expect(s3(cluster.nodes[0]).read(BACKED, "key") == content, "wrong object under the release")
    wait_cached(cluster.nodes[0], len(content))
    switch(context.scratch, cluster, current, current)
    wait_same_index(cluster.nodes)
    before = store.relay.sent_bytes()
    for node in cluster.nodes:
        part = s3(node).read(BACKED, "key", byte_range(7 * MIB, 3 * MIB))
        expect(part == content[7 * MIB:10 * MIB], f"{node.name}: wrong range")
        expect(s3(node).read(BACKED, "key") == content, f"{node.name}: wrong object")
    sent = store.relay.sent_bytes() - before
    expect(sent < MIB, f"the store sent {sent} bytes after the upgrade")


@case("new nodes share backed and local buckets beside old nodes, which stay undisturbed")
def _(context):
    if not is_first_release():
        raise Skip("this release has buckets of its own")
    registry, store = MockRegistry(context.scratch), Store(context.scratch)
    cluster = context.idle_cluster(registry, 4)
    old, new = cluster.nodes[0::2], cluster.nodes[1::2]
    for node in new:
        node.change_config({"objects": {"buckets": {BACKED: store.bucket_config()}}})
    for node, build in zip(cluster.nodes, builds() * 2, strict=False):
        build.start(context.scratch, node)
    cluster.wait_joined()
    content = store.put("key", os.urandom(48 * MIB))
    at_once(lambda node: expect(s3(node).read(BACKED, "key") == content, f"{node.name}: wrong bytes"), new)
    share = store.relay.sent_bytes() / len(content)
    expect_copies(share, "the object")
    create_local_bucket(new)
    for number in range(10):
        s3(new[0]).put(LOCAL, f"key-{number}", content[number:5000])
        expect_equal(s3(new[1]).read(LOCAL, f"key-{number}"), content[number:5000], f"key-{number}")
    image = context.image(registry, MIB)
    for node in old:
        expect_equal((node.api("blobs")["blobs"], node.metrics().total("waggle_gossip_dropped_total", reason="malformed")),
                     ([], 0), f"{node.name}: blobs and malformed datagrams")
    at_once(lambda node: http_pull(node.mirror, image), old + new)
    expect_no_blame(old + new)


def first_extent_only(request, proceed):
    wanted = re.fullmatch(r"bytes=\d+-(\d+)", request.headers.get("range", ""))
    return proceed(request) if wanted and int(wanted[1]) < 16 * MIB else error(500, "UNKNOWN")


class OldCache:
    """A node that the release filled: two pinned images, a complete one, and 16 MiB of a 40 MiB blob."""

    def __init__(self, context, old):
        self.context, self.registry = context, MockRegistry(context.scratch)
        self.pinned = [context.image(self.registry, 3 * MIB, 1000, repo=f"team/pinned{number}") for number in range(2)]
        self.plain = context.image(self.registry, 5 * MIB, repo="team/plain")
        self.content = os.urandom(40 * MIB)
        self.partial = self.registry.add_blob("team/big", self.content)
        self.node = context.idle_cluster(self.registry, 1, {"cache": {"max_bytes": "64MiB"}}).nodes[0]
        self.partial_url = f"{self.node.mirror}/v2/team/big/blobs/{self.partial}?ns={HOST}"
        self._pushed = 0
        old.start(context.scratch, self.node).wait_ready()
        for image in self.pinned:
            old.must(self.node, "warm", "--pin", f"{HOST}/{image.repo}:v1")
        http_pull(self.node.mirror, self.plain)
        wait_complete(self.node, [digest for image in (*self.pinned, self.plain) for digest in image.digests])
        self.registry.filters.append(first_extent_only)
        expect_equal(http_get(self.partial_url, {"Range": f"bytes=0-{16 * MIB - 1}"}).status, 206, "the first extent")
        wait_for(lambda: self.node.have_bytes(self.partial) == 16 * MIB, 30, "the first extent is stored")

    def inventory(self):
        return {blob["digest"]: (blob["size"], blob["have_bytes"], blob["complete"])
                for blob in self.node.api("blobs")["blobs"]}

    def push_out(self):
        """Pulls more than the cache holds."""
        for _ in range(5):
            self._pushed += 1
            image = self.context.image(self.registry, 15 * MIB, repo=f"team/filler{self._pushed}")
            http_pull(self.node.mirror, image)
            wait_complete(self.node, image.digests)

    def held(self, image):
        return [bool(is_complete(self.node, digest)) for digest in image.digests]


def check_upgrade(context, stop):
    old, new = builds()
    cache = OldCache(context, old)
    node, registry = cache.node, cache.registry
    identity, inventory = node.api("status")["id"], cache.inventory()
    stop(node)
    registry.filters.clear()
    registry.requests.clear()
    new.start(context.scratch, node).wait_ready()
    expect_equal(node.api("status")["id"], identity, "identity")
    expect_equal(cache.inventory(), inventory, "the cache after the upgrade")
    for image in (*cache.pinned, cache.plain):
        http_pull(node.mirror, image)
    expect_equal(registry.blob_bytes(), 0, "bytes fetched for complete blobs")
    expect(http_get(cache.partial_url).body == cache.content, "the resumed blob")
    expect_equal(registry.blob_bytes(), 24 * MIB, "bytes fetched for the partial blob")
    wait_complete(node, [cache.partial])
    new.must(node, "verify")

    cache.push_out()
    expect(not is_complete(node, cache.plain.biggest.digest), "the unpinned image was evicted")
    expect(all(all(cache.held(image)) for image in cache.pinned), "the pinned images stayed")
    new.must(node, "unpin", f"{HOST}/{cache.pinned[0].repo}:v1")
    expect_equal(node.terminate(15), 0, "exit code")
    new.start(context.scratch, node).wait_ready()
    cache.push_out()
    expect(not any(cache.held(cache.pinned[0])), f"held of the image that was unpinned: {cache.held(cache.pinned[0])}")
    expect(all(cache.held(cache.pinned[1])), f"held of the image that is still pinned: {cache.held(cache.pinned[1])}")


@case("a data directory that the release closed opens with its identity and its complete, partial and pinned blobs")
def _(context):
    check_upgrade(context, close)


@case("the release's pins of an image and a model appear by name, and the model mounts and goes by its name")
def _(context):
    if is_first_release():
        raise Skip("this release has no models, and its pins have no names")
    old, new = builds()
    registry, hub = MockRegistry(context.scratch), MockHub(context.scratch)
    image, repo = context.image(registry, MIB), hub.add("org/model", {"model.safetensors": Lfs(os.urandom(MIB)), "a": b"a"})
    node = context.idle_cluster(registry, 1, hub.config()).nodes[0]
    old.start(context.scratch, node).wait_ready()
    versions = {f"{HOST}/team/app:v1": image.top.digest, "hf:org/model": repo.resolve()}
    for name in versions:
        old.must(node, "warm", "--pin", name)
    close(node)
    new.start(context.scratch, node).wait_ready()
    new.must(node, "gc")

    def pinned():
        rows = json.loads(new.must(node, "--json", "ls", "--names"))["content"]
        return {row["name"]: row["version"] for row in rows if row["pinned"] and row["complete"]}

    expect_equal(pinned(), versions, "the pins")
    directory = context.scratch.dir("model")
    new.must(node, "mount", "hf:org/model", directory)
    expect_equal((read(directory, "a"), hub.file_bytes()), ("a", repo.size()), "a mounted file, and the Hub's bytes")
    new.must(node, "umount", directory)
    new.must(node, "rm", "hf:org/model")
    expect_equal(list(pinned()), [f"{HOST}/team/app:v1"], "the pins after rm")


@case("a data directory in which the release was killed opens whole, too")
def _(context):
    check_upgrade(context, lambda node: node.kill9())
