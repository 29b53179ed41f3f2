"""No credential appears in anything that a node shows or stores, whether upstream accepted it or not."""

import base64
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import subprocess
import urllib.parse

from harness.clients.basic import HOST, http_get, http_request
from harness.clients.hub_clients import bearer, expect_snapshot, file_url, model_files
from harness.clients.s3_client import Keys
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import ask, new_image
from harness.mocks.mock_registry import BasicAuth, MockRegistry, Response, TokenAuth, basic, redirect
from harness.mocks.store import blobs_url
from harness.nodes.cluster import program
from harness.operations import leaks
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import program_environment
from harness.servers.objects import s3, write_private


class Secrets(dict):
    """Makes a secret at the first use of its name. Each has characters that URLs must encode."""

    def __missing__(self, name):
        self[name] = f"{os.urandom(6).hex()}/{os.urandom(6).hex()}+{os.urandom(6).hex()}="
        return self[name]

    def in_url(self, name):
        return urllib.parse.quote(self[name], safe="")


class Upstreams:
    """Three registries, a Hub and an object store. They accept the secrets whose names start with "right"."""

    def __init__(self, context, secrets):
        self.secrets, self._directory = secrets, context.scratch.dir("secrets")
        self.store = MockRegistry(context.scratch)
        self.store.filters.append(self._serve_object)
        self.registries = {name: MockRegistry(context.scratch) for name in (HOST, "docker.test", "client.test")}
        self.images = {name: new_image(context, registry, 20_000) for name, registry in self.registries.items()}
        self.store.push(self.images[HOST])
        self.object = self.store.add_blob("objects", os.urandom(20_000))
        self.issuers = [TokenAuth(self.registries[name], {"ann": secrets[password]}, public=[])
                        for name, password in ((HOST, "right password file"), ("client.test", "right client password"))]
        self.registries[HOST].filters += [self.issuers[0], self._redirect_blob]
        self.registries["client.test"].filters.append(self.issuers[1])
        self.registries["docker.test"].filters.append(BasicAuth({"ann": secrets["right Docker password"]}))
        self.hub = MockHub(context.scratch)
        self.models = {who: self.hub.add(f"org/{who}", model_files(20_000), gated=True, readers={secrets[f"right {who} token"]})
                       for who in ("node", "caller")}

    def signed_url(self, path, verdict):
        return f"{self.store.endpoint}{path}?sig={self.secrets.in_url(verdict + ' URL signature')}"

    def _redirect_blob(self, request, proceed):
        return redirect(self.signed_url(request.path, "right")) if "/blobs/" in request.path else proceed(request)

    def _serve_object(self, request, proceed):
        given = request.headers.get("x-amz-security-token") or request.query.get("sig", [""])[0]
        if given not in (self.secrets["right session token"], self.secrets["right URL signature"]):
            # As S3 does, the refusal repeats the token.
            return Response(403, {}, f"<Error><Code>InvalidToken</Code><Message>The provided token is malformed or otherwise "
                                     f"invalid.</Message><Token-0>{given}</Token-0></Error>".encode())
        if request.path.endswith("/broken"):
            return None
        if not request.path.startswith("/v2/"):
            request = dataclasses.replace(request, path=f"/v2/objects/blobs/{self.object}")
        response = proceed(request)
        response.headers["ETag"] = '"one"'
        return response

    def node_config(self, verdict):
        """The configuration of a node whose credentials are all "right" or all "wrong"."""
        def secret(name):
            return self.secrets[f"{verdict} {name}"]

        def file(name, text):
            return write_private(os.path.join(self._directory, f"{verdict}-{name}"), text + "\n")

        registries = {name: {"endpoint": registry.endpoint} for name, registry in self.registries.items()}
        registries[HOST] |= {"username": "ann", "password_file": file("password", secret("password file"))}
        registries["userinfo.test"] = {"endpoint": f"http://ann:{self.secrets.in_url('endpoint password')}@{self.store.host}"}
        docker = {"auths": {"docker.test": {"auth": basic("ann", secret("Docker password")).removeprefix("Basic ")}}}
        aws = (f"[default]\naws_access_key_id = STOREKEY\naws_secret_access_key = {secret('store key')}\n"
               f"aws_session_token = {secret('session token')}")
        return {
            "log": {"level": "trace", "format": "text" if verdict == "right" else "json"},
            "upstream": {"registries": registries, "docker_config": file("docker", json.dumps(docker)),
                         "allow_local": [self.store.host, self.hub.cdn.removeprefix("http://")]},
            "huggingface": {"endpoint": self.hub.endpoint, "token_file": file("token", secret("node token"))},
            "ops": {"expose": "all"},
            "objects": {"access": "challenge",
                        "access_keys_file": file("keys", f"NODEKEY:{self.secrets['right access key']}"),
                        "buckets": {"backed": {"endpoint": self.store.endpoint, "credentials_file": file("aws", aws)}}}}

    def traffic(self):
        """The requests that all servers received."""
        return repr([self.hub.requests, self.store.requests, *(each.requests for each in self.registries.values())]).encode()

    def issued_secrets(self):
        tokens = [token for issuer in self.issuers for token in issuer.tokens]
        signatures = [request.query["Signature"] for request in self.hub.requests if request.port == "cdn"]
        expect(tokens and signatures, "no bearer token or no CDN signature was issued")
        return {**{f"bearer token {token}": token for token in tokens}, **{f"CDN signature {each}": each for each in signatures}}


def expect_outcome(answer, verdict, what):
    expect_equal(answer.status == 200, verdict == "right", f"whether {what} succeeds with {verdict} secrets ({answer.status})")


