"""Ways to a model's files besides huggingface_hub's own requests stay on the mirror."""

import os
import pathlib
import shutil
import subprocess

from harness.clients.basic import http_get
from harness.clients.hub_clients import expect_snapshot, file_url, hashes_in, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.runner.cases import Skip, case, expect, expect_equal


def git(home, *words):
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.test")
    done = subprocess.run(["git", *identity, *words], cwd=home, env={"HOME": home, "PATH": os.environ["PATH"]},
                          capture_output=True, text=True, check=False, timeout=60)
    expect(done.returncode == 0, f"git {' '.join(words)}: {done.stderr}")


@case("git-lfs takes the files of a gated repository from the cache, with the token as git's password")
def _(context):
    if not shutil.which("git-lfs"):
        raise Skip("needs git-lfs")
    hub = MockHub(context.scratch)
    hub.page_size = 2
    repo = hub.add("org/model", model_files(), gated=True, readers={"hf_reader"})
    large = {path: file for path, file in repo.files().items() if isinstance(file, Lfs)}
    for node in context.cluster(hub, 2, hub.config()).nodes:
        home, clone = context.scratch.dir(node.name, "git"), context.scratch.dir(node.name, "git", "clone")
        for path, file in large.items():
            pathlib.Path(clone, path).parent.mkdir(exist_ok=True)
            pathlib.Path(clone, path).write_text(file.pointer)
        remote = node.huggingface.replace("//", "//user:hf_reader@") + "/org/model"
        for words in (("init", "-b", "main"), ("add", "."), ("commit", "-m", "pointers"), ("remote", "add", "origin", remote),
                      ("lfs", "install", "--local"), ("lfs", "pull")):
            git(home, "-C", clone, *words)
        found = hashes_in(clone)
        expect_equal({path: found[path] for path in large}, {path: file.sha256 for path, file in large.items()}, "the files")
    expect_equal(hub.file_bytes(), sum(file.size for file in large.values()), "bytes from the Hub")


@case("an endpoint that ends in a slash uses the cache")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    expect_snapshot(node.huggingface + "/", repo)
    answer = http_get(file_url(node.huggingface + "/", repo, "model.safetensors"))
    expect_equal((answer.status, hub.file_bytes()), (200, repo.size()), "the status, and bytes from the Hub")
