"""`waggle doctor` names the cause and the fix of common faults, each caused on real daemons."""

import base64
import hashlib
import json
import os
import shutil
import socket
import subprocess

from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import Authority, BasicAuth, MockRegistry, TokenAuth
from harness.mocks.store import Store
from harness.network.namespace import LyingDns, enter_private_network
from harness.nodes.cluster import GOSSIP_PORT, make_key
from harness.operations.commands import run
from harness.operations.doctor import containerd_files, doctor, expect_diagnosis, problems_of_all
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers import objects
from harness.servers.objects import STORE_KEYS, write_private


def checks_of(found):
    """A test machine's clock may have no time service."""
    return sorted(set(found) - {"clock"})


def key_id(path):
    """The byte by which packets name a key: docs/internals/wire-gossip.md."""
    with open(path) as file:
        return hashlib.blake2b(base64.b64decode(file.read()), digest_size=16).digest()[0]


def drop(*matches):
    rules = "".join(f"    {match} drop\n" for match in matches)
    subprocess.run(["nft", "-f", "-"], check=True, text=True, timeout=10, input=(
        f"table inet faults {{\n  chain arriving {{\n    type filter hook input priority 0\n{rules}  }}\n}}\n"))


def endpoint(node):
    return f"{node.address}:{GOSSIP_PORT}"


@case("a wrong key, a wrong name, blocked UDP, TCP blocked one way and an empty DNS name are told apart")
def _(context):
    enter_private_network(context.scratch)
    LyingDns(context.scratch, {})
    cluster = context.idle_cluster(MockRegistry(context.scratch), 3)
    first, _second, closed = cluster.start().nodes
    other_key = os.path.join(context.scratch.dir("keys"), "other.key")
    while not os.path.exists(other_key) or key_id(other_key) == key_id(cluster.key_file):
        make_key(other_key)
    wrong_key = cluster.add({"cluster": {"key_files": [other_key]}})
    wrong_name = cluster.add({"cluster": {"name": "e2e-typo"}})
    no_udp = cluster.add()
    no_records = cluster.add({"cluster": {"join": [f"dns:peers.test:{GOSSIP_PORT}"]}})
    drop(f"ip daddr {closed.address} tcp dport {GOSSIP_PORT}", f"ip daddr {no_udp.address} udp dport {GOSSIP_PORT}")
    faulty = [node.start() for node in (wrong_key, wrong_name, no_udp, no_records)]
    wait_for(lambda: all(node.alive() for node in faulty), 20, "the faulty nodes listen")
    wait_for(lambda: sum(value > 0 for name, _, value in first.metrics().samples
                         if name == "waggle_gossip_dropped_total") >= 2, 20, "both kinds of join attempt have arrived")
    found = dict(zip([first, closed, *faulty], problems_of_all(context, [first, closed, *faulty]), strict=True))

    expect_diagnosis(found[wrong_key], "cluster", "fail", ["cluster key", "differs", endpoint(first)],
                     [f"of a working member to {other_key}", "waggle reload"])
    expect_diagnosis(found[wrong_name], "cluster", "fail", ['cluster.name ("e2e-typo") differs', endpoint(first)],
                     ["set cluster.name on this node", "restart"])
    expect_diagnosis(found[no_udp], "udp", "fail", ["UDP is blocked", endpoint(first)], [f"allow UDP port {GOSSIP_PORT}"])
    expect_diagnosis(found[no_records], "hints", "fail", ["dns:peers.test", "no address records"], ["A or AAAA record"])
    for node, cause in zip(faulty, ("cluster", "cluster", "udp", "hints"), strict=True):
        expect_equal([finding["check"] for check in ("cluster", "udp", "tcp", "hints")
                      for finding in found[node].get(check, [])], [cause], f"the causes that {node.name} names")

    expect_diagnosis(found[first], "cluster", "warn", ["cluster key", f"of {endpoint(wrong_key)}"],
                     [f"copy this node's {cluster.key_file}"])
    expect_diagnosis(found[first], "cluster", "warn", ["cluster.name", f"by {endpoint(wrong_name)}"],
                     ['set cluster.name to "e2e" on those nodes'])
    expect_diagnosis(found[first], "tcp", "warn", [f"this node cannot connect over TCP to n3 at {endpoint(closed)}"],
                     [f"allow TCP from this node to port {GOSSIP_PORT}"])
    expect_diagnosis(found[closed], "tcp", "warn", ["cannot connect over TCP to this node", "n1 (", "n2 ("],
                     [f"allow incoming TCP to port {GOSSIP_PORT}"])
    expect_equal((checks_of(found[first]), len(found[first]["tcp"])), (["cluster", "tcp"], 1), "the first node")
    expect_equal((checks_of(found[closed]), len(found[closed]["tcp"])), (["tcp"], 1), "the node that is closed to TCP")

    # The fix that the doctor names works, and ends the finding on both sides.
    with open(cluster.key_file) as file:
        write_private(other_key, file.read())
    expect_equal(wrong_key.waggle("reload").returncode, 0, "reload with the right key")
    wait_for(lambda: first.alive_members() == 4, 20, "the node has joined")
    expect(endpoint(wrong_key) not in json.dumps(doctor(context, first)[1]), "the corrected node is still named")


