"""A release's data directory with cache.disks."""

import glob

from harness.clients.basic import http_pull
from harness.clients.hub_clients import hashes_in, hashes_of
from harness.mocks.mock_hub import MockHub
from harness.nodes.disk_list import add_disks, blobs_in, entry_of
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal

from ..storage.several_disks import add_model
from .release_builds import builds, close, release_version, wait_complete


@case("a release's content and live mount outlast added disks")
def _(context):
    (old, new), hub, registry = builds(), MockHub(context.scratch), context.registry()
    image, repo, has_mounts = context.image(registry, 3 * MIB, MIB), add_model(hub), release_version() >= (0, 3, 0)
    (node,), mount = context.idle_cluster(registry, 1, hub.config() if has_mounts else {}).nodes, context.scratch.dir("mount")
    if release_version() < (0, 2, 0):
        node.write_config({key: value for key, value in node.config.items() if key not in ("huggingface", "objects")})
    old.start(context.scratch, node).wait_ready()
    http_pull(node.mirror, image)
    wait_complete(node, [layer.digest for layer in image.layers])
    if has_mounts:
        old.must(node, "mount", "hf:org/model", mount)
    close(node)
    data_dir = node.directories()[0]
    blobs = blobs_in(data_dir)
    node.start().wait_ready()
    close(node)
    expect_equal(glob.glob(f"{data_dir}/*disks*"), [], "new files without the key")
    disks = add_disks(context.scratch, node)
    node.start().wait_ready()
    wait_complete(node, [f"sha256:{blob}" for blob in blobs])
    added = context.image(registry, 2 * MIB)
    http_pull(node.mirror, added)
    wait_complete(node, [added.layers[0].digest])
    expect(any(added.layers[0].digest[7:] in blobs_in(entry_of(disk)) for disk in disks), "new content is not on the disks")
    if has_mounts:
        new.must(node, "mount", "hf:org/model", mount)
        expect_equal((hashes_in(mount), hub.file_bytes()), (hashes_of(repo), repo.size()), "the files, and the Hub's bytes")
        new.must(node, "umount", mount)
