"""What the chart and its containers do on managed clusters and other distributions, without a cluster; with one: tests/kube."""

import json
import os
import pathlib
import re
import subprocess
import textwrap

from harness.deployment.chart import CHART, configurations, render
from harness.mocks.mock_pulls import new_image
from harness.mocks.mock_registry import BasicAuth, MockRegistry
from harness.network.site import write
from harness.nodes.cluster import program
from harness.operations.commands import run
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment, wait_for

CRI = 'plugins."io.containerd.grpc.v1.cri"'


def rendered(kind, values, *options):
    code, manifests, complaint = render(values, *options)
    expect_equal(code, 0, complaint)
    return [text for text in manifests.split("\n---\n") if f"\nkind: {kind}\n" in text]


@case("the chart brings the quota that GKE requires for its priority class")
def _(_context):
    for values, count in (({}, 1), ({"priorityQuota": None}, 1), ({"priorityQuota": False}, 0),
                          ({"priorityClassName": "mine"}, 0)):
        quotas = rendered("ResourceQuota", values)
        expect_equal(["values: [system-node-critical]" in text for text in quotas], [True] * count, f"quotas with {values}")


@case("no pod of the chart goes to Fargate or a virtual kubelet, and the test pod goes where waggled runs")
def _(_context):
    terms = [{"matchExpressions": [{"key": key, "operator": "Exists"}]} for key in ("gpu", "tpu")]
    own = {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}}
    for values, count in (({"overlaybd": {"enabled": True}}, 1), ({**own, "roles": {"store": {}}}, 2)):
        pods = rendered("DaemonSet", values) + rendered("Pod", values)
        found = [re.findall(r"NotIn\s+values:\s+- (fargate|virtual-kubelet)", text) for text in pods]
        expect_equal(found, [["fargate", "virtual-kubelet"] * count] * 3, f"exclusions with {values}")
    expect("pool: gpu" in rendered("Pod", {"nodeSelector": {"pool": "gpu"}})[0], "the test pod's nodeSelector")


@case("each platform's values render, and create no directory where /etc is read-only")
def _(_context):
    def platform(name, kind="DaemonSet", **values):
        return rendered(kind, values, "--values", f"{CHART}/platforms/{name}.yaml")[0]

    for name, allowed in {"talos": "/etc/cri/conf.d", "bottlerocket": "-", "openshift": "-", "k3s": "-", "rke2": "-",
                          "microk8s": "-", "eks": "/etc", "gke": "/etc", "aks": "/etc"}.items():
        paths = re.findall(r"hostPath: { path: (/etc[^,]*)", platform(name) + platform(name, cleanUp=True))
        expect(all(path.startswith(allowed) for path in paths), f"{name}: {paths}")
    expect("--config=/etc/cri/conf.d/cri.toml" in platform("talos"), "Talos' configuration is checked")
    for name in ("openshift", "rke2"):
        expect("type: spc_t" in platform(name) and "type: spc_t" in platform(name, cleanUp=True), f"{name}: the SELinux type")
    expect("securitycontextconstraints" in platform("openshift", "Role"), "OpenShift's SCC")
    expect("WAGGLE_UPSTREAM_CREDENTIAL_PROVIDER_DIR" in platform("eks"), "EKS's credential providers")


@case("a role has its own image, containerd settings and volumes, and a parent chart may set enabled")
def _(_context):
    values = {"enabled": True, "image": {"digest": "sha256:" + "a" * 64}, "extraVolumes": [{"name": "more", "emptyDir": {}}],
              "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
              "roles": {"arm": {"image": {"tag": "arm"}, "containerd": {"hostsDir": "/opt/hosts"}},
                        "bare": {"containerd": {"configure": False, "contentStore": ""}, "extraVolumeMounts": []}}}
    common, arm, bare = rendered("DaemonSet", values)
    expect_equal([set(re.findall(r'image: "localhost/waggle(.{4})', text)) for text in (common, arm)],
                 [{"@sha"}, {":arm"}], "images")
    expect("--hosts-dir=/opt/hosts" in arm and "/etc/containerd" not in arm and "containerd" not in bare, arm + bare)
    expect_equal([text.count("name: more") for text in (common, arm, bare)], [2, 2, 1], "volumes and mounts")
    expect_equal(["- /opt/hosts" in text for text in configurations(render(values)[1])], [False, True, False], "certs_dirs")


@case("pods may patch Nodes only for a startup taint, which they tolerate")
def _(_context):
    values = {"startupTaint": "example.org/new", "tolerations": [], "zoneLabel": ""}
    expect_equal(["patch" in rendered("ClusterRole", given)[0] for given in ({}, values)], [False, True], "the right to patch")
    expect("- key: example.org/new" in rendered("DaemonSet", values)[0], "the toleration")


