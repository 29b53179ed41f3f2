"""Replacing waggled while clients pull."""

import threading

from harness.clients.basic import Containerd, http_get
from harness.nodes.activation import Activated
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


@case("with a socket of the service manager's, who connects while no waggled runs is served by the next one")
def _(context):
    registry = context.registry()
    image = context.image(registry, 3 * MIB)
    node = context.idle_cluster(registry, 1).nodes[0]
    service = Activated(context.scratch, node)
    service.start().wait_ready()
    url = f"{node.mirror}/v2/{image.repo}/blobs/{image.biggest.digest}?ns=registry.test"
    expect_equal(len(http_get(url).body), image.biggest.size, "the first waggled")
    expect_equal(node.terminate(), 0, "exit code")
    answers = []
    client = threading.Thread(target=lambda: answers.append(http_get(url, timeout=20)))
    client.start()
    service.start()
    client.join()
    expect_equal([(answer.status, len(answer.body)) for answer in answers], [(200, image.biggest.size)], "the next one")


@case("three restarts under pull load: no pull fails, though there is no registry to fall back to")
def _(context):
    registry = context.registry(rate=20 * MIB)
    images = [context.image(registry, 12 * MIB, 4 * MIB, tag=f"v{number}") for number in range(1, 5)]
    cluster = context.idle_cluster(registry, 2)
    service = Activated(context.scratch, cluster.nodes[0])
    cluster.nodes[1].start()
    service.start()
    cluster.wait_joined()
    client = Containerd(context.scratch, "loaded").start()
    client.use_mirror(cluster.nodes[0].mirror, "http://127.0.0.1:9")
    pulled, failures = [], []

    def pull_all():
        for number, image in enumerate(images, 1):
            try:
                client.pull(None, image, reference=f":v{number}")
                client.verify(image)
                pulled.append(number)
            except AssertionError as error:
                failures.append(str(error))

    puller = threading.Thread(target=pull_all)
    puller.start()
    for done in range(3):
        wait_for(lambda done=done: len(pulled) + len(failures) > done, 60, f"pull {done + 1} ended")
        asked = cluster.nodes[0].source_bytes()["upstream"]
        wait_for(lambda asked=asked: not puller.is_alive() or cluster.nodes[0].source_bytes()["upstream"] > asked, 20,
                 "the next is under way")
        expect_equal(cluster.nodes[0].terminate(15), 0, "exit code")
        wait_for(service.start().alive, 20, "the next waggled listens")
    puller.join()
    expect(not failures, "\n".join(failures))
    expect_equal(pulled, [1, 2, 3, 4], "pulls")
