"""The Debian package, and Ansible, on machines with a real systemd.

`./dev soak package` sets WAGGLE_PACKAGE, the package, and prepares the machines; CI runs what needs neither.
"""

import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time

from harness.clients.basic import http_get
from harness.deployment.machine import Machine
from harness.deployment.packages import PACKAGE, install, register_rhel_8_packages, rpm, tarball
from harness.deployment.packages import package_case as slow
from harness.network.lan import MIRROR, Lan
from harness.network.outside import run
from harness.nodes.cluster import ROOT, program
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import clean_environment, wait_for


def made(context, script, *arguments, name):
    """The file that deploy/manual/`script` makes."""
    path = os.path.join(context.scratch.dir("made"), name)
    with open(path, "w") as file:
        subprocess.run(["python3", os.path.join(ROOT, "deploy", "manual", script), *arguments], stdout=file, check=True,
                       timeout=60)
    return path


@slow("man has nothing to complain of in the manual")
def _(context):
    for page in ("waggled.8", "waggle.1", "waggle.yaml.5"):
        path = made(context, "man.py", os.path.join(ROOT, "deploy", "manual", page + ".md"), "1", os.path.dirname(
            program("waggle")), name=page)
        ran = subprocess.run(["man", "--warnings", "--local-file", path], capture_output=True, text=True, timeout=20,
                             env={**clean_environment(), "LC_ALL": "C.UTF-8", "MANWIDTH": "80"})
        expect_equal(ran.stderr, "", page)
        expect("SEE ALSO" in ran.stdout, page)


class NotifySocket:
    """The service manager's end of sd_notify(3)."""

    def __init__(self, scratch):
        self.path = os.path.join(scratch.path, "notify")
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.bind(self.path)
        self._socket.settimeout(20)
        scratch.defer(self._socket.close)

    def wait_for(self, state):
        while state not in self._socket.recv(4096).decode().splitlines():
            pass


@case("systemd-socket-activate hands over the mirror's socket; the service manager hears READY, WATCHDOG and STOPPING")
def _(context):
    if not shutil.which("systemd-socket-activate"):
        raise Skip("systemd is not installed")
    node = context.idle_cluster(context.registry(), 1).nodes[0]
    manager = NotifySocket(context.scratch)
    node.process = context.scratch.start("activate", [
        "systemd-socket-activate", f"--listen={node.address}:30000", f"--setenv=NOTIFY_SOCKET={manager.path}",
        "--setenv=WATCHDOG_USEC=200000", program("waggled"), "--config", node.config_path])
    wait_for(lambda: "Listening on" in node.process.tail(), 10, "it listens")
    expect_equal(http_get(f"{node.mirror}/v2/").status, 200, "the connection that starts waggled")
    for state in ("READY=1", "WATCHDOG=1"):
        manager.wait_for(state)
    node.process.signal(15)
    manager.wait_for("STOPPING=1")
    expect_equal(node.process.wait(15), 0, "exit code")


@slow("lintian finds no error in the package, and nothing to warn of")
def _(context):
    lintian = context.scratch.start("lintian", ["lintian", "--allow-root", "--fail-on=error,warning", PACKAGE])
    expect_equal(lintian.wait(200), 0, lintian.tail())


def empty_disk(context):
    """A block device of 1 GiB."""
    image = os.path.join(context.scratch.path, "disk")
    with open(image, "wb") as file:
        file.truncate(1 << 30)
    device = run("losetup", "--find", "--show", image).strip()
    context.scratch.defer(subprocess.run, ["losetup", "--detach", device])
    return device


def machines(context, count, devices=()):
    """m1, m2, ... at 10.77.0.1, ..., with containerd's directories; the first has `devices`."""
    lan = Lan(context.scratch)
    switch = lan.switch("lan")
    found = [Machine(lan.host(f"m{number}", (switch, [f"10.77.0.{number}/24"])), devices if number == 1 else ())
             for number in range(1, count + 1)]
    for machine in found:
        os.makedirs(machine.path("/etc/containerd/certs.d"))
    return found


def expect_units_run(machine):
    states = machine.run("systemctl", "is-active", "waggled.service", "waggled.socket", check=False)
    expect_equal(states, "active\nactive\n", f"{machine.host.name}: states of waggled.service and .socket")


def alive(machine):
    """Members that `waggle members` calls alive."""
    return machine.run("waggle", "members", check=False).count(" alive ")