def write_secrets(home, docker_host, password, token, s3_secret):
    auths = {docker_host: {"auth": base64.b64encode(f"ann:{password}".encode()).decode()},
             "unused.test": {"auth": base64.b64encode(b"ann:unused").decode()}}
    write_private(f"{home}/config.json", json.dumps({"auths": auths}))
    write_private(f"{home}/password", password)
    write_private(f"{home}/token", token)
    write_private(f"{home}/s3", f"[default]\naws_access_key_id = {STORE_KEYS.access}\naws_secret_access_key = {s3_secret}\n")


@case("refused credentials, an untrusted certificate and a missing store are found before any client asks")
def _(context):
    scratch, home = context.scratch, context.scratch.dir("secrets")
    registry, trusted = MockRegistry(scratch), Authority(scratch, "trusted")
    in_docker_config = MockRegistry(scratch, tls=trusted.issue("in-docker-config", "127.0.0.1"))
    registry.filters.append(TokenAuth(registry, {"ann": "right-password"}))
    in_docker_config.filters.append(BasicAuth({"ann": "right-password"}))
    authority = Authority(scratch)
    private = MockRegistry(scratch, tls=authority.issue("registry", "127.0.0.1"))
    hub, bucket = MockHub(scratch), objects.Store(scratch)
    hub.tokens.add("hf_right")
    docker_host = in_docker_config.endpoint.removeprefix("https://")
    shutil.copy(trusted.certificate, os.path.join(scratch.dir("certs.d", docker_host), "ca.crt"))
    write_secrets(home, docker_host, "wrong-password", "hf_wrong", "wrong-s3-secret")
    store = f"{scratch.path}/containerd/io.containerd.content.v1.content"
    node = context.cluster(registry, 1, {
        "upstream": {"docker_config": f"{home}/config.json", "certs_dirs": [scratch.dir("certs.d")],
                     "allow": ["registry.test", "private.test", "127.0.0.1"], "allow_local": [docker_host],
                     "registries": {"registry.test": {"username": "ann", "password_file": f"{home}/password"},
                                    "private.test": {"endpoint": private.endpoint}}},
        "huggingface": {"endpoint": hub.endpoint, "token_file": f"{home}/token"},
        "objects": {"buckets": {"models": bucket.bucket_config(credentials_file=f"{home}/s3")}},
        "cache": {"containerd": {"content_store": store}}}).nodes[0]

    code, found, everything = doctor(context, node, containerd=containerd_files(context, "http://other.test:5000"))
    expect_diagnosis(found, "upstream", "fail", ["registry.test", "credential refused"], ["upstream.registries"])
    expect_diagnosis(found, "upstream", "fail", [f"{docker_host}: credential refused"], ["upstream.docker_config"])
    expect_diagnosis(found, "upstream", "fail", ["private.test", "certificate"], ["upstream.certs_dirs", "ca_file"])
    expect_diagnosis(found, "huggingface", "fail", [f"refuses the token in {home}/token"], ["create an access token"])
    expect_diagnosis(found, "buckets", "fail", ["bucket models", "refuses this node's access key (SignatureDoesNotMatch)"],
                     [f"valid access key and secret to {home}/s3"])
    expect_diagnosis(found, "store", "warn", [f"{store} does not exist"], ["set cache.containerd.content_store"])
    expect_diagnosis(found, "containerd", "warn", ["containerd does not use waggle's mirror"], ["waggle containerd apply"])
    expect_equal((code, len(found["upstream"])), (1, 3), f"exit code and findings of {found['upstream']}")
    for secret in ("wrong-password", "hf_wrong", "wrong-s3-secret", STORE_KEYS.access):
        expect(secret not in json.dumps(everything), f"the report has the secret {secret}")

    write_secrets(home, docker_host, "right-password", "hf_right", STORE_KEYS.secret)
    os.makedirs(f"{store}/ingest")
    node.change_config({"upstream": {"registries": {"private.test": {"ca_file": authority.certificate}}}})
    expect_equal(node.waggle("reload").returncode, 0, "reload")
    # The token and the S3 key are read again at most once a second.
    wait_for(lambda: not checks_of(doctor(context, node)[1]), 20, "the fixes end every finding", every=0.3)


