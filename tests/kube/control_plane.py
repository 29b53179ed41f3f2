"""A real Kubernetes control plane on one host of a test's own network.

Without start_controllers nothing acts on what it holds."""

import json
import os
import subprocess

from harness.deployment.chart import helm
from harness.nodes.cluster import ROOT
from harness.runner.process import wait_for

BIN = os.environ.get("WAGGLE_KUBE_BIN", os.path.join(ROOT, ".deps", "kube", "bin"))
SERVICE_NET, API_SERVICE, POD_NET = "10.96.0.0/16", "10.96.0.1", "10.244.0.0/16"
# Who asked what with a pod's token.
AUDIT = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
    {"level": "Metadata", "userGroups": ["system:serviceaccounts"]}, {"level": "None"}]}


def tool(name):
    path = os.path.join(BIN, name)
    if not os.path.exists(path):
        raise AssertionError(f"{path} is missing: run dev.d/tools/kube_tools.sh")
    return path


class ControlPlane:
    """On `host` (of harness.network.lan), at `address`; everything ends with the host's scratch."""

    def __init__(self, host, address):
        self.host, self.address = host, address
        self.home = host.dir("control")
        self.kubeconfig = self._path("admin.yaml")
        self.certificate = self._path("apiserver.crt")  # with its CA's

    def _path(self, name):
        return os.path.join(self.home, name)

    def _write(self, name, text):
        with open(self._path(name), "w") as file:
            file.write(text)
        return self._path(name)

    def start(self, nodes=()):
        """`nodes` may register; returns when the API answers. The token `installer` has no rights until a case gives some."""
        users = ["admin,admin,1,system:masters", "installer,installer,2",
                 *(f"node-{name},system:node:{name},{name},system:nodes" for name in nodes)]
        self._write("tokens.csv", "".join(line + "\n" for line in users))
        subprocess.run(["openssl", "genrsa", "-out", self._path("sa.key"), "2048"], check=True, capture_output=True)
        self.host.start("etcd", [
            "etcd", "--data-dir", self._path("etcd"), "--listen-client-urls=http://127.0.0.1:2379",
            "--advertise-client-urls=http://127.0.0.1:2379", "--listen-peer-urls=http://127.0.0.1:2380",
            "--unsafe-no-fsync"])
        self.api = self.host.start("kube-apiserver", [
            tool("kube-apiserver"), "--etcd-servers=http://127.0.0.1:2379", "--secure-port=6443",
            f"--advertise-address={self.address}", f"--cert-dir={self.home}", "--authorization-mode=Node,RBAC",
            f"--token-auth-file={self._path('tokens.csv')}", f"--service-cluster-ip-range={SERVICE_NET}",
            "--service-account-issuer=https://kubernetes.default.svc", "--allow-privileged=true",
            "--kubelet-preferred-address-types=InternalIP",
            f"--service-account-signing-key-file={self._path('sa.key')}",
            f"--service-account-key-file={self._path('sa.key')}", f"--audit-log-path={self._path('audit.log')}",
            f"--audit-policy-file={self._write('audit.yaml', json.dumps(AUDIT))}"])
        self.write_kubeconfig("admin.yaml", "admin")
        wait_for(self._answers, 120, "the API server is ready", every=0.2)
        return self

    def start_controllers(self):
        """From now on DaemonSets get pods, Services get EndpointSlices, and pods get nodes."""
        self.host.start("kube-controller-manager", [
            tool("kube-controller-manager"), f"--kubeconfig={self.kubeconfig}", "--leader-elect=false",
            f"--root-ca-file={self.certificate}", f"--service-account-private-key-file={self._path('sa.key')}",
            "--bind-address=127.0.0.1", f"--cert-dir={self._path('controllers')}"])
        self.host.start("kube-scheduler", [
            tool("kube-scheduler"), f"--kubeconfig={self.kubeconfig}", "--leader-elect=false",
            "--bind-address=127.0.0.1", f"--cert-dir={self._path('scheduler')}"])
        wait_for(lambda: self.try_kubectl("get", "serviceaccount", "default"), 60, "the controllers work", every=0.2)
        return self

    def start_dns(self):
        """CoreDNS names what Services and EndpointSlices say, as in every cluster."""
        corefile = (f".:53 {{\n  bind {self.address}\n  errors\n  kubernetes cluster.local {{\n"
                    f"    kubeconfig {self.kubeconfig}\n  }}\n}}\n")
        self.host.start("coredns", [tool("coredns"), "-conf", self._write("Corefile", corefile)])
        return self

    def namespace(self, name):
        """With the service account that a controller would make."""
        self.kubectl("create", "namespace", name)
        self.kubectl("create", "serviceaccount", "default", "-n", name)

    def lead_to_api(self, run):
        """What kube-proxy does for the API's Service, on a host without it; `run` runs a command there."""
        rule = f"ip daddr {API_SERVICE} tcp dport 443 dnat to {self.address}:6443"
        run("nft", "-f", "-", input="table ip services {\n" + "".join(
            f"  chain {hook} {{\n    type nat hook {hook} priority -100;\n    {rule}\n  }}\n"
            for hook in ("output", "prerouting")) + "}\n")

    def asked(self, **wanted):
        """What service accounts asked and got so far, as dictionaries of verb, resource, code and stage."""
        with open(self._path("audit.log")) as file:
            lines = file.read().splitlines()
        asked = []
        for line in lines:
            entry = json.loads(line)
            asked.append({"verb": entry["verb"], "resource": entry.get("objectRef", {}).get("resource"),
                          "code": entry["responseStatus"]["code"], "stage": entry["stage"]})
        return [one for one in asked if wanted.items() <= one.items()]

    def write_kubeconfig(self, name, token):
        user, cluster = {"token": token}, {"server": f"https://{self.address}:6443", "insecure-skip-tls-verify": True}
        return self._write(name, json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}], "users": [{"name": "test", "user": user}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def _answers(self):
        if not self.api.running():
            raise AssertionError(f"kube-apiserver ended:\n{self.api.tail()}")
        return self.try_kubectl("get", "--raw=/readyz")

    def _run(self, words, input=None, timeout=300):
        environment = {**os.environ, "PATH": f"{os.environ['PATH']}:{BIN}", "KUBECONFIG": self.kubeconfig,
                       "HELM_CACHE_HOME": self._path("helm"),
                       "HELM_CONFIG_HOME": self._path("helm"), "HELM_DATA_HOME": self._path("helm")}
        return subprocess.run(["ip", "netns", "exec", self.host.namespace, *map(str, words)], input=input,
                              capture_output=True, text=True, timeout=timeout, env=environment)

    def _expect(self, words, **options):
        done = self._run(words, **options)
        if done.returncode != 0:
            raise AssertionError(f"{' '.join(map(str, words))}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
        return done.stdout

    def try_kubectl(self, *words, **options):
        """Its output, or None when it failed."""
        done = self._run([tool("kubectl"), *words], **options)
        return done.stdout or "done" if done.returncode == 0 else None

    def kubectl(self, *words, **options):
        return self._expect([tool("kubectl"), *words], **options)

    def get(self, *words):
        """Objects of `kubectl get`."""
        answer = json.loads(self.kubectl("get", *words, "-o", "json"))
        return answer.get("items", answer)

    def helm(self, *words, **options):
        return self._expect([helm(), *words], **options)

    def try_helm(self, *words, **options):
        """(exit code, everything it said)"""
        done = self._run([helm(), *words], **options)
        return done.returncode, done.stdout + done.stderr