def files_of(machine):
    """Everything on its disk, but for logs, caches and the package system's own books."""
    return set(machine.sh(
        "find / -xdev \\( -path /proc -o -path /sys -o -path /run -o -path /tmp -o -path /var/tmp -o -path /var/log "
        "-o -path /root/.rpmdb -o -path /var/lib/apt "
        "-o -path /var/cache -o -path /var/lib/dpkg -o -path /var/lib/systemd \\) -prune -o -printf '%p %M %u:%g\\n'"
    ).splitlines())


@slow("the package: two machines install it and form a cluster; systemd has no complaint; purge leaves nothing")
def _(context):
    first, second = machines(context, 2)
    before = files_of(first)
    accounts = first.run("getent", "passwd") + first.run("getent", "group")
    for machine in (first, second):
        install(machine)
        expect_units_run(machine)
    key = "/etc/waggle/cluster.key"
    expect_equal(first.run("stat", "-c", "%a %U:%G", key), "640 root:waggle\n", "the key it made")
    shutil.copyfile(first.path(key), second.path(key))
    for machine in (first, second):
        with open(machine.path("/etc/waggle/waggle.yaml"), "a") as config:
            config.write('  join: ["10.77.0.1:7947", "10.77.0.2:7947"]\n')
        machine.run("sed", "-i", "/join: \\[\\]/d", "/etc/waggle/waggle.yaml")
        machine.run("systemctl", "restart", "waggled")
    wait_for(lambda: (alive(first), alive(second)) == (2, 2), 30, "both see both")
    units = ("/lib/systemd/system/waggled.service", "/lib/systemd/system/waggled.socket")
    expect_equal(first.sh(f"systemd-analyze verify {' '.join(units)} 2>&1"), "", "systemd-analyze verify")
    print("  " + first.run("systemd-analyze", "security", "waggled.service").splitlines()[-1])
    first.run("waggle", "containerd", "apply")
    first.run("dpkg", "--purge", "waggle")
    expect_equal(sorted(files_of(first) ^ before), [], "files")
    expect_equal(first.run("getent", "passwd") + first.run("getent", "group"), accounts, "accounts")
    expect_equal(first.sh("ss -Hltnu | grep -E ':(7947|30000|30004) '", check=False), "", "ports")


@slow("an upgrade of the package refuses no connection and keeps key, configuration and identity")
def _(context):
    machine = machines(context, 1)[0]
    install(machine)
    newer = os.path.join(context.scratch.path, "newer.deb")
    repack(context, newer, "+1")
    kept = "cat /etc/waggle/cluster.key /etc/waggle/waggle.yaml /var/lib/waggle/identity | sha256sum"
    before, pid = machine.sh(kept), machine.run("systemctl", "show", "--property=MainPID", "waggled")
    answers, stop = [], threading.Event()

    def ask():
        with machine.host.inside():
            while not stop.is_set():
                try:
                    answers.append(http_get(f"{MIRROR}/v2/", timeout=20).status)
                    answers.append(http_get("http://127.0.0.1:30006/", timeout=20).status)  # from the descriptor store
                except OSError as error:
                    answers.append(str(error))
                time.sleep(0.01)

    client = threading.Thread(target=ask)
    client.start()
    try:
        install(machine, newer)
        expect(machine.run("dpkg-query", "--show", "waggle").endswith("+1\n"), "the new version")
        expect(machine.run("systemctl", "show", "--property=MainPID", "waggled") != pid, "it runs")
        after = len(answers)
        wait_for(lambda: len(answers) > after + 20, 20, "the new daemon answers")
    finally:
        stop.set()
        client.join()
    expect_equal(set(answers), {200}, f"answers of {len(answers)}")
    expect_equal(machine.sh(kept), before, "key, configuration and identity")


def repack(context, path, suffix):
    """The package with a later version number."""
    tree = context.scratch.dir("newer")
    subprocess.run(["dpkg-deb", "--raw-extract", PACKAGE, tree], check=True, timeout=60)
    control = os.path.join(tree, "DEBIAN", "control")
    with open(control) as file:
        text = re.sub(r"(?m)^(Version: .*)$", rf"\g<1>{suffix}", file.read())
    with open(control, "w") as file:
        file.write(text)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, path], check=True, capture_output=True,
                   timeout=60)


