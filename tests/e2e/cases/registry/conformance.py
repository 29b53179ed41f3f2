"""The reading side of the OCI distribution spec; docs/reference/oci-conformance.md says which clause each case proves."""

import hashlib
import json
import os
import re
import sys
import urllib.parse

from harness.clients.basic import http_get, http_request
from harness.mocks.spec_registry import INDEX_TYPE, SpecRegistry
from harness.nodes.cluster import ROOT
from harness.origins.image import CONFIG_TYPE, LAYER_TYPE, MANIFEST_TYPE
from harness.runner.cases import case, expect, expect_equal

REPO = "team/app"
DOCKER_TYPE = "application/vnd.docker.distribution.manifest.v2+json"
EMPTY = "application/vnd.oci.empty.v1+json"
SBOM, SIGNATURE = "application/vnd.example.sbom.v1", "application/vnd.example.signature.v1"
ANY_MANIFEST = {"Accept": ", ".join([MANIFEST_TYPE, INDEX_TYPE, DOCKER_TYPE])}
NOTHING = "sha256:" + "0" * 64
ERROR_CODES = {  # the spec's whole list
    "BLOB_UNKNOWN", "BLOB_UPLOAD_INVALID", "BLOB_UPLOAD_UNKNOWN", "DIGEST_INVALID", "MANIFEST_BLOB_UNKNOWN",
    "MANIFEST_INVALID", "MANIFEST_UNKNOWN", "NAME_INVALID", "NAME_UNKNOWN", "SIZE_INVALID", "UNAUTHORIZED", "DENIED",
    "UNSUPPORTED", "TOOMANYREQUESTS"}


def digest_of(content, algorithm="sha256"):
    return f"{algorithm}:{hashlib.new(algorithm, content).hexdigest()}"


def push_blob(registry, content, media_type="application/octet-stream", algorithm="sha256"):
    """Its descriptor."""
    digest = digest_of(content, algorithm)
    registry.push_blob(REPO, digest, content, len(content))
    return {"mediaType": media_type, "digest": digest, "size": len(content)}


def push_manifest(registry, document, media_type, tag):
    """Its bytes."""
    body = json.dumps(document).encode()
    registry.push_manifest(REPO, tag, body, media_type)
    return body


def mirror_of(context, registry):
    """One node and its /v2/REPO."""
    node = context.cluster(registry, 1).nodes[0]
    return f"{node.mirror}/v2/{REPO}"


def expect_digest(answer, content, what):
    """The header names the bytes by sha256 or sha512, whichever it is."""
    digest = answer.headers.get("docker-content-digest", "")
    expect(digest and digest == digest_of(content, digest.partition(":")[0]), f"{what}: digest {digest!r}")


def expect_content(url, content, media_type, what, headers=None):
    """HEAD and GET give 200 with digest, size, type, and GET the bytes."""
    for method in ("HEAD", "GET"):
        answer = http_request(method, url, headers)
        expect_equal(answer.status, 200, f"{method} {what}: {answer.body[:200]!r}")
        expect_equal(answer.headers.get("content-length"), str(len(content)), f"{method} {what}, length")
        expect_equal(answer.headers.get("content-type"), media_type, f"{method} {what}, type")
        expect_digest(answer, content, f"{method} {what}")
        expect(answer.body == (content if method == "GET" else b""), f"{method} {what}: wrong bytes")


def expect_error(url, status, code, method="GET", headers=None, head_too=True):
    """An error with `code` (None: any of the spec's) in its format; unless told otherwise HEAD says the same as GET."""
    answer = http_request(method, url, headers)
    what = f"{method} {url.partition('/v2/')[2][:120]}"
    expect_equal(answer.status, status, f"{what}: {answer.body[:200]!r}")
    errors = json.loads(answer.body)["errors"]
    expect(errors and all(error["code"] in ERROR_CODES for error in errors), f"{what}: {answer.body!r}")
    expect(all(isinstance(error.get("message", ""), str) for error in errors), f"{what}: {answer.body!r}")
    expect_equal(errors[0]["code"], code or errors[0]["code"], what)
    if method == "GET" and head_too:
        expect_equal(http_request("HEAD", url, headers).status, status, "HEAD as " + what)


@case("GET /v2/ answers 200, and so says that this is a registry")
def _(context):
    base = context.cluster(context.registry(), 1).nodes[0].mirror
    expect_equal(http_get(f"{base}/v2/").status, 200, "/v2/")


