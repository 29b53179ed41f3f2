"""A node's credentials for a backing store, against one loopback mock of the store, STS and the role endpoints.

Every node that may use a role has its endpoint overridden, so no case reaches a real metadata service.
"""

import email.utils
import hashlib
import http.server
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse

from harness.clients.basic import http_get
from harness.clients.s3_client import error_code, path_of
from harness.runner import process
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, STORE_KEYS, Store, idle_nodes, s3, tool, write_private

ROLES = "/latest/meta-data/iam/security-credentials/"


class MockHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, text = self.server.answer(self.command, self.path, self.headers, body.decode())
        self.send_response_only(status)
        self.send_header("Date", email.utils.formatdate(time.time() + self.server.clock_offset, usegmt=True))
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_PUT = do_POST = do_GET


class MockCloud(http.server.ThreadingHTTPServer):
    """Issues KEY1, KEY2, ... with their tokens. Its store is below /s3 and accepts keys from `oldest_valid` on."""

    def __init__(self, scratch):
        super().__init__((f"{process.private_net()}.251", 0), MockHandler)
        self.url = "http://{}:{}".format(*self.server_address)
        self.issued, self.oldest_valid, self.lifetime, self.is_down = 0, 1, 3600, False
        self.region, self.clock_offset = "us-east-1", 0
        self.asked, self.forms, self.sts_requests = [], [], []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        scratch.defer(self.server_close)
        scratch.defer(self.shutdown)

    def issue(self):
        self.issued += 1
        return {"AccessKeyId": f"KEY{self.issued}", "SecretAccessKey": "mock-secret", "Token": f"mock-token-{self.issued}",
                "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.lifetime))}

    def answer(self, method, path, headers, body):
        if path.startswith("/s3/"):
            return self.answer_as_store(headers)
        self.asked.append((method, path))
        if (method, path) == ("POST", "/sts"):
            self.sts_requests.append((dict(headers), body))
            return self.answer_as_sts(dict(urllib.parse.parse_qsl(body)))
        if path == "/container" and headers["Authorization"] == "container-token":
            return 200, json.dumps(self.issue())
        if (method, path) == ("PUT", "/latest/api/token") and headers["X-aws-ec2-metadata-token-ttl-seconds"]:
            return 200, "session"
        if headers["X-aws-ec2-metadata-token"] == "session" and path in (ROLES, ROLES + "role"):
            return 200, "role" if path == ROLES else json.dumps({"Code": "Success", **self.issue()})
        return 401, ""

    def answer_as_sts(self, form):
        self.forms.append(form)
        if self.is_down:
            return 400, ("<ErrorResponse><Error><Code>InvalidIdentityToken</Code>"
                         f"<Message>{form['WebIdentityToken']} is wrong</Message></Error></ErrorResponse>")
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in self.issue().items()).replace("Token>", "SessionToken>")
        action = form["Action"]
        return 200, f"<{action}Response><{action}Result><Credentials>{fields}</Credentials></{action}Result></{action}Response>"

    def answer_as_store(self, headers):
        signed = re.search(r"Credential=KEY(\d+)/\d+/([^/]+)/", headers.get("Authorization", ""))
        if not signed:
            return 200, "<Signer>nobody</Signer>"
        if signed[2] != self.region:
            return 400, f"<Error><Code>AuthorizationHeaderMalformed</Code><Region>{self.region}</Region></Error>"
        if headers["x-amz-date"] < time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + self.clock_offset - 900)):
            return 403, "<Error><Code>RequestTimeTooSkewed</Code></Error>"
        if int(signed[1]) < self.oldest_valid or headers["x-amz-security-token"] != f"mock-token-{signed[1]}":
            return 400, f"<Error><Code>ExpiredToken</Code><Token-0>{headers['x-amz-security-token']}</Token-0></Error>"
        return 200, f"<Signer>KEY{signed[1]}</Signer>"


def start_node(context, cloud, environment, buckets):
    settings = {name: {"endpoint": cloud.url + "/s3/", **more} for name, more in buckets.items()}
    node = idle_nodes(context, 1, config={"objects": {"buckets": settings}}).nodes[0]
    return node.start({"AWS_EC2_METADATA_SERVICE_ENDPOINT": cloud.url, **environment}).wait_ready()


def listing(node, bucket=BACKED):
    return s3(node).request("GET", path_of(bucket), {"list-type": 2})


def signer(node, bucket=BACKED):
    """Whose signature the store saw on a request that it accepted."""
    answer = listing(node, bucket)
    expect_equal(answer.status, 200, f"the status of a listing ({answer.body!r})")
    return re.search(r"<Signer>(\w+)", answer.body.decode())[1]


