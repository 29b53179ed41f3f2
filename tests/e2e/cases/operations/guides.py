"""The README and the guides stay true: their commands are run, and the tests that they cite exist.

Every command in a shell block is run, unless NOT_RUN lists it. Give other text a language, such as `text`."""

import contextlib
import io
import os
import re
import subprocess
import tarfile

from harness.clients.basic import http_get
from harness.clients.hub_clients import ENVIRONMENTS, hashes_in, hashes_of
from harness.clients.s3_client import S3Client
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import Authority, MockRegistry, Response
from harness.network.lan import Lan
from harness.nodes.cluster import make_key, to_yaml
from harness.operations.documentation import TREE, blocks, commands, pages, test_names
from harness.operations.empty_machine import EmptyMachine, output_of
from harness.origins.image import make_image
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import STORE_KEYS, tool

ON_KUBERNETES = "node_cases: helm puts waggle on three nodes"
# (page, pattern for the start of the command, why it is not run here, the test that covers it or None)
NOT_RUN = [
    ("README.md", r"\./dev test", "it runs this test", None),
    ("README.md", r"\./dev demo", "it builds first; the same scenario is a test", "flash_crowd: five nodes fetch one image"),
    ("README.md", r"\./dev package|apt-get install|systemctl", "needs a package build and machines with systemd",
     "package: the package: two machines install it"),
    ("bare-metal.md", r"tar -xzf|/usr/lib/waggle/uninstall", "needs a package build", "package: the tarball brings"),
    ("bare-metal.md", r"apt-get install|dev\.d/build/msgpack|meson setup", "a whole build takes minutes",
     "install: two nodes pull as an unprivileged user"),
    ("bare-metal.md", r"install -d -o waggle|systemctl |echo 'WAGGLE_CACHE_DISKS", "needs the package and its disks", None),
    ("disks.md", r"install -d ", "needs the package's user and a lost disk", None),
    ("disks.md", r"cp -a ", "needs disks with content", "several_disks: added disks keep the content"),
    ("clouds.md", r"helm |kubectl ", "needs Kubernetes", "platform_cases: zones come from Node labels"),
    ("clouds.md", r"waggle (mount|warm) |aws ", "needs buckets at two clouds", "cloud_stores: GCS: three nodes mount a folder"),
    ("operations.md", r"kubectl ", "needs Kubernetes", None),
    ("operations.md", r"waggle drain --stay && systemctl", "needs systemd, and more nodes than replicas",
     "replica_drain: drain --stay leaves a node running"),
    ("huggingface.md", r"python -c 'from transformers", "only the soak installs transformers",
     "hub_real_model: transformers loads"),
    ("huggingface.md", r"HF_TOKEN=\S+ vllm", "needs a GPU and a token for a gated model", None),
    ("kubernetes.md", r"skopeo copy|ctr ", "the image takes minutes to build", "image_cases: three nodes run waggle"),
    ("kubernetes.md", r"kind ", "kind needs Docker and Docker Hub", None),
    ("kubernetes.md", r"helm |kubectl |deploy/wait-for-pods", "needs Kubernetes", ON_KUBERNETES),
    ("kubernetes.md", r"\./dev kube", "installs Kubernetes and leaves a cluster running", None),
    ("monitoring.md", r"ssh |kubectl ", "needs an SSH server or Kubernetes, and runs until it is interrupted", None),
    ("objects.md", r"kubectl ", "needs Kubernetes", "chart: the chart leads pods to their node's S3 API"),
    ("pins.md", r"", "needs Kubernetes", "pin_cases: kubectl apply keeps an image"),
    ("runtimes.md", r"helm ", "needs k3s", "chart: the chart mounts containerd's configuration"),
    ("runtimes.md", r"systemctl reload crio", "Debian 12 has no CRI-O", None),
    ("runtimes.md", r"apptainer ", "needs a private registry", "pull_logins: after `registries apply`, Apptainer pulls"),
    ("runtimes.md", r"docker |oras ", "needs dockerd and other registries", "pull_logins: Docker logs in and pulls by a"),
    ("runtimes.md", r"echo 'machine|enroot ", "Debian 12 has no enroot", "pull_logins: enroot pulls from a mirror port"),
    ("runtimes.md", r"(HTTP_PROXY=\S+ )?ollama ", "needs a registry of models", "pull_answers: Ollama pulls a model"),
    ("slurm.md", r"", "needs Slurm; `./dev soak publications` runs these very scripts", None),
    ("tutorial.md", r"", "starts its own nodes", "tutorial: its commands lead to a shared pull"),
]

STORE, SITE = "10.0.0.8", "10.0.0.9"
STORE_NAME, SITE_NAMES = "s3.eu-west-1.amazonaws.com", ("example.org", "registry-1.docker.io")
WEIGHTS = {"model.gguf": os.urandom(100_000), "llama/model.gguf": os.urandom(200_000), "llama/params.json": b"{}"}


