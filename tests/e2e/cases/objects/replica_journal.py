"""Writes that a node acknowledges survive although its files were deleted or replaced while it ran."""

import os
import shutil

from harness.buckets.replicas import (
    ONE_REPLICA,
    client,
    data_dir,
    erase,
    expect_bucket,
    expect_readable,
    insist,
    put_objects,
    start_bucket,
    wait_members,
)
from harness.clients.s3_client import path_of
from harness.runner.cases import case
from harness.servers.objects import LOCAL


def journal_of(node):
    return os.path.join(data_dir(node), "objects", "journal")


def crash(node):
    node.kill9()
    wait_members([node.start()])


@case("PUTs that are acknowledged after data_dir was emptied under the daemon survive a crash")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA).nodes
    put_objects([node], [5000], "before")
    erase(node)
    attempts = {f"key-{number}": os.urandom(5000 if number % 2 else 100) for number in range(15)}
    contents = {key: content for key, content in attempts.items()
                if client(node).request("PUT", path_of(LOCAL, key), body=content).status == 200}
    contents |= put_objects([node], [5000], "last")
    crash(node)
    expect_readable(node, contents)


@case("a journal that is deleted, or replaced by an old copy, is written again with all earlier writes")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA).nodes
    contents = put_objects([node], [100, 5000])
    backup = shutil.copy(journal_of(node), node.home)
    for number, harm in enumerate((lambda: os.remove(journal_of(node)), lambda: erase(node, "objects"),
                                   lambda: os.replace(backup, journal_of(node)))):
        contents |= put_objects([node], [100, 5000], f"before-{number}")
        harm()
        insist(node, "DELETE", f"before-{number}-0")
        del contents[f"before-{number}-0"]
        contents |= put_objects([node], [100, 5000], f"after-{number}")
        crash(node)
        expect_bucket([node], contents)
