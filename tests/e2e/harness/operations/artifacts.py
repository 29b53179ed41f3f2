"""OCI artifacts whose layers are plain files, as oras and ModelPack make them."""

import hashlib
import json
import os

from ..origins.image import MANIFEST_TYPE, Blob, Image

# (annotation with the file's path, media type of the layer)
ORAS = ("org.opencontainers.image.title", "application/vnd.oci.image.layer.v1.tar")
MODELPACK = ("org.cncf.model.filepath", "application/vnd.cncf.model.weight.v1.raw")


def make_artifact(scratch, repo, files, kind=ORAS):
    """An Image of `files` {path: bytes}, for a registry's push()."""
    def blob(content, media_type):
        digest = hashlib.sha256(content).hexdigest()
        path = os.path.join(scratch.dir("artifacts"), digest)
        with open(path, "wb") as file:
            file.write(content)
        return Blob(f"sha256:{digest}", len(content), path, media_type)

    annotation, media_type = kind
    config, layers = blob(b"{}", "application/vnd.oci.empty.v1+json"), [blob(file, media_type) for file in files.values()]
    manifest = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "artifactType": "application/vnd.example.model",
                "config": config.descriptor(),
                "layers": [{**layer.descriptor(), "annotations": {annotation: path}}
                           for path, layer in zip(files, layers, strict=True)]}
    return Image(repo, layers, config, blob(json.dumps(manifest).encode(), MANIFEST_TYPE))
