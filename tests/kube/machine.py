"""One machine of a cluster: a host of harness.network.lan with processes, mounts and a containerd of its own."""

import os
import subprocess

from harness.nodes.cluster import ROOT
from harness.runner.process import wait_for

IMAGE = os.path.join(ROOT, "build", "waggle-image.tar")
# Directories that containerd, runc and waggle write to.
OWN = ("/var/lib", "/var/log", "/etc/containerd", "/etc/docker", "/run")

CONTAINERD = """version = 2
root = "/var/lib/containerd"
state = "{home}/state"
oom_score = 0
disabled_plugins = ["io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs",
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.tracing.processor.v1.otlp"{disabled}]
[grpc]
  address = "{home}/c.sock"
[plugins."io.containerd.internal.v1.opt"]
  path = "{home}/opt"
"""


class Machine:
    def __init__(self, host):
        self.host, self.name = host, host.name
        self.home = host.dir("node", host.name)

    def path(self, on_node):
        """Where a file of the node lies for this process."""
        for place in OWN:
            if on_node.startswith(place):
                return os.path.join(self.home, "files", place[1:]) + on_node[len(place):]
        raise AssertionError(f"{on_node} is not the node's own")

    def command(self, *words):
        """A command that runs on the node."""
        return ["nsenter", "--mount", "--net", "--pid", f"--target={self.init}", "--", *map(str, words)]

    def run(self, *words, check=True, **options):
        done = subprocess.run(self.command(*words), capture_output=True, text=True, timeout=300, **options)
        if check and done.returncode != 0:
            said = done.stderr[-2000:] or done.stdout[-2000:]
            raise AssertionError(f"{self.name}: {' '.join(map(str, words))}: {said}")
        return done.stdout

    def ctr(self, *words, namespace="k8s.io", **options):
        return self.run("ctr", "--address", f"{self.home}/c.sock", "--namespace", namespace, *words, **options)

    def containerd_config(self):
        return CONTAINERD.format(home=self.home, disabled=', "io.containerd.grpc.v1.cri"')

    def start(self, images=(IMAGE,)):
        """Up to a running containerd that has `images` (archives)."""
        self._boot()
        self._start_containerd(self.containerd_config())
        for image in images:
            self.ctr("images", "import", image)
        return self

    def restart_containerd(self, config):
        self.containerd.kill()
        self._start_containerd(config)

    def _start_containerd(self, config):
        with open(self.path("/etc/containerd/config.toml"), "w") as file:
            file.write(config)
        self.containerd = self.host.scratch.start(f"containerd-{self.name}", self.command("containerd"))
        wait_for(lambda: self.ctr("version", check=False), 30, f"containerd of {self.name} answers", every=0.1)

    def _boot(self):
        """Process 1 of the node: when it ends, everything on the node does."""
        script = ["mount --make-rshared /"]
        if not all(map(os.path.isdir, OWN)):
            # A missing mount point is made in an overlay, so that this machine's /etc does not change.
            layers = self.host.dir("node", self.name, "etc")
            script += [f"mount -t tmpfs tmpfs {layers}", f"mkdir {layers}/upper {layers}/work",
                       f"mount -t overlay overlay -o lowerdir=/etc,upperdir={layers}/upper,workdir={layers}/work /etc",
                       f"mkdir -p {' '.join(OWN)}"]
        for place in OWN:
            os.makedirs(self.path(place), exist_ok=True)
            script.append(f"mount --bind {self.path(place)} {place}")
        script.append("echo up; while :; do sleep 1000 & wait $!; done")
        keeper = self.host.scratch.start(f"boot-{self.name}", [
            "nsenter", f"--net=/run/netns/{self.host.namespace}", "unshare", "--mount", "--pid", "--fork",
            "--mount-proc", "--kill-child", "--propagation", "private", "sh", "-ec", "; ".join(script)])

        def is_up():
            if not keeper.running():
                raise AssertionError(f"{self.name} did not boot:\n{keeper.tail()}")
            return "up" in keeper.tail()

        wait_for(is_up, 10, f"{self.name} is up")
        with open(f"/proc/{keeper.pid}/task/{keeper.pid}/children") as file:
            self.init = int(file.read().split()[0])
