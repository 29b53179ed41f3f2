"""Checkpoints and working directories as people save them."""

import io
import json
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import zipfile

from harness.nodes.cluster import program
from harness.operations.commands import finish, run, run_json, start
from harness.operations.trees import change_values, describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..volumes.mount import start_with_model
from .publish import NAME, mounted, peer_bytes

SIZE = 8 * MIB


def quarters(weights):
    return [weights[at:at + SIZE // 4] for at in range(0, SIZE, SIZE // 4)]


def safetensors(number, weights):
    """The header's length, the header and the tensors."""
    header = json.dumps({"__metadata__": {"losses": "0.1234, " * number},
                         "w": {"dtype": "BF16", "shape": [SIZE // 2], "data_offsets": [0, SIZE]}}).encode()
    return {"model.safetensors": struct.pack("<Q", len(header)) + header + weights}


def torch_save(number, weights):
    """A zip without compression. The file's name is part of each entry's, so every tensor moves by another amount."""
    file, name = io.BytesIO(), f"ckpt_{10**number}"
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr(f"{name}/data.pkl", os.urandom(900 + 129 * number))
        for index, tensor in enumerate(quarters(weights)):
            archive.writestr(f"{name}/data/{index}", tensor)
    return {f"{name}.pt": file.getvalue(), "config.json": b"{}"}


def renamed_shards(number, weights):
    return {f"step_{number}/{os.urandom(4).hex()}.bin": shard for shard in quarters(weights)}


for save in (safetensors, torch_save, renamed_shards):
    @case(f"with 2 % of the values changed, a step costs 5 % at most and a skipped one 10 %: {save.__name__}")
    def _(context, save=save):
        _, _, (publisher, follower, late, later) = start_with_model(context, 4)
        values, source = pathlib.Path(context.scratch.path, "values"), context.scratch.dir("source")
        values.write_bytes(os.urandom(SIZE))
        for number, nodes in enumerate(("n*", "n2", "n[2-3]")):
            change_values(values, 0.02)
            shutil.rmtree(source)
            write_tree(source, save(number, values.read_bytes()))
            before = {node: peer_bytes(node) for node in (follower, late, later)}
            told = run_json(publisher, "publish", source, NAME, "--keep", "1", "--nodes", nodes).get("transfer_bytes", 0)
        for node, share_max in ((follower, 0.05), (late, 0.10), (later, 0.10)):
            expect_equal(mounted(context, node), describe_tree(source), node.name)
            share = (peer_bytes(node) - before[node]) / SIZE
            print(f"  {node.name} received {share:.2%}")
            expect(share <= share_max, f"{node.name} received {share:.2%}")
        expect(abs(told - peer_bytes(follower) + before[follower]) < 4096, f"publish says {told} bytes")


@case("a working directory is published without its log and what is excluded, and --public names closed files")
def _(context):
    _, _, (node,) = start_with_model(context)
    source = write_tree(context.scratch.dir("source"), {".env": b"key", ".git/HEAD": b"h", "a/__pycache__/b.pyc": b"c"})
    os.chmod(f"{source}/.env", 0o600)
    os.mkfifo(f"{source}/pipe")
    log = pathlib.Path(source, "slurm-1.out")
    with log.open("w") as output:
        subprocess.run([program("waggle"), "--api", node.socket, "publish", ".", NAME, "--public", "--exclude", "./.git",
                        "--exclude", "*__pycache__/", "--exclude", "pipe"], cwd=source, stdout=output, stderr=output, check=True)
    expect_equal(set(mounted(context, node)), {".env", "a"}, "the entries")
    expect("cannot read here ('.env')" in log.read_text() and " in 1 file;" in log.read_text(), log.read_text())


@case("a new hard link to a file does not count as a change")
def _(context):
    _, _, (node,) = start_with_model(context)
    source = write_tree(context.scratch.dir("source"), {"a": b"a", "large": os.urandom(4 * MIB)})
    node.process.signal(signal.SIGSTOP)
    command = start(context, node, "publish", source, NAME)
    wait_for(lambda: any(path.is_socket() for path in pathlib.Path(f"/proc/{command.pid}/fd").iterdir() if int(path.name) > 2),
             30, "the command has listed the files")
    for name in ("a", "large"):
        os.link(f"{source}/{name}", f"{context.scratch.path}/{name}")
    node.process.signal(signal.SIGCONT)
    finish(command)
    run(node, "warm", NAME)
