"""waggle-csi, called as kubelet calls it. tests/kube has it with a real kubelet."""

import base64
import json
import os
import pathlib
import subprocess

from harness.clients.basic import HOST
from harness.clients.hub_clients import hashes_in, hashes_of, model_files
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, Response, TokenAuth, basic, error
from harness.nodes.cluster import ROOT
from harness.operations.artifacts import make_artifact
from harness.operations.commands import restart, run, run_json, start_nodes
from harness.operations.csi_client import ALREADY_EXISTS, FAILED_PRECONDITION, INVALID_ARGUMENT, OK, UNAVAILABLE, CsiDriver, field
from harness.origins.image import INDEX_TYPE, MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.servers.objects import BACKED, STORE_KEYS, Store
from harness.servers.objects import start_nodes as start_object_nodes

from .mount import expect_read_only

SANITY = os.path.join(ROOT, ".deps", "csi", "csi-sanity")
SOURCE = {"source": "hf:org/model"}


def pull_secret(user, password):
    login = base64.b64encode(f"{user}:{password}".encode()).decode()
    return {".dockerconfigjson": json.dumps({"auths": {HOST: {"auth": login}}})}


def expect_refused(answer, words, target):
    expect(answer[0] == FAILED_PRECONDITION and words in answer[1], f"the answer: {answer}")
    expect(not os.path.exists(target) or not os.listdir(target), f"{target} has files")


@case("a download goes on between calls that tell its progress; the volume cannot be made writable, and outlasts both programs")
def _(context):
    needs_mounts()
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(6 * MIB))
    (node,) = start_nodes(context, hub, hub.config(), {})
    driver, target = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount"
    expect(driver.call("Identity/GetPluginInfo")[2].startswith(field(1, "csi.waggle.dev")), "the driver's name")
    expect_equal(driver.call("Node/NodeGetInfo")[2], field(1, "n1"), "the node's id")
    for attributes in ({}, {"source": "/etc"}, {"source": "file:///etc"}, {**SOURCE, "path": "/etc"}, {**SOURCE, "layout": "x"}):
        expect_equal(driver.publish(target, attributes)[0], INVALID_ARGUMENT, f"the status for {attributes}")

    hub.hold_after(2 * MIB)
    for _ in range(2):
        status, message = driver.publish(target, SOURCE, readonly=False, seconds=2)
        expect(status == UNAVAILABLE and "of 6.2 MiB" in message, f"the answer: {status} {message}")
    expect_equal(len(node.api("warm")["images"]), 1, "the jobs")
    hub.release()
    for _ in range(2):
        expect_equal(driver.publish(target, SOURCE, readonly=False), (OK, ""), "the answer")
    for attributes, readonly in (({"source": "hf:org/other"}, False), ({**SOURCE, "include": "*.json"}, False), (SOURCE, True)):
        expect_equal(driver.publish(target, attributes, readonly=readonly)[0], ALREADY_EXISTS, f"the status for {attributes}")
    # What a container runtime does for a volumeMount without readOnly.
    inner = context.scratch.dir("container")
    subprocess.run(["mount", "--bind", target, inner], check=True)
    subprocess.run(["mount", "-o", "remount,bind,rw", inner], check=False, capture_output=True)
    expect_read_only(inner, "model.safetensors")
    subprocess.run(["umount", inner], check=True)

    driver.process.kill()
    node.kill9()
    restart([node])
    expect_equal(hashes_in(target), hashes_of(repo), "the files")
    expect_equal([mount["kind"] for mount in run_json(node, "mount")["mounts"]], ["overlay"], "the mounts")
    run(node, "rm", SOURCE["source"], status=1)
    driver = CsiDriver(context.scratch, node)
    for _ in range(2):
        expect_equal(driver.unpublish(target), (OK, ""), "the answer")
    expect_equal((os.path.exists(target), run_json(node, "mount")["mounts"]), (False, []), "what is left")


