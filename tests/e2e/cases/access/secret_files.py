"""Secret files as people write them, and what a reload says about them and about the configuration."""

import json
import os
import pathlib
import subprocess

from harness.access.tenants import socket_api
from harness.clients.basic import http_get
from harness.clients.s3_client import Keys
from harness.mocks.mock_hub import MockHub, Response
from harness.nodes.cluster import program
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment
from harness.servers.objects import idle_nodes, s3, write_private


class Scene:
    """A node whose files have the given texts. `upstream` records its requests to the Hub and to a store."""

    def __init__(self, context, keys="u:pw\n", token="hf_first\n", credentials="FIRST:secret\n", bucket="weights"):
        self.upstream = MockHub(context.scratch)
        self.upstream.filters.append(lambda *_: Response(200))
        self.keys, self.token, self.credentials = (
            write_private(f"{context.scratch.path}/{name}.txt", text)
            for name, text in (("keys", keys), ("token", token), ("credentials", credentials)))
        store = {"endpoint": self.upstream.endpoint, "bucket": bucket, "credentials_file": self.credentials}
        self.node = idle_nodes(context, 1, config={
            **self.upstream.config(token_file=self.token),
            "objects": {"access": "challenge", "access_keys_file": self.keys, "buckets": {"weights": store}}}).start().nodes[0]

    def logins(self, *pairs):
        return [s3(self.node, Keys(*pair.split(":"))).request("GET", "/weights", {"location": ""}).status for pair in pairs]

    def sent_to_hub(self):
        expect_equal(http_get(self.node.huggingface + "/api/models/a/b/refs").status, 200, "a read at the Hub")
        return self.upstream.requests[-1].headers.get("authorization")

    def sent_to_store(self):
        s3(self.node, Keys("u", "pw")).request("HEAD", "/weights")
        return self.upstream.requests[-1]

    def reload(self, path, text, code=0):
        write_private(path, text)
        done = self.node.waggle("reload")
        expect_equal(done.returncode, code, f"reload with {text!r}: {done.stderr}")
        return done.stdout + done.stderr

    def expect_named(self, reloaded, words):
        """Every report has `words`, and none the secret "hush"."""
        checked = subprocess.run([program("waggled"), "--config", self.node.config_path, "--check"], capture_output=True,
                                 text=True, timeout=20, env=clean_environment())
        for said in (reloaded, checked.stderr, json.dumps(socket_api(self.node, "doctor")), self.node.log()):
            expect(words in said and "hush" not in said, f"{words!r} in {said}")


@case("a removed access key stops working although another line, or the configuration, is bad")
def _(context):
    scene = Scene(context)
    expect_equal(scene.logins("u:pw"), [200], "before")
    said = scene.reload(scene.keys, "v:pw2\nhush\n", code=1)
    expect_equal(scene.logins("u:pw", "v:pw2"), [403, 200], "the removed key and the good line")
    scene.expect_named(said, f"{scene.keys}: line 2")
    expect_equal(scene.node.waggle("reload").returncode, 1, "a second reload")
    os.remove(scene.keys)
    expect_equal((scene.node.waggle("reload").returncode, scene.logins("v:pw2")), (1, [403]), "without the file")
    expect("objects.access_keys_file" in scene.reload(scene.keys, "u:pw\n"), "the reload names the change")
    scene.node.change_config({"log": {"level": "loud"}})
    scene.reload(scene.keys, "", code=1)
    expect_equal(scene.logins("u:pw"), [403], "after a refused reload")


@case("access keys are read from variables and quotes, and a variable's name is no login")
def _(context):
    scene = Scene(context, keys="ACCESS_KEY=u\nSECRET_KEY=pw\n")
    expect_equal(scene.logins("u:pw", "ACCESS_KEY:u", "SECRET_KEY:pw"), [200, 403, 403], "variables")
    scene.reload(scene.keys, '"v:pw"\n')
    expect_equal(scene.logins("v:pw"), [200], "quotes")


@case("the Hub token is read from quotes, variables, a header and below a comment")
def _(context):
    scene = Scene(context, token='"hf_node"\n')
    expect_equal(scene.sent_to_hub(), "Bearer hf_node", "quotes")
    for number, form in enumerate(("HF_TOKEN={}\n", "export HF_TOKEN={}\n", "Bearer {}\n", "# ci token\n{}\n")):
        scene.reload(scene.token, form.format(f"hf_{number}"))
        expect_equal(scene.sent_to_hub(), f"Bearer hf_{number}", form)
    said = scene.reload(scene.token, "hf_hush\nhf_hush2\n", code=1)
    expect_equal(scene.sent_to_hub(), None, "two tokens")
    scene.expect_named(said, f"{scene.token}: line 2")


@case("store credentials are read in s3fs's form, and an ambiguous line is named")
def _(context):
    scene = Scene(context, credentials="weights:AKIAX:sec/ret+1\n")
    expect("Credential=AKIAX/" in scene.sent_to_store().headers["authorization"], "s3fs's form")
    said = scene.reload(scene.credentials, "minio:hush:hush\n")
    expect("Credential=minio/" in scene.sent_to_store().headers["authorization"], "a secret with a colon")
    scene.expect_named(said, f"{scene.credentials}: line 1: the second colon")
    scene.expect_named(scene.reload(scene.credentials, "a:hush\nb:hush\n", code=1), f"{scene.credentials} line 2")


@case("a bucket may be named by its ARN")
def _(context):
    expect_equal(Scene(context, bucket="arn:aws:s3:::team").sent_to_store().path.rstrip("/"), "/team", "the path at the store")


@case("a cluster key is read from a variable, and a password that looks like one is named")
def _(context):
    scene = Scene(context)
    key = pathlib.Path(scene.node.config["cluster"]["key_files"][0])
    expect_equal(scene.reload(key, f"# production\nexport CLUSTER_KEY={key.read_text()}"), "nothing changed\n", "the same key")
    password = f"{context.scratch.path}/password"
    scene.node.change_config({"upstream": {"registries": {"registry.test": {"username": "ann", "password_file": password}}}})
    scene.expect_named(scene.reload(password, "PASSWORD=hush\n"), f"{password} are sent as part of the password")
    expect("in hex" in scene.reload(key, "ab" * 32, code=1), "a key in hex")


@case("a reload says what changed, and fails with file and line for a key that needs a restart")
def _(context):
    node = idle_nodes(context, 1, config={"node": {"name": ""}}).start().nodes[0]
    node.change_config({"cache": {"max_bytes": "8192MiB"}})
    expect_equal(node.waggle("reload").stdout, "nothing changed\n", "the same value in another unit")
    node.change_config({"log": {"level": "debug"}, "upstream": {"registries": {"a.test": {"insecure": True}}}})
    expect_equal(node.waggle("reload").stdout,
                 "log.level: changed from info to debug\nupstream.registries.a.test: added\n", "text")
    node.change_config({"log": {"level": "info"}, "mirror": {"access": "challenge"}})
    line = pathlib.Path(node.config_path).read_text().splitlines().index('  access: "challenge"') + 1
    pending = f"{node.config_path}:{line}: mirror.access: changed, which needs a restart of waggled"
    for changed in (["log.level: changed from debug to info"], []):
        done = node.waggle("--json", "reload")
        report = json.loads(done.stdout)
        expect_equal((done.returncode, report["reloaded"], report["changed"], report["not_applied"]),
                     (1, False, changed, [pending]), "JSON")
        expect(pending in done.stderr, done.stderr)
    node.change_config({"mirror": {"access": "open"}})
    expect_equal(node.waggle("reload").returncode, 0, "with the change taken back")
