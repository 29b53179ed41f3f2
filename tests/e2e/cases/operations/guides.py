"""The README and the guides stay true: their commands are run and print what the page shows, and the tests that they cite exist.

Each page gets new machines. Every command in a shell block is run on node1, unless NOT_RUN lists it, or its comment says
`on node2` or `on each node`. It runs as root, or `as alice`. A block that begins with a comment such as
`# /etc/waggle/waggle.yaml` is written to that file on all machines. Give other text a language, such as `text`."""

import contextlib
import io
import json
import os
import re
import shlex
import subprocess
import tarfile

from harness.clients.basic import http_get
from harness.clients.hub_clients import ENVIRONMENTS, hashes_in, hashes_of
from harness.clients.s3_client import S3Client
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import Authority, MockRegistry, Response
from harness.network.lan import Lan
from harness.nodes.cluster import make_key
from harness.operations.documentation import TREE, File, blocks, commands, pages, resembles, steps, test_names
from harness.operations.empty_machine import EmptyMachine
from harness.origins.image import make_image
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import Timeout, wait_for
from harness.servers.objects import STORE_KEYS, tool

ANY_PAGE = "*"
# (page, pattern for the start of the command, why it is not run here, the test that covers it or None). The first match counts.
NOT_RUN = [
    ("README.md", r"\./dev test", "it runs this test", None),
    ("README.md", r"\./dev demo", "it builds first; the same scenario is a test", "flash_crowd: five nodes fetch one image"),
    ("ansible.md", r"ansible-playbook ", "needs machines with systemd and sshd", "package: Ansible prepares"),
    ("apptainer.md", r"apptainer ", "needs a private registry", "pull_logins: after `registries apply`, Apptainer pulls"),
    ("apptainer.md", r"echo 'machine|.*enroot import", "Debian 12 has no enroot", "pull_logins: enroot pulls from a mirror port"),
    ("bare-metal.md", r"tar -xzf|/usr/lib/waggle/uninstall", "needs a package build", "package: the tarball brings"),
    ("bare-metal.md", r"install -d -o waggle|echo 'WAGGLE_CACHE_DISKS", "needs the package and its disks", None),
    ("cloud-buckets.md", r"waggle (mount|warm) |aws ", "needs buckets at two clouds",
     "cloud_stores: GCS: three nodes mount a folder"),
    ("clouds.md", r"helm |kubectl ", "needs Kubernetes", "platform_cases: zones come from Node labels"),
    ("disks.md", r"install -d ", "needs the package's user and a lost disk", None),
    ("disks.md", r"cp -a ", "needs disks with content", "several_disks: added disks keep the content"),
    ("docker.md", r"(HTTP_PROXY=\S+ )?ollama ", "needs a registry of models", "pull_answers: Ollama pulls a model"),
    ("from-source.md", r"apt-get install|dev\.d/build/msgpack|meson setup", "a whole build takes minutes",
     "install: two nodes pull as an unprivileged user"),
    ("hosts.md", r"sysctl |mdadm ", "changes the machine that runs the test", None),
    ("huggingface.md", r"python -c 'from transformers", "only the soak installs transformers",
     "hub_real_model: transformers loads"),
    ("kubernetes.md", r"\./dev image|skopeo copy|ctr ", "the image takes minutes to build",
     "image_cases: three nodes run waggle"),
    ("kubernetes.md", r"kind ", "kind needs Docker and Docker Hub", None),
    ("monitoring.md", r"ssh ", "needs an SSH server, and runs until it is interrupted", None),
    ("pins.md", r"kubectl ", "needs Kubernetes", "pin_cases: kubectl apply keeps an image"),
    ("podman.md", r"podman login", "needs a private registry", None),
    ("s3-access.md", r"kubectl ", "needs Kubernetes", "chart: the chart leads pods to their node's S3 API"),
    ("slurm.md", r"#!/bin/bash", "needs Slurm; `./dev soak publications` runs these very scripts", None),
    ("tutorial.md", r"", "starts its own nodes", "tutorial: its commands lead to a shared pull"),
    (ANY_PAGE, r"\./dev package|apt-get ", "needs a package build", "package: the package: two machines install it"),
    (ANY_PAGE, r"systemctl (?!restart waggled)", "needs systemd", None),
    (ANY_PAGE, r"helm |kubectl |deploy/wait-for-pods", "needs Kubernetes", "node_cases: helm puts waggle on three nodes"),
    (ANY_PAGE, r"docker |oras ", "needs dockerd and other registries", "pull_logins: Docker logs in and pulls by a"),
    (ANY_PAGE, r"(\w+=\S+ )*vllm ", "needs a GPU", None),
]

