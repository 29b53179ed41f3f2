"""Private content of each protocol. Its names are random, and any 48 bytes of it can be recognised in a response."""

import dataclasses
import functools
import hashlib
import json
import os

from ..clients.basic import HOST
from ..mocks.hub_content import Lfs, git_sha1
from ..servers.objects import BACKED, LOCAL
from .origins import MANIFEST_TYPE, OWNER, readers_of, secret_of

SIZE = 77_773  # above the 64 KiB that wait for the proof, and above any port number in an error message
PROTOCOLS = ("mirror", "huggingface", "objects")  # the sections that have an `access` key
PROTOCOL_OF = {"layer": "mirror", "manifest": "mirror", "URL with a digest": "mirror", "plain URL": "mirror",
               "redirected layer": "mirror",
               "LFS file": "huggingface", "git file": "huggingface", "backed object": "objects", "local object": "objects"}


@dataclasses.dataclass(eq=False)
class Blob:
    kind: str  # a key of PROTOCOL_OF
    place: str  # its repository, bucket, or directory at the store
    name: str  # its tag, file name or key
    marker: str  # occurs throughout the content
    content: bytes = dataclasses.field(repr=False)
    subject: str = ""  # what `waggle warm` and `waggle explain` call it
    commit: str = ""  # of a Hub file

    def __post_init__(self):
        self.protocol, self.size = PROTOCOL_OF[self.kind], len(self.content)
        self.sha256 = hashlib.sha256(self.content).hexdigest()
        self.digest = "sha256:" + self.sha256

    @functools.cached_property
    def git_sha1(self):
        return git_sha1(self.content)

    @property
    def path(self):
        """Of a URL at the store."""
        return f"{self.place}/{self.digest if self.kind == 'URL with a digest' else self.name}"


def _word():
    return "x" + os.urandom(6).hex()


def _new_blob(origins, kind, place, size, wrap=lambda filler: filler):
    marker = _word()
    filler = "".join(f"{marker}{offset:011}" for offset in range(0, size, 24))[:size]
    blob = Blob(kind, place, _word(), marker, wrap(filler).encode())
    origins.blobs[blob.sha256] = origins.blobs[blob.name] = blob
    return blob


def layer(origins, tenant="team", size=SIZE):
    blob = _new_blob(origins, "layer", f"{tenant}/{_word()}", size)
    origins.registry.add_blob(blob.place, blob.content)
    blob.subject = blob.digest
    return blob


def copy_of(origins, blob, tenant):
    """The same bytes as a layer of a new repository."""
    copy = dataclasses.replace(blob, kind="layer", place=f"{tenant}/{_word()}")
    origins.registry.add_blob(copy.place, copy.content)
    return copy


def image(origins, tenant="team", size=SIZE):
    """[manifest, layer]"""
    blob, config = layer(origins, tenant, size), json.dumps({"author": _word()}).encode()
    document = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE,
                "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "size": len(config),
                           "digest": origins.registry.add_blob(blob.place, config)},
                "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "size": size, "digest": blob.digest}]}
    manifest = _new_blob(origins, "manifest", blob.place, SIZE,
                         lambda filler: json.dumps({**document, "annotations": {"filler": filler}}))
    origins.registry.add_manifest(blob.place, manifest.content, MANIFEST_TYPE, manifest.name)
    manifest.subject = f"{HOST}/{manifest.place}:{manifest.name}"
    return [manifest, blob]


def redirected_image(origins, tenant="team", size=SIZE):
    """[manifest, layer]. The registry redirects the layer to a URL without a digest at the store, as Amazon ECR does."""
    manifest, blob = image(origins, tenant, size)
    blob.kind = "redirected layer"
    origins.files[blob.path] = blob
    return [manifest, blob]


def model(origins, tenant="team", size=SIZE):
    """[git file, LFS file] of a gated repository."""
    name = f"{tenant}/{_word()}"
    small, large = _new_blob(origins, "git file", name, SIZE), _new_blob(origins, "LFS file", name, size)
    repo = origins.hub.add(name, {small.name: small.content, large.name: Lfs(large.content)}, gated=True,
                           readers=set(map(secret_of, readers_of(name))))
    for blob in (small, large):
        blob.subject, blob.commit = f"hf:{name}", repo.resolve()
    return [small, large]


def backed_object(origins, tenant="fleet", size=263_003):
    """By default too large for a pack, so that it is a blob of its own."""
    blob = _new_blob(origins, "backed object", BACKED, size)
    blob.subject = f"s3://{BACKED}/{blob.name}"
    origins.files[f"{tenant}/{blob.name}"] = blob
    return [blob]


def local_object(origins, _tenant=None, size=SIZE):
    """It exists once bring_in() has written it."""
    blob = _new_blob(origins, "local object", LOCAL, size)
    blob.subject = f"s3://{LOCAL}/{blob.name}"
    return [blob]


def _url(kind, origins, tenant="team", size=SIZE):
    blob = _new_blob(origins, kind, f"{tenant}/{_word()}", size)
    blob.subject = f"{origins.store.endpoint}/{blob.path}?X-Amz-Signature={secret_of(OWNER)}"
    origins.files[blob.path] = blob
    return [blob]


digest_url = functools.partial(_url, "URL with a digest")
plain_url = functools.partial(_url, "plain URL")


def one_of_each_kind(origins):
    return [blob for make in (image, model, backed_object, local_object, digest_url, plain_url) for blob in make(origins)]
