"""Snapshots, pins, stored listings and mounts between a release and this tree: upgrades, rollbacks and mixed clusters."""

import hashlib
import json
import os

from harness.clients.basic import HOST, http_get, http_pull, http_request
from harness.clients.hub_clients import expect_snapshot, file_url, hashes_in, hashes_of, model_files, wait_until_served
from harness.datasets.reader import read_objects
from harness.datasets.synthetic import Dataset, SyntheticStore
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import merged
from harness.operations.artifacts import ORAS, make_artifact
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED

from .release_builds import builds, expect_no_blame, needs_release, release_version, switch

SMALL, LARGE = Dataset(5, 3000), Dataset(1, 9 * MIB)
MODEL, ARTIFACT = "hf:org/model", f"{HOST}/artifact:v1"
MOUNT_PREFIXES = {"bind": (), "link": ("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin")}


def sha256s(files):
    return {path: hashlib.sha256(content).hexdigest() for path, content in files.items()}


class Site:
    """A model, an artifact and two prefixes of objects at their origins, and one node for each of `programs`."""

    def __init__(self, context, *programs):
        scratch = context.scratch
        self.registry, self.hub, self.store = MockRegistry(scratch), MockHub(scratch), SyntheticStore(scratch, SMALL, LARGE)
        self.repo = self.hub.add("org/model", model_files())
        layers = {"config.json": os.urandom(100), "sub/weights.bin": os.urandom(2 * MIB)}
        self.artifact = make_artifact(scratch, "artifact", layers, ORAS)
        self.registry.push(self.artifact, "v1")
        self.files = {MODEL: hashes_of(self.repo), ARTIFACT: sha256s(layers)}
        for dataset in (SMALL, LARGE):
            self.files[f"s3://{BACKED}/{dataset.prefix}"] = sha256s(
                {dataset.key(number).removeprefix(dataset.prefix): dataset.content(number) for number in dataset.numbers})
        self.cluster = context.idle_cluster(self.registry, len(programs),
                                            merged(self.hub.config(), self.store.config(revalidate="never")))
        self.nodes = self.cluster.nodes
        for node, build in zip(self.nodes, programs, strict=True):
            node.change_config({"node": {"labels": {"own": node.name}},
                                "cluster": {"warm_directories": [scratch.dir(node.name, "models")]}})
            build.start(scratch, node)
        self.cluster.wait_joined()

    def traffic(self):
        return {"Hub": self.hub.file_bytes(), "registry": self.registry.blob_bytes(), "store": self.store.counts()}

    def stop_origins(self):
        self.hub.stop()
        self.registry.stop()
        self.store.process.kill()

    def expect_served(self, node):
        expect_snapshot(node.huggingface, self.repo)
        http_pull(node.mirror, self.artifact)
        for dataset in (SMALL, LARGE):
            read_objects(self.store, node, dataset)


def rows(build, node, *words):
    return {row["name"]: row for row in build.json(node, "ls", "--names", *words)["content"]}


def mounts(build, node):
    return {mount["directory"]: mount for mount in build.json(node, "mount")["mounts"]}


def expect_same(found, wanted, what):
    """Both map names to JSON objects. Only the fields that both builds have are compared."""
    expect_equal(sorted(found), sorted(wanted), what)
    for name, fields in wanted.items():
        for key in fields.keys() & found[name].keys():
            expect_equal(found[name][key], fields[key], f"{what}: {key} of {name}")


def expect_listing(node, repo):
    """The Hub has never been asked these questions, so only a stored listing can answer them."""
    wait_for(lambda: http_request("HEAD", file_url(node.huggingface, repo, "absent.json")).status == 404, 30,
             f"{node.name} answers from the listing of {repo.name}", every=0.1)
    answer = http_get(f"{node.huggingface}/api/models/{repo.name}/tree/main/onnx")
    expect_equal(answer.status, 200, "the status of a folder's listing")
    expect_equal({entry["path"]: entry["size"] for entry in json.loads(answer.body)},
                 {path: file.size for path, file in repo.files().items() if path.startswith("onnx/")}, "the folder")


