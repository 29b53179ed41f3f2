"""Unmodified huggingface_hub through the mirror. WAGGLE_SOAK runs every case with every version."""

import json
import os
import pathlib

from harness.clients.hub_clients import (ALL_VERSIONS, VERSIONS, HubClient, hashes_in, hashes_of, in_background, model_files,
                                         snapshot_call, wait_until_served)
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def for_versions(versions, name):
    def register(function):
        for version in versions:
            case(f"version {version} {name}")(lambda context, version=version: function(context, version))
    return register


def start(context, count=1, **config):
    hub = MockHub(context.scratch)
    return hub, *context.cluster(hub, count, {**hub.config(), **config}).nodes


@for_versions(ALL_VERSIONS,
              "takes a model, a dataset and a space despite pages, a 429 and cut bodies, without the Hub's xet store")
def _(context, version):
    hub, node = start(context)
    repos = [hub.add("org/name", model_files(), type=kind) for kind in ("models", "datasets", "spaces")]
    hub.page_size = 3
    hub.truncate(repos[0].files()["model.safetensors"], MIB + 5)
    hub.truncate(repos[0].files()["vocab.txt"], 1000)

    def throttle_first_request(request, proceed):
        if len(hub.requests) == 1:
            hub.throttle(0.5)
        return proceed(request)
    hub.filters.append(throttle_first_request)
    HubClient(context.scratch, version, node.huggingface).expect_snapshots(*repos)
    expect(hub.count(status=429) > 0, "the Hub never answered 429")
    expect(not hub.xet_used() and not hub.count(kind="xet-read-token"), "the client turned to xet")
    expect_equal({request.headers["user-agent"].partition("/")[0] for request in hub.requests}, {"waggle"},
                 "who reached the Hub")


@for_versions(VERSIONS, "does use xet when it is sent straight to the same Hub")
def _(context, version):
    hub = MockHub(context.scratch)
    HubClient(context.scratch, version, hub.endpoint).attempt(snapshot_call(hub.add("org/model", model_files())))
    expect(hub.xet_used(), "the mock's xet hints have no effect, so the other cases prove nothing about them")


@for_versions(VERSIONS, "takes a model from another node while the Hub is down, and reports an unknown one as offline")
def _(context, version):
    hub, first, second = start(context, 2)
    repo = hub.add("org/model", model_files())
    HubClient(context.scratch, version, first.huggingface).expect_snapshots(repo)
    hub.stop()
    if version != "0.36":  # which asks for no tree, so the cluster has none
        wait_until_served(second.huggingface, repo)
    client = HubClient(context.scratch, version, second.huggingface)
    by_branch, directory, unknown = client.attempt(
        "hf.hf_hub_download('org/model', 'config.json')", snapshot_call(repo), "hf.snapshot_download('org/other')")
    expect("value" in by_branch and "value" in directory, f"{by_branch}, {directory}")
    expect_equal(hashes_in(directory["value"]), hashes_of(repo), "the files")
    expect("LocalEntryNotFoundError" in unknown.get("error", []), f"an unknown model: {unknown}")


@for_versions(VERSIONS, "raises the exception that belongs to each refusal, and opens a gate with its token")
def _(context, version):
    hub, node = start(context)
    hub.add("org/model", model_files())
    gated = hub.add("org/gated", model_files(), gated=True, readers={"hf_reader"})
    private = hub.add("org/private", model_files(), private=True, readers={"hf_reader"})
    hub.tokens.add("hf_other")
    HubClient(context.scratch, version, node.huggingface, "hf_reader").expect_snapshots(gated, private)
    refusals = {
        "hf.hf_hub_download('org/model', 'absent.json')": "EntryNotFoundError",
        "hf.hf_hub_download('org/model', 'config.json', revision='absent')": "RevisionNotFoundError",
        "hf.snapshot_download('org/model', revision='absent')": "RevisionNotFoundError",
        **{f"hf.{call}, token={token!r})": error for token in (False, "hf_other") for call, error in [
            ("snapshot_download('org/absent'", "RepositoryNotFoundError"),
            ("hf_hub_download('org/absent', 'config.json'", "RepositoryNotFoundError"),
            ("list_repo_refs('org/absent'", "RepositoryNotFoundError"),
            ("snapshot_download('org/private'", "RepositoryNotFoundError"),
            ("snapshot_download('org/gated'", "GatedRepoError"),
            ("hf_hub_download('org/gated', 'model.safetensors'", "GatedRepoError")]}}
    client = HubClient(context.scratch, version, node.huggingface)
    for (call, error), result in zip(refusals.items(), client.attempt(*refusals), strict=True):
        raised = result.get("error", [])
        expect(error in raised and "LocalEntryNotFoundError" not in raised, f"{call}: {result}, expected {error}")
    [result] = client.attempt("hf.model_info('org/model', token='hf_expired')")
    expect(result["error"][0] == "HfHubHTTPError" and "Invalid credentials" in result["message"], f"a bad token: {result}")
    expect(any(pathlib.Path(client.home).rglob(".no_exist/*/absent.json")), "the client cannot cache the 404")


