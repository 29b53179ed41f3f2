"""A store or STS that throttles or fails for a moment, and STS with a private CA. All are loopback mocks."""

import os

from harness.clients.s3_client import path_of
from harness.datasets.mock_aws import s3_error
from harness.datasets.mock_stores import MockWritable
from harness.mocks.mock_registry import Authority, MockRegistry, Response
from harness.operations.commands import run
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, idle_nodes, s3, write_private


def sts_error(status, code):
    return Response(status, {}, f"<ErrorResponse><Error><Code>{code}</Code></Error></ErrorResponse>".encode())


class MockSts(MockRegistry):
    def serve(self, _):
        return Response(200, {}, (
            b"<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>KEY</AccessKeyId>"
            b"<SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>"
            b"</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"))


def answer_first(server, *responses):
    """The server's next requests get these responses. Returns those that are left."""
    left = list(responses)
    server.filters = [lambda request, proceed: left.pop(0) if left else proceed(request)]
    return left


def node_with_role(context, store, sts):
    """An idle node, and the environment in which it gets its credentials from `sts`."""
    store.put("key", b"content")
    token = write_private(os.path.join(context.scratch.dir("keys"), "token"), "jwt")
    buckets = {BACKED: {"endpoint": store.endpoint, "revalidate": "0s"}}
    node = idle_nodes(context, 1, config={"objects": {"buckets": buckets}}).nodes[0]
    return node, {"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "arn:aws:iam::1:role/r",
                  "AWS_ENDPOINT_URL_STS": sts.endpoint}


def status_after_start(node, environment):
    status = s3(node.start(environment).wait_ready()).get(BACKED, "key").status
    node.stop()
    return status


@case("STS is asked again after throttling, and only its refusal gives a 403")
def _(context):
    store, sts = MockWritable(context.scratch), MockSts(context.scratch)
    node, environment = node_with_role(context, store, sts)
    throttled, denied = sts_error(400, "Throttling"), sts_error(403, "AccessDenied")
    for responses, wanted in (([throttled], 200), ([throttled] * 99, 503), ([None] * 99, 503), ([denied], 403)):
        answer_first(sts, *responses)
        expect_equal(status_after_start(node, environment), wanted, f"a read after {len(responses)} times {responses[0]}")
    client = s3(node.start(environment).wait_ready())
    client.read(BACKED, "key")
    left = answer_first(sts, *[throttled] * 99)
    store.failure = s3_error(400, "ExpiredToken")
    expect_equal(client.get(BACKED, "key").status, 503, "a read with an expired token while STS throttles")
    left.clear()
    store.failure = None
    wait_for(lambda: client.get(BACKED, "key").status == 200, 30, "reads work again")


@case("STS is trusted by AWS_CA_BUNDLE, by its own ca_file and by that of the store")
def _(context):
    authority = Authority(context.scratch)
    tls = authority.issue("server", "127.0.0.1")
    store, sts = MockWritable(context.scratch, tls=tls), MockSts(context.scratch, tls=tls)
    node, environment = node_with_role(context, store, sts)
    status_after_start(node, environment)
    expect_equal(sts.requests, [], "the requests to an STS that is not trusted")
    expect_equal(status_after_start(node, {**environment, "AWS_CA_BUNDLE": authority.certificate}), 200, "with AWS_CA_BUNDLE")
    trusted, plain = {"ca_file": authority.certificate}, node.config
    for registries in ({store.host: trusted}, {store.host: {"insecure": True}, sts.host: trusted}):
        node.write_config(plain)
        node.change_config({"upstream": {"registries": registries}})
        expect_equal(status_after_start(node, environment), 200, f"with {registries}")


@case("warm and a client's listing outlast a SlowDown")
def _(context):
    store = MockWritable(context.scratch)
    store.put("data/key", b"content")
    [node] = store.start_nodes(context, 1)
    answer_first(store, s3_error(503, "SlowDown"), s3_error(500, "InternalError"), Response(200, {}, b"<ListBucketResult><Con"))
    run(node, "warm", f"s3://{BACKED}/data/")
    answer_first(store, s3_error(503, "SlowDown"))
    expect_equal(list(s3(node).etags(BACKED)), ["data/key"], "the keys")


@case("a malformed listing is not cached")
def _(context):
    store = MockWritable(context.scratch)
    store.put("data/key", b"content")
    clients = [s3(node) for node in store.start_nodes(context, 2)]
    for prefix, document in (("d", b"<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>da"),
                             ("da", b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")):
        query = {"list-type": 2, "prefix": prefix}
        answer_first(store, Response(200, {}, document))
        clients[0].request("GET", path_of(BACKED), query)
        expect_equal([b"data/key" in client.must("GET", path_of(BACKED), query).body for client in clients], [True, True],
                     f"the listings after {document!r}")
