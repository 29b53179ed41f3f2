"""Once the store has refused an object to one node, no node serves its cached copy until the store allows it again."""

import os

from harness.clients.s3_client import S3Client
from harness.datasets.meter import SMALL_BYTES
from harness.history.testbed import DEADLINE, DENIED, IS_CONTROL, Testbed, let_versions_expire
from harness.origins.image import MIB
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import STORE_KEYS

SIZES = {"secret/small": SMALL_BYTES, "secret/large": MIB}


def refused_objects(context):
    """Two of three nodes have cached them, and the first has seen the refusal. The store still allows listings."""
    testbed = Testbed(context, 3, stale_if_error="1h").start()
    for key, size in SIZES.items():
        testbed.store.put(key, os.urandom(size))
    testbed.cache(testbed.clients[:2], SIZES)
    if IS_CONTROL:  # the refusals come from the relay
        testbed.clients = [S3Client(testbed.store.endpoint, STORE_KEYS)] * 3
    testbed.relay.failure = lambda request: DENIED if "/secret/" in request.target else None
    let_versions_expire()
    for key in SIZES:
        expect_equal(testbed.clients[0].get(testbed.bucket, key).status, 403, f"the status of {key}")
    return testbed


def served(testbed):
    return [f"{node.name} {read.__name__} {key}" for node, client in zip(testbed.nodes, testbed.clients, strict=True)
            for read in (client.get, client.head) for key in SIZES if read(testbed.bucket, key).status < 400]


def expect_closed_in_outage(testbed):
    with testbed.outage((500, "InternalError")):
        expect_equal(served(testbed), [], "served in the outage")


def expect_closed_after_listings(testbed):
    for client in testbed.clients:
        expect_equal(set(client.etags(testbed.bucket)), set(SIZES), "the listing")
        expect_equal(served(testbed), [], "served after a listing")


@case("a listing does not reopen a refused object, but the store's permission does")
def _(context):
    testbed = refused_objects(context)
    expect_closed_after_listings(testbed)
    testbed.relay.failure = lambda request: None
    wait_for(lambda: len(served(testbed)) == 2 * len(SIZES) * len(testbed.nodes), DEADLINE, "all is served again", every=0.2)


@case("an outage does not reopen a refused object")
def _(context):
    expect_closed_in_outage(refused_objects(context))


@case("a restart of all nodes does not reopen a refused object")
def _(context):
    testbed = refused_objects(context)
    testbed.restart(*testbed.nodes)
    expect_closed_in_outage(testbed)
    expect_closed_after_listings(testbed)
