"""The status counts the copies that exist now, and a node without the table does not answer from it."""

import concurrent.futures
import json
import signal
import time

from harness.buckets.replicas import (
    TIMEOUT,
    client,
    erase,
    expect_readable,
    lost_keys,
    put_objects,
    short_of_copies,
    start_bucket,
    stop,
    table,
    wait_members,
    wait_replicated,
    with_good_copy,
)
from harness.clients.s3_client import path_of
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL


@case("a node that returns without its blobs on a slow link counts for nothing, and lost objects are named")
def _(context):
    holder, emptied = nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [6 * MIB] * 3)  # each takes over a minute on the slow link
    stop([emptied])
    erase(emptied, "blobs")
    emptied.change_config({"transfer": {"max_download": "64KiB"}})
    emptied.start()
    wait_members(nodes)
    expect_equal(short_of_copies(nodes, contents), sorted(contents), "the objects with one copy")
    for node in nodes:
        expect_equal(table(node)["under_replicated"], 3, f"under-replicated objects according to {node.name}")
    expect_equal((table(holder)["lost"], lost_keys(holder)), (0, []), "lost objects")

    holder.kill9()
    wait_for(lambda: table(emptied)["lost"], TIMEOUT, "the holder is taken for dead")
    status = json.loads(emptied.waggle("--json", "objects", "status").stdout)
    expect_equal((status["table"]["under_replicated"], status["table"]["lost"]), (3, 3), "under-replicated and lost objects")
    expect_equal(sorted(status["lost_objects"], key=str), [{"bucket": LOCAL, "key": key} for key in contents], "their names")
    text = emptied.waggle("objects", "status").stdout
    expect(all(key in text for key in contents), f"the text does not name the lost objects:\n{text}")

    stop([emptied])
    emptied.change_config({"transfer": {"max_download": 0}})
    for node in nodes:
        node.start()
    wait_members(nodes)
    wait_replicated(nodes, contents)
    expect_equal(lost_keys(emptied), [], "lost objects after the repair")


@long_case("a holder that hangs or was just killed does not count in the status")
def _(context):
    observer, _, failing = nodes = start_bucket(context, 3, {"objects": {"repair_after": "5m"}}).nodes
    contents = put_objects(nodes, [5000] * 12)
    affected = sum(bool(with_good_copy([failing], content)) for content in contents.values())
    wait_replicated(nodes, contents)
    failing.process.signal(signal.SIGSTOP)
    try:
        expect_equal(table(observer)["under_replicated"], affected, "under-replicated objects while a holder hangs")
    finally:
        failing.process.signal(signal.SIGCONT)
    wait_replicated(nodes, contents)
    failing.kill9()
    status = table(observer)
    expect_equal((status["under_replicated"], status["lost"]), (affected, 0), "under-replicated and lost objects after a kill")


@case("a new node that reaches nobody answers 503 until it has the table")
def _(context):
    cluster = start_bucket(context, 2)
    old = list(cluster.nodes)
    contents = put_objects(old, [100, 5000])
    stop(old)
    new = cluster.add().start()
    wait_for(new.alive, TIMEOUT, "the new node listens")
    end = time.monotonic() + 4  # later than a node with a table stops waiting for others
    requests = [("GET", path_of(LOCAL, "key-0")), ("DELETE", path_of(LOCAL, "key-0")), ("HEAD", path_of(LOCAL)),
                ("GET", path_of(LOCAL)), ("GET", "/")]
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
        while True:
            statuses = list(pool.map(lambda request: client(new).request(*request).status, requests))
            expect_equal(statuses, [503] * len(requests), f"the statuses of {requests}")
            if time.monotonic() > end:
                break
    expect(not table(new)["synced"], "the new node calls itself synchronized")
    wait_for(old[0].start().alive, TIMEOUT, "an old node listens")
    expect_readable(new, contents)


@long_case("a node that reaches nobody serves its own table")
def _(context):
    nodes = start_bucket(context, 2).nodes
    contents = put_objects(nodes, [100, 5000])
    stop(nodes)
    wait_for(nodes[0].start().alive, TIMEOUT, "the node listens")
    expect_readable(nodes[0], contents)