def exemption(command):
    return next((entry for entry in NOT_RUN if entry[0] == command.page and re.match(entry[1], command.text)), None)


def script(page):
    return "\n".join(command.text for command in commands(page) if not exemption(command))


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
        data_set = Response(200, body=tar_with("set.txt", b"a data set"))
        site.filters.append(lambda request, proceed: data_set if request.path == "/set.tar" else proceed(request))
        self.model = self.hub.add("Qwen/Qwen3-8B", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(300_000)),
                                                    "old.bin": Lfs(os.urandom(1000))})
        self.small_model = self.hub.add("sentence-transformers/all-MiniLM-L6-v2", {"model.safetensors": Lfs(os.urandom(1000))})
        self.hub.add("openai/gsm8k", {"main/train.parquet": Lfs(b"rows"), "socratic/train.parquet": Lfs(b"more")},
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


def install(host, origins, key):
    """A machine as the README leaves it, with the configuration of the README, the S3 guide and the runtime guide."""
    if not os.path.exists(f"{ENVIRONMENTS}/2/ready"):
        raise Skip("run dev.d/tools/hub_clients.sh")
    tools = [os.path.dirname(tool("python")), os.path.dirname(tool("s5cmd")), f"{ENVIRONMENTS}/2/bin"]
    sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
    machine = EmptyMachine(host, tools, {"SSL_CERT_FILE": "/etc/ca.pem", "LANG": "C.UTF-8", **sanitizers})
    machine.copy(origins.authority.certificate, "/etc/ca.pem")
    machine.copy(key, "/etc/waggle/cluster.key")
    machine.write("/etc/hosts", f"127.0.0.1 localhost\n{STORE} {STORE_NAME}\n{SITE} {' '.join(SITE_NAMES)}\n")
    machine.write("/etc/waggle/aws-credentials", f"{STORE_KEYS.access}:{STORE_KEYS.secret}\n")
    machine.path("/etc/waggle/aws-credentials").chmod(0o600)
    own = {"node": {"name": host.name}, "cache": {"min_free": "1GiB"}, "huggingface": {"endpoint": origins.hub.endpoint}}
    documented = blocks("README.md", "yaml")[0] + blocks("objects.md", "yaml")[0]
    machine.write("/etc/waggle/waggle.yaml", documented + to_yaml(own) + "\n")
    containerd = "version = 2\n" + blocks("runtimes.md", "toml")[1]
    machine.write("/etc/containerd/config.toml", containerd)
    k3s = "/var/lib/rancher/k3s/agent/etc/containerd"
    machine.write(f"{k3s}/config.toml", containerd.replace("/etc/containerd", k3s))
    machine.path("/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256").mkdir(parents=True)
    return machine


def start_daemons(machines):
    """Does what `systemctl restart waggled` does."""
    command = re.search(r"^ExecStart=\S*/(waggled .*)", (TREE / "deploy/systemd/waggled.service").read_text(), re.M)[1]
    daemons = [machine.start("waggled", "exec " + command) for machine in machines]

    def has_joined(machine, daemon):
        expect(daemon.running(), f"waggled ended:\n{daemon.tail()}")
        with contextlib.suppress(OSError), machine.host.inside():
            return (http_get("http://127.0.0.1:30004/readyz").status == 200
                    and b'waggle_members{state="alive"} 2' in http_get("http://127.0.0.1:30004/metrics").body)

    for machine, daemon in zip(machines, daemons, strict=True):
        wait_for(lambda machine=machine, daemon=daemon: has_joined(machine, daemon), 30, f"{machine.host.name} joins")


def expect_file(machine, path, content):
    expect(machine.path(path).read_bytes() == content, f"{path} has other content")


def check_readme(machine, output):
    expect_equal(len(re.findall(r"^m[12]\b.*\balive\b", output, re.M)), 2, f"live members in {output}")
    hosts = machine.path("/etc/containerd/certs.d/_default/hosts.toml").read_text()
    table = blocks("runtimes.md", "toml")[0].partition("\n")[2]  # the opening comment also records what `apply` created
    expect(table in hosts, f"the table that the runtime guide shows is not in {hosts}")


def check_runtimes(machine):
    for path in ("/etc/containerd/certs.d/docker.io/hosts.toml", "/etc/containers/registries.conf.d/zz-waggle.conf",
                 "/var/lib/rancher/k3s/agent/etc/containerd/certs.d/_default/hosts.toml"):
        expect("127.0.0.1:30000" in machine.path(path).read_text(), f"{path} does not name the mirror")


def check_models(machine, origins):
    snapshots = machine.path("/home/user/.cache/huggingface/hub")
    for repo in (origins.model, origins.small_model):
        directory = snapshots / f"models--{repo.name.replace('/', '--')}" / "snapshots" / repo.resolve()
        expect_equal(hashes_in(directory), hashes_of(repo), f"the files of {repo.name}")
    expect_equal([path.parent.name for path in snapshots.glob("datasets--*/snapshots/*/*/*")], ["main"], "the data set")
    expect_equal(set(hashes_in(machine.path("/models/qwen"))), {"config.json", "model.safetensors"}, "the files in /models/qwen")


@case("the commands of the README and of the guides work as they are written, on two machines with default settings")
def _(context):
    lan, key = Lan(context.scratch), os.path.join(context.scratch.dir("keys"), "guides.key")
    switch = lan.switch("lan")
    origins = Origins(lan.host("origins", (switch, [f"{STORE}/24", f"{SITE}/24"])))
    make_key(key)
    first, second = (install(lan.host(f"m{number}", (switch, [f"10.0.0.{number}/24"])), origins, key) for number in (1, 2))
    origins.fill_store()
    start_daemons([first, second])
    left = {page: text for page in pages() if (text := script(page))}

    def run(machine, page, before=""):
        return machine.start(page, f"{before}\n{left.pop(page)}")

    first.write("/home/user/checkpoint/weights", b"step 1")
    check_readme(first, output_of(run(first, "README.md")))
    expect_file(first, "/home/user/copy/weights", b"step 1")
    expect_file(first, "/home/user/model.gguf", WEIGHTS["model.gguf"])
    first.path("/home/user/model.gguf").unlink()  # the S3 guide fetches it again
    shard = tar_with("sample.txt", b"the first sample")
    first.write("/home/user/shard-000.tar", shard)
    second.write("/home/user/shard-000.tar", shard)
    left["get.md"] = left["get.md"].replace("sha256:HEX", "sha256:" + origins.model.files()["model.safetensors"].sha256)
    objects, hub = run(first, "objects.md"), run(second, "huggingface.md")
    fill_bucket = "curl -fX PUT 127.0.0.1:30006/data; curl -fT shard-000.tar 127.0.0.1:30006/data/shards/"
    output_of(run(second, "get.md", before=fill_bucket))
    output_of(hub)
    check_models(second, origins)
    for path, content in {"/home/user/model.gguf": WEIGHTS["llama/model.gguf"], "/scratch/shards/shard-000.tar": shard,
                          "/home/user/set.txt": b"a data set"}.items():
        expect_file(second, path, content)
    expect_file(second, "/home/user/layer.tar.gz", second.path("/models/qwen/model.safetensors").read_bytes())
    expect("the first sample" in output_of(objects), "webdataset did not print the sample")
    for name, content in WEIGHTS.items():
        expect_file(first, f"/home/user/{name}", content)
    output_of(run(second, "runtimes.md"))
    check_runtimes(second)
    for page in list(left):
        output_of(run(first, page))


@case("each command that is not run has a reason, and each ./dev verb that is named exists")
def _(_context):
    used = {exemption(command) for page in pages() for command in commands(page)}
    expect_equal([entry for entry in NOT_RUN if entry not in used], [], "entries of NOT_RUN that match no command")
    usage = subprocess.run([TREE / "dev", "help"], capture_output=True, text=True, check=True, timeout=10).stdout
    verbs = {"help", *re.findall(r"^  ([a-z][\w-]*)", usage, re.M)}
    steps = set(re.split(r"[|\n]", "\n".join(re.findall(r"^  kube (\S+)", usage, re.M))))
    for page, path in pages().items():
        for verb, step in re.findall(r"\./dev ([a-z][\w-]*)(?: ([a-z][\w-]*))?", path.read_text()):
            expect(verb in verbs and (verb != "kube" or step in steps), f"{page}: there is no ./dev {verb} {step}")


@case("each row of coming-from.md names a test, and every test that is cited exists")
def _(_context):
    cited = [test for _, _, _, test in NOT_RUN if test]
    tables = re.findall(r"^(\|.*)\n\|[-|]+\n((?:\|.*\n)+)", pages()["coming-from.md"].read_text(), re.M)
    expect(tables, "no table was found")
    for head, rows in tables:
        expect(head.endswith(" test |"), f"no column for the test: {head}")
        for row in rows.splitlines():
            tests = re.findall(r"`([^`]+: [^`]+|bench/\S+)`", row.split("|")[-2])
            expect(tests and row.count("|") == head.count("|"), f"no test is named in: {row}")
            cited += tests
    names = test_names() | {str(path.relative_to(TREE)) for path in TREE.glob("bench/*/*.py")}
    expect_equal([test for test in cited if not any(name.startswith(test) for name in names)], [], "tests that do not exist")