STORE, SITE = "10.0.0.8", "10.0.0.9"
STORE_NAME, SITE_NAMES = "s3.eu-west-1.amazonaws.com", ("example.org", "registry-1.docker.io", "registry.example")
MIB, ALICE = 1 << 20, 1000
WEIGHTS = {"model.gguf": os.urandom(2 * MIB), "llama/model.gguf": os.urandom(3 * MIB), "llama/params.json": b"{}"}
CONFIGURATION = "/etc/waggle/waggle.yaml"
K3S = "/var/lib/rancher/k3s/agent/etc/containerd"
COMPARISON = TREE / "docs/reference/comparison.md"
PARTS = 4  # cases that share the pages
WITH_LOCAL_BUCKETS = {"remove-node.md", "local-buckets.md"}  # these get a third node
# These only look, so they are repeated until the nodes have told each other what the page shows.
LOOKS = r"waggle (status|members|ls|who-has|explain|doctor|objects status|events)\b|curl .*:30004/"
PULL = "curl -sS -A containerd/2 -H 'Accept: application/vnd.oci.image.manifest.v1+json' 127.0.0.1:30000/v2/team"
# What has happened on node1 before the page begins.
BEFORE = {
    "bypass.md": f"{PULL}/web/manifests/v2?ns=registry.example; sed -i /config_path/d /etc/containerd/config.toml",
    "monitoring.md": "waggle warm registry.example/team/app:v1 --nodes node2 && waggle warm registry.example/team/app:v1",
    "remove-node.md": "waggle publish checkpoint waggle://run1 && curl -fX PUT 127.0.0.1:30006/scratch && "
                      "waggle put shard-000.tar s3://scratch/",
    "sick-disk.md": "waggle warm hf:org/model",
    "sizing.md": "waggle warm hf:org/model",
    "troubleshooting.md": "waggle containerd apply",
    "upgrading.md": "waggle publish checkpoint waggle://run1",
}


def exemption(command):
    entries = (entry for entry in NOT_RUN if entry[0] in (command.page, ANY_PAGE))
    return next((entry for entry in entries if re.match(entry[1], command.text)), None)


def typed(command):
    if re.search(r"#.*\bas alice\b", command.text):
        return f"setpriv --reuid {ALICE} --regid {ALICE} --clear-groups bash -c {shlex.quote(command.text)}"
    return command.text


def tar_with(name, content):
    archive, member = io.BytesIO(), tarfile.TarInfo(name)
    member.size = len(content)
    with tarfile.open(fileobj=archive, mode="w") as file:
        file.addfile(member, io.BytesIO(content))
    return archive.getvalue()


class Origins:
    """Stand-ins for the servers that the guides name, on a network that has no route to anywhere else."""

    def __init__(self, host):
        scratch, self._host = host.scratch, host
        self.authority = Authority(scratch)
        certificate, key = self.authority.issue("origins", STORE, STORE_NAME, *SITE_NAMES)
        certificates = scratch.dir("minio", "certs")
        os.link(certificate, f"{certificates}/public.crt")
        os.link(key, f"{certificates}/private.key")
        host.start("minio", [tool("minio"), "server", scratch.dir("minio", "data"), "--address", f"{STORE}:443", "--quiet",
                             "--certs-dir", certificates], env={
            "HOME": scratch.dir("minio"), "MINIO_ROOT_USER": STORE_KEYS.access, "MINIO_ROOT_PASSWORD": STORE_KEYS.secret,
            "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_API_ODIRECT": "off"})
        with host.inside():
            self.hub, site = MockHub(scratch, SITE), MockRegistry(scratch, SITE, 443, tls=(certificate, key))
            site.push(make_image(scratch.dir("images", "nginx"), "library/nginx", [1000]), "1")
            site.push(make_image(scratch.dir("images", "app"), "team/app", [3 * MIB]), "v1")
        data_set = Response(200, body=tar_with("set.txt", b"a data set"))
        site.filters.append(lambda request, proceed: data_set if request.path == "/set.tar" else proceed(request))
        site.filters.append(lambda request, proceed: Response(500) if "/team/web/" in request.path else proceed(request))
        self.hub.add("Qwen/Qwen3-8B", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(300_000))})
        self.model = self.hub.add("org/model", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(4 * MIB)),
                                                "old.bin": Lfs(os.urandom(MIB))})
        self.hub.add("org/draft", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(MIB))})
        self.hub.add("org/data", {"main/train.parquet": Lfs(b"rows"), "extra/train.parquet": Lfs(b"more")},
                     type="datasets")

    def fill_store(self):
        store = S3Client(f"https://{STORE}", STORE_KEYS, self.authority.certificate)

        def is_ready():
            with contextlib.suppress(OSError):
                return store.request("GET", "/minio/health/cluster").status == 200

        with self._host.inside():
            wait_for(is_ready, 60, "MinIO is ready")
            store.create_bucket("team-weights")
            for key, content in WEIGHTS.items():
                store.put("team-weights", key, content)


