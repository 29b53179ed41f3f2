"""stargz-snapshotter's resolver and eStargz reader (tests/e2e/tools/stargz) read single files of a layer through /v2."""

import hashlib
import io
import os
import pathlib
import subprocess
import tarfile

from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import ROOT
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.runner.cases import Skip, expect, expect_equal, long_case

STARGZ = os.path.join(ROOT, ".deps", "stargz", "stargz")


def stargz(*arguments):
    if not os.access(STARGZ, os.X_OK):
        raise Skip("run dev.d/tools/stargz.sh")
    done = subprocess.run([STARGZ, *arguments], capture_output=True, text=True, timeout=120)
    expect(done.returncode == 0, f"stargz {' '.join(arguments)}: {done.stderr}")
    return done.stdout


def estargz_layer(scratch, files):
    tar, layer = (pathlib.Path(scratch.dir("layer"), name) for name in ("layer.tar", "layer.tar.gz"))
    with tarfile.open(tar, "w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    stargz("convert", str(tar), str(layer))
    return layer.read_bytes()


@long_case("single files of an eStargz layer have the same bytes as directly, and cost the registry a small part of the layer")
def _(context):
    files = {f"file-{number}": os.urandom(3000 if number % 2 else MIB) for number in range(256)}
    layer, registry = estargz_layer(context.scratch, files), MockRegistry(context.scratch)
    digest = registry.add_blob("team/app", layer)
    names = ("file-201", "file-30", "file-121")
    expected = "".join(f"{hashlib.sha256(files[name]).hexdigest()} {name}\n" for name in names)

    def read(endpoint):
        return stargz("read", endpoint.removeprefix("http://"), "registry.test/team/app:v1", digest, *names)

    expect_equal(read(registry.endpoint), expected, "the files from the registry")
    node = context.cluster(registry, 1).nodes[0]
    expect_equal(read(node.mirror), expected, "the files through waggle")
    sent = registry.blob_bytes("waggle")
    expect_at_most(sent, len(layer) / 8, f"bytes from the registry for a layer of {len(layer)}")