@case("web identity is refreshed ahead of its end, and the old keys serve while STS fails")
def web_identity(context):
    cloud = MockCloud(context.scratch)
    token = write_private(os.path.join(context.scratch.dir("keys"), "token"), "first+jwt\n")
    node = start_node(context, cloud, {"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "arn:aws:iam::1:role/r",
                                       "AWS_ENDPOINT_URL_STS": cloud.url + "/sts"}, {BACKED: {}})
    expect_equal([signer(node), signer(node)], ["KEY1", "KEY1"], "the first keys")
    expect_equal(cloud.forms, [{"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleSessionName": "waggle",
                                "RoleArn": "arn:aws:iam::1:role/r", "WebIdentityToken": "first+jwt"}], "the requests to STS")
    write_private(token, "second-jwt")
    cloud.oldest_valid, cloud.lifetime = 2, 3
    expect_equal(signer(node), "KEY2", "the key after the store called the first one expired")
    expect_equal(cloud.forms[1]["WebIdentityToken"], "second-jwt", "the token after its rotation")
    cloud.is_down, cloud.lifetime = True, 3600
    process.wait_for(lambda: signer(node) and "InvalidIdentityToken" in node.log(), 20, "a refresh fails")
    cloud.is_down = False
    process.wait_for(lambda: signer(node) != "KEY2", 20, "new keys are used, though the store accepts the old ones")
    cloud.oldest_valid = 1000
    refused = listing(node)
    expect_equal((refused.status, error_code(refused)), (400, "ExpiredToken"), "a refusal that no refresh cures")
    for secret in ("mock-token", "mock-secret", "second-jwt"):
        expect(secret not in node.log() + refused.body.decode(), f"{secret} is in the log or the response")


@case("a role is used only with instance_role, and region and clock are learned from the store")
def roles(context):
    cloud = MockCloud(context.scratch)
    node = start_node(context, cloud, {}, {BACKED: {"instance_role": True}, "public": {}})
    expect_equal((signer(node, "public"), cloud.asked), ("nobody", []), "a bucket without instance_role")
    cloud.region, cloud.clock_offset = "eu-north-1", 7200
    expect_equal(signer(node), "KEY1", "the instance role's key")
    expect_equal(cloud.asked, [("PUT", "/latest/api/token"), ("GET", ROLES), ("GET", ROLES + "role")], "IMDSv2's steps")
    expect("region is eu-north-1" in node.log() and "clock differs" in node.log(), "the log names region and clock")