def sections(text):
    """{top-level key: its lines} of YAML."""
    return {section.partition(":")[0]: section for section in re.findall(r"^\w.*\n(?: .*\n)*", text, re.M)}


def first_file(page, path):
    return next(step.text for step in steps(page) if isinstance(step, File) and step.path == path)


class Node:
    """A machine with the package, and with the configuration of the README, the S3 guide and the containerd guide."""

    def __init__(self, host, page, origins, key):
        tools = [os.path.dirname(tool("python")), os.path.dirname(tool("s5cmd")), f"{ENVIRONMENTS}/2/bin"]
        sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        machine = self.machine = EmptyMachine(host, f"{page}-{host.name}", tools, {
            "SSL_CERT_FILE": "/etc/ca.pem", "LANG": "C.UTF-8", "WAGGLE_NODE_NAME": host.name, "WAGGLE_CACHE_MIN_FREE": "1GiB",
            "WAGGLE_HUGGINGFACE_ENDPOINT": origins.hub.endpoint, **sanitizers})
        self.name, self._daemon, self._settings = host.name, None, {}
        machine.copy(origins.authority.certificate, "/etc/ca.pem")
        machine.copy(key, "/etc/waggle/cluster.key")
        machine.write("/etc/hosts", f"127.0.0.1 localhost\n{STORE} {STORE_NAME}\n{SITE} {' '.join(SITE_NAMES)}\n")
        machine.write("/etc/waggle/aws-credentials", f"{STORE_KEYS.access}:{STORE_KEYS.secret}\n")
        machine.path("/etc/waggle/aws-credentials").chmod(0o600)
        self.write(CONFIGURATION, blocks("README.md", "yaml")[0])
        if page not in ("bare-metal.md", "objects.md"):
            self.write(CONFIGURATION, first_file("objects.md", CONFIGURATION))
        containerd = "version = 2\n" + blocks("runtimes.md", "toml")[0]
        machine.write("/etc/containerd/config.toml", containerd)
        machine.write(f"{K3S}/config.toml", containerd.replace("/etc/containerd", K3S))
        machine.path("/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256").mkdir(parents=True)
        machine.write("/etc/overlaybd/overlaybd.json", "{}\n")
        machine.write("/etc/passwd", machine.path("/etc/passwd").read_text() + f"alice:x:{ALICE}:{ALICE}::/tmp:/bin/sh\n")
        machine.path("/tmp").chmod(0o1777)
        machine.write("/home/user/checkpoint/weights", WEIGHTS["model.gguf"])
        machine.write("/home/user/shard-000.tar", tar_with("sample.txt", b"the first sample"))

    def write(self, path, text):
        """The configuration keeps those of its top-level keys that `text` lacks."""
        if path == CONFIGURATION:
            self._settings |= sections(text)
            text = "".join(self._settings.values())
        self.machine.write(path, text)
        self.machine.path(path).chmod(0o600)

    def is_started(self):
        return self._daemon is not None

    def restart(self):
        if self._daemon:
            expect_equal(self._daemon.stop(60), 0, f"{self._daemon.tail()}\nthe exit code of waggled")
        command = re.search(r"^ExecStart=\S*/(waggled .*)", (TREE / "deploy/systemd/waggled.service").read_text(), re.M)[1]
        self._daemon = self.machine.start("waggled", "exec " + command)

    def wait_until_joined(self, count, needs_buckets):
        def has_buckets():
            return json.loads(http_get("http://127.0.0.1:30004/api/v1/objects").body)["table"]["synced"]

        def has_joined():
            expect(self._daemon.running(), f"waggled ended:\n{self._daemon.tail()}")
            with contextlib.suppress(OSError), self.machine.host.inside():
                return (http_get("http://127.0.0.1:30004/readyz").status == 200 and
                        f'waggle_members{{state="alive"}} {count}'.encode() in http_get("http://127.0.0.1:30004/metrics").body and
                        (not needs_buckets or has_buckets()))

        wait_for(has_joined, 60, f"{self.name} joins")

    def power_off(self):
        self.machine.log_out()
        if self._daemon:
            self._daemon.kill()


