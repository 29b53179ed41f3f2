"""An unexpected exception ends the daemon with a line in its log. tests/liar plants the exceptions."""

import contextlib
import http.client

from harness.clients.basic import http_get
from harness.mocks.mock_pulls import mock_with_image
from harness.nodes.cluster import program
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def register(place, fault):
    @case(f"an exception in {place} ends the daemon with a logged error")
    def _(context):
        registry, image = mock_with_image(context)
        cluster = context.idle_cluster(registry, 1)
        [node] = cluster.nodes
        node.process = context.scratch.start(
            node.name, [program("tests/liar/waggled_liar"), "--config", node.config_path, "--lie", fault])
        cluster.wait_joined(60)
        with contextlib.suppress(OSError, http.client.HTTPException):
            http_get(f"{node.mirror}/v2/{image.repo}/blobs/{image.blobs[-1].digest}")
        wait_for(lambda: not node.process.running(), 30, "the daemon ends")
        expect_equal(node.process.exit_code(), 1, "exit code")
        expect("stops after an internal error: planted fault" in node.log(), node.log())


register("a command of the core", "command-throws")
register("a coroutine", "coroutine-throws")
register("a worker", "worker-throws")