class NodeFiles:
    """A node's /etc/containerd, and the command of the chart's containers."""

    def __init__(self, scratch, name="etc"):
        self.etc = scratch.dir(name)
        self.hosts, self.bypass_file = f"{self.etc}/certs.d", f"{self.etc}/bypass"
        self.configure(f'[{CRI}.registry]\nconfig_path = "{self.hosts}"\n')

    def configure(self, text):
        write(f"{self.etc}/config.toml",
              f'version = 2\nstate = "{self.etc}/state"\nimports = ["{self.etc}/conf.d/*.toml"]\n{text}')

    def apply(self, *words):
        done = subprocess.run(
            [program("waggle"), "containerd", f"--hosts-dir={self.hosts}", f"--config={self.etc}/config.toml",
             "--mirror=http://127.0.0.1:9", "apply", "--in-container", *words], capture_output=True, text=True, timeout=30,
            check=False, env={**clean_environment(), "WAGGLE_KUBERNETES_BYPASS_FILE": self.bypass_file})
        expect_equal(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def has_waggle(self, registry):
        return "127.0.0.1:9" in pathlib.Path(self.hosts, registry, "hosts.toml").read_text()


@case("the refresh repairs a hosts.toml that was rewritten, added or deleted")
def _(context):
    files = NodeFiles(context.scratch)
    files.apply()
    for registry in ("a.test", "a.test", "_default"):
        write(f"{files.hosts}/{registry}/hosts.toml", '[host."https://site.test"]\ncapabilities = ["pull"]\n')
        files.apply("--refresh")
        expect(files.has_waggle(registry), registry)
    expect_equal(files.apply("--refresh"), "", "a refresh with nothing to do")
    hosts = pathlib.Path(files.hosts, "a.test/hosts.toml")
    hosts.write_text('[host."https://first.test"]\n' + hosts.read_text())
    files.apply("--refresh")
    expect("first.test" in hosts.read_text().partition("127.0.0.1:9")[2], "waggle is not in front of a later mirror")
    os.rename(files.hosts, files.hosts + ".old")
    files.apply("--refresh")
    expect(files.has_waggle("_default"), "after all files were deleted")


@case("a drop-in that costs containerd 1.x its config_path is named")
def _(context):
    files = NodeFiles(context.scratch)
    write(f"{files.etc}/conf.d/gpu.toml",
          f'version = 2\n[{CRI}.containerd.runtimes.gpu]\nruntime_type = "io.containerd.runc.v2"\n')
    expect("conf.d/gpu.toml" in (said := files.apply()), said)


@case("a directory that hides waggle's is a bypass, and an import that the pod cannot see is none")
def _(context):
    files = NodeFiles(context.scratch)
    write(f"{files.etc}/first/_default/hosts.toml", '[host."https://site.test"]\n')
    files.configure(f'[{CRI}.registry]\nconfig_path = "{files.etc}/first:{files.hosts}"\n')
    files.apply()
    expect("first/_default" in pathlib.Path(files.bypass_file).read_text().splitlines()[0], "the hiding directory")
    write(f"{files.etc}/config.toml", f'version = 2\nstate = "{files.etc}/state"\nimports = ["/not/mounted.toml"]\n')
    files.apply()
    expect_equal(pathlib.Path(files.bypass_file).read_text().splitlines()[0], "1.0 ", "the cause for 1.x")


@case("a broken hosts.toml does not fail the init container")
def _(context):
    files = NodeFiles(context.scratch)
    write(f"{files.hosts}/a.test/hosts.toml", "[host\n")
    expect("a.test" in files.apply() and files.has_waggle("_default"), "a warning, and the other registries")


@case("one node's bypass shows in its metric and fails the chart's test, until it is repaired")
def _(context):
    files = NodeFiles(context.scratch)
    cluster = context.cluster(MockRegistry(context.scratch), 2)
    last_listed = cluster.nodes[0].api("members")["members"][-1]["name"]
    first, second = sorted(cluster.nodes, key=lambda node: node.name == last_listed)
    second.stop()
    second.start({"WAGGLE_KUBERNETES_BYPASS_FILE": files.bypass_file})
    cluster.wait_joined()
    script = textwrap.dedent(re.search(r"- \|\n(.*?)\n +securityContext:", rendered("Pod", {})[0], re.S)[1])
    script = re.sub(r"waggle-peers\.waggle\.svc|127\.0\.0\.1", first.address, script)
    # tests/kube runs the script with the image's own wget.
    write(f"{files.etc}/bin/wget", '#!/bin/sh\nshift 3\nexec curl -gfs "$@"\n', 0o755)
    for config, bypassed in ((f'[{CRI}.registry.mirrors."docker.io"]\nendpoint = ["https://site.test"]\n', 1),
                             (f'[{CRI}.registry]\nconfig_path = "{files.hosts}"\n', 0)):
        files.configure(config)
        files.apply("--refresh")
        wait_for(lambda bypassed=bypassed: second.metrics().total("waggle_runtime_bypassed") == bypassed, 30, "the metric")
        done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, timeout=60, check=False,
                              env={"PATH": f"{files.etc}/bin:{os.environ['PATH']}"})
        expect_equal((done.returncode, done.stdout.count(f"bypass waggle on {second.name}\n")), (bypassed, bypassed), str(done))