def check_pins(context, writer, reader):
    needs_release((0, 3, 0), "snapshots or stored listings")
    site = Site(context, writer)
    (node,) = site.nodes
    for name in site.files:
        writer.must(node, "warm", "--pin", name)
    listed, traffic = rows(writer, node), site.traffic()
    expect_equal({name for name, row in listed.items() if row["pinned"] and row["complete"]}, set(site.files), "the pins")
    # The store stays up to show that it gets no request.
    site.hub.stop()
    site.registry.filters.append(lambda _request, _proceed: None)
    for build in (reader, writer, reader):
        switch(context.scratch, site.cluster, build)
        for verb in ("gc", "verify"):
            build.must(node, verb)
        expect_same(rows(build, node), listed, "the snapshots")
        expect_listing(node, site.repo)
        site.expect_served(node)
    site.hub.start()
    site.registry.filters.clear()
    site.expect_served(node)
    expect_equal(site.traffic(), traffic, "what the origins have sent")
    for name in site.files:
        reader.must(node, "rm", name)
    switch(context.scratch, site.cluster, writer)
    expect_equal((rows(writer, node), [blob for blob in node.api("blobs")["blobs"] if blob["pinned"]]), ({}, []),
                 "the names and pins that are left")


@case("the release's snapshots, pins and listings serve without their origins after an upgrade and after a rollback")
def _(context):
    check_pins(context, *builds())


@case("this build's snapshots, pins and listings serve without their origins after a rollback")
def _(context):
    check_pins(context, *reversed(builds()))


def check_mounts(context, writer, reader):
    needs_release((0, 3, 0), "mounts")
    needs_mounts()
    site, files = Site(context, writer), {}
    (node,) = site.nodes
    for kind, prefix in MOUNT_PREFIXES.items():
        for name, hashes in site.files.items():
            directory = f"{context.scratch.path}/{kind}-{len(files)}"
            expect_equal(writer.json(node, "mount", name, directory, prefix=prefix)["kind"], kind, f"the mount of {name}")
            files[directory] = hashes
    hf_cache = context.scratch.dir("hf-cache")
    writer.must(node, "mount", MODEL, hf_cache, "--layout", "hf-cache")
    files[hf_cache] = hashes_in(hf_cache)
    if release_version() >= (0, 4, 0):
        joint = context.scratch.dir("joint")
        site.hub.add("org/adapter", model_files())
        writer.must(node, "mount", MODEL, joint, "--layout", "hf-cache", "--with", "hf:org/adapter")
        files[joint] = hashes_in(joint)
    if release_version() >= (0, 4, 0) or writer.waggled == builds()[1].waggled:
        wait_for(lambda: all(row["snapshot"] for row in rows(writer, node).values()), 20, "the last separate segment is deleted")
    mounted, listed = mounts(writer, node), rows(writer, node)
    expect_equal(sorted(mounted), sorted(files), "the mounts")
    site.stop_origins()
    for build in (reader, writer, reader):
        switch(context.scratch, site.cluster, build)
        for verb in ("gc", "verify"):
            build.must(node, verb)
        expect_same(mounts(build, node), mounted, "the mounts")
        expect_same(rows(build, node), listed, "the snapshots")
        for name in site.files:
            expect("is mounted" in build.run(node, "rm", name).stderr, f"rm of the mounted {name} was not refused")
        for directory, hashes in files.items():
            expect_equal(hashes_in(directory + "/"), hashes, f"the files in {directory}")

    further = context.scratch.dir("further")
    reader.must(node, "mount", MODEL, further)
    for directory in files:
        reader.must(node, "umount", directory)
        expect(not os.path.islink(directory) and not hashes_in(directory), f"{directory} is still mounted")
    switch(context.scratch, site.cluster, writer)
    expect_equal((list(mounts(writer, node)), hashes_in(further)), ([further], site.files[MODEL]), "the remaining mount")
    writer.must(node, "umount", further)
    expect_equal(os.listdir(f"{node.config['node']['data_dir']}/volumes"), [], "what is left of the volumes")


