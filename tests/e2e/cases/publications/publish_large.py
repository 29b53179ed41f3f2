"""Published files that are large enough for several threads to hash, compare and write them."""

import os

from harness.operations.commands import run
from harness.operations.trees import change_values, describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal

from ..volumes.mount import start_with_model
from .publish import NAME, mounted, peer_bytes

SIZES = {"first": 130 * MIB + 2, "second": 20 * MIB}


@case("large files and their deltas reach a mount and a copy on another node")
def _(context):
    _, _, (publisher, receiver) = start_with_model(context, 2)
    source = write_tree(context.scratch.dir("source"), {name: os.urandom(size) for name, size in SIZES.items()})
    run(publisher, "publish", source, NAME, "--all")
    expect_equal(mounted(context, receiver), describe_tree(source), "the first version")
    before, copy = peer_bytes(receiver), f"{receiver.home}/models/copy"
    for name in SIZES:
        change_values(f"{source}/{name}", 0.001)
    run(publisher, "publish", source, NAME, "--all")
    received = peer_bytes(receiver) - before
    expect(0 < received < min(SIZES.values()), f"{received} bytes came for the second version")
    run(receiver, "warm", NAME, "--to", copy)
    expect_equal([mounted(context, receiver), describe_tree(copy)], 2 * [describe_tree(source)], "the second version")
