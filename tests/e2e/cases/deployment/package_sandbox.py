"""What the packaged unit's sandbox hides from waggled, under a real systemd. Needs WAGGLE_PACKAGE, the .deb."""

import hashlib
import json
import os
import pathlib

from harness.clients.basic import http_get
from harness.deployment.machine import SUITES, Machine
from harness.deployment.packages import PACKAGE, install
from harness.mocks.mock_hub import MockHub
from harness.network.lan import MIRROR, Lan
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

CONTAINERD = "/var/lib/containerd"
STORE = "io.containerd.content.v1.content"
SETTINGS = """WAGGLE_MIRROR_DEFAULT_REGISTRY=registry.test
WAGGLE_UPSTREAM_REGISTRIES="{{registry.test: {{endpoint: '{registry}'}}}}"
WAGGLE_HUGGINGFACE_ENDPOINT={hub}
WAGGLE_CACHE_MIN_FREE=64MiB
"""
# The collector would delete blobs that belong to no image.
WITHOUT_COLLECTOR = 'version = 2\n[plugins."io.containerd.gc.v1.scheduler"]\nstartup_delay = "1h"\n'


def on_each_suite(name):
    """The function gets a machine on which waggled runs, and containerd has never run."""
    def register(function):
        for suite, title in SUITES.items() if PACKAGE else ():
            case(f"{title}: {name}")(lambda context, suite=suite: function(installed(context, suite)))
    return register


def installed(context, suite):
    lan = Lan(context.scratch)
    machine = Machine(lan.host("m1", (lan.switch("lan"), ["10.77.0.1/24"])), suite=suite)
    machine.sh(f"systemctl stop containerd && rm -rf {CONTAINERD}")
    with machine.host.inside():
        settings = SETTINGS.format(registry=context.registry().endpoint, hub=MockHub(context.scratch).endpoint)
    pathlib.Path(machine.path("/etc/default/waggled")).write_text(settings)
    pathlib.Path(machine.path("/etc/containerd/config.toml")).write_text(WITHOUT_COLLECTOR)
    install(machine)
    return machine


def ask(machine, verb):
    return json.loads(machine.run("waggle", "--json", verb, check=False))


@on_each_suite("masking waggled-containerd.service ends its mount")
def _(machine):
    machine.sh(f"mkdir -p {CONTAINERD}/{STORE} && systemctl restart waggled && mountpoint /run/waggle-containerd/store")
    machine.sh("systemctl mask --now waggled-containerd && test ! -e /run/waggle-containerd")


@on_each_suite("`waggle get` finds the mirror just after a restart")
def _(machine):
    machine.sh("echo WAGGLE_CLUSTER_JOIN=127.0.0.1:9 >>/etc/default/waggled")
    output = machine.sh("systemctl restart waggled; waggle get hf:team/absent 2>&1", check=False)
    expect("team/absent" in output and "without this mirror" not in output, output)


@on_each_suite("doctor does not claim that the clock is synchronized, which waggled may not ask")
def _(machine):
    report = machine.run("waggle", "doctor", check=False)
    expect("clock" in report and "the clock is synchronized" not in report, report)


def store_finding(machine):
    return next(finding for finding in ask(machine, "doctor")["findings"] if finding["check"] == "store")


def ingest(machine, text):
    """Has containerd store a blob, below a root of the mode 0700."""
    machine.sh(f"systemctl start containerd && chmod 700 {CONTAINERD}/ && printf '{text}' | ctr content ingest blob && "
               "systemctl stop containerd")


def expect_shares_only(machine, text):
    digest = "sha256:" + hashlib.sha256(text.encode()).hexdigest()
    wait_for(lambda: [blob["digest"] for blob in ask(machine, "ls")["blobs"]] == [digest], 60, f"shared: {text}", every=0.5)
    with machine.host.inside():
        expect_equal(http_get(f"{MIRROR}/v2/app/blobs/{digest}").body, text.encode(), "the blob")


def main_pid(machine):
    return machine.run("systemctl", "show", "--value", "--property=MainPID", "waggled").strip()


