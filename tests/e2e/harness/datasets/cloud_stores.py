"""Azurite behind a counting proxy, a mock of GCS's XML API, and a mock of both clouds' token servers. All are on loopback.

The mocks follow Google's pages "List objects", "Download an object" and "OAuth 2.0 for server to server applications", and
Microsoft's on the client credentials flow and on managed identities. Both stores have the bucket BACKED.
"""

import base64
import hashlib
import hmac
import http.client
import json
import os
import ssl
import subprocess
import time
import urllib.parse
from xml.sax.saxutils import escape

from ..mocks.mock_registry import Authority, MockRegistry, Response, ranged
from ..nodes.cluster import ROOT
from ..runner import process
from ..runner.cases import Skip, expect_equal
from ..servers.objects import BACKED, write_private
from .mock_aws import s3_error

MODIFIED = "Mon, 01 Jan 2024 00:00:00 GMT"
SECRET = "a secret+of/the&client"


def json_response(document, status=200):
    return Response(status, {"Content-Type": "application/json"}, json.dumps(document).encode())


def jwt_part(document):
    return base64.urlsafe_b64encode(json.dumps(document).encode()).decode().rstrip("=")


def new_token():
    """Azurite checks these claims, but no signature."""
    now = int(time.time())
    claims = {"aud": "https://storage.azure.com", "iss": "https://sts.windows.net/tenant/", "iat": now - 60, "nbf": now - 60,
              "exp": now + 3600}
    return f"{jwt_part({'alg': 'RS256', 'typ': 'JWT'})}.{jwt_part(claims)}.{os.urandom(16).hex()}"


class MockIdentity(MockRegistry):
    """`issued` has every token. Clear `valid` to let them expire."""

    def __init__(self, scratch):
        super().__init__(scratch)
        self.issued, self.valid = [], set()
        self._home = scratch.dir("identity")
        self.token_file = write_private(f"{self._home}/token", "the.pod.token\n")
        self.environment = {"GCE_METADATA_HOST": self.host, "AZURE_AUTHORITY_HOST": self.endpoint + "/",
                            "AZURE_POD_IDENTITY_AUTHORITY_HOST": self.endpoint}

    def service_account(self):
        key = subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True, text=True).stdout
        write_private(f"{self._home}/key", key)
        return {"type": "service_account", "private_key_id": "1", "private_key": key, "client_email": "a@p.test",
                "token_uri": self.endpoint + "/token"}

    def serve(self, request):
        if not self._accepts(request, dict(urllib.parse.parse_qsl(request.body.decode()))):
            return json_response({"error": "invalid_grant", "error_description": request.body.decode()}, 400)
        token = new_token()
        self.issued.append(token)
        self.valid.add("Bearer " + token)
        lifetime = "3599" if request.path.startswith("/metadata/") else 3599
        return json_response({"access_token": token, "expires_in": lifetime, "token_type": "Bearer"})

    def _accepts(self, request, form):
        match request.path, form.get("grant_type"):
            case "/computeMetadata/v1/instance/service-accounts/default/token", None:
                return request.headers.get("metadata-flavor") == "Google"
            case "/metadata/identity/oauth2/token", None:
                return request.headers.get("metadata") == "true" and request.query["resource"] == ["https://storage.azure.com/"]
            case "/tenant/oauth2/v2.0/token", "client_credentials":
                return ((form["client_id"], form["scope"]) == ("client", "https://storage.azure.com/.default")
                        and (form.get("client_secret") == SECRET or form.get("client_assertion") == "the.pod.token"))
            case "/token", "refresh_token":
                return form["refresh_token"] == SECRET
            case "/token", "urn:ietf:params:oauth:grant-type:token-exchange":
                return form["subject_token"] == "the.pod.token"
            case "/token", "urn:ietf:params:oauth:grant-type:jwt-bearer":
                return self._is_signed(form["assertion"])
        return False

    def _is_signed(self, assertion):
        header, claims, signature = assertion.split(".")
        expected = subprocess.run(["openssl", "dgst", "-sha256", "-sign", f"{self._home}/key"], check=True, capture_output=True,
                                  input=f"{header}.{claims}".encode()).stdout
        claims = json.loads(base64.urlsafe_b64decode(claims + "=="))
        return (base64.urlsafe_b64decode(signature + "==") == expected and claims["iss"] == "a@p.test"
                and claims["aud"] == self.endpoint + "/token" and time.time() < claims["exp"] <= claims["iat"] + 3600)


class CloudStore(MockRegistry):
    page_entries = 3  # both services may return fewer entries than were asked for

    def __init__(self, scratch):
        super().__init__(scratch)
        self.identity = MockIdentity(scratch)
        self.keeps_versions = False
        self._versions = {}

    def body_bytes(self):
        return sum(request.sent for request in list(self.requests))


