"""The programs of a release and of this tree, and what the cases that compare them share.

WAGGLE_RELEASE_BUILD names the directory with the release's waggled and waggle. The directory's name is the release's commit;
dev.d/release.sh prints such a directory."""

import os
import subprocess

from harness.cases import Skip, expect_equal
from harness.cluster import program
from harness.process import clean_environment, wait_for

FIRST_RELEASE = "8e7604b"


class Build:
    """A directory with waggled and waggle."""

    def __init__(self, directory):
        self.waggled, self.waggle = (os.path.join(directory, name) for name in ("waggled", "waggle"))

    def start(self, scratch, node):
        node.process = scratch.start(node.name, [self.waggled, "--config", node.config_path])
        return node

    def run(self, node, *words):
        return execute(self.waggle, "--api", node.socket, *words)

    def must(self, node, *words):
        done = self.run(node, *words)
        expect_equal(done.returncode, 0, f"waggle {' '.join(words)}: {done.stderr}")
        return done.stdout


def release_directory():
    if not os.environ.get("WAGGLE_RELEASE_BUILD"):
        raise Skip("set WAGGLE_RELEASE_BUILD=$(dev.d/release.sh)")
    return os.path.abspath(os.environ["WAGGLE_RELEASE_BUILD"])


def release_commit():
    return os.path.basename(release_directory())


def is_first_release():
    """The first release has no objects, no models and no commands between nodes."""
    return release_commit() == FIRST_RELEASE


def builds():
    """(the release, this tree)"""
    return Build(release_directory()), Build(os.path.dirname(program("waggled")))


def execute(*words, env=None, text_in=None):
    return subprocess.run(words, check=False, capture_output=True, text=True, timeout=60, input=text_in,
                          env={**clean_environment(), **(env or {})})


def read(*path):
    with open(os.path.join(*path)) as file:
        return file.read()


def write(path, text):
    with open(path, "w") as file:
        file.write(text)
    return path


def has_holders(node, digest):
    return (node.api(f"blobs/{digest}") or {}).get("holders")


def is_complete(node, digest):
    return (node.api(f"blobs/{digest}") or {}).get("complete")


def wait_complete(node, digests):
    wait_for(lambda: all(is_complete(node, digest) for digest in digests), 30, f"{node.name} has all of it")


def expect_no_blame(nodes):
    for node in nodes:
        for name in ("waggle_peer_bans_total", "waggle_chunk_verify_failures_total"):
            expect_equal(node.metrics().total(name), 0, f"{node.name}: {name}")
        expect_equal(node.alive_members(), len(nodes), f"{node.name}: live members")