def pull_images(node, upstreams, verdict):
    password = {"Authorization": basic("ann", upstreams.secrets[f"{verdict} client password"])}
    for name, image in upstreams.images.items():
        for what in ("manifests/v1", f"manifests/{image.manifest.digest}", *(f"blobs/{blob.digest}" for blob in image.blobs)):
            answer = ask(node, image, what, headers=password if name == "client.test" else None, ns=name)
            expect_outcome(answer, verdict, f"{name} {what}")


def read_models(node, upstreams, verdict):
    for who, model in upstreams.models.items():
        token = upstreams.secrets[f"{verdict} caller token"] if who == "caller" else None
        if verdict == "right":
            expect_snapshot(node.huggingface, model, token=token)
        expect_outcome(http_get(file_url(node.huggingface, model, "model.safetensors"), bearer(token)), verdict, model.name)


def read_objects(node, upstreams, verdict):
    secrets = upstreams.secrets
    expect_outcome(s3(node, Keys("NODEKEY", secrets["right access key"])).get("backed", "key"), verdict, "the backed bucket")
    client = s3(node, Keys("NODEKEY", secrets[f"{verdict} access key"]))
    expect_outcome(client.request("PUT", "/local/key", body=b"content"), verdict, "a signed PUT")
    for method in ("PUT", "GET"):
        url = client.presign("local", "presigned", method)
        secrets[f"{verdict} presigned {method}"] = url.rpartition("=")[2]
        expect_outcome(http_request(method, url), verdict, f"a presigned {method}")


def read_urls(node, upstreams, verdict):
    """Returns the URLs: with a digest, without one, one whose server hangs up, and one with a password."""
    urls = [upstreams.signed_url(path, verdict) for path in (f"/v2/objects/blobs/{upstreams.object}", "/file", "/broken")]
    urls.append(f"http://ann:{upstreams.secrets.in_url('URL password')}@{upstreams.store.host}/file")
    for url, outcome in zip(urls, (verdict, verdict, "wrong", "wrong"), strict=True):
        expect_outcome(http_get(blobs_url(node, url)), outcome, urllib.parse.urlsplit(url).path)
    return urls


def printed_by(node, words):
    """Both streams of a verb, until it ends or says that it goes on trying a failing server."""
    printed = b""
    with subprocess.Popen([program("waggle"), "--api", node.socket, *words], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env=program_environment()) as verb:
        for line in verb.stdout:
            printed += line
            if b"; trying again" in line:
                verb.terminate()
    return printed


def shown_by(node, subjects):
    """{place: bytes} of the verbs, and of the API after them."""
    shown = {}
    verbs = [("doctor", "--config", node.config_path), ("ls",), *((verb, subject) for subject in subjects
                                                                 for verb in ("explain", "warm"))]
    for number, words in enumerate(verbs):
        printed = printed_by(node, words)
        expect(printed, f"{node.name}: waggle {words[0]} printed nothing")
        shown[f"{node.name} waggle {words[0]} ({number})"] = printed
    return shown | leaks.api_answers(node, subjects)


@case("no password, token or key is in the log, metrics, API, events, verbs, web page or data directory")
def _(context):
    secrets = Secrets()
    upstreams = Upstreams(context, secrets)
    cluster = context.idle_cluster(upstreams.registries[HOST], 2)
    nodes = dict(zip(("wrong", "right"), cluster.nodes, strict=True))  # refusals first, while nothing is cached
    for verdict, node in nodes.items():
        node.change_config(upstreams.node_config(verdict))
        node.start({"HTTPS_PROXY": f"socks5://ann:{secrets.in_url('proxy password')}@{upstreams.store.host}"})
    cluster.wait_joined()
    secrets["cluster key"] = base64.b64decode(pathlib.Path(cluster.key_file).read_text())
    writer = s3(nodes["right"], Keys("NODEKEY", secrets["right access key"]))
    writer.create_bucket("local")

    subjects = {}
    for verdict, node in nodes.items():
        for use in (pull_images, read_models, read_objects):
            use(node, upstreams, verdict)
        subjects[node] = [*read_urls(node, upstreams, verdict), f"{HOST}/team/app:v1", "hf:org/node", "s3://backed/key"]
    # The name of an object is no secret, so it shows that the search reaches each kind of place.
    planted = {"planted": os.urandom(16).hex()}
    writer.put("local", planted["planted"], os.urandom(200_000))
    writer.read("backed", planted["planted"])

    places = {}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for shown in pool.map(shown_by, subjects, subjects.values()):
            places |= shown
        expect_equal(list(pool.map(lambda node: node.terminate(), cluster.nodes)), [0, 0], "exit codes")
    for node in cluster.nodes:
        places |= leaks.stored_files(node)

    with_planted = " ".join(place for _, place in leaks.find(planted, places))
    for place in (nodes["right"].process.log, "objects/journal", "/api/v1/events", "/api/v1/blobs", "waggle ls"):
        expect(place in with_planted, f"the planted text is not found in {place}, only in {with_planted}")
    # Upstream received these, some only within base64 or percent-encoded.
    sent = {name for name, _ in leaks.find(secrets, {"traffic": upstreams.traffic()})}
    expect_equal(sent, {f"{verdict} {name}" for verdict in nodes for name in (
        "password file", "Docker password", "client password", "node token", "caller token", "session token", "URL signature")},
        "secrets that upstream received")
    found = leaks.find(secrets | upstreams.issued_secrets(), places)
    expect(not found, "leaks:\n" + "\n".join(f"{name} in {place}" for name, place in found))