@for_versions(VERSIONS, "downloads with the hf command, and uses the listing, file system and account calls")
def _(context, version):
    hub, node = start(context)
    header = json.dumps({"w": {"dtype": "U8", "shape": [MIB], "data_offsets": [0, MIB]}}).encode()
    weights = len(header).to_bytes(8, "little") + header + os.urandom(MIB)
    repo = hub.add("org/model", {**model_files(), "model.safetensors": Lfs(weights)}, readers={"hf_user"})
    repo.commit(model_files(), "refs/pr/1")
    hub.page_size = 2
    client = HubClient(context.scratch, version, node.huggingface, "hf_user")
    client.run("hf", "download", "org/model", "--revision", "refs/pr/1", "--local-dir", "out")
    expect_equal(hashes_in(os.path.join(client.home, "out")), hashes_of(repo, "refs/pr/1"), "the files")
    calls = {
        "sorted(hf.list_repo_files('org/model'))": sorted(repo.files()),
        "hf.list_repo_refs('org/model').branches[0].target_commit": repo.resolve(),
        "hf.get_paths_info('org/model', ['model.safetensors'])[0].lfs.sha256": hashes_of(repo)["model.safetensors"],
        "hf.get_safetensors_metadata('org/model').parameter_count": {"U8": MIB},
        "hf.HfFileSystem().cat_file('org/model/model.safetensors', 500000, 500016).hex()": weights[500000:500016].hex(),
        "hf.file_exists('org/model', 'absent')": False,
        "hf.whoami()['name']": "tester"}
    expect_equal(dict(zip(calls, client.evaluate(*calls), strict=True)), calls, "the results")
    expect(not hub.xet_used(), "the client turned to xet")


@for_versions(VERSIONS, "resumes a file by HTTP after the daemon is killed and restarted")
def _(context, version):
    hub, node = start(context, log={"level": "debug"})
    repo = hub.add("org/model", {"model.safetensors": Lfs(os.urandom(16 * MIB))})
    hub.hold_beyond(13 * MIB)
    client = HubClient(context.scratch, version, node.huggingface, HF_HUB_DISABLE_XET="1")
    first_run = in_background(client.attempt, snapshot_call(repo))
    client.wait_for_partial_file()
    node.kill9()
    hub.release()
    node.start().wait_ready()
    [result] = first_run.result()
    if version == "0.36":  # it gives up when a connection breaks, and resumes in its next run
        [result] = client.attempt(snapshot_call(repo))
    expect("value" in result, f"the download failed: {result}")
    expect_equal(hashes_in(result["value"]), hashes_of(repo), "the files")
    wait_for(lambda: "model.safetensors -> 206" in node.log(), 5, "the node logs a range request")


@for_versions(ALL_VERSIONS, "never completes by HTTP a file whose beginning it got corrupted")
def _(context, version):
    hub, node = start(context)
    repo = hub.add("org/model", {"model.safetensors": Lfs(os.urandom(16 * MIB))})
    hub.corrupt(repo.files()["model.safetensors"], MIB, times=1)
    hub.hold_beyond(13 * MIB)
    client = HubClient(context.scratch, version, node.huggingface, HF_HUB_DISABLE_XET="1")
    first_run = in_background(client.attempt, snapshot_call(repo))
    client.wait_for_partial_file()
    hub.release()
    [result] = first_run.result()
    if "error" in result:
        wait_until_served(node.huggingface, repo)
        [result] = client.attempt(snapshot_call(repo))
    expect("value" in result, f"the download fails although the Hub has recovered: {result}")
    expect_equal(hashes_in(result["value"]), hashes_of(repo), "the files")
