"""Several connections between two nodes, and what `waggle bench net` says about their limit."""

import concurrent.futures
import json
import os
import subprocess

from harness.clients.basic import http_pull
from harness.mocks.mock_registry import MockRegistry
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_equal, long_case
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.shaping.disk import limited_disk
from harness.shaping.network import connections_to, limit_transfers


def shaped_cluster(context, count, rate, each_connection, config=None):
    limit_transfers(context.scratch, rate, each_connection)
    registry = MockRegistry(context.scratch)
    return registry, context.idle_cluster(registry, count, config).start().nodes


def connection_count(nodes):
    return sum(connections_to(node.address) for node in nodes)


def start_pull_from_holder(context, pool, stops_registry=False):
    """Returns while the second node's pull is under way on more than one connection."""
    registry, nodes = shaped_cluster(context, 2, 5_000_000, each_connection=True)
    image = context.image(registry, 64 * MIB)
    http_pull(nodes[0].mirror, image)
    wait_for(lambda: all(nodes[1].holders(digest) for digest in image.digests), 20,
             "the holder is known")
    before = registry.blob_bytes()
    if stops_registry:
        registry.stop()
    pull = pool.submit(http_pull, nodes[1].mirror, image)
    wait_for(lambda: connection_count(nodes) > 2, 20, "further connections")
    return nodes, pull, lambda: registry.blob_bytes() - before


@case("where each connection is limited, a pull from one holder uses several")
@alone
def _(context):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # The reader may prefer the unlimited registry to this slow holder.
        _, pull, _ = start_pull_from_holder(context, pool, stops_registry=True)
        pull.result()


@long_case("a pull on several connections takes nothing from the registry, and the idle pair keeps one")
def _(context):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        nodes, pull, origin_bytes = start_pull_from_holder(context, pool)
        pull.result()
    expect_equal(origin_bytes(), 0, "bytes from the registry")
    wait_for(lambda: connection_count(nodes) == 1, 30, "one connection")


@long_case("a pull survives a holder that dies with several connections open")
def _(context):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        nodes, pull, origin_bytes = start_pull_from_holder(context, pool)
        nodes[0].process.kill()
        pull.result()
    expect(origin_bytes() > 0, "the rest came from the registry")


def bench_net(node, size):
    done = node.waggle("--json", "bench", "net", "--size", size)
    expect_equal(done.returncode, 0, f"bench net: {done.stdout}{done.stderr}")
    [result] = json.loads(done.stdout)["nodes"]
    print(f"  {result['bytes_per_second'] / 1e6:.1f} MB/s on {result['connections']} connections")
    return result["limit"], result["connections"]


@long_case("bench net names a limit of each connection")
def _(context):
    _, nodes = shaped_cluster(context, 2, 5_000_000, each_connection=True)
    expect_equal(bench_net(nodes[0], "96MiB"), ("connection", 8), "the limit")


@long_case("bench net names a limit of the link")
def _(context):
    _, nodes = shaped_cluster(context, 2, 20_000_000, each_connection=False)
    expect_equal(bench_net(nodes[0], "96MiB"), ("link", 1), "the limit")


@long_case("bench net names transfer.max_upload")
def _(context):
    _, nodes = shaped_cluster(context, 2, 100_000_000, each_connection=False, config={"transfer": {"max_upload": 20 * MIB}})
    expect_equal(bench_net(nodes[0], "64MiB")[0], "max_upload", "the limit")


@long_case("bench net names the processors, if two nodes share one on loopback")
def _(context):
    nodes = context.idle_cluster(MockRegistry(context.scratch), 2).start().nodes
    for node in nodes:
        subprocess.run(["taskset", "-acp", str(min(os.sched_getaffinity(0))), str(node.process.pid)], check=True,
                       capture_output=True, timeout=10)
    expect_equal(bench_net(nodes[0], "512MiB")[0], "processors", "the limit")


@long_case("bench net names a slow disk")
def _(context):
    needs_mounts()
    disk = limited_disk(context.scratch, f"/var/tmp/waggle-disk-{os.getpid()}", 2048 * MIB, 20_000_000)
    cluster = context.idle_cluster(MockRegistry(context.scratch), 1)
    slow = cluster.add({"node": {"data_dir": f"{disk}/data"}})
    cluster.start()
    expect_equal(bench_net(slow, "64MiB")[0], "disk", "the limit")
