"""The batch scripts of docs/guide/slurm.md under Debian's Slurm, with a network namespace for each node."""

import os
import pathlib
import re
import shutil
import subprocess

from harness.network.lan import Lan
from harness.nodes.cluster import ROOT, program
from harness.operations.trees import open_to_users, write_tree
from harness.origins.image import MIB
from harness.runner.cases import Skip, alone, expect_equal, long_case
from harness.runner.process import wait_for

NODES, MBIT, FILE_MIB, USER = 4, 80, 48, "daemon"
CONFIG = """ClusterName=test
SlurmctldHost=gpu01
SlurmUser=root
AuthInfo=socket={home}/munge.sock
StateSaveLocation={home}/state
SlurmdSpoolDir=/run/spool
ProctrackType=proctrack/pgid
TaskPlugin=task/none
SelectType=select/linear
ReturnToService=2
NodeName=gpu[01-{count:02}] CPUs=1
PartitionName=all Nodes=ALL Default=YES
"""
# Each node has its own name, /run/waggle and /var/tmp.
ENTER = """hostname "$0"; mount --bind "$1/hosts" /etc/hosts; mount -t tmpfs -o mode=755 tmpfs /run; ln -s "$2" /run/waggle
mkdir /run/spool; mount --bind "$2/tmp" /var/tmp; shift 2; exec "$@" """
TIMING = """#!/bin/bash
set -e
TIMEFORMAT='sbcast %R s'; time sbcast "$1" /var/tmp/copy
TIMEFORMAT='waggle %R s'; time { waggle publish "$1" waggle://timed; srun waggle mount waggle://timed /var/tmp/timed; }
srun cmp /var/tmp/copy /var/tmp/timed/large
"""


class Site:
    def __init__(self, scratch):
        lan, self.home = Lan(scratch), scratch.dir("slurm")
        wire, addresses = lan.switch("wire"), {f"gpu{n:02}": f"10.9.0.{n}" for n in range(1, NODES + 1)}
        self.nodes = [lan.node(lan.host(name, (wire, [f"{address}/24"])), ["10.9.0.[1-2]"]) for name,
                      address in addresses.items()]
        open_to_users(scratch, self.nodes)
        shutil.copy(program("waggled"), scratch.dir("bin"))
        self.output = scratch.dir("output")
        shutil.chown(self.output, USER)
        self.variables = {"SLURM_CONF": f"{self.home}/slurm.conf", "PATH": f"{scratch.dir('bin')}:/usr/bin:/usr/sbin",
                          "TMPDIR": "/var/tmp"}
        write_tree(self.home, {"slurm.conf": CONFIG.format(home=self.home, count=NODES).encode(), "munge.key": os.urandom(64),
                               "cgroup.conf": b"CgroupPlugin=cgroup/v1\n",  # unused, but slurmd would probe for one
                               "hosts": b"127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name,
                                                                           address in addresses.items()).encode()})
        scratch.start("munged", ["munged", "--foreground", "--force", f"--socket={self.home}/munge.sock",
                                 *(f"--{kind}-file={self.home}/munge.{kind}" for kind in ("key", "pid", "seed"))])
        wait_for(lambda: os.path.exists(f"{self.home}/munge.sock"), 20, "munged listens")
        for node in self.nodes:
            os.chmod(scratch.dir(node.name, "tmp"), 0o1777)
            node.host.shape(MBIT, 100)
            node.start()
        for node, daemon in ((self.nodes[0], "slurmctld"), *((node, "slurmd") for node in self.nodes)):
            scratch.start(f"{daemon}-{node.name}", self.on(node, daemon, "-D"), env=self.variables)
        wait_for(lambda: all(node.ready() and node.alive_members() == NODES for node in self.nodes), 60, "the cluster forms")

    def on(self, node, *words):
        return ["ip", "netns", "exec", node.host.namespace, "unshare", "--uts", "sh", "-ec", ENTER, node.name, self.home,
                node.home, *words]

    def submit(self, script, *arguments):
        write_tree(self.home, {"job.sh": script.encode()})
        log = pathlib.Path(self.output, "log")
        words = self.on(self.nodes[0], "setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", "timeout", "60",
                        "sbatch", "--wait", f"-N{NODES}", f"--output={log}", f"{self.home}/job.sh", *arguments)
        done = subprocess.run(words, env=self.variables, cwd=self.output, capture_output=True, text=True, check=False)
        output = log.read_text() if log.exists() else ""
        expect_equal(done.returncode, 0, f"sbatch: {done.stderr}{output}")
        return output


@long_case("the guide's batch scripts run a program from a mount on every node, as an ordinary user")
@alone
def _(context):
    if not shutil.which("slurmctld"):
        raise Skip("run dev.d/build/setup.sh slurm")
    site = Site(context.scratch)
    source = write_tree(context.scratch.dir("env"), {"bin/train": b"#!/bin/sh\necho trained on $(hostname) as $(id -un)\n"})
    os.chmod(f"{source}/bin/train", 0o755)
    scripts = re.findall(r"```bash\n(.*?)```", pathlib.Path(ROOT, "docs/guide/slurm.md").read_text(), re.DOTALL)
    expect_equal(len(scripts), 2, "the guide's scripts")
    for script in scripts:
        hosts = re.findall(rf"trained on (\S+) as {USER}", site.submit(script, source, "bin/train"))
        expect_equal(sorted(hosts), [node.name for node in site.nodes], "where it ran")
        expect_equal([name for node in site.nodes for name in os.listdir(f"{node.home}/tmp")], [], "what the job has left")
        expect_equal([node.api("names")["content"] for node in site.nodes], [[]] * NODES, "what it has left in the caches")
    output = site.submit(TIMING, write_tree(source, {"large": os.urandom(FILE_MIB * MIB)}) + "/large")
    print("  ", *re.findall(r"^\w+ [\d.]+ s$", output, re.MULTILINE), f"(one link needs {FILE_MIB * MIB * 8e-6 / MBIT:.1f} s)")