class Reader:
    """Follows one page. It does the work of `systemctl` and `scp` itself, because the machines run neither systemd nor sshd."""

    def __init__(self, hosts, page, origins, key):
        self.page = page
        count = 3 if page in WITH_LOCAL_BUCKETS else 2
        self.nodes = {host.name: Node(host, page, origins, key) for host in hosts[:count]}

    def follow(self):
        if self.page == "bare-metal.md":  # each package makes a key of its own
            self.nodes["node2"].machine.path("/etc/waggle/cluster.key").unlink()
            make_key(str(self.nodes["node2"].machine.path("/etc/waggle/cluster.key")))
        else:
            self._restart(self.nodes.values())
        if self.page in BEFORE:
            code, printed = self.nodes["node1"].machine.run(BEFORE[self.page])
            expect_equal(code, 0, f"the preparation of {self.page}:\n{printed}\nthe exit code")
        for step in steps(self.page):
            if isinstance(step, File):
                for node in self.nodes.values():
                    node.write(step.path, step.text)
            elif not exemption(step):
                self._type(step)

    def _restart(self, nodes):
        for node in nodes:
            node.restart()
        for node in self.nodes.values():
            node.wait_until_joined(len(self.nodes), self.page in WITH_LOCAL_BUCKETS)

    def _type(self, command):
        place = re.search(r"# on (each node|node\d)", command.text)
        name = place[1] if place else "node1"
        nodes = list(self.nodes.values()) if name == "each node" else [self.nodes[name]]
        if command.text.startswith("systemctl restart waggled"):
            for batch in [[node] for node in nodes] if nodes[0].is_started() else [nodes]:
                self._restart(batch)
        elif copy := re.match(r"scp (?:-p )?(\S+) (node\d):(\S+)", command.text):
            self.nodes[copy[2]].machine.copy(nodes[0].machine.path(copy[1]), copy[3])
        else:
            for node in nodes:
                self.check(node.machine, command)

    def check(self, machine, command):
        """A command succeeds, unless its comment says that it fails."""
        fails, code, printed = bool(re.search(r"#.*\bfails\b", command.text)), 0, ""

        def is_as_shown():
            nonlocal code, printed
            code, printed = machine.run(typed(command))
            return bool(code) == fails and resembles(command.shown, printed)

        try:
            wait_for(is_as_shown, 60 if re.match(LOOKS, command.text) else 0, command.text, every=0.1)
        except Timeout as error:
            raise AssertionError(f"{self.page}: `{command.text}` exited with {code} and printed:\n{printed}"
                                 f"but the page shows:\n{command.shown}") from error


def expect_file(machine, path, content):
    expect(machine.path(path).read_bytes() == content, f"{path} has other content")


def expect_model(machine, repo):
    cache = f"/home/user/.cache/huggingface/hub/models--{repo.name.replace('/', '--')}"
    expect_equal(hashes_in(machine.path(f"{cache}/snapshots/{repo.resolve()}")), hashes_of(repo), f"the files of {repo.name}")


def expect_mirror_in(machine, *paths):
    for path in paths:
        expect("127.0.0.1:30000" in machine.path(path).read_text(), f"{path} does not name the mirror")