@case("warm logs in through kubelet's credential provider, which is run only for its own images")
def _(context):
    home = context.scratch.dir("providers")
    api = "credentialprovider.kubelet.k8s.io/v1"
    response = {"kind": "CredentialProviderResponse", "apiVersion": api, "cacheKeyType": "Registry",
                "auth": {"a.ecr.test": {"username": "AWS", "password": "stale"},  # kubelet then tries the next match
                         "*.ecr.test": {"username": "%s", "password": "%s"}}}
    write(f"{home}/bin/hung", "#!/bin/sh\nexec sleep 600 >&-\n", 0o755)
    write(f"{home}/bin/ecr",
          f"#!/bin/sh -x\ncat >>{home}/asked\nls -l /proc/self/fd >{home}/open\n"
          f"printf '{json.dumps(response)}' \"$1\" \"$(cat $FILE)\"\n", 0o755)
    write(f"{home}/config.json", json.dumps({"kind": "CredentialProviderConfig", "providers": [
        {"name": name, "apiVersion": api, "matchImages": ["*.ecr.test"], "args": ["AWS"], "defaultCacheDuration": "12h",
         "env": [{"name": "FILE", "value": f"{home}/password"}]} for name in ("missing", "hung", "ecr")]}, indent="\t"))
    registry, auth = MockRegistry(context.scratch), BasicAuth({}, wrong_status=403)
    registry.filters.append(auth)
    [node] = context.cluster(registry, 1, {"upstream": {
        "credential_provider_config": f"{home}/config.json", "credential_provider_dir": f"{home}/bin",
        "registries": {name: {"endpoint": registry.endpoint} for name in ("a.ecr.test", "a.b.ecr.test")}}}).nodes
    for password in ("first-password", "second-password"):
        auth.users["AWS"] = password
        write(f"{home}/password", password)
        image = new_image(context, registry)
        run(node, "warm", f"a.b.ecr.test/{image.repo}@{image.top.digest}", status=1)
        run(node, "warm", f"a.ecr.test/{image.repo}@{image.top.digest}")
        expect(password not in node.log(), "a password is in the log")
    asked = [json.loads(line) for line in pathlib.Path(home, "asked").read_text().splitlines()]
    expect_equal({(request["kind"], request["apiVersion"], request["image"].partition("/")[0]) for request in asked},
                 {("CredentialProviderRequest", api, "a.ecr.test")}, "requests to the provider")
    expect("socket:" not in pathlib.Path(home, "open").read_text(), "the provider has inherited sockets")
    expect("bin/hung gave no answer" in node.log(), "the provider that hangs is named")
    expect("bin/missing" in node.log(), "the provider that is not installed is named")


@case("a credential provider has the machine's identity and not the pod's, and a Docker helper has the daemon's variables")
def _(context):
    home = context.scratch.dir("providers")
    identity = dict.fromkeys([
        "AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_ACCESS_KEY_ID", "AWS_PROFILE",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SHARED_CREDENTIALS_FILE",
        "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET", "AZURE_TENANT_ID", "AZURE_FEDERATED_TOKEN_FILE", "AZURE_STORAGE_KEY",
        "IDENTITY_ENDPOINT", "GOOGLE_APPLICATION_CREDENTIALS", "ALIBABA_CLOUD_ROLE_ARN"], "pod")
    settings = dict.fromkeys(["AWS_REGION", "AWS_EC2_METADATA_SERVICE_ENDPOINT", "GCE_METADATA_HOST"], "kept")
    login = json.dumps({"auth": {"a.ecr.test": {"username": "AWS", "password": "secret"}}})
    write(f"{home}/bin/ecr", f"#!/bin/sh\nenv >{home}/provider\necho '{login}'\n", 0o755)
    write(f"{home}/bin/docker-credential-cloud", f"#!/bin/sh\nenv >{home}/helper\nexit 1\n", 0o755)
    write(f"{home}/docker.json", json.dumps({"credHelpers": {"a.ecr.test": "cloud"}}))
    write(f"{home}/config.json", json.dumps({"kind": "CredentialProviderConfig", "providers": [
        {"name": "ecr", "apiVersion": "credentialprovider.kubelet.k8s.io/v1", "matchImages": ["*.ecr.test"],
         "env": [{"name": "AWS_PROFILE", "value": "node"}]}]}))
    registry = MockRegistry(context.scratch)
    registry.filters.append(BasicAuth({"AWS": "secret"}))
    [node] = context.cluster(registry, 1, {"upstream": {
        "credential_provider_config": f"{home}/config.json", "credential_provider_dir": f"{home}/bin",
        "docker_config": f"{home}/docker.json", "registries": {"a.ecr.test": {"endpoint": registry.endpoint}}}}).nodes
    node.stop()
    node.start({**identity, **settings, "PATH": f"{home}/bin:{os.environ['PATH']}"})
    node.wait_ready()
    image = new_image(context, registry)
    run(node, "warm", f"a.ecr.test/{image.repo}@{image.top.digest}")
    for name, expected in (("provider", {**settings, "AWS_PROFILE": "node"}), ("helper", identity | settings)):
        seen = dict(line.partition("=")[::2] for line in pathlib.Path(home, name).read_text().splitlines())
        expect_equal({key: seen[key] for key in identity | settings if key in seen}, expected, f"the variables of the {name}")
