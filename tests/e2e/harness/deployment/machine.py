"""Debian machines with a real systemd, each in a network namespace; what they write is gone with the test."""

import os
import subprocess

from ..nodes.cluster import ROOT
from ..runner import process

SUITES = {"bookworm": "Debian 12", "trixie": "Debian 13"}
_ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8",
                "DEBIAN_FRONTEND": "noninteractive"}
# A cgroup of its own: the machine's systemd takes the one it finds itself in for the whole machine.
_BOOT = """
for tree in /sys/fs/cgroup/systemd /sys/fs/cgroup/unified /sys/fs/cgroup; do
  if [ -e $tree/cgroup.procs ]; then mkdir -p $tree/$0 && echo $$ >$tree/$0/cgroup.procs; fi
done
name=$0; root=$1; shift
exec systemd-nspawn --quiet --register=no --keep-unit --capability=CAP_NET_ADMIN --machine="$name" \\
  --directory="$root" --boot "$@"
"""


class Machine:
    """.deps/machine-SUITE, booted in `host`'s network, with block devices of this machine that it may use."""

    def __init__(self, host, devices=(), suite="bookworm"):
        self.host, scratch = host, host.scratch
        self.name = f"{host.lan.switches.partition('-')[0]}-{host.name}"
        self.root = scratch.dir("machines", host.name, "root")
        upper, work = (scratch.dir("machines", host.name, part) for part in ("upper", "work"))
        layers = f"lowerdir={ROOT}/.deps/machine-{suite},upperdir={upper},workdir={work}"
        self._run("mount", "-t", "overlay", "overlay", "-o", layers, self.root)
        scratch.defer(self._run, "umount", "-l", self.root)
        scratch.defer(self._remove_cgroups)
        self._nspawn = scratch.start(f"machine-{host.name}", [
            "sh", "-ec", _BOOT, self.name, self.root, f"--hostname={host.name}",
            f"--network-namespace-path=/run/netns/{host.namespace}", *(f"--bind={device}" for device in devices)],
            env={"SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network"})
        scratch.defer(self._power_off)
        self._init = process.wait_for(self._find_init, 30, f"{host.name}: systemd starts")
        process.wait_for(self._is_up, 90, f"{host.name}: all services run")

    @staticmethod
    def _run(*command):
        subprocess.run(command, check=True, capture_output=True, timeout=60)

    def _find_init(self):
        """The process id of the machine's own PID 1."""
        if not self._nspawn.running():
            raise AssertionError(f"systemd-nspawn ended:\n{self._nspawn.tail()}")
        with open(f"/proc/{self._nspawn.pid}/task/{self._nspawn.pid}/children") as children:
            for pid in children.read().split():
                with open(f"/proc/{pid}/comm") as name:
                    if name.read() == "systemd\n":
                        return int(pid)
        return None

    def _is_up(self):
        return self.run("systemctl", "is-system-running", check=False) in ("running\n", "degraded\n")

    def _power_off(self):
        """At once: everything it wrote is thrown away."""
        init = self._find_init() if self._nspawn.running() else None
        if init:
            os.kill(init, 9)
            self._nspawn.wait(20)

    def _remove_cgroups(self):
        for tree in ("/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified", "/sys/fs/cgroup"):
            for directory, _, _ in os.walk(os.path.join(tree, self.name), topdown=False):
                os.rmdir(directory)

    def run(self, *command, check=True, timeout=120):
        """What `command`, run there as root, says."""
        ran = subprocess.run(["nsenter", "--all", "--target", str(self._init), "--", *map(str, command)],
                             capture_output=True, text=True, timeout=timeout, env=_ENVIRONMENT)
        if check and ran.returncode != 0:
            raise AssertionError(f"{self.host.name}: {' '.join(map(str, command))}: exit {ran.returncode}\n"
                                 f"{ran.stdout}{ran.stderr}")
        return ran.stdout

    def sh(self, script, **options):
        return self.run("sh", "-c", script, **options)

    def path(self, path):
        """Where one of its files is for us."""
        return self.root + path