@slow("a daemon that hangs is restarted by systemd's watchdog")
def _(context):
    machine = machines(context, 1)[0]
    install(machine)
    machine.run("systemctl", "kill", "--signal=STOP", "waggled")
    wait_for(lambda: "1" in machine.run("systemctl", "show", "--property=NRestarts", "waggled"), 60, "a restart")
    wait_for(lambda: "ready" in machine.run("waggle", "status", check=False), 20, "it answers again")


@slow("the tarball brings all libraries but glibc, installs and upgrades, and uninstalls without a trace")
def _(context):
    machine = machines(context, 1)[0]
    before = files_of(machine)
    shutil.copy(tarball(), machine.path("/root/waggle.tar.gz"))
    for _ in range(2):
        machine.sh("cd /root && tar -xzf waggle.tar.gz && waggle-*/install.sh && rm -r waggle-*/")
        wait_for(lambda: alive(machine) == 1, 20, "it runs")
    os.remove(machine.path("/root/waggle.tar.gz"))
    libraries = set(re.findall(r"=> (\S+)/(\S+)", machine.run("ldd", "/usr/bin/waggled", "/usr/bin/waggle")))
    others = {name for directory, name in libraries if not directory.startswith("/usr/bin/../lib/waggle")}
    glibc = {"libc.so.6", "libm.so.6", "libdl.so.2", "libpthread.so.0", "librt.so.1"}
    expect_equal(others - glibc, set(), f"libraries of the system, of {libraries}")
    expect_units_run(machine)
    shutil.copy(tarball(), machine.path("/root/waggle.tar.gz"))
    pid = machine.sh("systemctl disable --now waggled.socket && systemctl restart waggled && pidof waggled")
    machine.sh("cd /root && tar -xzf waggle.tar.gz && waggle-*/install.sh && rm -r waggle*")
    expect(machine.run("pidof", "waggled") != pid, "a daemon that ran without its socket unit was not restarted")
    machine.run("/usr/lib/waggle/uninstall.sh")
    expect_equal(sorted(files_of(machine) ^ before), [], "files")


@slow("the .rpm installs and upgrades, and its removal keeps only data, keys and the user")
def _(context):
    machine = machines(context, 1)[0]
    register_rhel_8_packages(machine)
    before = files_of(machine)
    install(machine, rpm())
    expect_units_run(machine)
    expect_equal(machine.run("rpm", "--verify", "waggle"), "", "rpm --verify")
    machine.sh("echo '# mine' >>/etc/waggle/waggle.yaml; waggle containerd apply")
    kept, pid = "cat /etc/waggle/cluster.key /etc/waggle/waggle.yaml /var/lib/waggle/identity | sha256sum", "pidof waggled"
    state = machine.sh(kept), machine.sh(pid)
    install(machine, rpm())
    expect_units_run(machine)
    expect(machine.sh(kept) == state[0] and machine.sh(pid) != state[1], "an upgrade must restart waggled and keep its files")
    output = machine.run("rpm", "--erase", "waggle")
    expect_equal(machine.sh("ss -Hltnu | grep -E ':(7947|30000|30004) '", check=False), "", "ports")
    machine.sh("test -e /etc/waggle/cluster.key -a -e /var/lib/waggle/identity")
    machine.sh(re.search(r"^ +(rm -rf .*)", output, re.M)[1])
    expect_equal(left_by_rpm(machine, before), [], "files")


def left_by_rpm(machine, before):
    """Other packages own the shared directories on a system with rpm."""
    return sorted(line for line in files_of(machine) ^ before if "waggle" in line or not re.match(r"/usr/share/\S+ d", line))


