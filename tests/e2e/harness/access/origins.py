"""A registry, a Hub and an object store that several tenants share, and servers that claim content which they lack."""

import json
import os
import re
import threading

from ..clients.basic import HOST
from ..mocks import mock_hub
from ..mocks.mock_registry import MockRegistry, Response, basic, error, ranged, redirect
from ..servers.objects import BACKED, write_private

ANONYMOUS = "anonymous"
OWNER = "owner"  # brings the content in
COLLEAGUE = "colleague"  # may read the same, with another credential
LATECOMER = "latecomer"  # likewise, but first asks when the origin is down
STRANGER = "stranger"  # another tenant, with a valid account at each origin and no access key of the node
FORGER = "forger"  # has a credential that nobody accepts
NODE = "node"
TEAM = (OWNER, COLLEAGUE, LATECOMER)
ACCOUNTS = (*TEAM, STRANGER, NODE)

# The first segment of a repository's name, or of a path at the store, says who may read it.
READERS = {"team": TEAM, "fleet": (*TEAM, NODE), "stranger": (STRANGER,), "public": (*ACCOUNTS, ANONYMOUS),
           **{f"private{number}": (account,) for number, account in enumerate(ACCOUNTS)}}
FALSE_CLAIMS = "stranger/claims"  # at each shared origin, a repository or directory that claims to have everything
MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"
OBJECT_HEADERS = {"ETag": '"one"', "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT"}


def secret_of(caller):
    """The caller's password, token, signature and secret key."""
    return f"secret-of-{caller}"


def readers_of(name):
    return READERS.get(name.partition("/")[0], ())


def _may_read(secret, name):
    return secret in map(secret_of, readers_of(name))


def _json(value, media_type="application/json"):
    return Response(200, {"Content-Type": media_type}, json.dumps(value).encode())


class Impostor:
    """Approves every request and sends zeros. It knows the digests of `blobs`, and with `knows_sizes` their sizes."""

    def __init__(self, scratch, blobs, knows_sizes):
        self.bodies = {}  # sha256: what it sends in place of zeros
        self.held = set()  # the sha256 of each blob for which hold() has stopped a response
        self._blobs, self._knows_sizes, self._holds = blobs, knows_sizes, {}
        self.server = MockRegistry(scratch)
        self.server.serve = self.serve

    def hold(self, blob):
        """Downloads of the blob wait until the returned event is set. HEAD and the first byte are still answered."""
        event = self._holds[blob.sha256] = threading.Event()
        self.server.scratch.defer(event.set)
        return event

    def serve(self, request):
        blob = self._blobs.get(re.split("[/:]", request.path)[-1])
        if not blob:
            return _json({})
        if request.path.startswith("/v2/redirecting/"):
            return redirect(f"{self.server.endpoint}/{blob.path}")
        if blob.sha256 in self._holds and request.method == "GET" and request.headers.get("range") != "bytes=0-0":
            self.held.add(blob.sha256)
            self._holds[blob.sha256].wait()
        body = self.bodies.get(blob.sha256) or bytes(blob.size if self._knows_sizes else 2000)
        return ranged(request, body, {**OBJECT_HEADERS, "Content-Type": MANIFEST_TYPE, "Docker-Content-Digest": blob.digest})


