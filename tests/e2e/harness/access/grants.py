"""A node with objects.grants in front of a backed and a local bucket, and the S3 operations with the rights that they need."""

import base64
import hashlib
import os
import subprocess

from ..clients.basic import http_request
from ..clients.s3_client import Keys, path_of, texts
from ..servers.objects import (BACKED, LOCAL, NODE_KEYS, OBJECTS_PORT, Store, create_local_bucket, idle_nodes, s3, tool,
                               write_private)

BUCKETS = (BACKED, LOCAL)
READ, WRITE = "read", "write"


def below(*prefixes):
    return [f"{bucket}/{prefix}" for bucket in BUCKETS for prefix in prefixes]


# Each but the last may read and write "own/", which is the other end of copies.
GRANTS = {"reader": {READ: below("team/", "own/"), WRITE: below("own/")},
          "member": {WRITE: below("team/", "own/")},
          "auditor": {READ: list(BUCKETS), WRITE: below("own/")},
          "nobody": {}}


def keys_of(name):
    return NODE_KEYS if name == NODE_KEYS.access else Keys(name, f"{name}-secret")


class GrantSite:
    """`admin` signs with a key that has no grant."""

    def __init__(self, context, access="challenge"):
        self.store = Store(context.scratch)
        cluster = idle_nodes(context, 1, self.store, {"objects": {"access": access, "replicas": 1, "grants": GRANTS}})
        self.node = cluster.nodes[0]
        write_private(self.node.config["objects"]["access_keys_file"],
                      "".join(f"{name}:{keys_of(name).secret}\n" for name in (*GRANTS, NODE_KEYS.access)))
        create_local_bucket(cluster.start().nodes)
        self.admin = s3(self.node)

    def client(self, name):
        return s3(self.node, keys_of(name))


def run_client(scratch, client, *words):
    """Runs an S3 program with the keys of `client`. rclone knows its endpoint as the remote `waggle:`."""
    remote = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": client.endpoint, "ACCESS_KEY_ID": client.keys.access,
              "SECRET_ACCESS_KEY": client.keys.secret, "UPLOAD_CUTOFF": "5M", "CHUNK_SIZE": "5M"}
    return subprocess.run(words, capture_output=True, text=True, timeout=120, check=False, env={
        "PATH": os.environ["PATH"], "HOME": scratch.dir("client-home"), "LC_ALL": "C.UTF-8",
        "AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1",
        "AWS_ACCESS_KEY_ID": client.keys.access, "AWS_SECRET_ACCESS_KEY": client.keys.secret,
        **{f"RCLONE_CONFIG_WAGGLE_{name}": value for name, value in remote.items()}})


def rclone_words():
    return tool("rclone"), "--retries", "1", "--low-level-retries", "1"


def post_delete(client, bucket, objects_xml, digests=None):
    body = f"<Delete>{objects_xml}</Delete>".encode()
    digest = base64.b64encode(hashlib.md5(body).digest()).decode()
    return client.request("POST", path_of(bucket), {"delete": ""}, digests or {"Content-MD5": digest}, body)


def delete_batch(client, bucket, *keys):
    return post_delete(client, bucket, "".join(f"<Object><Key>{key}</Key></Object>" for key in keys))


class Target:
    """An object, and requests of one client about it."""

    def __init__(self, site, client, bucket, key):
        self._admin, self.client, self.bucket, self.key = site.admin, client, bucket, key
        self.path, self.own_path = path_of(bucket, key), path_of(bucket, "own/object")

    def send(self, method, query=None, headers=None, body=None):
        return self.client.request(method, self.path, query, headers, body)

    def hosted(self, method):
        return self.client.request(method, f"/{self.key}", None, {"Host": f"{self.bucket}.localhost:{OBJECTS_PORT}"})

    def presigned(self, method):
        return http_request(method, self.client.presign(self.bucket, self.key, method))

    def listing(self, query):
        return self.client.request("GET", path_of(self.bucket), {**query, "prefix": self.key})

    def upload(self, path=None):
        return {"uploadId": texts(self._admin.must("POST", path or self.path, {"uploads": ""}).body, "UploadId")[0]}

    def part(self, path=None):
        return {**self.upload(path), "partNumber": 1}

    def copy_out(self, query=None):
        return self.client.request("PUT", self.own_path, query, {"x-amz-copy-source": self.path})

    def complete(self):
        upload = self.upload()
        etag = self._admin.must("PUT", self.path, {**upload, "partNumber": 1}, None, b"new").headers["etag"]
        part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
        return self.send("POST", upload, None, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode())


OPERATIONS = (
    ("GET", READ, lambda target: target.send("GET")),
    ("HEAD", READ, lambda target: target.send("HEAD")),
    ("virtual-hosted GET", READ, lambda target: target.hosted("GET")),
    ("presigned GET", READ, lambda target: target.presigned("GET")),
    ("GetObjectTagging", READ, lambda target: target.send("GET", {"tagging": ""})),
    ("ListObjects", READ, lambda target: target.listing({})),
    ("ListObjectsV2", READ, lambda target: target.listing({"list-type": 2})),
    ("ListObjectVersions", READ, lambda target: target.listing({"versions": ""})),
    ("ListMultipartUploads", READ, lambda target: target.listing({"uploads": ""})),
    ("source of a copy", READ, lambda target: target.copy_out()),
    ("source of a part", READ, lambda target: target.copy_out(target.part(target.own_path))),
    ("PUT", WRITE, lambda target: target.send("PUT", body=b"new")),
    ("target of a copy", WRITE, lambda target: target.send("PUT", None, {"x-amz-copy-source": target.own_path})),
    ("CreateMultipartUpload", WRITE, lambda target: target.send("POST", {"uploads": ""})),
    ("UploadPart", WRITE, lambda target: target.send("PUT", target.part(), body=b"new")),
    ("ListParts", WRITE, lambda target: target.send("GET", target.upload())),
    ("CompleteMultipartUpload", WRITE, lambda target: target.complete()),
    ("AbortMultipartUpload", WRITE, lambda target: target.send("DELETE", target.upload())),
    ("DELETE", WRITE, lambda target: target.send("DELETE")),
    ("virtual-hosted DELETE", WRITE, lambda target: target.hosted("DELETE")),
    ("presigned DELETE", WRITE, lambda target: target.presigned("DELETE")),
    ("DeleteObjects", WRITE, lambda target: delete_batch(target.client, target.bucket, target.key)),
)