@on_each_suite("containerd's store is shared when it comes late, again, on a disk or by a link, and nothing else is")
def _(machine):
    pid = main_pid(machine)
    expect_equal((store_finding(machine)["level"], os.path.exists(machine.path(CONTAINERD))), ("ok", False), "without containerd")
    for text, change in (("late", "true"), ("again", f"rm -r {CONTAINERD}"), ("disk", f"mount -t tmpfs disk {CONTAINERD}"),
                         ("link", f"umount {CONTAINERD} && rm -r {CONTAINERD} && mkdir /home/c && ln -s /home/c {CONTAINERD}")):
        machine.sh(change)
        ingest(machine, text)
        expect_shares_only(machine, text)
        readable = machine.run("nsenter", "--mount", "--target", pid, "setpriv", "--reuid=waggle", "--regid=waggle",
                               "--clear-groups", "find", f"{CONTAINERD}/", "/run/waggle-containerd", "-type", "f", check=False)
        expect_equal(len(readable.split()), 1, f"the files that waggled reaches: {readable}")
    expect_equal((main_pid(machine), store_finding(machine)["level"]), (pid, "ok"), "the process, and doctor's finding")
    expect("CapEff:\t0000000000000000" in machine.run("cat", f"/proc/{pid}/status"), "waggled has a capability")
    machine.sh("! runuser -u nobody ls /run/waggle-containerd/store")
    machine.run("grep", " /run/waggle-containerd/store ro,", f"/proc/{pid}/mountinfo")
    machine.run("systemctl", "restart", "waggled")
    expect_shares_only(machine, "link")
    expect_equal(machine.sh("systemd-analyze verify waggled.service waggled-containerd.service 2>&1"), "", "systemd-analyze")
    machine.run("dpkg", "--purge", "waggle")
    wait_for(lambda: "waggle" not in machine.run("ls", "/run"), 30, "the mount is gone", every=0.5)
    expect_equal(machine.sh(f"stat -Lc %a {CONTAINERD}; cat {CONTAINERD}/{STORE}/blobs/sha256/*"), "700\nlink", "the root")


@on_each_suite("doctor's advice shares the store of k3s, and waggled starts if the store cannot be mounted")
def _(machine):
    agent = "/var/lib/rancher/k3s/agent"
    ingest(machine, "k3s")
    machine.sh(f"mkdir -p -m 700 {agent} && mv {CONTAINERD} {agent}")
    setting = f"WAGGLE_CACHE_CONTAINERD_CONTENT_STORE={agent}/containerd/{STORE}"
    expect(setting in str(store_finding(machine)), f"the advice: {store_finding(machine)}")
    machine.sh(f"echo {setting} >>/etc/default/waggled && systemctl restart waggled")
    expect_shares_only(machine, "k3s")
    machine.sh(f"chown nobody {agent} && systemctl restart waggled")
    expect("systemctl status waggled-containerd" in store_finding(machine)["to_do"], "the advice after a failed mount")
    machine.sh(f"chown root {agent} && systemctl restart waggled")
    expect_shares_only(machine, "k3s")


def publish(machine):
    machine.sh("mkdir /root/env && echo text >/root/env/file && waggle publish /root/env waggle://env")


def mounted(machine):
    return [mount["directory"] for mount in ask(machine, "mount")["mounts"]]


@on_each_suite("deleted links in /tmp and /home end")
def _(machine):
    publish(machine)
    for path in ("/tmp/deleted", "/home/deleted", "/tmp/live"):
        machine.run("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin", "waggle", "mount", "waggle://env", path)
    machine.run("rm", "/tmp/deleted", "/home/deleted")
    expect_equal(mounted(machine), ["/tmp/live"], "the mounts")


@on_each_suite("a bind mount in /home outlasts a restart, and ends with another boot id")
def _(machine):
    publish(machine)
    machine.sh("waggle mount waggle://env /home/env && systemctl restart waggled")
    expect_equal(mounted(machine), ["/home/env"], "the mounts after a restart")
    machine.sh("systemctl stop waggled && umount /home/env && cd /proc/sys/kernel/random && cat uuid >/run/next-boot && "
               "{ umount boot_id; mount --bind /run/next-boot boot_id; } && systemctl daemon-reexec && systemctl start waggled")
    expect_equal(mounted(machine), [], "the mounts after a reboot")
    machine.run("waggle", "rm", "waggle://env")


@on_each_suite("with the guide's drop-in, waggled starts without one of its disks, and uses its replacement")
def _(machine: Machine) -> None:
    def mount(name: str) -> None:
        machine.sh(f"mkdir -p /mnt/{name} && mount -t tmpfs -o size=256m,mode=755 disk /mnt/{name} && "
                   f"install -d -o waggle -g waggle -m 751 /mnt/{name}/waggle")

    def wait_states(*states: str) -> None:
        wait_for(lambda: tuple(disk["state"] for disk in ask(machine, "status")["cache"]["disks"] if disk["listed"]) == states,
                 60, f"the disks are {states}", every=0.5)

    mount("a")
    mount("b")
    machine.sh("cd /etc/systemd/system && mkdir -p waggled.service.d && "
               r"printf '[Service]\nReadWritePaths=-/mnt\n' >waggled.service.d/disks.conf && "
               "echo WAGGLE_CACHE_DISKS=/mnt/a/waggle,/mnt/b/waggle >>/etc/default/waggled && "
               "systemctl daemon-reload && systemctl restart waggled")
    wait_states("healthy", "healthy")
    machine.sh("systemctl stop waggled && umount /mnt/b && systemctl start waggled")
    wait_states("healthy", "missing")
    mount("b")
    wait_states("healthy", "healthy")
    machine.run("test", "-e", "/mnt/b/waggle/waggle-disk")
