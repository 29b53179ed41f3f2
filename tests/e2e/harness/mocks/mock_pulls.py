"""Helpers for cases that put waggled in front of a MockRegistry."""

import json
import os

from ..clients.basic import HOST, http_request
from ..clients.runtimes import ContainerdWithCri
from ..origins.image import make_image
from ..runner.cases import expect, expect_equal
from .mock_registry import MockRegistry


def new_image(context, registry, *layer_sizes, repo="team/app", tag="v1", stored_as=None):
    """A new image, pushed to `registry` under `stored_as` or `repo`."""
    image = make_image(context.scratch.dir("images", os.urandom(4).hex()), repo, layer_sizes or [100_000])
    registry.push(image, tag, stored_as)
    return image


def mock_with_image(context, *layer_sizes, **options):
    registry = MockRegistry(context.scratch, **options)
    return registry, new_image(context, registry, *layer_sizes)


def ask(node, image, what, method="GET", headers=None, ns=HOST):
    """`what` is "manifests/REFERENCE" or "blobs/DIGEST"."""
    return http_request(method, f"{node.mirror}/v2/{image.repo}/{what}?ns={ns}", headers)


def resolved(node, image, tag="v1", ns=HOST):
    """The digest that the node gives for a tag, or else its status."""
    answer = ask(node, image, "manifests/" + tag, "HEAD", ns=ns)
    return answer.headers["docker-content-digest"] if answer.status == 200 else answer.status


def containerd_behind(context, node, registry):
    """A containerd that asks the node first and the registry second."""
    client = ContainerdWithCri(context.scratch, node.name).start()
    client.use_mirror(node.mirror, registry.endpoint)
    return client


def expect_only_waggle_fetched(registry, image, what):
    expect_equal(registry.blob_bytes("containerd"), 0, f"{what}: blob bytes that containerd fetched itself")
    expect(registry.blob_bytes("waggle") >= image.blob_bytes, f"{what}: waggled did not fetch the image")


def upstream_findings(node):
    """{level: text} of what `waggle doctor` finds about registries."""
    ran = node.waggle("doctor", "--json", "--config", node.config_path)
    levels = {}
    for finding in json.loads(ran.stdout)["findings"]:
        if finding["check"] == "upstream":
            levels[finding["level"]] = levels.get(finding["level"], "") + finding["what"] + "\n"
    return levels


def log_lines(node, *words):
    return [line for line in node.log().splitlines() if all(word in line for word in words)]


def write_file(path, text):
    """Replaces the file in one step, as the kubelet replaces a mounted secret."""
    with open(path + ".new", "w") as file:
        file.write(text)
    os.rename(path + ".new", path)
    return path