@case("images, indexes and artifacts come as they were pushed, by tag and by digest")
def _(context):
    registry = context.registry()
    layer = push_blob(registry, os.urandom(2048), LAYER_TYPE)
    config = push_blob(registry, b'{"architecture":"amd64","os":"linux"}', CONFIG_TYPE)
    empty = push_blob(registry, b"{}", EMPTY)
    image = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "config": config, "layers": [layer]}
    pushed = {"image": (push_manifest(registry, image, MANIFEST_TYPE, "image"), MANIFEST_TYPE)}
    subject = {"mediaType": MANIFEST_TYPE, "digest": digest_of(pushed["image"][0]), "size": len(pushed["image"][0])}
    documents = {
        "index": ({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [subject]}, INDEX_TYPE),
        "artifact": ({"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "artifactType": SBOM, "config": empty,
                      "layers": [empty], "subject": subject, "annotations": {"org.example.note": "a"}}, MANIFEST_TYPE),
        "docker": ({"schemaVersion": 2, "mediaType": DOCKER_TYPE, "config": config, "layers": [layer]}, DOCKER_TYPE),
        "untyped-image": ({"schemaVersion": 2, "config": config, "layers": []}, MANIFEST_TYPE),
        "untyped-index": ({"schemaVersion": 2, "manifests": [subject]}, INDEX_TYPE)}
    for tag, (document, media_type) in documents.items():
        pushed[tag] = push_manifest(registry, document, media_type, tag), media_type
    base = mirror_of(context, registry)
    for tag, (body, media_type) in pushed.items():
        for reference in (tag, digest_of(body)):
            what = f"{tag} by {reference[:12]}"
            expect_content(f"{base}/manifests/{reference}", body, media_type, what, ANY_MANIFEST)