@case("a gated model needs the pod's token, although the node has a token and the files")
def _(context):
    needs_mounts()
    hub, token_file = MockHub(context.scratch), pathlib.Path(context.scratch.dir("secrets"), "token")
    repo = hub.add("org/model", {**model_files(), "README.md": os.urandom(3 * MIB)}, gated=True, readers={"hf_node", "hf_pod"})
    hub.tokens.add("hf_stranger")
    token_file.write_text("hf_node\n")
    (node,) = start_nodes(context, hub, hub.config(token_file=str(token_file)), {})
    run(node, "warm", "--pin", SOURCE["source"])
    driver, pod = CsiDriver(context.scratch, node), context.scratch.dir("pod")
    expect_equal(driver.publish(f"{pod}/a", SOURCE, {"HF_TOKEN": "hf_pod\n"}), (OK, ""), "the answer with the token")
    expect_equal((hashes_in(f"{pod}/a"), hub.file_bytes()), (hashes_of(repo), repo.size()), "the files, and the Hub's bytes")
    expect_equal(driver.publish(f"{pod}/d", SOURCE, {"token": "hf_pod"}), (OK, ""), "the answer with the chart's key")
    expect_refused(driver.publish(f"{pod}/b", SOURCE, {"token": "hf_pod", "HF_TOKEN": "hf_stranger"}), "restricted", f"{pod}/b")
    expect_refused(driver.publish(f"{pod}/b", SOURCE), "HF_TOKEN", f"{pod}/b")
    expect_refused(driver.publish(f"{pod}/b", SOURCE, {"HF_TOKEN": "hf_stranger"}), "restricted", f"{pod}/b")
    hub.stop()
    expect_refused(driver.publish(f"{pod}/b", SOURCE), "hf:org/model", f"{pod}/b")
    expect_refused(driver.publish(f"{pod}/b", {"source": "hf:org/other"}), "must have warmed", f"{pod}/b")
    expect_equal(driver.publish(f"{pod}/c", SOURCE, {"HF_TOKEN": "hf_pod"}), (OK, ""), "the answer without the Hub")
    expect("hf_pod" not in node.log() + driver.process.tail(100), "a log shows the token")


@case("a private artifact needs the pod's pull secret, although the node has the files")
def _(context):
    needs_mounts()
    registry, files = MockRegistry(context.scratch), {"weights.bin": os.urandom(MIB)}
    registry.push(make_artifact(context.scratch, "model", files), "v1")
    (node,) = start_nodes(context, registry, {}, {})
    source = {"source": f"{HOST}/model:v1"}
    run(node, "warm", source["source"])
    refusal = error(401, "UNAUTHORIZED", **{"WWW-Authenticate": 'Basic realm="test"'})
    registry.filters.append(lambda request, proceed: proceed(request)
                            if request.headers.get("authorization") == basic("pod", "right") else refusal)
    driver, target = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount"
    for secrets in ({}, pull_secret("pod", "wrong")):
        expect_refused(driver.publish(target, source, secrets), ".dockerconfigjson", target)
    expect_equal(driver.publish(target, source, pull_secret("pod", "right")), (OK, ""), "the answer with the secret")
    expect(pathlib.Path(target, "weights.bin").read_bytes() == files["weights.bin"], "the file")


@case("a pod logs in at the registry's token server with its pull secret or anonymously, and never as the node")
def _(context):
    needs_mounts()
    registry, password_file = MockRegistry(context.scratch), pathlib.Path(context.scratch.dir("secrets"), "password")
    password_file.write_text("of-node")
    contents = {repo: os.urandom(1000) for repo in ("public", "private")}
    for repo, content in contents.items():
        registry.push(make_artifact(context.scratch, repo, {"file": content}), "v1")
    registry.filters.append(TokenAuth(registry, {"pod": "right", "node": "of-node"}, public=["public"]))
    login = {"upstream": {"registries": {HOST: {"username": "node", "password_file": str(password_file)}}}}
    for node in start_nodes(context, registry, login, {"mirror": {"access": "challenge"}}, {}):
        driver, pod = CsiDriver(context.scratch, node), context.scratch.dir(node.name, "pod")
        for repo, secrets in (("public", {}), ("private", pull_secret("pod", "right"))):
            expect_equal(driver.publish(f"{pod}/{repo}", {"source": f"{HOST}/{repo}:v1"}, secrets), (OK, ""), repo)
            expect(pathlib.Path(pod, repo, "file").read_bytes() == contents[repo], f"the file of {repo}")
        for secrets in ({}, pull_secret("pod", "wrong")):
            answer = driver.publish(f"{pod}/no", {"source": f"{HOST}/private:v1"}, secrets)
            expect_refused(answer, ".dockerconfigjson", f"{pod}/no")
    logins = {request.headers.get("authorization") for request in registry.requests}
    expect(basic("node", "of-node") not in logins, "the node's login was used")