@case("a bucket's store gets no advice for registries, and its unused virtual host no warning")
def _(context):
    scratch = context.scratch
    enter_private_network(scratch)
    LyingDns(scratch, {"store.test": ["127.0.0.1"]})
    refusing = Store(scratch)
    refusing.status = (403, {})
    authority = Authority(scratch)
    untrusted = MockRegistry(scratch, tls=authority.issue("store", "127.0.0.1"))
    keys = write_private(f"{scratch.path}/s3", "ACCESS:SECRET")
    endpoints = {"refusing": f"http://store.test:{refusing.port}", "untrusted": untrusted.endpoint, "down": "https://127.0.0.1:9"}
    buckets = {name: {"endpoint": url, "credentials_file": keys} for name, url in endpoints.items()}
    buckets["virtual"] = {"endpoint": "http://store.test:9", "credentials_file": keys, "addressing": "virtual"}
    [node] = context.cluster(MockRegistry(scratch), 1, {
        "objects": {"buckets": buckets}, "upstream": {"registries": {"127.0.0.1:9": {"ca_file": authority.certificate}}}}).nodes
    found = doctor(context, node)[1]
    expect_equal(checks_of(found), ["buckets"], f"the checks of {json.dumps(found, indent=1)}")
    expect_diagnosis(found, "buckets", "fail", ["bucket untrusted", "certificate"], ["ca_file"])
    expect_diagnosis(found, "buckets", "fail", ["bucket down"], ["objects.buckets.down.endpoint"])
    expect_diagnosis(found, "buckets", "fail", ["bucket virtual", "virtual.store.test"], ["objects.buckets.virtual.endpoint"])
    expect("registry" not in json.dumps(found["buckets"]), f"{found['buckets']}")


@case("a 403 for a bucket without credentials names them as missing: to clients, in the log and in doctor")
def _(context):
    store = Store(context.scratch)
    store.status = (403, {})
    [node] = objects.idle_nodes(context, 1, config={
        "objects": {"buckets": {"private": {"endpoint": f"http://{store.host}"}}}}).start().nodes
    client = objects.s3(node)
    warmed = run(node, "warm", "s3://private/key", status=1)
    said = {"GetObject": client.get("private", "key").body.decode(),
            "ListObjects": client.request("GET", "/private").body.decode(),
            "get": run(node, "get", "s3://private/key", "-o", f"{node.home}/got", status=1).stderr,
            "warm": warmed.stdout + warmed.stderr,
            "explain": run(node, "explain", "s3://private/key").stdout,
            "doctor": json.dumps(doctor(context, node)[1].get("buckets")), "log": node.log()}
    words = ("no credentials are configured", "objects.buckets.private.credentials_file", "objects.buckets.private.anonymous")
    expect_equal({name: text for name, text in said.items() if not all(word in text for word in words)}, {}, "silent ones")


@case("a full disk, an unreadable Docker config and a pause are named, while a registry and the Hub hang")
def _(context):
    scratch = context.scratch
    enter_private_network(scratch)
    hanging = socket.create_server(("127.0.0.1", 0))
    scratch.defer(hanging.close)
    url = f"http://127.0.0.1:{hanging.getsockname()[1]}"
    docker_config = f"{scratch.path}/config.json"
    os.symlink(docker_config, docker_config)  # a loop, which not even root can read
    hub = MockHub(scratch)
    cluster = context.idle_cluster(MockRegistry(scratch), 1, {"cache": {"min_free": "1MiB"}})
    node = cluster.nodes[0]
    node.change_config({"upstream": {"docker_config": docker_config}, "huggingface": {"endpoint": hub.endpoint}})
    waiting = cluster.add({"upstream": {"registries": {"registry.test": {"endpoint": url}}},
                           "huggingface": {"endpoint": url, "token_file": write_private(f"{scratch.path}/token", "hf_x")}})
    data = node.config["node"]["data_dir"]
    subprocess.run([*scratch.prefix, "mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", data], check=True, timeout=10)
    cluster.start()
    subprocess.run([*scratch.prefix, "dd", "if=/dev/zero", f"of={data}/filler", "bs=64k"], capture_output=True, timeout=10)
    expect_equal(node.waggle("pause", "--for", "1h").returncode, 1, "a pause that applies, but cannot be saved")

    found, hung = problems_of_all(context, [node, waiting])
    expect_diagnosis(found, "data_dir", "fail", ["the disk is full", data], ["free space", "node.data_dir"])
    expect_diagnosis(found, "disk", "warn", ["0 MiB free", "cache.min_free"], ["free space"])
    expect_diagnosis(found, "upstream", "warn", [docker_config, "cannot be read"], ["can read", "upstream.docker_config"])
    expect_diagnosis(found, "paused", "warn", ["paused this node for another"], ["waggle resume"])
    expect_equal(hub.requests, [], "requests to the Hub from a node without a token")
    expect_diagnosis(hung, "upstream", "fail", ["registry.test", "no answer"], ["firewall"])
    expect_diagnosis(hung, "huggingface", "fail", ["no answer"], ["huggingface.endpoint"])
    expect_equal(checks_of(hung), ["huggingface", "upstream"], "findings next to a paused member")
