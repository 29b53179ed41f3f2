"""The programs of a release and of this tree, and what the cases that compare them share.

WAGGLE_RELEASE_BUILD names the directory with the release's waggled and waggle. The directory's name is the release's commit;
dev.d/release/release.sh prints such a directory."""

import functools
import json
import os
import subprocess

from harness.nodes.cluster import ROOT, program
from harness.operations.commands import environment
from harness.runner.cases import Skip, expect_equal
from harness.runner.process import clean_environment, wait_for


class Build:
    """A directory with waggled and waggle."""

    def __init__(self, directory):
        self.waggled, self.waggle = (os.path.join(directory, name) for name in ("waggled", "waggle"))

    def start(self, scratch, node):
        node.process = scratch.start(node.name, [self.waggled, "--config", node.config_path])
        return node

    def run(self, node, *words, prefix=()):
        """`prefix`: a command that runs the rest, such as setpriv."""
        return execute(*prefix, self.waggle, "--api", node.socket, *words, env=environment(node))

    def must(self, node, *words, prefix=()):
        done = self.run(node, *words, prefix=prefix)
        expect_equal(done.returncode, 0, f"waggle {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout

    def json(self, node, *words, prefix=()):
        return json.loads(self.must(node, "--json", *words, prefix=prefix))


def release_directory():
    if not os.environ.get("WAGGLE_RELEASE_BUILD"):
        raise Skip("set WAGGLE_RELEASE_BUILD=$(dev.d/release/release.sh)")
    return os.path.abspath(os.environ["WAGGLE_RELEASE_BUILD"])


def release_commit():
    return os.path.basename(release_directory())


@functools.cache
def release_version():
    """By its commit, because some releases print the version of the one before."""
    versions = dict(map(str.split, execute(f"{ROOT}/dev.d/release/release.sh", "--versions").stdout.splitlines()))
    return tuple(map(int, versions[release_commit()].split(".")))


def needs_release(version, feature):
    """Skips the case if the release is older than `version`, which introduced `feature`."""
    if release_version() < version:
        raise Skip(f"this release has no {feature}")


def is_first_release():
    """The first release has no objects, no models and no commands between nodes."""
    return release_version() == (0, 1, 0)


def builds():
    """(the release, this tree)"""
    return Build(release_directory()), Build(os.path.dirname(program("waggled")))


def close(node):
    expect_equal(node.terminate(30), 0, f"{node.name}: exit code")


def switch(scratch, cluster, *programs):
    """Stops all nodes, and then starts each with its Build among `programs`."""
    for node in cluster.nodes:
        close(node)
    for node, build in zip(cluster.nodes, programs, strict=True):
        build.start(scratch, node)
    cluster.wait_joined()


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


def is_complete(node, digest):
    return (node.api(f"blobs/{digest}") or {}).get("complete")


def wait_complete(node, digests):
    wait_for(lambda: all(is_complete(node, digest) for digest in digests), 30, f"{node.name} has all of it")


def expect_no_blame(nodes):
    for node in nodes:
        for name in ("waggle_peer_bans_total", "waggle_chunk_verify_failures_total"):
            expect_equal(node.metrics().total(name), 0, f"{node.name}: {name}")
        expect_equal(node.alive_members(), len(nodes), f"{node.name}: live members")
