"""`waggle warm` for the kinds of manifests that registries serve, and pins by image.

The documents follow the OCI image spec and distribution's manifest specs for Docker's schemas 1 and 2.
"""

import base64
import glob
import json
import os
import platform
import shutil

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import MockRegistry, Response, digest_of
from harness.origins.image import CONFIG_TYPE, INDEX_TYPE, LAYER_TYPE, MANIFEST_TYPE, MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

REPO = "team/app"
DOCKER = "application/vnd.docker.distribution.manifest."
OWN = {"os": "linux", "architecture": {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())}
OTHER = {"os": "linux", "architecture": "mips64"}


def name(tag):
    return f"{HOST}/{REPO}{'@' if ':' in tag else ':'}{tag}"


class Repository:
    """Builds content in a mock registry. Each method returns a descriptor."""

    def __init__(self, context, config=None):
        self.registry = MockRegistry(context.scratch)
        self.node = context.cluster(self.registry, 1, config).nodes[0]
        self.data_dir = self.node.config["node"]["data_dir"]

    def blob(self, body=None, media_type=LAYER_TYPE, algorithm="sha256", pushed=True, **more):
        body = os.urandom(2000) if body is None else body
        if pushed:
            self.registry.add_blob(REPO, body, algorithm)
        return {"mediaType": media_type, "digest": digest_of(body, algorithm), "size": len(body), **more}

    def document(self, content, media_type, tag=None, algorithm="sha256"):
        body = json.dumps(content).encode()
        digest = self.registry.add_manifest(REPO, body, media_type, tag, algorithm)
        return {"mediaType": media_type, "digest": digest, "size": len(body)}

    def image(self, *layers, tag=None, config=None, media_type=MANIFEST_TYPE, algorithm="sha256"):
        config = config or self.blob(json.dumps({**OWN, "config": {"Env": [os.urandom(8).hex()]}}).encode(), CONFIG_TYPE)
        return self.document({"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": layers},
                             media_type, tag, algorithm)

    def index(self, *manifests, tag=None, media_type=INDEX_TYPE):
        return self.document({"schemaVersion": 2, "mediaType": media_type, "manifests": manifests}, media_type, tag)

    def run(self, *words):
        done = self.node.waggle("--json", *words)
        expect_equal(done.returncode, 0, f"waggle {' '.join(words)}: {done.stdout}{done.stderr}")
        return json.loads(done.stdout or "{}")

    def has(self, field, *descriptors):
        return [bool((self.node.api(f"blobs/{each['digest']}") or {}).get(field)) for each in descriptors]

    def restart(self):
        self.node.kill9()
        self.node.start().wait_ready()


def schema_1(*layers):
    return {"schemaVersion": 1, "name": REPO, "tag": "t", "architecture": OWN["architecture"],
            "fsLayers": [{"blobSum": layer["digest"]} for layer in layers],
            "history": [{"v1Compatibility": "{}"} for _ in layers]}


