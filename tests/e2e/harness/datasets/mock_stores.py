"""Writable stores with the extensions of particular services, after their documentation."""

import email.utils
import gzip
import os
import subprocess
import time
import urllib.parse

from ..mocks.mock_registry import Response
from ..runner.cases import expect_equal
from ..servers.objects import BACKED, NODE_KEYS, s3, tool
from .mock_aws import MockAws, s3_error


def run_client(node, script, *words):
    """The output of a script for the Python that has the S3 clients. AWS_ENDPOINT_URL is the node."""
    environment = {"AWS_ENDPOINT_URL": s3(node).endpoint, "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
                   "AWS_ACCESS_KEY_ID": NODE_KEYS.access, "AWS_SECRET_ACCESS_KEY": NODE_KEYS.secret, "HOME": node.home}
    done = subprocess.run([tool("python"), "-c", script, *words], env=environment, capture_output=True, text=True,
                          timeout=120, check=False)
    expect_equal(done.returncode, 0, f"the client's exit status ({done.stderr[-600:]})")
    return done.stdout.strip()


class MockWritable(MockAws):
    """Adds listings, PutObject, RenameObject, and CopyObject with Cloudflare R2's condition on the destination."""

    def __init__(self, scratch, **options):
        super().__init__(scratch, **options)
        handler = self._server.RequestHandlerClass
        self._server.RequestHandlerClass = type("Handler", (handler,), {"do_PUT": handler.do_GET})

    def contents(self):
        return {key: content for key, (content, _) in self._objects.items()}

    def serve(self, request):
        key = request.path[1:].partition("/")[2]
        if not key:
            return self._list(request.query.get("prefix", [""])[0])
        return self._write(request, key) if request.method == "PUT" else super().serve(request)

    def _list(self, prefix):
        entries = "".join(f"<Contents><Key>{key}</Key><Size>{len(content)}</Size><ETag>{headers['ETag']}</ETag></Contents>"
                          for key, (content, headers) in sorted(self._objects.items()) if key.startswith(prefix))
        return Response(200, {}, f"<ListBucketResult><IsTruncated>false</IsTruncated>{entries}</ListBucketResult>".encode())

    def _write(self, request, key):
        named = request.headers.get("x-amz-rename-source") or request.headers.get("x-amz-copy-source")
        if not named:
            self.put(key, request.body)
            return Response(200, {"ETag": self._objects[key][1]["ETag"]})
        source = urllib.parse.unquote(named).removeprefix("/").removeprefix(BACKED + "/")
        if source not in self._objects:
            return s3_error(404, "NoSuchKey")
        if "renameObject" in request.target:
            self._objects[key] = self._objects.pop(source)
            return Response(200)
        if request.headers.get("cf-copy-destination-if-none-match") == "*" and key in self._objects:
            return s3_error(412, "PreconditionFailed")
        self._objects[key] = self._objects[source]
        return Response(200, {}, f"<CopyObjectResult><ETag>{self._objects[key][1]['ETag']}</ETag></CopyObjectResult>".encode())


class MockGoogle(MockWritable):
    """Google Cloud Storage's XML API: generations, and decompressive transcoding."""

    generation = 1700000000000000

    def put(self, key, content, headers=None):
        self.generation += 1
        return super().put(key, content, {
            "x-goog-generation": str(self.generation), "x-goog-metageneration": "1",
            "x-goog-stored-content-encoding": (headers or {}).get("Content-Encoding", "identity"),
            "x-goog-stored-content-length": str(len(content)), **(headers or {})})

    def serve(self, request):
        # Google's front end changes this header before the signature is checked.
        if "accept-encoding" in request.headers["authorization"]:
            return s3_error(403, "SignatureDoesNotMatch")
        content, headers = self._objects.get(request.path[1:].partition("/")[2], (b"", {}))
        generation = headers.get("x-goog-generation", "0")
        if request.headers.get("x-goog-if-generation-match", generation) != generation:
            return s3_error(412, "PreconditionFailed")
        if (headers.get("Content-Encoding") == "gzip" and "gzip" not in request.headers["accept-encoding"]
                and headers.get("Cache-Control") != "no-transform"):
            response = Response(200, {**headers, "ETag": "W/" + headers["ETag"]}, gzip.decompress(content), "chunked")
            del response.headers["Content-Encoding"]
        else:
            response = super().serve(request)
        response.headers.update({"X-GUploader-UploadID": os.urandom(8).hex(),
                                 "Expires": email.utils.formatdate(time.time(), usegmt=True)})
        return response