@case("a manifest comes whatever the client accepts, also when it does not say")
def _(context):
    registry = context.registry()
    body = push_manifest(registry, {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, INDEX_TYPE, "v1")
    base = mirror_of(context, registry)
    for headers in ({}, {"Accept": "*/*"}, {"Accept": MANIFEST_TYPE}, {"Accept": f"text/plain, {INDEX_TYPE};q=0.5"}):
        expect_content(f"{base}/manifests/v1", body, INDEX_TYPE, f"tag with {headers}", headers)
        expect_content(f"{base}/manifests/{digest_of(body)}", body, INDEX_TYPE, f"digest with {headers}", headers)


@case("a manifest of 4 MiB comes whole")
def _(context):
    registry = context.registry()
    document = {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [], "annotations": {"org.example.pad": ""}}
    document["annotations"]["org.example.pad"] = "x" * ((4 << 20) - len(json.dumps(document)))
    body = push_manifest(registry, document, INDEX_TYPE, "large")
    expect_equal(len(body), 4 << 20, "size")
    expect_content(mirror_of(context, registry) + "/manifests/large", body, INDEX_TYPE, "the manifest")


@case("a blob comes whole with its digest and size, cold and warm")
def _(context):
    registry = context.registry()
    contents = [os.urandom(2048), b"{}", os.urandom(3_000_000)]
    blobs = [push_blob(registry, content) for content in contents]
    base = mirror_of(context, registry)
    for temperature in ("cold", "warm"):
        for content, blob in zip(contents, blobs):
            expect_content(f"{base}/blobs/{blob['digest']}", content, "application/octet-stream",
                           f"{len(content)} bytes, {temperature}")


def expect_empty_blob(context, registry):
    url = f"{mirror_of(context, registry)}/blobs/{push_blob(registry, b'')['digest']}"
    answer = http_get(url)
    expect_equal((answer.status, answer.body), (200, b""), "cold")
    expect_content(url, b"", "application/octet-stream", "warm")


@case("an empty blob is 200 without a byte, from a registry that answers its range with 416")
def _(context):
    expect_empty_blob(context, context.registry())


@case("an empty blob is 200 without a byte, from a registry that answers its range with the whole")
def _(context):
    registry = context.registry()
    registry.faults.add("no_range")
    expect_empty_blob(context, registry)


@case("a blob comes by its sha512 digest, whole and in ranges")
def _(context):
    registry, content = context.registry(), os.urandom(300_000)
    url = f"{mirror_of(context, registry)}/blobs/{push_blob(registry, content, algorithm='sha512')['digest']}"
    for temperature in ("cold", "warm"):
        part = http_get(url, {"Range": "bytes=1000-1999"})
        expect(part.status == 206 and part.body == content[1000:2000], f"a range, {temperature}: {part.status}")
        expect_content(url, content, "application/octet-stream", f"the blob, {temperature}")


@case("a manifest comes by its sha512 digest, and by a tag that stands for one")
def _(context):
    registry = SpecRegistry(context.scratch)
    digest = registry.add({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, "v1", "sha512")["digest"]
    base = mirror_of(context, registry)
    for reference in ("v1", digest):
        expect_content(f"{base}/manifests/{reference}", registry.manifests[digest][1], INDEX_TYPE, reference[:12])


@case("a blob's ranges are those of RFC 9110, cold and warm")
def _(context):
    registry, content = context.registry(), os.urandom(2048)
    warm = push_blob(registry, content)["digest"]
    base = mirror_of(context, registry)
    expect(http_get(f"{base}/blobs/{warm}").body == content, "the whole")
    for header, first, last in (("500-1499", 500, 1499), ("500-", 500, 2047), ("-500", 1548, 2047), ("0-0", 0, 0),
                                ("2000-5000", 2000, 2047), ("-5000", 0, 2047)):
        fresh = os.urandom(2048)
        for bytes_, digest in ((content, warm), (fresh, push_blob(registry, fresh)["digest"])):
            answer = http_get(f"{base}/blobs/{digest}", {"Range": "bytes=" + header})
            found = answer.status, answer.headers.get("content-range"), answer.headers.get("content-length")
            expect_equal(found, (206, f"bytes {first}-{last}/2048", str(last - first + 1)), header)
            expect(answer.body == bytes_[first:last + 1], header + ": wrong bytes")


@case("a range that no byte can satisfy is 416 with the size; what is no range in bytes gives the whole")
def _(context):
    registry, content = context.registry(), os.urandom(2048)
    base = mirror_of(context, registry)
    for algorithm in ("sha512", "sha256"):
        url = f"{base}/blobs/{push_blob(registry, content, algorithm=algorithm)['digest']}"
        for header in ("500-0", "5000-10000", "2048-", f"{1 << 70}-", "-0"):
            answer = http_get(url, {"Range": "bytes=" + header})
            found = answer.status, answer.headers.get("content-range")
            expect_equal(found, (416, "bytes */2048"), f"{header} of a {algorithm}")
    for header in ("lines=0-1", "bytes=a-b"):
        answer = http_get(url, {"Range": header})
        expect(answer.status == 200 and answer.body == content, f"{header}: {answer.status}")


@case("what the registry lacks is 404, with the spec's error codes")
def _(context):
    registry = context.registry()
    push_manifest(registry, {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, INDEX_TYPE, "v1")
    base = mirror_of(context, registry)
    expect_error(f"{base}/blobs/{NOTHING}", 404, "BLOB_UNKNOWN")
    expect_error(f"{base}/manifests/{NOTHING}", 404, "MANIFEST_UNKNOWN", headers=ANY_MANIFEST)
    expect_error(f"{base}/manifests/missing", 404, "MANIFEST_UNKNOWN", headers=ANY_MANIFEST)
    expect_error(f"{base}/manifests/.INVALID_MANIFEST_NAME", 404, "MANIFEST_UNKNOWN")
    expect_error(f"{base}/manifests/{'a' * 129}", 404, "MANIFEST_UNKNOWN")
    nowhere = base.replace(REPO, "no/such")
    expect_error(f"{nowhere}/manifests/v1", 404, "MANIFEST_UNKNOWN")
    expect_error(f"{nowhere}/tags/list", 404, "NAME_UNKNOWN")


@case("digests and names outside the grammar are 400, writing is 405, with the spec's error codes")
def _(context):
    base = mirror_of(context, context.registry())
    for digest in ("sha256:baddigeststring", "sha256:" + "A" * 64, "sha512:" + "0" * 64, "sha256:" + "0" * 65):
        for kind in ("blobs", "manifests", "referrers"):
            expect_error(f"{base}/{kind}/{digest}", 400, "DIGEST_INVALID")
    for name in ("Team/app", "team//app", "team/app_", "team/a..b"):
        expect_error(f"{base.replace(REPO, name)}/manifests/v1", 400, "NAME_INVALID")
    for path in ("manifests/v1", f"manifests/{NOTHING}", f"blobs/{NOTHING}"):
        expect_error(f"{base}/{path}", 405, "UNSUPPORTED", "DELETE")
    expect_error(f"{base}/blobs/uploads/", 405, "UNSUPPORTED", "POST")


@case("what is refused before its path is read, and a range, has the spec's error codes, too")
def _(context):
    registry = context.registry()
    url = f"{mirror_of(context, registry)}/blobs/{push_blob(registry, b'a blob')['digest']}"
    expect_error(url, 416, None, "GET", {"Range": "bytes=6-"}, head_too=False)
    expect_error(f"{url}?{'x' * 40_000}", 414, None)


def follow(url, answer):
    """The page that `answer` to `url` links to, as RFC 8288 reads it; None when it is the last."""
    link = answer.headers.get("link")
    if not link:
        return None
    target, relation = re.fullmatch(r'<([^>]*)>; *rel="?([a-z]+)"?', link).groups()
    expect_equal(relation, "next", link)
    return urllib.parse.urljoin(url, target)


def pages(url):
    """The JSON of every page from `url` on."""
    documents = []
    while url:
        expect(len(documents) < 20, "the links end")
        answer = http_get(url)
        expect_equal(answer.status, 200, f"{url}: {answer.body[:200]!r}")
        documents.append(json.loads(answer.body))
        url = follow(url, answer)
    return documents


def spec_mirror(context, tags=()):
    """A registry with referrers and pages, and a mirror of it that has another default."""
    registry = SpecRegistry(context.scratch)
    for tag in tags:
        registry.add({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, tag)
    return registry, mirror_of(context, registry)


@case("tags are listed in order and in pages, by n, last and the Link to the next")
def _(context):
    _, base = spec_mirror(context, ["v2", "a", "c", "B", "latest"])
    order = ["B", "a", "c", "latest", "v2"]
    for query, wanted in (("", [order[:2], order[2:4], order[4:]]), ("?n=1", [[tag] for tag in order]),
                          ("?n=2&last=a", [order[2:4], order[4:]]), ("?last=latest", [order[4:]]), ("?n=0", [[]])):
        found = pages(f"{base}/tags/list{query}")
        expect_equal([page["tags"] for page in found], wanted, query or "all")
        expect(all(page["name"] == REPO for page in found), f"{found}")


@case("the tags of a registry that knows no pages come as it lists them")
def _(context):
    registry = context.registry()
    for tag in ("b", "a", "v1"):
        push_manifest(registry, {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, INDEX_TYPE, tag)
    found = pages(mirror_of(context, registry) + "/tags/list")
    expect_equal((found[0]["name"], sorted(found[0]["tags"])), (REPO, ["a", "b", "v1"]), "tags")


@case("the next page comes from the registry that ns= named")
def _(context):
    registry = SpecRegistry(context.scratch)
    for tag in ("a", "b", "c"):
        registry.add({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, tag)
    node = context.cluster(registry, 1, {"mirror": {"default_registry": "other.test"}}).nodes[0]
    found = pages(f"{node.mirror}/v2/{REPO}/tags/list?ns=registry.test")
    expect_equal([page["tags"] for page in found], [["a", "b"], ["c"]], "pages")


def artifact(subject, kind, note):
    return {"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "artifactType": kind, "subject": subject,
            "config": {"mediaType": EMPTY, "digest": digest_of(b"{}"), "size": 2}, "layers": [],
            "annotations": {"org.example.note": note}}


@case("referrers are listed in pages, with types and annotations; none are an empty index")
def _(context):
    registry, base = spec_mirror(context)
    subject = registry.add({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, "v1")
    pushed = [registry.add(artifact(subject, kind, str(i))) for i, kind in enumerate((SBOM, SIGNATURE, SBOM))]
    url = f"{base}/referrers/{subject['digest']}"
    found = [entry for page in pages(url) for entry in page["manifests"]]
    expect_equal([entry["digest"] for entry in found], [entry["digest"] for entry in pushed], "all")
    expect_equal([(entry["artifactType"], entry["annotations"]["org.example.note"]) for entry in found],
                 [(SBOM, "0"), (SIGNATURE, "1"), (SBOM, "2")], "types and annotations")
    none = http_get(f"{base}/referrers/{NOTHING}")
    expect_equal((none.status, none.headers.get("content-type")), (200, INDEX_TYPE), "no referrers")
    expect_equal(json.loads(none.body)["manifests"], [], "no referrers")


@case("referrers are filtered by artifactType, and OCI-Filters-Applied says when")
def _(context):
    registry, base = spec_mirror(context)
    subject = registry.add({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, "v1")
    pushed = {kind: registry.add(artifact(subject, kind, "a"))["digest"] for kind in (SBOM, SIGNATURE)}
    url = f"{base}/referrers/{subject['digest']}"
    escaped = urllib.parse.quote(SBOM, safe="")
    for query, wanted, applied in (("", list(pushed.values()), None),
                                   (f"?artifactType={SIGNATURE}", [pushed[SIGNATURE]], "artifactType"),
                                   (f"?artifactType={escaped}", [pushed[SBOM]], "artifactType")):
        answer = http_get(url + query)
        expect_equal([entry["digest"] for entry in json.loads(answer.body)["manifests"]], wanted, query or "all")
        expect_equal(answer.headers.get("oci-filters-applied"), applied, f"OCI-Filters-Applied of {query!r}")


@case("while the registry cannot list referrers the answer is an error, not the 404 that stands for none")
def _(context):
    registry, base = spec_mirror(context, ["v1"])
    registry.status = 503
    answer = http_get(f"{base}/referrers/{registry.tags['v1']}")
    expect(500 <= answer.status < 600, f"{answer.status} {answer.body!r}")


@case("where the registry has no referrers API, 404 sends clients to the referrers tag, which the mirror serves")
def _(context):
    registry = context.registry()
    body = push_manifest(registry, {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": []}, INDEX_TYPE, "v1")
    empty = push_blob(registry, b"{}", EMPTY)
    subject = {"mediaType": INDEX_TYPE, "digest": digest_of(body), "size": len(body)}
    document = {**artifact(subject, SBOM, "a"), "config": empty}
    entry = push_manifest(registry, document, MANIFEST_TYPE, "sbom")
    listed = {"mediaType": MANIFEST_TYPE, "digest": digest_of(entry), "size": len(entry), "artifactType": SBOM}
    tag = subject["digest"].replace(":", "-")
    referrers = {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [listed]}
    index = push_manifest(registry, referrers, INDEX_TYPE, tag)
    base = mirror_of(context, registry)
    answer = http_get(f"{base}/referrers/{subject['digest']}")
    expect_equal((answer.status, answer.body), (404, b"404 page not found\n"), "the registry's own answer")
    expect_content(f"{base}/manifests/{tag}", index, INDEX_TYPE, "the referrers tag", ANY_MANIFEST)
    expect_content(f"{base}/manifests/{listed['digest']}", entry, MANIFEST_TYPE, "the referrer", ANY_MANIFEST)


@case("a Content-Type has no parameters, also when the registry's has")
def _(context):
    registry, base = spec_mirror(context, ["v1"])
    registry.type_parameter = "; charset=utf-8"
    body = registry.manifests[registry.tags["v1"]][1]
    for reference in ("v1", registry.tags["v1"]):
        expect_content(f"{base}/manifests/{reference}", body, INDEX_TYPE, reference[:12])


@case("warnings are in the spec's form and below 4096 bytes, whatever the registry sends")
def _(context):
    registry, base = spec_mirror(context, ["v1"])
    registry.headers = [("Warning", '299 - "this image is old"'), ("Warning", '199 proxy "stale" "Fri, 18 Dec 2026"'),
                        ("Warning", '299 - "' + "x" * 5000 + '"')]
    for path in ("manifests/v1", "tags/list", f"referrers/{NOTHING}"):
        answer = http_get(f"{base}/{path}")
        expect_equal(answer.status, 200, path)
        warning = answer.headers.get("warning", '299 - ""')
        expect(re.fullmatch(r'299 - "[^"]*"', warning) and len(warning) <= 4096, f"{path}: {warning[:100]}")


@case("a clause without a test that ran and passed is named")
def _(_context):
    sys.path.insert(0, os.path.join(ROOT, "dev.d", "test"))
    from conformance import problems
    page = """
| clause | section | what it asks | proven by |
|---|---|---|---|
| `good` | S | a | `t: passes`<br>`t: passes, too` |
| `other` | S | b | not applicable: it takes nothing |
| `silent` | S | c | |
| `lazy` | S | d | not applicable: |
| `missing` | S | e | `t: nowhere` |
| `half` | S | f | `t: passes`<br>`t: skipped` |
| `red` | S | g | `t: fails` |
| `good` | S | h | `t: passes` |
"""
    statuses = {"t: passes": "passed", "t: passes, too": "passed", "t: skipped": "skipped", "t: fails": "failed"}
    found = problems(page, statuses)
    expect_equal([line.partition(":")[0] for line in found], ["silent", "lazy", "missing", "half", "red", "good"], "named")
    expect_equal(len(problems("no table", statuses)), 1, "a page without clauses")
