"""The headers and errors of GET and HEAD mean the same through a node as at the store."""

import itertools
import os

from harness.clients.s3_client import byte_range, error_code, path_of
from harness.datasets.meter import LARGE_BYTES, SMALL_BYTES
from harness.datasets.mock_aws import OWNER, MockAws, checksum_headers
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, s3

METHODS = ("GET", "HEAD")
DESCRIPTION = {
    "x-amz-server-side-encryption": "aws:kms",
    "x-amz-server-side-encryption-aws-kms-key-id": f"arn:aws:kms:us-east-1:{OWNER}:key/1234abcd-12ab-34cd-56ef-1234567890ab",
    "x-amz-server-side-encryption-bucket-key-enabled": "true",
    "x-amz-storage-class": "GLACIER",
    "x-amz-restore": 'ongoing-request="false", expiry-date="Fri, 21 Dec 2035 00:00:00 GMT"',
    "x-amz-tagging-count": "2",
    "x-amz-expiration": 'expiry-date="Sun, 23 Dec 2035 00:00:00 GMT", rule-id="old-data"',
    "x-amz-object-lock-mode": "GOVERNANCE",
    "x-amz-object-lock-retain-until-date": "2035-01-01T00:00:00Z",
    "x-amz-object-lock-legal-hold": "ON",
    "x-amz-replication-status": "COMPLETED"}


def expect_headers(answer, wanted, what):
    expect_equal([name for name, value in wanted.items() if answer.headers.get(name) != value], [], f"{what}: lost headers")


@case("x-amz-request-payer reaches the store with every request of a read")
def _(context):
    store, payer = MockAws(context.scratch), {"x-amz-request-payer": "requester"}
    store.is_requester_pays = True
    client = s3(store.start_nodes(context, 1)[0])
    for method, size in itertools.product(METHODS, (SMALL_BYTES, LARGE_BYTES)):
        content = store.put(key := f"{method}-{size}", os.urandom(size))
        expect_equal(client.request(method, path_of(BACKED, key)).status, 403, f"{key} without the header")
        answer = client.request(method, path_of(BACKED, key), None, payer)
        expect_equal(answer.status, 200, f"{key} with the header")
        expect(method == "HEAD" or answer.body == content, f"{key}: wrong bytes")


@case("a read that expects another bucket owner is refused, also if the object is cached")
def _(context):
    store = MockAws(context.scratch)
    client = s3(store.start_nodes(context, 1)[0])
    for method in METHODS:
        store.put(method, os.urandom(SMALL_BYTES))
        statuses = [client.request(method, path_of(BACKED, method), None, {"x-amz-expected-bucket-owner": owner}).status
                    for owner in ("999999999999", OWNER, "999999999999")]
        expect_equal(statuses, [403, 200, 403], f"{method} with a wrong, the right and a wrong owner")


@case("checksums arrive when the client asks for them, also from the cache, and never with a part of the object")
def _(context):
    store, mode = MockAws(context.scratch), {"x-amz-checksum-mode": "ENABLED"}
    clients = [s3(node) for node in store.start_nodes(context, 2)]
    for key, size in (("small", SMALL_BYTES), ("large", LARGE_BYTES), ("read-before", SMALL_BYTES)):
        checksums, before = checksum_headers(store.put(key, os.urandom(size))), store.body_bytes()
        if key == "read-before":
            clients[0].read(BACKED, key)
        for client, method in itertools.product(clients, METHODS):
            expect_headers(client.must(method, path_of(BACKED, key), None, mode), checksums, f"{method} {client.endpoint}/{key}")
        expect(store.body_bytes() - before < 1.5 * size, f"{key} was fetched again")
        part = clients[0].get(BACKED, key, {**mode, **byte_range(0, 100)})
        expect_equal((part.status, part.headers.get("x-amz-checksum-sha256")), (206, None), f"a range of {key}")


@case("the headers for encryption, restores, tags, expiry, locks and replication arrive on every node")
def _(context):
    store = MockAws(context.scratch)
    store.put("key", os.urandom(SMALL_BYTES), DESCRIPTION)
    for node, method in itertools.product(store.start_nodes(context, 2), METHODS):
        expect_headers(s3(node).must(method, path_of(BACKED, "key")), DESCRIPTION, f"{method} through {node.name}")


@case("an archived object, a missing bucket and a delete marker keep the store's status, code and headers")
def _(context):
    store = MockAws(context.scratch)
    store.put("archived", os.urandom(SMALL_BYTES), {"x-amz-storage-class": "GLACIER"})
    store.put("deleted", b"", {"x-amz-delete-marker": "true", "x-amz-version-id": "marker"})
    reads = (("GET", f"/{BACKED}/archived", None, (403, "InvalidObjectState", None)),
             ("HEAD", f"/{BACKED}/archived", None, (200, None, None)),
             ("GET", f"/{BACKED}/archived", None, (403, "InvalidObjectState", None)),
             ("HEAD", "/gone/key", None, (404, None, None)),
             ("GET", "/gone/key", None, (404, "NoSuchBucket", None)),
             ("GET", f"/{BACKED}/deleted", None, (404, "NoSuchKey", "true")),
             ("HEAD", f"/{BACKED}/deleted", None, (404, None, "true")),
             ("GET", f"/{BACKED}/deleted", {"versionId": "marker"}, (405, "MethodNotAllowed", "true")))
    differences = []
    for node, (method, path, query, wanted) in itertools.product(store.start_nodes(context, 2), reads):
        answer = s3(node).request(method, path, query)
        if (found := (answer.status, error_code(answer), answer.headers.get("x-amz-delete-marker"))) != wanted:
            differences.append(f"{node.name}: {method} {path} {query or ''}: {found}, expected {wanted}")
    expect(not differences, "\n  ".join(differences))
