"""What a node says and serves while its disk has not finished a write."""

import os

from harness.buckets import replicas
from harness.clients.basic import http_get
from harness.clients.hub_clients import expect_snapshot, file_url, model_files
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.sync_gate import SyncGate
from harness.operations.commands import cached, run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes


def start_gated(cluster):
    gates = {node: SyncGate(node) for node in cluster.nodes}
    for node, gate in gates.items():
        node.start(gate.environment)
    cluster.wait_joined()
    return gates


for waiting in ("listings", "files and listings"):
    @case(f"in an outage a branch stays at its newer commit while that commit's {waiting} wait for the disk")
    def _(context, has_new_files=waiting != "listings"):
        hub, files = MockHub(context.scratch), {**model_files(), "README.md": b"old"}
        hub.page_size = 3
        repo = hub.add("org/model", files)
        gates = start_gated(context.idle_cluster(hub, 2, hub.config(revalidate="1ms")))
        pinning, reader = gates
        run(pinning, "warm", "--pin", "hf:org/model")
        newer = repo.commit({**(model_files() if has_new_files else files), "README.md": b"new"})
        readme = file_url(reader.huggingface, repo, "README.md")
        wait_for(lambda: http_get(readme).body == b"new", 30, "the new README")
        wait_for(lambda: repo.files()["README.md"].sha256 in cached(reader), 30, "the README is cached")
        with gates[reader].closed("/partial/", "/midstates/"):
            expect_snapshot(reader.huggingface, repo)
            gates[reader].wait_reached()
            hub.stop()
            expect_equal(http_get(readme).headers["x-repo-commit"], newer, "the README's commit")
            expect_snapshot(reader.huggingface, repo)


for moment in ("after", "during"):
    @case(f"a cached copy that is damaged in its commit is repaired if it becomes a replica {moment} that commit")
    def _(context, is_during=moment == "during"):
        gates = start_gated(idle_nodes(context, 3, config=replicas.QUICK_REPAIR))
        nodes = list(gates)
        replicas.create_bucket(nodes)
        contents = replicas.put_objects(nodes, [3 * MIB])
        staying, leaving = replicas.with_good_copy(nodes, contents["key-0"])
        [reader] = set(nodes) - {staying, leaving}
        path = replicas.replica_path(reader, contents["key-0"])
        with gates[reader].closed(os.path.dirname(path)):
            replicas.expect_readable(reader, contents)
            gates[reader].wait_reached()
            replicas.flip_bit(path, chunk=5)
            if is_during:
                replicas.stop([leaving])
                wait_for(lambda: "replica" in reader.waggle("rm", "sha256:" + os.path.basename(path)).stderr, 30,
                         "the reader is asked to hold the blob", every=0.2)
        if not is_during:
            wait_for(lambda: cached(reader), 30, "the commit has ended")
            replicas.stop([leaving])
        wait_for(lambda: replicas.held([reader]) == 1, replicas.TIMEOUT, "the reader has become a holder")
        replicas.wait_replicated([staying, reader], contents)


@case("pause and resume succeed only once they are on the disk")
def _(context):
    gates = start_gated(context.idle_cluster(MockRegistry(context.scratch), 2))
    node, other = gates
    with gates[node].closed("/data/pause"):
        expect("restart" in run(node, "pause", status=1).stderr, "the message does not name the risk")
        expect(node.api("status")["paused"], "the pause does not apply meanwhile")
    mark = os.path.join(node.config["node"]["data_dir"], "pause")
    run(node, "resume")
    expect(not os.path.exists(mark), "the mark has outlasted resume")
    os.mkdir(mark)  # neither a rename nor an unlink replaces it
    for verb in ("pause", "resume"):
        expect(mark in run(node, verb, status=1).stderr, f"{verb} does not name the file")
        run(other, verb, "--all", status=1)
    os.rmdir(mark)
    run(other, "pause", "--all")
    node.kill9()
    expect(node.start().wait_ready().api("status")["paused"], "the restart has ended the pause")
