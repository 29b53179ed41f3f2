"""Private images: the pulling client's credential, and the node's own when it expires or is wrong."""

import base64
import concurrent.futures
import json
import os
import re

from harness.clients.basic import HOST, http_get, http_pull
from harness.clients.runtimes import Containerd2WithCri, ContainerdWithCri
from harness.mocks.mock_pulls import (ask, containerd_behind, expect_only_waggle_fetched, log_lines, mock_with_image, new_image,
                                      resolved, upstream_findings, write_file)
from harness.mocks.mock_registry import Authority, BasicAuth, MockRegistry, TokenAuth, basic, error, redirect
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_copies, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.token_auth import PrivateRegistry

ANN = ("ann", "a pull secret")
CONTAINERD = Containerd2WithCri if os.environ.get("WAGGLE_CONTAINERD") == "2" else ContainerdWithCri


def refusal(client, image, reference, user):
    """The message of a pull that must fail."""
    try:
        client.pull_by_cri(image, reference, user)
    except AssertionError as failure:
        return str(failure)
    raise AssertionError(f"{user} could pull {reference}")


def pull_with_secrets(context, access):
    """Three nodes without a credential, each with its containerd, as the chart sets them up."""
    registry = PrivateRegistry(context.scratch, {ANN[0]: (ANN[1], ["team/app"])}, rate=60_000_000)
    cluster = context.idle_cluster(registry, 3, {"mirror": {"access": access},
                                                 "upstream": {"allow_local": [registry.tokens.host]}})
    clients = [CONTAINERD(context.scratch, node.name).start() for node in cluster.nodes]
    for node, client in zip(cluster.nodes, clients, strict=False):
        client.use_mirror(node.mirror, registry.endpoint)
        store = os.path.join(client.home, "root", "io.containerd.content.v1.content")
        node.change_config({"cache": {"containerd": {"content_store": store}}})
    cluster.start()
    for tag in ("v1", None):
        image = context.image(registry, 20 * MIB, 4 * MIB, tag=tag or "v2")
        reference = f":{tag}" if tag else "@" + image.top.digest
        for user in ((ANN[0], "wrong"), None):
            said = refusal(clients[0], image, reference, user)
            expect(re.search("401|authoriz|denied", said.lower()) and "not found" not in said, f"{user}: {said}")
        before = registry.log.blob_bytes()
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for pull in [pool.submit(client.pull_by_cri, image, reference, ANN) for client in clients]:
                pull.result()
        for client in clients:
            client.verify(image)
        registry.settle()
        ratio = (registry.log.blob_bytes() - before) / image.blob_bytes
        print(f"  access: {access}, by {'tag' if tag else 'digest'}: the registry sent {ratio:.3f} times the image")
        expect_copies(ratio, reference)
    said = refusal(clients[1], image, ":v1", (ANN[0], "wrong"))
    expect("401" in said, f"a wrong secret for a tag that the cluster holds: {said}")
    expect_equal(set(upstream_findings(cluster.nodes[2])), {"ok"}, "doctor on a node that only saw the right secret")


@case("three containerds share a private image whose credential is only in the pull request")
@alone
def _(context):
    pull_with_secrets(context, "open")


@long_case("they do so with access: challenge too")
def _(context):
    pull_with_secrets(context, "challenge")


@case("the pull secret is used for Basic, behind a gateway, and when the node's own credential is wrong")
def _(context):
    registry = MockRegistry(context.scratch)
    real = MockRegistry(context.scratch)
    real.serve, real.requests = registry.serve, registry.requests
    real.filters.append(TokenAuth(real, dict([ANN]), public=[]))
    password = write_file(os.path.join(context.scratch.path, "password"), "wrong\n")
    node = context.cluster(registry, 1, {"log": {"level": "trace"}, "upstream": {"allow_local": [real.host], "registries": {
        HOST: {"username": "node", "password_file": password}}}}).nodes[0]
    client = containerd_behind(context, node, registry)
    kinds = {"basic": BasicAuth(dict([ANN])), "ecr": BasicAuth(dict([ANN]), wrong_status=403),
             "token": TokenAuth(registry, dict([ANN]), public=[]),
             "gateway": lambda request, _: redirect(real.endpoint + request.path)}
    for kind, front in kinds.items():
        registry.filters = [front]
        registry.requests.clear()
        image = new_image(context, registry, repo="team/" + kind)
        client.pull_by_cri(image, ":v1", ANN)
        client.verify(image)
        expect_only_waggle_fetched(registry, image, kind)
    for directory, _, names in os.walk(node.home):
        for path in filter(os.path.isfile, [node.process.log, *(os.path.join(directory, name) for name in names)]):
            with open(path, "rb") as file:
                content = file.read()
            expect(ANN[1].encode() not in content and basic(*ANN).encode() not in content, f"{path} holds the secret")


