"""A machine whose kubelet runs the pods of a control plane in its own containerd, and whose kube-proxy leads to Services."""

import json
import os
import subprocess

from control_plane import POD_NET, tool
from machine import IMAGE, Machine

CRI = """[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "/etc/containerd/certs.d"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "{home}/cni"
"""
# A kubelet sets these for the whole machine; here it gets copies.
TUNABLES = ("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops",
            "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes")


def pause_image(scratch):
    """What holds a pod's namespaces: one static program that sleeps; the path of a docker archive."""
    home = scratch.dir("pause")
    path = os.path.join(home, "pause.tar")
    if not os.path.exists(path):
        with open(os.path.join(home, "pause.c"), "w") as file:
            file.write("#include <unistd.h>\nint main(void) { for (;;) pause(); }\n")
        with open(os.path.join(home, "Dockerfile"), "w") as file:
            file.write('FROM scratch\nCOPY pause /pause\nENTRYPOINT ["/pause"]\n')
        store = ["--root", f"{home}/root", "--runroot", f"{home}/run", "--storage-driver", "vfs"]
        for command in (["gcc", "-static", "-O1", "-o", "pause", "pause.c"],
                        ["buildah", *store, "build", "--quiet", "-t", "localhost/pause:1", "."],
                        ["buildah", *store, "push", "localhost/pause:1", "docker-archive:pause.tar:localhost/pause:1"]):
            subprocess.run(command, cwd=home, check=True, capture_output=True, timeout=120)
    return path


def remove_cgroups(name):
    """Those that containers left when their node ended."""
    for controller in os.listdir("/sys/fs/cgroup"):
        for folder, _, _ in os.walk(f"/sys/fs/cgroup/{controller}/{name}", topdown=False):
            os.rmdir(folder)


class KubeNode(Machine):
    def __init__(self, host):
        super().__init__(host)
        self._cgroup = f"/{host.namespace}"

    def containerd_config(self):
        return super().containerd_config().replace(', "io.containerd.grpc.v1.cri"', "") + CRI.format(home=self.home)

    def start(self, control):
        """Registers at `control`."""
        os.makedirs(f"{self.home}/cni")
        super().start([pause_image(self.host.scratch), IMAGE])
        self._give_pod_network()
        self._start_proxy(control)
        self.host.scratch.defer(remove_cgroups, self._cgroup)
        for tunable in TUNABLES:
            copy = f"{self.home}/{os.path.basename(tunable)}"
            self.run("sh", "-ec", f"cat /proc/sys/{tunable} > {copy}; mount --bind {copy} /proc/sys/{tunable}")
        with open(f"{self.home}/resolv.conf", "w"):
            pass
        with open(f"{self.home}/kubelet.yaml", "w") as file:
            json.dump(self._kubelet_config(control.address), file)
        kubeconfig = control.write_kubeconfig(f"{self.name}.yaml", f"node-{self.name}")
        self.host.scratch.start(f"kubelet-{self.name}", self.command(
            tool("kubelet"), f"--config={self.home}/kubelet.yaml", f"--kubeconfig={kubeconfig}",
            f"--hostname-override={self.name}", "--root-dir=/var/lib/kubelet", f"--cert-dir={self.home}/pki", "--v=2"))
        return self

    def _start_proxy(self, control):
        """With 0 for each conntrack setting, it leaves those of the whole machine as they are."""
        self.host.scratch.start(f"kube-proxy-{self.name}", self.command(
            tool("kube-proxy"), f"--kubeconfig={control.kubeconfig}", f"--hostname-override={self.name}",
            "--proxy-mode=iptables", "--iptables-localhost-nodeports=false", "--conntrack-max-per-core=0",
            "--conntrack-min=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0"))

    def _kubelet_config(self, dns):
        return {
            "kind": "KubeletConfiguration", "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}, "cgroupDriver": "cgroupfs", "cgroupsPerQOS": False,
            "cgroupRoot": self._cgroup, "enforceNodeAllocatable": [], "failSwapOn": False,
            "clusterDomain": "cluster.local", "clusterDNS": [dns], "resolvConf": f"{self.home}/resolv.conf",
            "containerRuntimeEndpoint": f"unix://{self.home}/c.sock", "volumePluginDir": f"{self.home}/plugins",
            "evictionHard": {"nodefs.available": "1%", "imagefs.available": "1%", "memory.available": "50Mi"},
            "imageGCHighThresholdPercent": 100, "nodeStatusUpdateFrequency": "2s"}

    def _give_pod_network(self):
        """Pods of this node reach each other and the node. Other hosts see them with the node's address."""
        with open(f"{self.home}/cni/10-pods.conflist", "w") as file:
            json.dump({"cniVersion": "0.4.0", "name": "pods", "plugins": [
                {"type": "bridge", "bridge": "cni0", "isGateway": True, "ipMasq": True, "ipam": {
                    "type": "host-local", "dataDir": f"{self.home}/ipam", "routes": [{"dst": "0.0.0.0/0"}],
                    "ranges": [[{"subnet": POD_NET}]]}},
                {"type": "portmap", "capabilities": {"portMappings": True}}]}, file)
        self.run("sysctl", "-qw", "net.ipv4.ip_forward=1")
