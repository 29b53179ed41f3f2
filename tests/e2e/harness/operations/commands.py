"""Runs `waggle` against a node, without the Hub token of whoever runs the tests."""

import json
import subprocess

from ..network.lan import unix_get
from ..nodes.cluster import merged, program
from ..runner.cases import expect_equal
from ..runner.process import program_environment, stop_daemons, wait_for


def environment(node, token=""):
    return {**program_environment(), "HF_HOME": node.home, "HF_TOKEN": token}


def run(node, *words, status=0, token="", prefix=()):
    """`prefix`: a command that runs the rest, such as setpriv."""
    done = subprocess.run([*prefix, program("waggle"), "--api", node.socket, *map(str, words)], check=False,
                          capture_output=True, text=True, timeout=200, env=environment(node, token))
    expect_equal(done.returncode, status, f"waggle {' '.join(map(str, words))}: {done.stdout}{done.stderr}")
    return done


def start(context, node, *words):
    """Like run(), in the background. Returns the subprocess.Popen."""
    process = subprocess.Popen([program("waggle"), "--api", node.socket, *words], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, env=environment(node))
    context.scratch.defer(process.kill)
    return process


def finish(process, status=0):
    """Returns the output of a command from start()."""
    output = process.communicate(timeout=120)[0]
    expect_equal(process.returncode, status, f"{process.args[3:]}: {output}")
    return output


def run_json(node, *words, **options):
    return json.loads(run(node, "--json", *words, **options).stdout)


def cached(node, field="complete"):
    """By the socket, because the ops port hides the blobs of publications."""
    blobs = json.loads(unix_get(node.socket, "/api/v1/blobs").body)["blobs"]
    return {blob["digest"].removeprefix("sha256:") for blob in blobs if blob[field]}


def hashes(repo, revision="main"):
    return {file.sha256 for file in repo.files(revision).values() if file.size}


def start_nodes(context, upstream, base, *configs):
    """One node for each of `configs`, whose directory `models` is in its cluster.warm_directories."""
    cluster = context.idle_cluster(upstream, len(configs), base)
    for node, config in zip(cluster.nodes, configs, strict=True):
        node.change_config(merged({"cluster": {"warm_directories": [context.scratch.dir(node.name, "models")]}}, config))
    return cluster.start().nodes


def restart(nodes):
    """Stops those that the case has not ended before any starts again."""
    stop_daemons([node.process for node in nodes if not node.process.is_end_expected])
    for node in nodes:
        node.start()
    wait_for(lambda: all(node.ready() and node.alive_members() == len(nodes) for node in nodes), 30, "all are back")
