"""oras and pyarrow get the same results through a node as directly."""

import json
import os
import subprocess

from harness.clients.hub_clients import ENVIRONMENTS, HubClient, hashes_in
from harness.mocks.mock_hub import Lfs, MockHub
from harness.mocks.mock_pulls import mock_with_image
from harness.mocks.mock_registry import Response
from harness.nodes.cluster import ROOT
from harness.origins.content import expect_at_most
from harness.origins.image import INDEX_TYPE, MANIFEST_TYPE
from harness.runner.cases import Skip, expect, expect_equal, long_case

ORAS = os.path.join(ROOT, ".deps", "conda", "oras", "bin", "oras")
ARTIFACT_TYPE = "application/vnd.example.signature"

# 20 columns of 4 MiB each, in two row groups.
WRITE_TABLE = """
import os, sys
import pyarrow as pa, pyarrow.parquet as pq
rows = 1 << 19
columns = {f"c{n}": pa.Array.from_buffers(pa.int64(), rows, [None, pa.py_buffer(os.urandom(8 * rows))]) for n in range(20)}
pq.write_table(pa.table(columns), sys.argv[1], row_group_size=rows // 2, compression="none", use_dictionary=False)
"""
READ_COLUMN = """
import huggingface_hub, pyarrow.parquet as pq
with huggingface_hub.HfFileSystem().open("datasets/org/table/train.parquet", cache_type="none") as file:
    values = pq.ParquetFile(file).read(columns=["c7"], use_threads=False)["c7"].to_pylist()
print(len(values), hash(tuple(values)))
"""


def oras(context, *arguments):
    if not os.access(ORAS, os.X_OK):
        raise Skip("run dev.d/tools/oras.sh")
    done = subprocess.run([ORAS, *arguments], env={"HOME": context.scratch.dir("oras")}, capture_output=True, text=True,
                          timeout=60)
    expect(done.returncode == 0, f"oras {' '.join(arguments)}: {done.stderr}")
    return done.stdout


def add_referrer(registry, image, has_api):
    """Attaches an artifact and returns its digest. Without the API, the distribution spec's fallback tag lists it."""
    def blob(media_type, body):
        return {"mediaType": media_type, "digest": registry.add_blob(image.repo, body), "size": len(body)}

    def index(manifests):
        return json.dumps({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": manifests}).encode()

    manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "artifactType": ARTIFACT_TYPE,
                           "config": blob("application/vnd.oci.empty.v1+json", b"{}"),
                           "layers": [blob(ARTIFACT_TYPE, os.urandom(500))], "subject": image.top.descriptor()}).encode()
    digest = registry.add_manifest(image.repo, manifest, MANIFEST_TYPE)
    listed = [{"mediaType": MANIFEST_TYPE, "digest": digest, "size": len(manifest), "artifactType": ARTIFACT_TYPE}]

    def referrers(request, proceed):
        if "/referrers/" not in request.path:
            return proceed(request)
        if not has_api:
            return Response(404, {"Content-Type": "text/plain"}, b"404 page not found\n")
        return Response(200, {"Content-Type": INDEX_TYPE}, index(listed if request.path.endswith(image.top.digest) else []))

    registry.filters.append(referrers)
    if not has_api:
        registry.add_manifest(image.repo, index(listed), INDEX_TYPE, image.top.digest.replace(":", "-"))
    return digest


def expect_oras_finds_referrer(context, has_api):
    registry, image = mock_with_image(context)
    referrer = add_referrer(registry, image, has_api)
    node = context.cluster(registry, 1).nodes[0]
    copies = {}
    for name, endpoint in (("direct", registry.endpoint), ("mirror", node.mirror)):
        reference = f"{endpoint.removeprefix('http://')}/{image.repo}:v1"
        found = json.loads(oras(context, "discover", "--plain-http", "--format", "json", reference))
        expect_equal([manifest["digest"] for manifest in found["manifests"]], [referrer], f"{name}: referrers")
        layout = context.scratch.dir(name)
        oras(context, "cp", "-r", "--from-plain-http", "--to-oci-layout", reference, layout + ":v1")
        copies[name] = hashes_in(os.path.join(layout, "blobs"))
        expect(referrer.replace(":", "/") in copies[name], f"{name}: the copy lacks the referrer")
    expect_equal(copies["mirror"], copies["direct"], "the copied blobs")
    expect_equal(registry.blob_bytes("waggle"), registry.blob_bytes("oras"), "blob bytes from the registry")


@long_case("oras discover and cp -r work at a registry with the referrers API")
def _(context):
    expect_oras_finds_referrer(context, has_api=True)


@long_case("oras discover and cp -r work at a registry without the referrers API")
def _(context):
    expect_oras_finds_referrer(context, has_api=False)


@long_case("pyarrow reads one column of a Hub dataset without the node fetching the rest")
def _(context):
    if not os.path.exists(os.path.join(ENVIRONMENTS, "pyarrow", "ready")):
        raise Skip("run dev.d/tools/hub_clients.sh pyarrow")
    hub = MockHub(context.scratch)
    control = HubClient(context.scratch, "pyarrow", hub.endpoint)
    path = os.path.join(control.home, "train.parquet")
    control.run("python", "-c", WRITE_TABLE, path)
    hub.add("org/table", {"train.parquet": Lfs(path)}, type="datasets")
    column = control.run("python", "-c", READ_COLUMN)
    direct_bytes, direct_requests = hub.file_bytes(), hub.count(kind="cdn")
    for node in context.cluster(hub, 2, hub.config()).nodes:
        hub.requests.clear()
        client = HubClient(context.scratch, "pyarrow", node.huggingface)
        expect_equal(client.run("python", "-c", READ_COLUMN), column, f"length and hash of the column on {node.name}")
        expect_at_most(hub.file_bytes(), 3 * direct_bytes, f"bytes from the Hub to {node.name}")
        expect_at_most(hub.count(kind="cdn"), 3 * direct_requests, f"requests of {node.name}")