class Origins:
    """All servers. With `anonymous_tokens`, the registry wants a bearer token for public repositories too, as Docker Hub does."""

    def __init__(self, scratch, anonymous_tokens=False):
        self.blobs = {}  # by sha256 and by file name
        self.files = {}  # path at the store: Blob. The bucket behind BACKED is "fleet".
        self._secrets, self._anonymous_tokens = scratch.dir("secrets"), anonymous_tokens
        self.registry, self.store, self.hub = MockRegistry(scratch), MockRegistry(scratch), mock_hub.MockHub(scratch)
        self.hub_host = self.hub.endpoint.removeprefix("http://")
        self.impostor, self.guesser = (Impostor(scratch, self.blobs, knows_sizes) for knows_sizes in (True, False))
        self.registry.filters.append(self._serve_registry)
        self.store.serve = self._serve_store
        self.hub.filters.append(self._serve_hub)
        self.hub.tokens.update(map(secret_of, ACCOUNTS))

    def config(self):
        """The configuration of a node that reaches all servers and has the credentials of NODE."""
        def file(name, text):
            return write_private(os.path.join(self._secrets, name), text + "\n")

        secret = file("node", secret_of(NODE))
        aws = file("aws", f"[default]\naws_access_key_id = {NODE}\naws_secret_access_key = {secret_of(NODE)}")
        servers = self.registry, self.store, self.impostor.server, self.guesser.server
        return {
            "upstream": {
                "allow_local": [self.hub_host, self.hub.cdn.removeprefix("http://"), *(server.host for server in servers)],
                "registries": {HOST: {"endpoint": self.registry.endpoint, "username": NODE, "password_file": secret},
                               "impostor.test": {"endpoint": self.impostor.server.endpoint},
                               "guesser.test": {"endpoint": self.guesser.server.endpoint},
                               self.hub_host: {"endpoint": self.hub.endpoint}}},
            "huggingface": {"endpoint": self.hub.endpoint, "token_file": secret},
            "objects": {"replicas": 1,
                        "access_keys_file": file("keys", "\n".join(f"{caller}:{secret_of(caller)}" for caller in TEAM)),
                        "buckets": {BACKED: {"endpoint": self.store.endpoint, "bucket": "fleet", "credentials_file": aws,
                                             "revalidate": "never"}}}}

    def stop(self):
        """The shared origins go down; the impostors stay."""
        for server in (self.registry, self.store, self.hub):
            server.stop()

    def forget_requests(self):
        for server in (self.registry, self.store, self.hub):
            server.requests.clear()

    def sent_bytes(self, blob):
        """How much of the blob the shared origins have sent, under any name."""
        return (sum(request.sent for request in [*self.registry.requests, *self.store.requests]
                    if request.status in (200, 206) and request.path.endswith((blob.sha256, blob.name))
                    and FALSE_CLAIMS not in request.path)
                + sum(request.sent for request in list(self.hub.requests) if request.file and request.file.sha256 == blob.sha256))

    def _serve_registry(self, request, proceed):
        given = request.headers.get("authorization", "")
        if request.path == "/token":
            caller = {"": ANONYMOUS, **{basic(name, secret_of(name)): name for name in ACCOUNTS}}.get(given)
            return _json({"token": secret_of(caller), "expires_in": 300}) if caller else error(401, "UNAUTHORIZED")
        found = re.fullmatch(r"/v2/(.+)/(manifests|blobs|tags|referrers)/[^/]+", request.path)
        repo, kind = found.groups() if found else ("public", None)
        token = given.removeprefix("Bearer ") if given or self._anonymous_tokens else secret_of(ANONYMOUS)
        if not _may_read(token, repo):
            challenge = f'Bearer realm="{self.registry.endpoint}/token",service="mock",scope="repository:{repo}:pull"'
            return error(401, "UNAUTHORIZED", **{"WWW-Authenticate": challenge})
        if kind in ("tags", "referrers"):
            markers = sorted({blob.marker for blob in self.blobs.values() if blob.place == repo})
            if kind == "tags":
                return _json({"name": repo, "tags": markers})
            index_type = "application/vnd.oci.image.index.v1+json"
            return _json({"schemaVersion": 2, "mediaType": index_type, "manifests": [],
                          "annotations": dict.fromkeys(markers, "")}, index_type)
        blob = self.blobs.get(request.path.rpartition(":")[2])
        if blob and (blob.kind, blob.place, request.method) == ("redirected layer", repo, "GET"):
            return redirect(f"{self.store.endpoint}/{blob.path}?X-Amz-Signature={token}")
        return self.impostor.serve(request) if repo == FALSE_CLAIMS else proceed(request)

    def _serve_store(self, request):
        path = request.path.strip("/")
        signer = re.search(r"Credential=(\w+)/", request.headers.get("authorization", ""))
        if not _may_read(secret_of(signer[1]) if signer else request.query.get("X-Amz-Signature", [""])[0], path):
            return Response(403, {}, b"<Error><Code>AccessDenied</Code></Error>")
        if path.startswith(FALSE_CLAIMS):
            return self.impostor.serve(request)
        if "list-type" in request.query:
            return self._list(path, request.query.get("prefix", [""])[0])
        if path not in self.files:
            return Response(404, {}, b"<Error><Code>NoSuchKey</Code></Error>")
        return ranged(request, self.files[path].content, dict(OBJECT_HEADERS))

    def _list(self, bucket, prefix):
        entries = "".join(
            f"<Contents><Key>{path.partition('/')[2]}</Key><Size>{blob.size}</Size><ETag>{OBJECT_HEADERS['ETag']}</ETag>"
            "<LastModified>2024-01-01T00:00:00.000Z</LastModified></Contents>"
            for path, blob in sorted(self.files.items()) if path.startswith(f"{bucket}/{prefix}"))
        return Response(200, {"Content-Type": "application/xml"},
                        f"<ListBucketResult><IsTruncated>false</IsTruncated>{entries}</ListBucketResult>".encode())

    def _serve_hub(self, request, proceed):
        """In FALSE_CLAIMS, the files lfs/SHA256 and git/SHA256 have the hash of that blob and the impostor's bytes."""
        found = re.fullmatch(rf"/{FALSE_CLAIMS}/resolve/\w+/(lfs|git)/(\w+)", request.path)
        if not found:
            return proceed(request)
        blob, commit = self.blobs[found[2]], {"X-Repo-Commit": "c" * 40}
        if found[1] == "lfs":
            return mock_hub.Response(302, {**commit, "Location": f"{self.impostor.server.endpoint}/cdn/{blob.sha256}",
                                           "X-Linked-Etag": f'"{blob.sha256}"', "X-Linked-Size": blob.size,
                                           "X-Xet-Hash": mock_hub.Lfs(blob.content).xet_hash})
        response = self.impostor.serve(request)
        return mock_hub.Response(response.status, {**response.headers, **commit, "ETag": f'"{blob.git_sha1}"'}, response.body)