class Ansible:
    """A machine that runs deploy/ansible against others, by ssh."""

    def __init__(self, context, targets, package=PACKAGE, **variables):
        """`variables` are those of the first target."""
        self._host = targets[0].host.lan.host("control", ("lan", ["10.77.0.100/24"]))
        self.home = context.scratch.dir("ansible")
        key = os.path.join(self.home, "id")
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True, timeout=30)
        hosts = {}
        for target in targets:
            os.makedirs(target.path("/root/.ssh"), exist_ok=True)
            shutil.copy(key + ".pub", target.path("/root/.ssh/authorized_keys"))
            hosts[target.host.name] = {"ansible_host": "10.77.0." + target.host.name[1:]}
        hosts[targets[0].host.name].update(variables)
        common = {"ansible_user": "root", "ansible_ssh_private_key_file": key, "waggle_package": package,
                  "ansible_ssh_common_args": "-o UserKnownHostsFile=/dev/null"}
        with open(os.path.join(self.home, "inventory.yml"), "w") as file:
            json.dump({"waggle": {"hosts": hosts, "vars": common}}, file)

    def play(self, name, *options):
        """{host: {"ok": tasks, "changed": tasks, ...}} of a run that failed nowhere."""
        playbook = os.path.join(ROOT, "deploy", "ansible", name)
        command = ["ansible-playbook", "-i", f"{self.home}/inventory.yml", playbook, *options]
        run = self._host.start("ansible-" + name, command, env={
            "ANSIBLE_HOST_KEY_CHECKING": "False", "ANSIBLE_PIPELINING": "True", "ANSIBLE_NOCOLOR": "1",
            "ANSIBLE_SSH_CONTROL_PATH_DIR": self.home,  # the machines of other cases have the same addresses
            "ANSIBLE_HOME": self.home, "ANSIBLE_REMOTE_TMP": "/tmp/ansible", "LANG": "C.UTF-8"})
        expect_equal(run.wait(220), 0, f"{name} {' '.join(options)}: {run.tail(40)}")
        return {host: dict((word, int(number)) for word, number in re.findall(r"(\w+)=(\d+)", counts))
                for host, counts in re.findall(r"^(\w+) +: (ok=.*)$", run.tail(12), re.M)}


@slow("Ansible prepares hosts, installs a cluster, changes nothing the second time, and leaves nothing behind")
def _(context):
    disk = empty_disk(context)
    targets = machines(context, 2, [disk])
    ansible = Ansible(context, targets, waggle_disk=disk, waggle_mtu={"interface": "eth0", "bytes": 9000})
    before = files_of(targets[0])
    ansible.play("install.yml", "--check", "--diff")
    expect_equal(sorted(files_of(targets[0]) ^ before), [], "files changed by --check")
    ansible.play("install.yml")
    wait_for(lambda: [alive(target) for target in targets] == [2, 2], 30, "both see both")
    mounted = targets[0].run("findmnt", "--noheadings", "--output=SOURCE,FSTYPE", "/var/lib/waggle").split()
    expect_equal(mounted, [disk, "xfs"], "what the cache is on")
    settings = targets[0].sh("cat /sys/class/net/eth0/mtu; cd /proc/sys/net; cat core/somaxconn "
                             "ipv4/ip_local_reserved_ports")
    expect_equal(settings.split(), ["9000", "65535", "7947,30000,30002,30004,30006"], "MTU and kernel settings")
    rules = targets[0].sh("udevadm test --action=add /sys/class/net/eth0 2>&1", check=False)
    expect("90-waggle.rules" in rules and "writing '9000'" in rules and "Invalid" not in rules, rules)
    again = ansible.play("install.yml")
    expect_equal([counts["changed"] for counts in again.values()], [0, 0], f"changes of a second run: {again}")
    ansible.play("uninstall.yml")
    expect_equal(sorted(files_of(targets[0]) ^ before), [], "files")


@slow("Ansible installs the .rpm, and leaves nothing behind")
def _(context):
    [target] = machines(context, 1)
    register_rhel_8_packages(target)
    ansible, before = Ansible(context, [target], rpm()), files_of(target)
    ansible.play("install.yml")
    expect_units_run(target)
    ansible.play("uninstall.yml")
    expect_equal(left_by_rpm(target, before), [], "files")


@slow("Ansible installs from the tarball, gives the cluster a new key, and leaves nothing behind")
def _(context):
    targets = machines(context, 2)
    ansible = Ansible(context, targets, tarball())
    before = files_of(targets[0])
    ansible.play("install.yml")
    wait_for(lambda: [alive(target) for target in targets] == [2, 2], 30, "both see both")

    def keys():
        answers = [json.loads(target.run("waggle", "--json", "status")) for target in targets]
        return [[key["id"] for key in answer["keys"]] for answer in answers]

    old = keys()
    expect(old[0] == old[1] and len(old[0]) == 1, f"keys {old}")
    ansible.play("rotate-key.yml")
    new = keys()
    expect(new[0] == new[1] and len(new[0]) == 1 and new != old, f"keys {old}, then {new}")
    expect_equal([alive(target) for target in targets], [2, 2], "members")
    again = ansible.play("install.yml")
    expect_equal([counts["changed"] for counts in again.values()], [0, 0], f"changes: {again}")
    ansible.play("uninstall.yml")
    expect_equal(sorted(files_of(targets[0]) ^ before), [], "files")