@case("the container's role, whose endpoint stays closed to clients")
def container_role(context):
    cloud, endpoint = MockCloud(context.scratch), MockCloud(context.scratch)
    token = write_private(os.path.join(context.scratch.dir("keys"), "token"), "container-token\n")
    node = start_node(context, cloud, {"AWS_CONTAINER_CREDENTIALS_FULL_URI": endpoint.url + "/container",
                                       "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token}, {BACKED: {"instance_role": True}})
    expect_equal(signer(node), "KEY1", "the container's key")
    expect_equal(http_get(f"{node.mirror}/blobs/{endpoint.url}/container").status, 403, "the same URL through /blobs")
    expect_equal(endpoint.asked, [("GET", "/container")], "the requests to the endpoint")


# Prints the signature that botocore gives each request.
BOTOCORE_SIGNATURES = """
import json, sys
from botocore import auth, awsrequest, credentials
for url, secret, headers, body in json.load(sys.stdin):
    request = awsrequest.AWSRequest("POST", url, headers, body)
    request.context["timestamp"] = headers["x-amz-date"]
    signer = auth.SigV4Auth(credentials.Credentials("", secret), "sts", "us-east-1")
    print(signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request))
"""


def expect_botocore_signatures(cloud, secrets):
    requests, found = [], []
    for (headers, body), secret in zip(cloud.sts_requests, secrets, strict=True):
        names, signature = re.search(r"SignedHeaders=(\S+), Signature=(\w+)", headers["Authorization"]).groups()
        signed = {name.lower(): value for name, value in headers.items() if name.lower() in names.split(";")}
        expect_equal(signed["x-amz-content-sha256"], hashlib.sha256(body.encode()).hexdigest(), "the signed hash")
        requests.append([cloud.url + "/sts", secret, signed, body])
        found.append(signature)
    wanted = subprocess.run([tool("python"), "-c", BOTOCORE_SIGNATURES], input=json.dumps(requests), text=True, check=True,
                            capture_output=True, timeout=60, env={}).stdout.split()
    expect_equal(found, wanted, "the signatures of AssumeRole")


def sts_signers(cloud):
    return [re.search(r"Credential=(\w+)", headers.get("Authorization", "Credential=nobody"))[1]
            for headers, _ in cloud.sts_requests]


@case("a profile with role_arn assumes its chain of roles, and follows changes of its files")
def role_profiles(context):
    cloud, keys = MockCloud(context.scratch), context.scratch.dir("keys")
    shared = write_private(os.path.join(keys, "credentials"), "[base]\naws_access_key_id = BASE\naws_secret_access_key = first\n")
    config = write_private(os.path.join(keys, "config"), (
        "[profile data]\nrole_arn = arn:aws:iam::2:role/data\nsource_profile = hop\nexternal_id = a+b\nduration_seconds = 900\n"
        "[profile hop]\nrole_arn = arn:aws:iam::1:role/hop\nsource_profile = base\nrole_session_name = mine\n"))
    node = start_node(context, cloud, {"AWS_SHARED_CREDENTIALS_FILE": shared, "AWS_CONFIG_FILE": config, "AWS_PROFILE": "data",
                                       "AWS_ENDPOINT_URL_STS": cloud.url + "/sts"}, {BACKED: {}})
    expect_equal([signer(node), signer(node)], ["KEY2", "KEY2"], "the keys of the second role")
    common = {"Action": "AssumeRole", "Version": "2011-06-15"}
    expect_equal(cloud.forms, [{**common, "RoleArn": "arn:aws:iam::1:role/hop", "RoleSessionName": "mine"},
                               {**common, "RoleArn": "arn:aws:iam::2:role/data", "RoleSessionName": "waggle",
                                "ExternalId": "a+b", "DurationSeconds": "900"}], "the requests to STS")
    expect_equal(cloud.sts_requests[1][0]["x-amz-security-token"], "mock-token-1", "the token of the first role")
    expect_botocore_signatures(cloud, ["first", "mock-secret"])
    cloud.oldest_valid = 3
    expect_equal(signer(node), "KEY4", "the key after the store called the first one expired")
    write_private(shared, "[base]\naws_access_key_id = ROTATED\naws_secret_access_key = second\n")
    process.wait_for(lambda: signer(node) == "KEY6", 20, "the roles are assumed with the new key")
    expect_equal(sts_signers(cloud), ["BASE", "KEY1", "BASE", "KEY3", "ROTATED", "KEY5"], "who asked STS")
    write_private(config, "[profile data]\nrole_arn = arn:aws:iam::2:role/data\nsource_profile = gone\n")
    process.wait_for(lambda: signer(node) == "KEY6" and "source_profile that does not exist" in node.log(), 20,
                     "the mistake is logged, and the keys stay in use")


@case("a profile takes its first credentials from a token file, the environment or the machine's role")
def role_sources(context):
    cloud, keys = MockCloud(context.scratch), context.scratch.dir("keys")
    token = write_private(os.path.join(keys, "token"), "container-token")
    sources = {"token": f"web_identity_token_file = {token}", "variables": "credential_source = Environment",
               "instance": "credential_source = Ec2InstanceMetadata", "container": "credential_source = EcsContainer"}
    buckets = {name: {"instance_role": name in ("instance", "container"), "credentials_file": write_private(
        os.path.join(keys, name + ".ini"), f"[default]\nrole_arn = arn:aws:iam::1:role/r\n{line}\n")}
        for name, line in sources.items()}
    node = start_node(context, cloud, {
        "AWS_ENDPOINT_URL_STS": cloud.url + "/sts", "AWS_ACCESS_KEY_ID": "VARIABLE", "AWS_SECRET_ACCESS_KEY": "secret",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": cloud.url + "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token}, buckets)
    expect_equal([signer(node, name) for name in sources], ["KEY1", "KEY2", "KEY4", "KEY6"], "the keys at the store")
    expect_equal(sts_signers(cloud), ["nobody", "VARIABLE", "KEY3", "KEY5"], "who asked STS")
    expect_equal(cloud.forms[0]["WebIdentityToken"], "container-token", "the token")
    expect_equal([path for _, path in cloud.asked if path != "/sts"], ["/latest/api/token", ROLES, ROLES + "role", "/container"],
                 "the requests for the machine's roles")


@case("a file is read again, a refusal is logged once, and an unreachable store is named")
def rotated_file(context):
    store = Store(context.scratch)
    store.put("key", b"content")
    write_private(store.credentials_file, "revoked-key:revoked-secret\n")
    node = idle_nodes(context, 1, store).start().nodes[0]
    for _ in range(2):
        refused = listing(node)
        expect_equal((refused.status, error_code(refused)), (403, "InvalidAccessKeyId"), "a listing with a revoked key")
    expect_equal(node.log().count("InvalidAccessKeyId"), 1, "log lines about it")
    expect("revoked" not in node.log() + refused.body.decode(), "the key is in the log or the response")
    write_private(store.credentials_file,
                  f"\ufeffAWS_ACCESS_KEY_ID={STORE_KEYS.access}\r\nAWS_SECRET_ACCESS_KEY='{STORE_KEYS.secret}'\r\n")
    expect_equal(s3(node).read(BACKED, "key"), b"content", "the object, after the rotation")
    write_private(store.credentials_file, "")
    process.wait_for(lambda: s3(node).etags(BACKED) and "is empty" in node.log(), 20, "the emptied file is noticed")
    store.relay.stop()
    failed = listing(node)
    expect(failed.status == 503 and store.endpoint.encode() in failed.body,
           f"a store that is down: {failed.status} {failed.body!r}")
