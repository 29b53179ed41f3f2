"""A store for the responses that MinIO cannot give. It follows the AWS documentation of GetObject and HeadObject."""

import base64
import hashlib
import re

from ..mocks.mock_registry import MockRegistry, Response, ranged
from ..servers.objects import BACKED, start_nodes
from .meter import credentials_file

OWNER = "111122223333"


def s3_error(status, code, headers=None):
    body = f'<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>{code}</Code><Message>{code}</Message></Error>'
    return Response(status, {"Content-Type": "application/xml", **(headers or {})}, body.encode())


def checksum_headers(content):
    return {"x-amz-checksum-sha256": base64.b64encode(hashlib.sha256(content).digest()).decode(),
            "x-amz-checksum-type": "FULL_OBJECT"}


class MockAws(MockRegistry):
    """Has the bucket BACKED, which belongs to OWNER. Only the HTTP server of MockRegistry is used."""

    def __init__(self, scratch, **options):
        self.is_requester_pays = False
        self.failure = None  # the Response to every request
        self._objects = {}
        super().__init__(scratch, **options)

    def put(self, key, content, headers=None):
        self._objects[key] = content, {"ETag": f'"{hashlib.md5(content).hexdigest()}"', "Content-Type": "binary/octet-stream",
                                       "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT", **(headers or {})}
        return content

    def start_nodes(self, context, count, revalidate="5m", **settings):
        """The nodes have the bucket "gone" too, which the store does not have."""
        bucket = {"endpoint": self.endpoint, "credentials_file": credentials_file(self.scratch), "revalidate": revalidate}
        buckets = {BACKED: {**bucket, **settings}, "gone": bucket}
        return start_nodes(context, count, config={"objects": {"buckets": buckets}}).nodes

    def body_bytes(self):
        return sum(request.sent for request in list(self.requests) if request.status in (200, 206))

    def serve(self, request):
        bucket, _, key = request.path[1:].partition("/")
        if self.failure:
            return self.failure
        if bucket != BACKED:
            return s3_error(404, "NoSuchBucket")
        if not self._is_allowed(request.headers):
            return s3_error(403, "AccessDenied")
        if key not in self._objects:
            return s3_error(404, "NoSuchKey")
        content, headers = self._objects[key]
        if "x-amz-delete-marker" in headers:
            marker = {name: value for name, value in headers.items() if name.startswith("x-amz-")}
            return s3_error(*((405, "MethodNotAllowed") if "versionId" in request.query else (404, "NoSuchKey")), marker)
        if request.method == "GET" and headers.get("x-amz-storage-class") == "GLACIER" and "x-amz-restore" not in headers:
            return s3_error(403, "InvalidObjectState")
        response = ranged(request, content, dict(headers))
        if self.is_requester_pays:
            response.headers["x-amz-request-charged"] = "requester"
        # The checksum is that of the whole object, so a part of the object comes without it.
        if request.headers.get("x-amz-checksum-mode") == "ENABLED" and len(response.body) == len(content):
            response.headers.update(checksum_headers(content))
        return response

    def _is_allowed(self, headers):
        signed = re.search(r"SignedHeaders=([^,]*)", headers.get("authorization", ""))
        return (signed and all(name in signed[1].split(";") for name in headers if name.startswith("x-amz-"))
                and headers.get("x-amz-expected-bucket-owner", OWNER) == OWNER
                and (not self.is_requester_pays or headers.get("x-amz-request-payer") == "requester"))