@case("the release's bind and link mounts of a model, an artifact and objects outlast an upgrade and a rollback, and unmount")
def _(context):
    check_mounts(context, *builds())


@case("this build's mounts outlast a rollback, and the release unmounts them")
def _(context):
    check_mounts(context, *reversed(builds()))


@case("while the Hub is down, an old and a new node each serve the model that the other has pinned")
def _(context):
    needs_release((0, 3, 0), "stored listings")
    site = Site(context, *builds())
    repos = [site.hub.add(f"org/{node.name}", model_files()) for node in site.nodes]
    for build, node, repo in zip(builds(), site.nodes, repos, strict=True):
        build.must(node, "warm", "--pin", f"hf:{repo.name}")
    site.stop_origins()
    switch(context.scratch, site.cluster, *builds())
    for node, repo in zip(reversed(site.nodes), repos, strict=True):
        expect_listing(node, repo)
        wait_until_served(node.huggingface, repo)
    expect_no_blame(site.nodes)


def answered(build, node, *words):
    """A node that answers late is left out of a cluster view, so this asks until none is."""
    def whole_view():
        view = build.json(node, *words)
        return not view["unanswered"] and view
    return wait_for(whole_view, 30, f"all nodes answer {node.name}")


@case("an old and a new node read each other's reports, also those of several pages")
def _(context):
    needs_release((0, 3, 0), "reports")
    site, holders = Site(context, *builds()), {}
    members = list(zip(builds(), site.nodes, strict=True))
    for build, node in members:
        for number in range(12):
            repo = site.hub.add(f"{node.name}/{'m' * 90}{number}", {"config.json": os.urandom(10 + number)})
            build.must(node, "warm", f"hf:{repo.name}", *(["--pin"] if number % 2 else []))
            holders[f"hf:{repo.name}"] = [node.name]
    for (build, node), (other_build, other) in (members, members[::-1]):
        listed = answered(build, node, "ls", "--names", "--all")["content"]
        expect_equal({row["name"]: row["holders"] for row in listed}, holders, f"the holders that {node.name} lists")
        selected = answered(build, node, "ls", "--names", "--nodes", f"label=own={other.name}")["content"]
        expect_same({row["name"]: row for row in selected}, rows(other_build, other), f"the rows of {other.name}")
        other_build.must(other, "pause")
        status = {row["name"]: (row["paused"], row["cache"]["disk_bytes"])
                  for row in answered(build, node, "status", "--all")["nodes"]}
        expect_equal(status, {each.name: (each is other, each.api("status")["cache"]["disk_bytes"]) for each in site.nodes},
                     f"the status that {node.name} shows")
        other_build.must(other, "resume")
    expect_no_blame(site.nodes)


@case("status --all names a node without reports as too old")
def _(context):
    if release_version() >= (0, 3, 0):
        raise Skip("this release sends reports")
    cluster = context.idle_cluster(MockRegistry(context.scratch), 2)
    old, new = (build.start(context.scratch, node) for build, node in zip(builds(), cluster.nodes, strict=True))
    cluster.wait_joined()
    unanswered = builds()[1].json(new, "status", "--all")["unanswered"]
    expect_equal([(row["name"], "too old" in row["problem"]) for row in unanswered], [(old.name, True)], "the silent nodes")
    expect_no_blame(cluster.nodes)


@case("an old and a new node mount, unmount and remove content by name on each other")
def _(context):
    needs_release((0, 3, 0), "mounts")
    needs_mounts()
    site = Site(context, *builds())
    members = list(zip(builds(), site.nodes, strict=True))
    for (build, node), (other_build, other) in (members, members[::-1]):
        directory = f"{other.home}/models/mounted"
        for name, hashes in site.files.items():
            build.must(node, "warm", name, "--mount", directory, "--nodes", other.name)
            expect_equal(hashes_in(directory), hashes, f"the files of {name} on {other.name}")
            build.must(node, "umount", directory, "--nodes", other.name)
            build.must(node, "rm", name, "--nodes", other.name)
            expect_equal((mounts(other_build, other), rows(other_build, other)), ({}, {}), f"what is left on {other.name}")
    expect_no_blame(site.nodes)