class MockGcs(CloudStore):
    scheme = "gs"
    throttled = s3_error(429, "TooManyRequests")

    def __init__(self, scratch):
        super().__init__(scratch)
        self.config = {"provider": "gcs", "endpoint": self.endpoint}
        self._objects, self._is_public = {}, False

    def make_public(self):
        self._is_public = True

    def put(self, key, content):
        self._objects[key] = content, {
            "ETag": f'"{hashlib.md5(content).hexdigest()}"', "Last-Modified": MODIFIED,
            "x-goog-generation": str(time.time_ns() // 1000), "x-goog-stored-content-length": str(len(content)),
            "x-goog-stored-content-encoding": "identity", "x-goog-meta-color": "red"}
        if self.keeps_versions:
            self._versions[self._objects[key][1]["x-goog-generation"]] = self._objects[key]
        return content

    def serve(self, request):
        if "authorization" not in request.headers:
            if not self._is_public:
                return s3_error(403, "AccessDenied")
        elif request.headers["authorization"] not in self.identity.valid:
            return s3_error(401, "AuthenticationRequired")
        key = urllib.parse.unquote(request.path.removeprefix(f"/{BACKED}")[1:])
        if not key and request.method == "HEAD":
            return s3_error(403, "AccessDenied")  # roles/storage.objectViewer lacks storage.buckets.get
        if not key:
            return self._list({name: values[0] for name, values in request.query.items()})
        if key not in self._objects:
            return s3_error(404, "NoSuchKey")
        content, headers = self._objects[key]
        [generation] = request.query.get("generation", [headers["x-goog-generation"]])
        if generation != headers["x-goog-generation"]:
            if generation not in self._versions:
                return s3_error(404, "NoSuchKey")
            content, headers = self._versions[generation]
        if request.headers.get("if-match", headers["ETag"]) != headers["ETag"]:
            return s3_error(412, "PreconditionFailed")
        if request.headers.get("range", "").startswith("bytes=-"):
            request.headers["range"] = f"bytes={max(0, len(content) - int(request.headers['range'][7:]))}-"
        return ranged(request, content, headers)

    def _list(self, query):
        after = base64.b64decode(query.get("continuation-token", "")).decode()
        keys = sorted(key for key in self._objects if key.startswith(query.get("prefix", "")) and key > after)
        page, is_encoded = keys[:self.page_entries], query.get("encoding-type") == "url"
        xml = f"<Name>{BACKED}</Name><KeyCount>{len(page)}</KeyCount><IsTruncated>{str(page != keys).lower()}</IsTruncated>"
        xml += "<EncodingType>url</EncodingType>" * is_encoded
        if page != keys:
            xml += f"<NextContinuationToken>{base64.b64encode(page[-1].encode()).decode()}</NextContinuationToken>"
        for key in page:
            content, headers = self._objects[key]
            xml += (f"<Contents><Key>{urllib.parse.quote(key) if is_encoded else escape(key)}</Key>"
                    f"<Generation>{headers['x-goog-generation']}</Generation><MetaGeneration>1</MetaGeneration>"
                    f"<LastModified>2024-01-01T00:00:00.123Z</LastModified><ETag>{headers['ETag']}</ETag>"
                    f"<Size>{len(content)}</Size></Contents>")
        return Response(200, {"Content-Type": "application/xml; charset=UTF-8"}, (
            "<?xml version='1.0' encoding='UTF-8'?>"
            f"<ListBucketResult xmlns='http://doc.s3.amazonaws.com/2006-03-01'>{xml}</ListBucketResult>").encode())


class MockDataLake(CloudStore):
    """A public container of an account with a hierarchical namespace, which Azurite cannot be.

    Microsoft's "List Blobs": a listing without a delimiter sorts `/` lowest, and has each directory as an empty blob."""

    scheme = "az"

    def __init__(self, scratch):
        super().__init__(scratch)
        self.config = {"provider": "azure", "endpoint": f"{self.endpoint}/account"}
        self._objects = {}

    def put(self, key, content):
        self._objects[key] = content
        self._objects |= {key[:at]: None for at, character in enumerate(key) if character == "/"}
        return content

    def _etag(self, key):
        return "0x8D" + hashlib.md5(self._objects[key] or b"").hexdigest()[:13].upper()

    def serve(self, request):
        query = {name: values[0] for name, values in request.query.items()}
        if query.get("comp") == "list":
            return self._list(query)
        key = urllib.parse.unquote(request.path.removeprefix(f"/account/{BACKED}/"))
        if self._objects.get(key) is None:
            return s3_error(404, "BlobNotFound")
        return ranged(request, self._objects[key], {"ETag": f'"{self._etag(key)}"', "Last-Modified": MODIFIED})

    def _list(self, query):
        prefix, has_delimiter = query.get("prefix", ""), "delimiter" in query
        names = [key for key in self._objects if key.startswith(prefix)]
        if has_delimiter:
            names = sorted(key + "/" * (self._objects[key] is None) for key in names if "/" not in key[len(prefix):])
        else:
            names.sort(key=lambda key: key.replace("/", "\0"))
        marker, scope = query.get("marker"), f"{prefix}!{has_delimiter}!"
        if marker and not (marker.startswith(scope) and marker.removeprefix(scope).isdigit()):
            return s3_error(400, "InvalidQueryParameterValue")
        first = int(marker.removeprefix(scope)) if marker else 0
        end = first + min(int(query["maxresults"]), self.page_entries)
        entries = "".join(
            f"<BlobPrefix><Name>{escape(name)}</Name></BlobPrefix>" if name.endswith("/") else
            f"<Blob><Name>{escape(name)}</Name><Properties><Last-Modified>{MODIFIED}</Last-Modified>"
            f"<Etag>{self._etag(name)}</Etag>"
            f"<ResourceType>{'directory' if self._objects[name] is None else 'file'}</ResourceType>"
            f"<Content-Length>{len(self._objects[name] or b'')}</Content-Length></Properties></Blob>"
            for name in names[first:end])
        return Response(200, {"Content-Type": "application/xml"}, (
            f"<EnumerationResults><Blobs>{entries}</Blobs>"
            f"<NextMarker>{escape(scope) + str(end) if end < len(names) else ''}</NextMarker></EnumerationResults>").encode())


class Azurite(CloudStore):
    scheme = "az"
    throttled = s3_error(503, "ServerBusy", {"x-ms-error-code": "ServerBusy"})
    account, key = "waggletest", base64.b64encode(hashlib.sha512().digest()).decode()

    def __init__(self, scratch):
        home = os.path.join(ROOT, ".deps", "conda", "azurite")
        if not os.path.exists(f"{home}/ready"):
            raise Skip("run dev.d/tools/azurite.sh")
        super().__init__(scratch)
        self.config = {"provider": "azure", "endpoint": f"{self.endpoint}/{self.account}"}
        host = f"{process.private_net()}.250"
        self._address = host, process.free_port(host)
        # Azurite takes tokens only over TLS.
        authority = Authority(scratch, "azurite")
        certificate, key = authority.issue("azurite", host)
        self._tls = ssl.create_default_context(cafile=authority.certificate)
        server = scratch.start("azurite", [
            f"{home}/bin/node", f"{home}/node_modules/azurite/dist/src/blob/main.js", "--disableTelemetry", "--silent",
            "--location", scratch.dir("azurite"), "--blobHost", host, "--blobPort", str(self._address[1]), "--oauth", "basic",
            "--cert", certificate, "--key", key], env={"AZURITE_ACCOUNTS": f"{self.account}:{self.key}"})
        process.wait_for(lambda: "successfully listens" in server.tail() or not server.running(), 120, "Azurite listens")
        self._create("?restype=container", {})

    def put(self, key, content):
        self._create("/" + urllib.parse.quote(key), {"x-ms-blob-type": "BlockBlob", "x-ms-meta-color": "red"}, content)
        if self.keeps_versions:
            # Azurite has no versioning. A snapshot is alike: its id is a time, and it keeps the blob's ETag.
            snapshot = self._create(f"/{urllib.parse.quote(key)}?comp=snapshot", {})
            self._versions[snapshot["etag"]] = snapshot["x-ms-snapshot"]
        return content

    def make_public(self):
        """Azurite takes no token for Set Container ACL, so the container is made anew. Call this before put()."""
        self._ask("DELETE", f"/{self.account}/{BACKED}?restype=container",
                  {"Authorization": "Bearer " + new_token(), "x-ms-version": "2021-12-02"})
        self._create("?restype=container", {"x-ms-blob-public-access": "container"})

    def sas(self, expiry="2099-01-01T00:00:00Z"):
        """A service SAS to read and list the container."""
        fields = {"sp": "rl", "se": expiry, "sv": "2020-12-06", "sr": "c"}
        text = "\n".join([fields["sp"], "", fields["se"], f"/blob/{self.account}/{BACKED}", "", "", "", fields["sv"], "c",
                          *[""] * 7])
        signature = hmac.digest(base64.b64decode(self.key), text.encode(), "sha256")
        return urllib.parse.urlencode({**fields, "sig": base64.b64encode(signature)})

    def serve(self, request):
        authorization, target = request.headers.get("authorization", ""), request.target
        if authorization.startswith("Bearer "):
            if authorization not in self.identity.valid:
                return s3_error(401, "InvalidAuthenticationInfo", {"x-ms-error-code": "InvalidAuthenticationInfo"})
            target = target.replace("maxresults=1000", f"maxresults={self.page_entries}")
        response = self._ask(request.method, target.replace("versionid=", "snapshot="), request.headers)
        if version := self._versions.get({name.lower(): value for name, value in response.headers.items()}.get("etag")):
            response.headers["x-ms-version-id"] = version
        return response

    def _create(self, suffix, headers, content=b""):
        response = self._ask("PUT", f"/{self.account}/{BACKED}{suffix}",
                             {"Authorization": "Bearer " + new_token(), "x-ms-version": "2021-12-02", **headers}, content)
        expect_equal(response.status, 201, f"Azurite: {response.body}")
        return {name.lower(): value for name, value in response.headers.items()}

    def _ask(self, method, target, headers, body=None):
        connection = http.client.HTTPSConnection(*self._address, context=self._tls, timeout=120)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            kept = {name: value for name, value in response.getheaders()
                    if name.lower() not in ("content-length", "transfer-encoding", "connection", "date", "server")}
            return Response(response.status, kept, response.read() or bytes(int(response.getheader("content-length", 0))))
        finally:
            connection.close()