def signed_schema_1(repo, layer):
    """The digest is that of the payload; the registry sends it with signatures inserted before the last brace."""
    def encoded(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

    payload = json.dumps(schema_1(layer)).encode()
    protected = json.dumps({"formatLength": len(payload) - 1, "formatTail": encoded(b"}")}).encode()
    signatures = [{"header": {"alg": "ES256"}, "signature": encoded(bytes(64)), "protected": encoded(protected)}]
    body = payload[:-1] + b', "signatures": ' + json.dumps(signatures).encode() + b"}"
    headers = {"Content-Type": DOCKER + "v1+prettyjws", "Docker-Content-Digest": digest_of(payload)}
    paths = [f"/v2/{REPO}/manifests/{reference}" for reference in ("signed", digest_of(payload))]
    repo.registry.filters.append(lambda request, proceed: Response(200, headers, body) if request.path in paths
                                 else proceed(request))
    return "signed"


def inline(repo, body, media_type):
    return repo.blob(body, media_type, pushed=False, data=base64.b64encode(body).decode())


def inline_manifest(repo, layer):
    return inline(repo, json.dumps({"schemaVersion": 2, "config": repo.blob(), "layers": [layer]}).encode(), MANIFEST_TYPE)


def attestation(repo):
    statement = repo.blob(media_type="application/vnd.in-toto+json", pushed=False)
    return {**repo.image(statement), "platform": {"os": "unknown", "architecture": "unknown"},
            "annotations": {"vnd.docker.reference.type": "attestation-manifest"}}


FOREIGN = "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip"
URLS = ["http://127.0.0.1:1/layer"]
# Each builds an image that needs `layer`, and returns its descriptor or its tag.
KINDS = {
    "an empty layer": lambda repo, layer: repo.image(repo.blob(b""), layer),
    "the empty config": lambda repo, layer: repo.image(
        layer, config=repo.blob(b"{}", "application/vnd.oci.empty.v1+json", pushed=False)),
    "inline data": lambda repo, layer: repo.image(layer, config=inline(repo, os.urandom(30), CONFIG_TYPE)),
    "an inline manifest": lambda repo, layer: repo.index(inline_manifest(repo, layer)),
    "a foreign layer": lambda repo, layer: repo.image(
        repo.blob(media_type=FOREIGN, pushed=False, urls=URLS), layer, media_type=DOCKER + "v2+json"),
    "a foreign layer that the registry has": lambda repo, layer: repo.image({**layer, "mediaType": FOREIGN, "urls": URLS}),
    "repeated layers": lambda repo, layer: repo.image(layer, layer, layer),
    "a hundred layers": lambda repo, layer: repo.image(layer, *[repo.blob() for _ in range(100)]),
    "no layers": lambda repo, layer: repo.image(config=layer),
    "nested indexes": lambda repo, layer: repo.index(repo.index(repo.index(
        {**repo.image(repo.blob(pushed=False)), "platform": OTHER}, {**repo.image(layer), "platform": OWN}))),
    "a manifest list": lambda repo, layer: repo.index(
        {**repo.image(layer, media_type=DOCKER + "v2+json"), "platform": OWN}, media_type=DOCKER + "list.v2+json"),
    "an attestation first": lambda repo, layer: repo.index(attestation(repo), {**repo.image(layer), "platform": OTHER}),
    "artifacts without a platform": lambda repo, layer: repo.index(repo.image(repo.blob()), repo.image(layer)),
    "an artifact manifest": lambda repo, layer: repo.document(
        {"artifactType": "application/example", "blobs": [layer]}, "application/vnd.oci.artifact.manifest.v1+json"),
    "an index of layers": lambda repo, layer: repo.index(layer),
    "schema 1": lambda repo, layer: repo.document(schema_1(layer, layer), DOCKER + "v1+json"),
    "signed schema 1": signed_schema_1,
    "sha512": lambda repo, layer: repo.image(repo.blob(algorithm="sha512"), layer, algorithm="sha512"),
    "no mediaType": lambda repo, layer: repo.document(
        {"schemaVersion": 2, "manifests": [{"digest": repo.image(layer)["digest"]}]}, INDEX_TYPE),
}


@case("every kind of manifest is warmed, pinned and unpinned")
def _(context):
    repo = Repository(context)
    for kind, build in KINDS.items():
        layer = repo.blob()
        built = build(repo, layer)
        image = name(built if isinstance(built, str) else built["digest"])
        repo.run("warm", "--pin", image)
        expect_equal(repo.has("complete", layer) + repo.has("pinned", layer), [True, True], kind)
        repo.run("unpin", image)
        expect_equal(repo.has("pinned", layer), [False], f"{kind}, unpinned")
    repo.run("warm", name(repo.index()["digest"]))
    long_digest = repo.blob(algorithm="sha512")
    repo.image(long_digest, tag="sha512")
    expect_equal(repo.run("warm", name("sha512"))["not_cached"], [long_digest["digest"]], "what is not cached")


@case("a warm that fails names the true reason and leaves no pins")
def _(context):
    repo = Repository(context, {"cache": {"max_bytes": "2MiB"}})
    present, missing, large = repo.blob(), repo.blob(pushed=False), repo.blob(os.urandom(3 * MIB))
    repo.image(present, missing, tag="missing")
    repo.image(present, large, tag="large")
    repo.document({"hello": "world"}, MANIFEST_TYPE, "other")
    for tag, words in {"missing": [missing["digest"], "not found"], "large": ["needs 3.0 MiB", "the cache is full"],
                       "other": ["neither a manifest"]}.items():
        failed = repo.node.waggle("warm", "--pin", name(tag))
        expect(failed.returncode == 1 and all(word in failed.stderr for word in words), f"{tag}: {failed.stderr}")
        expect_equal(glob.glob(f"{repo.data_dir}/pins/*"), [], f"{tag}: pin files")


@case("while the registry is down, the newest pin of a tag answers for it, also after a restart")
def _(context):
    repo = Repository(context)
    for _ in range(2):
        image = repo.image(repo.blob(), tag="v1")
        repo.run("warm", "--pin", name("v1"))
    repo.registry.stop()
    repo.restart()
    url = f"{repo.node.mirror}/v2/{REPO}/manifests/v1?ns={HOST}"
    wait_for(lambda: digest_of(http_get(url, {"Accept": MANIFEST_TYPE}).body) == image["digest"], 10, "the tag is served")
    repo.run("warm", name("v1"))


@case("a layer of two pinned images stays until both are unpinned, also after a restart without the registry")
def _(context):
    repo = Repository(context, {"cache": {"max_bytes": "4MiB"}})
    shared, own_a, own_b = repo.blob(os.urandom(MIB)), repo.blob(), repo.blob()
    for tag, layers in {"a": [shared, own_a], "b": [shared, own_b], "c": [shared]}.items():
        repo.image(*layers, tag=tag)
        repo.run("warm", "--pin", name(tag))
    repo.run("unpin", name("a"))
    for _ in range(5):
        repo.run("warm", name(repo.image(repo.blob(os.urandom(MIB)))["digest"]))
    expect_equal(repo.has("complete", shared, own_a, own_b), [True, False, True], "what eviction left")
    repo.registry.stop()
    repo.restart()
    repo.run("unpin", name("b"))
    expect_equal(repo.has("pinned", shared, own_b), [True, False], "pinned after the second unpin")
    repo.run("unpin", name("c"))
    repo.restart()
    expect_equal([blob for blob in repo.node.api("blobs")["blobs"] if blob["pinned"]], [], "pinned at the end")


@case("a pin stays with the image that its tag named, until the tag is pinned again")
def _(context):
    repo = Repository(context)
    layers = [repo.blob() for _ in range(3)]
    for layer in layers[:2]:
        image = repo.image(layer, tag="latest")
        repo.restart()  # forgets the resolved tag
        repo.run("warm", "--pin", name("latest"))
    expect_equal(repo.has("pinned", *layers), [False, True, False], "pinned after the tag was pinned again")
    repo.run("warm", "--pin", name(repo.image(layers[2], tag="latest")["digest"]))
    repo.restart()
    repo.run("unpin", name("latest"))
    expect_equal(repo.has("pinned", image, *layers), [False, False, False, True], "pinned after the unpin")


@case("pins outlive the deletion of their files and of their blobs")
def _(context):
    repo = Repository(context)
    layer = repo.blob()
    repo.image(layer, tag="a")
    repo.run("warm", "--pin", name("a"))
    for directory in ("pins", "blobs"):
        shutil.rmtree(os.path.join(repo.data_dir, directory))
    http_get(f"{repo.node.mirror}/v2/{REPO}/blobs/{layer['digest']}")
    wait_for(lambda: len(glob.glob(f"{repo.data_dir}/pins/{'?' * 64}")) == 3, 20, "the pin files are back")
    expect_equal(repo.has("pinned", layer), [True], "the layer that was fetched again")


@case("empty pin files of an older version survive and are unpinned image by image")
def _(context):
    repo = Repository(context)
    shared, *own = (repo.blob() for _ in range(4))
    manifests = [repo.image(shared, layer, tag=tag) for layer, tag in zip(own, "abc", strict=True)]
    index = repo.index({**manifests[1], "platform": OWN}, tag="b")
    for tag in "abc":
        repo.run("warm", "--pin", name(tag))
    repo.node.stop()
    for path in glob.glob(f"{repo.data_dir}/pins/*"):
        os.truncate(path, 0)
    os.remove(f"{repo.data_dir}/pins/{manifests[2]['digest'][7:]}")  # as when only containerd had this manifest
    repo.node.start().wait_ready()
    expect_equal(repo.has("pinned", shared, *own), [True] * 4, "pinned after the upgrade")
    repo.run("unpin", name("c"))
    repo.run("unpin", name("a"))
    expect_equal(repo.has("pinned", shared, *own), [True, False, True, False], "pinned after two unpins")
    repo.registry.stop()
    repo.restart()
    repo.run("unpin", name(index["digest"]))
    expect_equal(glob.glob(f"{repo.data_dir}/pins/*"), [], "pin files at the end")