@case("the pull secret is used at a registry whose token server has a private CA")
def _(context):
    authority = Authority(context.scratch)
    registry, image = mock_with_image(context, tls=authority.issue("registry", "127.0.0.1"))
    registry.filters.append(TokenAuth(registry, dict([ANN]), public=[]))
    node = context.cluster(registry, 1, {"upstream": {"registries": {HOST: {"ca_file": authority.certificate}}}}).nodes[0]
    client = containerd_behind(context, node, registry)
    write_file(os.path.join(client.hosts_dir, HOST, "hosts.toml"),
               f'server = "{registry.endpoint}"\nca = "{authority.certificate}"\n[host."{node.mirror}"]\n')
    client.pull_by_cri(image, ":v1", ANN)
    expect_only_waggle_fetched(registry, image, "a private CA")


@case("sharing goes on when the token for a pull secret expires in the middle of a layer")
def _(context):
    registry, image = mock_with_image(context, 40 * MIB)
    auth = TokenAuth(registry, dict([ANN]), public=[])
    expired = []

    def expire_once(request, proceed):
        if request.path.endswith(image.biggest.digest) and not expired:
            expired.append(auth.tokens.clear())
        return proceed(request)
    registry.filters += [auth, expire_once]
    nodes = context.cluster(registry, 2).nodes
    clients = [CONTAINERD(context.scratch, node.name).start() for node in nodes]
    for node, client in zip(nodes, clients, strict=False):
        client.use_mirror(node.mirror, registry.endpoint)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda client: client.pull_by_cri(image, ":v1", ANN), clients))
    for client in clients:
        client.verify(image)
    expect(expired, "no token expired")
    expect_only_waggle_fetched(registry, image, "an expired token")


@case("a client other than containerd gets the registry's own challenge, and its token is used")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(TokenAuth(registry, dict([ANN]), public=[]))
    node = context.cluster(registry, 1).nodes[0]
    blob = "blobs/" + image.biggest.digest
    answer, direct = ask(node, image, blob), http_get(f"{registry.endpoint}/v2/{image.repo}/{blob}")
    expect_equal((answer.status, answer.headers["www-authenticate"]), (401, direct.headers["www-authenticate"]), blob)
    issued = http_get(f"{registry.endpoint}/token?scope=repository:{image.repo}:pull", {"Authorization": basic(*ANN)})
    answer = ask(node, image, blob, headers={"Authorization": "Bearer " + json.loads(issued.body)["token"]})
    expect_equal((answer.status, len(answer.body)), (200, image.biggest.size), "with the token")


@case("one caller's token resolves no tag for another, and storage never sees a credential")
def _(context):
    registry, image = mock_with_image(context)
    storage = MockRegistry(context.scratch)
    storage.filters.append(BasicAuth({}))
    registry.filters += [BasicAuth(dict([ANN])), lambda request, proceed: redirect(storage.endpoint + request.path)
                         if "/blobs/" in request.path else proceed(request)]
    node = context.cluster(registry, 1, {"upstream": {"allow_local": [storage.host]}}).nodes[0]
    ann = {"Authorization": basic(*ANN)}
    expect_equal(ask(node, image, "manifests/v1", headers=ann).status, 200, "ann")
    expect_equal(resolved(node, image), 401, "an anonymous caller right after her")
    expect(ask(node, image, "blobs/" + image.biggest.digest, headers=ann).status != 200, "storage refused the blob")
    expect_equal({request.headers.get("authorization") for request in storage.requests}, {None}, "sent to storage")


def docker_auths(entries):
    return json.dumps({"auths": {key: {"auth": base64.b64encode(f"AWS:{password}".encode()).decode()}
                                 for key, password in entries.items()}})