def check_files(page, machine, origins):
    """What the page's commands have left on node1."""
    match page:
        case "README.md":
            expect_file(machine, "/home/user/copy/weights", WEIGHTS["model.gguf"])
            expect_file(machine, "/home/user/model.gguf", WEIGHTS["model.gguf"])
            expect_mirror_in(machine, "/etc/containerd/certs.d/_default/hosts.toml")
        case "get.md":
            expect_model(machine, origins.model)
            expect_equal(set(hashes_in(machine.path("/models/m"))), {"config.json", "model.safetensors"}, "/models/m")
            data = machine.path("/home/user/.cache/huggingface/hub").glob("datasets--*/snapshots/*/*/*")
            expect_equal([path.parent.name for path in data], ["main"], "the data set")
            expect_file(machine, "/home/user/model.gguf", WEIGHTS["model.gguf"])
            expect_file(machine, "/scratch/llama/model.gguf", WEIGHTS["llama/model.gguf"])
            expect_file(machine, "/home/user/set.txt", b"a data set")
        case "huggingface.md":
            expect_model(machine, origins.model)
        case "objects.md":
            for name, content in WEIGHTS.items():
                expect_file(machine, f"/home/user/{name}", content)
        case "runtimes.md":
            expect_mirror_in(machine, f"{K3S}/certs.d/_default/hosts.toml")


def follow_pages(context, part):
    if not os.path.exists(f"{ENVIRONMENTS}/2/ready"):
        raise Skip("run dev.d/tools/hub_clients.sh")
    lan, key = Lan(context.scratch), os.path.join(context.scratch.dir("keys"), "guides.key")
    switch = lan.switch("lan")
    origins = Origins(lan.host("origins", (switch, [f"{STORE}/24", f"{SITE}/24"])))
    make_key(key)
    hosts = [lan.host(f"node{number}", (switch, [f"10.0.0.{number}/24"])) for number in (1, 2, 3)]
    origins.fill_store()
    for page in list(pages())[part::PARTS]:
        if any(not exemption(command) for command in commands(page)):
            reader = Reader(hosts, page, origins, key)
            reader.follow()
            check_files(page, reader.nodes["node1"].machine, origins)
            for node in reader.nodes.values():
                node.power_off()


for _part in range(PARTS):
    @case(f"the commands of the README and of the guides work, and print what the pages show; part {_part + 1}")
    def _(context, part=_part):
        follow_pages(context, part)


@case("shown output may differ in sizes and ids, but not in words, counts or order")
def _(_context):
    printed = "node   node1 (46d632f1)\nfetching\ncache  2.9 MiB of 50.4 GiB\nkey    476a primary on 2\n"
    expect(resembles("node node1 (0a1b2c3d)\n...\ncache 0 B of ...\nkey 00ff primary on 2\n", printed), "the same words")
    for shown in ("node node2 (46d632f1)", "cache 2.9 MiB", "key 476a primary on 1", "key ...\nfetching"):
        expect(not resembles(shown, printed), f"{shown!r} is accepted")


@case("each command that is not run has a reason, and each ./dev verb that is named exists")
def _(_context):
    used = {exemption(command) for page in pages() for command in commands(page)}
    expect_equal([entry for entry in NOT_RUN if entry not in used], [], "entries of NOT_RUN that match no command")
    usage = subprocess.run([TREE / "dev", "help"], capture_output=True, text=True, check=True, timeout=10).stdout
    verbs = {"help", *re.findall(r"^  ([a-z][\w-]*)", usage, re.M)}
    steps = set(re.split(r"[|\n]", "\n".join(re.findall(r"^  kube (\S+)", usage, re.M))))
    for page, path in (pages() | {COMPARISON.name: COMPARISON}).items():
        for verb, step in re.findall(r"\./dev ([a-z][\w-]*)(?: ([a-z][\w-]*))?", path.read_text()):
            expect(verb in verbs and (verb != "kube" or step in steps), f"{page}: there is no ./dev {verb} {step}")


@case("each row of comparison.md names a test, and every test that is cited exists")
def _(_context):
    cited = [test for _, _, _, test in NOT_RUN if test]
    tables = re.findall(r"^(\|.*)\n\|[-|]+\n((?:\|.*\n)+)", COMPARISON.read_text(), re.M)
    expect(tables, "no table was found")
    for head, rows in tables:
        expect(head.endswith(" test |"), f"no column for the test: {head}")
        for row in rows.splitlines():
            tests = re.findall(r"`([^`]+: [^`]+|bench/\S+)`", row.split("|")[-2])
            expect(tests and row.count("|") == head.count("|"), f"no test is named in: {row}")
            cited += tests
    names = test_names() | {str(path.relative_to(TREE)) for path in TREE.glob("bench/*/*.py")}
    expect_equal([test for test in cited if not any(name.startswith(test) for name in names)], [], "tests that do not exist")