@case("a pod gets no cached blob that its manifest only lists, even if its registry claims to have it")
def _(context):
    needs_mounts()
    registry, content = MockRegistry(context.scratch), os.urandom(5000)
    artifact = make_artifact(context.scratch, "private", {"file": content})
    for repo in ("private", "lacking", "lying", "copy"):
        registry.push(artifact, "v1", repo)
    index = {"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [artifact.manifest.descriptor()]}
    registry.add_manifest("index", json.dumps(index).encode(), INDEX_TYPE, "v1")
    answers = {f"/v2/lacking/blobs/{artifact.layers[0].digest}": error(404, "BLOB_UNKNOWN"),
               f"/v2/lying/blobs/{artifact.layers[0].digest}": Response(200, {}, bytes(len(content)))}
    registry.filters.append(lambda request, proceed: answers.get(request.path) or proceed(request))
    (node,) = start_nodes(context, registry, {}, {})
    run(node, "warm", f"{HOST}/private:v1")
    driver, pod = CsiDriver(context.scratch, node), context.scratch.dir("pod")
    for repo, words in (("lacking", "does not give it"), ("lying", "does not give it"), ("index", artifact.manifest.digest)):
        expect_refused(driver.publish(f"{pod}/{repo}", {"source": f"{HOST}/{repo}:v1"}), words, f"{pod}/{repo}")
    for name in ("first", "second"):
        expect_equal(driver.publish(f"{pod}/{name}", {"source": f"{HOST}/copy:v1"}), (OK, ""), "a repository that has the blob")
    path = f"/v2/copy/blobs/{artifact.layers[0].digest}"
    expect_equal(sum((request.method, request.path) == ("GET", path) for request in registry.requests), 1, "its downloads")


@case("a private bucket needs the pod's keys, although the node has keys and the objects")
def _(context):
    needs_mounts()
    store = Store(context.scratch)
    node = start_object_nodes(context, 1, store).nodes[0]
    store.direct.put(store.bucket, "data/file", b"secret" * 1000)
    source = {"source": f"s3://{BACKED}/data/"}
    run(node, "warm", source["source"])
    driver, target = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount"
    keys = {"AWS_ACCESS_KEY_ID": STORE_KEYS.access, "AWS_SECRET_ACCESS_KEY": STORE_KEYS.secret}
    for secrets in ({}, {**keys, "AWS_SECRET_ACCESS_KEY": "wrong"}):
        expect_refused(driver.publish(target, source, secrets), "AWS_ACCESS_KEY_ID", target)
    expect_equal(driver.publish(target, source, keys), (OK, ""), "the answer with the keys")
    expect_equal(pathlib.Path(target, "file").read_bytes(), b"secret" * 1000, "the file")


@case("csi-sanity passes its tests of the identity and node services that need no controller")
def _(context):
    if not os.path.exists(SANITY):
        raise Skip("./dev soak volumes runs it")
    hub = MockHub(context.scratch)
    driver = CsiDriver(context.scratch, context.cluster(hub, 1, hub.config()).nodes[0])
    done = subprocess.run([
        SANITY, "--csi.endpoint", f"unix://{driver.socket}",
        "--ginkgo.focus", "Identity Service|Node Service", "--ginkgo.no-color",
        "--csi.mountdir", f"{context.scratch.path}/mount", "--csi.stagingdir", f"{context.scratch.path}/staging",
        # These begin with the controller's CreateVolume, which a driver of inline volumes does not have.
        "--ginkgo.skip", "should work|should be idempotent|should remove target path"],
        capture_output=True, text=True, check=False, timeout=120)
    expect(done.returncode == 0 and "SUCCESS! -- 0 " not in done.stdout, done.stdout[-4000:])
    print(" ", done.stdout.strip().splitlines()[-1])