@case("an expired password is replaced without a reload: from config.json, a helper or a password file")
def _(context):
    home = context.scratch.dir("secrets")
    config, password, helped = (os.path.join(home, name) for name in ("config.json", "password", "helped"))
    helper = write_file(os.path.join(home, "docker-credential-test"),
                        f'#!/bin/sh\nprintf \'{{"Username":"AWS","Secret":"%s"}}\' "$(cat {helped})"\n')
    os.chmod(helper, 0o755)

    def rotate(secret):
        write_file(config, json.dumps({**json.loads(docker_auths({"json.test": secret, "helper.test": "stale"})),
                                       "credHelpers": {"helper.test": "test"}}))
        write_file(password, secret + "\n")
        write_file(helped, secret)
        auth.users["AWS"] = secret
    registry, auth = MockRegistry(context.scratch), BasicAuth({}, wrong_status=403)
    registry.filters.append(auth)
    rotate("first")
    at = {"endpoint": registry.endpoint}
    node = context.idle_cluster(registry, 1, {"upstream": {"docker_config": config, "registries": {
        "json.test": at, "helper.test": at, "file.test": {**at, "username": "AWS", "password_file": password}}}}).nodes[0]
    node.start({"PATH": home + ":" + os.environ["PATH"]}).wait_ready()
    for secret in ("first", "second"):
        rotate(secret)
        for name in ("json.test", "helper.test", "file.test"):
            http_pull(node.mirror, new_image(context, registry), ns=name)


@case("config.json is matched as the kubelet does it: wildcards, and every match in turn")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(BasicAuth({"AWS": "right"}))
    config = write_file(os.path.join(context.scratch.path, "config.json"),
                        docker_auths({"eu.corp.test/team": "wrong", "*.corp.test": "right"}))
    node = context.cluster(registry, 1, {"upstream": {"docker_config": config, "registries": {
        name: {"endpoint": registry.endpoint} for name in ("eu.corp.test", "a.b.corp.test")}}}).nodes[0]
    expect_equal(resolved(node, image, ns="eu.corp.test"), image.top.digest, "a host that the wildcard matches")
    expect_equal(resolved(node, image, ns="a.b.corp.test"), 401, "a host that it does not match")


@case("a token server that knows only OAuth2's POST is asked that way")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters += [lambda request, proceed: error(405, "UNSUPPORTED")
                         if (request.method, request.path) == ("GET", "/token") else proceed(request),
                         TokenAuth(registry, dict([ANN]), public=[])]
    password = write_file(os.path.join(context.scratch.path, "password"), ANN[1])
    node = context.cluster(registry, 1, {"upstream": {"registries": {
        HOST: {"username": ANN[0], "password_file": password}}}}).nodes[0]
    http_pull(node.mirror, image)


@case("a wrong password is called refused, logged once, not repeated, and fails doctor until it is corrected")
def _(context):
    registry = PrivateRegistry(context.scratch, {ANN[0]: (ANN[1], ["team/app"])})
    image = context.image(registry, 1000)
    config = registry.config_for(ANN[0])
    password = write_file(config["upstream"]["registries"][HOST]["password_file"], "wrong")
    node = context.cluster(registry, 1, config).nodes[0]
    for what in ("manifests/v1", "blobs/" + image.biggest.digest, "manifests/v1"):
        expect(b"credential refused" in ask(node, image, what).body, f"the answer for {what}")
    expect_equal(sum(request.user == ANN[0] for request in registry.tokens.requests()), 1, "logins with that password")
    expect("credential refused" in node.waggle("warm", f"{HOST}/team/app:v1").stderr, "warm's message")
    expect("credential refused" in upstream_findings(node).get("fail", ""), "doctor's finding")
    wait_for(lambda: log_lines(node, "credential refused by"), 5, "the log line")
    expect_equal(len(log_lines(node, f"{HOST}/team/app", "credential refused by")), 1, "log lines")
    write_file(password, ANN[1])
    expect_equal(http_get(f"{node.mirror}/v2/team/app/manifests/v1").status, 200, "with the right password")
    expect_equal(set(upstream_findings(node)), {"ok"}, "doctor afterwards")


@case("doctor finds a wrong password before any pull")
def _(context):
    registry = MockRegistry(context.scratch)
    registry.filters.append(BasicAuth(dict([ANN])))
    password = write_file(os.path.join(context.scratch.path, "password"), "wrong")
    node = context.cluster(registry, 1, {"upstream": {"registries": {
        HOST: {"username": ANN[0], "password_file": password}}}}).nodes[0]
    findings = upstream_findings(node)
    expect(set(findings) == {"fail"} and "credential refused" in findings["fail"], f"findings: {findings}")
