"""Each way to remove waggle keeps the data of local buckets, unless the node is drained or the operator asks.

The real scripts, playbook and rendered commands run in a scratch root, with mounts and a network of their own."""

import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import textwrap

from harness.deployment.chart import render
from harness.deployment.packages import package_case
from harness.nodes.cluster import ROOT
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import needs_mounts

DEPLOY = pathlib.Path(ROOT, "deploy")
DATA, KEY, ELSEWHERE = "/var/lib/waggle", "/etc/waggle/cluster.key", "/mnt/nvme/waggle"
DROP_IN = "/etc/systemd/system/waggled.service.d/data-dir.conf"
CACHE = ("identity", "incarnation", "blobs/sha256/aa", "midstates/aa", ".hidden")
OBJECTS = (*CACHE, "objects/journal")
DRAINED = (*OBJECTS, "objects/drained")
POD_USER = 65532

# /usr is the system's, below a layer that takes all changes.
_ENTER = """
mount -t overlay overlay -o "lowerdir=/usr,upperdir=$0/upper,workdir=$0/work" "$0/root/usr"
for name in null zero urandom; do mount --bind /dev/$name "$0/root/dev/$name"; done
mount -t proc proc "$0/root/proc"
exec chroot "$0/root" /usr/bin/env -i PATH=/opt/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 "$@"
"""


class Root:
    """A machine without systemd that has waggle's user and key, and `files` in `data_dir`."""

    _numbers = itertools.count()

    def __init__(self, scratch, files, data_dir=DATA):
        needs_mounts()
        self._home = pathlib.Path(scratch.dir(f"machine-{next(self._numbers)}"))
        self._data_dir = data_dir
        for name in ("upper", "work", "root"):
            (self._home / name).mkdir()
        for name in ("usr", "proc", "tmp", "root", "run/waggle", "dev/shm", "var/log/apt", "var/lib/dpkg",
                     "var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "etc/apt/apt.conf.d"):
            self.path(name).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            self.path(name).symlink_to(f"usr/{name}")
        for name in ("dev/null", "dev/zero", "dev/urandom", "var/lib/dpkg/status"):
            self.write(name, "")
        self.write("/etc/passwd", f"root:x:0:0::/root:/bin/sh\nwaggle:x:990:990::{DATA}:/usr/sbin/nologin\n")
        self.write("/etc/group", "root:x:0:\nwaggle:x:990:\n")
        self.write("/etc/login.defs", "USERGROUPS_ENAB yes\n")
        self.write("/opt/bin/waggle", '#!/bin/sh\necho "$*" >>/tmp/calls\n', 0o755)
        self.write(KEY, "the key")
        self.write("/etc/waggle/made-at-install", KEY + "\n")
        if data_dir == ELSEWHERE:
            self.write(DROP_IN, f"[Service]\nReadWritePaths={data_dir}\n")
        for name in files:
            self.write(f"{data_dir}/{name}", name)
        self._before = self.data()

    def path(self, path):
        return self._home / "root" / path.lstrip("/")

    def write(self, path, content, mode=0o644):
        target = self._home / "upper" / path.removeprefix("/usr/") if path.startswith("/usr/") else self.path(path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(content)
        target.chmod(mode)

    def run(self, *command, code=0):
        """What `command` prints. It may begin with NAME=VALUE words."""
        done = subprocess.run(["unshare", "--mount", "--propagation", "private", "--net", "--pid", "--fork", "--kill-child",
                               "sh", "-ec", _ENTER, self._home, *command], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
        expect_equal(done.returncode, code, f"{command}:\n{done.stdout}\nthe exit code")
        return done.stdout

    def data(self):
        top = self.path(self._data_dir)
        return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}

    def expect_data_whole(self):
        expect_equal(self.data(), self._before, f"the files of {self._data_dir}")

    def leftovers(self):
        """What is still there of the default data directory, the key and the account."""
        paths = [path for path in (DATA, "/etc/waggle", KEY) if self.path(path).exists()]
        return paths + [name for name in ("passwd", "group") if "waggle" in self.path(f"/etc/{name}").read_text()]

    def expect_kept(self, output, *words):
        self.expect_data_whole()
        expect({KEY, "passwd", "group"} <= set(self.leftovers()), f"only {self.leftovers()} stayed")
        expect(all(word in output for word in (self._data_dir, "local buckets", *words)), output)
        self.run("sh", "-c", "test ! -e /usr/lib/waggle")


def install_tarball(root):
    root.write("/usr/lib/waggle/uninstall.sh", (DEPLOY / "tarball/uninstall.sh").read_text(), 0o755)
    root.write("/usr/lib/waggle/files", "/usr/lib/waggle/files\n")
    return ["/usr/lib/waggle/uninstall.sh"]


def install_package(root):
    """A package with the real scripts for removal, and no programs."""
    if not shutil.which("dpkg"):
        raise Skip("needs dpkg")
    root.write("/tmp/deb/DEBIAN/control", "Package: waggle\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n")
    root.write("/tmp/deb/DEBIAN/conffiles", "/etc/waggle/waggle.yaml\n")
    root.write("/tmp/deb/etc/waggle/waggle.yaml", "{}\n")
    for name in ("prerm", "postrm"):
        root.write(f"/tmp/deb/DEBIAN/{name}", (DEPLOY / f"debian/waggle.{name}").read_text(), 0o755)
    root.run("sh", "-c", "chmod 755 /tmp/deb/DEBIAN && dpkg-deb --build /tmp/deb && dpkg --install /tmp/deb.deb")
    return ["dpkg", "--purge", "waggle"]


def check_script(scratch, install):
    def removed(files, *variables, data_dir=DATA):
        root = Root(scratch, files, data_dir)
        output = root.run(*variables, *install(root))
        expect("containerd revert" in root.path("/tmp/calls").read_text(), "containerd's configuration was not reverted")
        return root, output

    for files, variables in ((CACHE, []), (DRAINED, []), (OBJECTS, ["WAGGLE_DELETE_OBJECTS=1"])):
        root, output = removed(files, *variables)
        expect_equal(root.leftovers(), [], f"left of {files} with {variables}")
        expect("local buckets" not in output, output)

    for data_dir, variables in ((DATA, []), (DATA, ["WAGGLE_DELETE_OBJECTS=0"]), (f"{DATA}/disk 2", []), (ELSEWHERE, [])):
        root, output = removed(OBJECTS, *variables, data_dir=data_dir)
        root.expect_kept(output, "waggle drain", "WAGGLE_DELETE_OBJECTS=1")
        root.run("sh", "-c", re.search(r"^ +(rm -rf .*)", output, re.M)[1])
        expect_equal((root.leftovers(), root.data()), ([], {}), f"left after the command in {output}")

    root, output = removed(OBJECTS, "WAGGLE_DELETE_OBJECTS=1", data_dir=ELSEWHERE)
    root.expect_data_whole()
    expect_equal(root.leftovers(), [], "left beside a data directory elsewhere")

    root, output = removed((*DRAINED, "old/objects/journal"))
    root.expect_kept(output, f"{DATA}/old")


@case("a purge keeps undrained local buckets with key and user, and says how to delete them")
def _(context):
    check_script(context.scratch, install_package)


@case("uninstall.sh keeps undrained local buckets with key and user, and says how to delete them")
def _(context):
    check_script(context.scratch, install_tarball)


@case("install.sh prepares the first start also where an earlier removal kept the user")
def _(context):
    root = Root(context.scratch, OBJECTS)
    root.write("/tmp/tarball/usr/lib/waggle/first-start", "#!/bin/sh\necho first start\n", 0o755)
    root.write("/tmp/tarball/waggle.yaml", "{}\n")
    root.write("/tmp/tarball/usr/bin/waggled", "#!/bin/sh\n", 0o755)
    for name in ("install.sh", "uninstall.sh"):
        root.write(f"/tmp/tarball/{name}", (DEPLOY / "tarball" / name).read_text(), 0o755)
    expect_equal(["first start" in root.run("/tmp/tarball/install.sh") for _ in range(2)], [True, False], "install, upgrade")
    root.expect_data_whole()


@case("install.sh changes nothing if its programs do not run, and otherwise removes obsolete files")
def _(context):
    root = Root(context.scratch, CACHE)
    install_tarball(root)
    root.write("/usr/lib/waggle/files", "/usr/bin/waggled\n/usr/lib/waggle/libold.so\n")
    root.write("/usr/lib/waggle/libold.so", "")
    root.write("/tmp/tarball/usr/lib/waggle/files", "/usr/bin/waggled\n")
    root.write("/tmp/tarball/waggle.yaml", "{}\n")
    for name in ("install.sh", "uninstall.sh"):
        root.write(f"/tmp/tarball/{name}", (DEPLOY / "tarball" / name).read_text(), 0o755)
    for code, left in ((1, "libold.so"), (0, "waggled")):
        root.write("/tmp/tarball/usr/bin/waggled", f"#!/bin/sh\nexit {code}\n", 0o755)
        root.run("/tmp/tarball/install.sh", code=code)
        expect_equal(set(root.run("ls", "/usr/bin", "/usr/lib/waggle").split()) & {"libold.so", "waggled"}, {left}, "files")


@case("where user namespaces are forbidden, each installer turns PrivateUsers off, and each removal undoes that")
def _(context):
    drop_in = "/etc/systemd/system/waggled.service.d/10-no-user-namespaces.conf"
    root = Root(context.scratch, CACHE)
    scripts = {"first-start": "first-start.sh", "adapt-unit": "systemd/adapt-unit.sh", "postinst": "debian/waggle.postinst",
               "postrm": "debian/waggle.postrm", "post": "rpm/post.sh", "postun": "rpm/postun.sh",
               "install.sh": "tarball/install.sh", "uninstall.sh": "tarball/uninstall.sh"}
    for name, source in scripts.items():
        place = "usr/lib/waggle/" * (name in ("first-start", "adapt-unit"))
        root.write(f"/tmp/tarball/{place}{name}", (DEPLOY / source).read_text(), 0o755)
    for name in ("/opt/bin/systemctl", "/usr/bin/systemd-sysusers", "/opt/bin/deb-systemd-helper",
                 "/tmp/tarball/usr/bin/waggled"):
        root.write(name, "#!/bin/sh\n", 0o755)
    root.write("/tmp/tarball/waggle.yaml", "{}\n")
    root.write("/tmp/tarball/usr/lib/waggle/files", "/usr/lib/waggle/files\n")

    def is_off_after(command, limit):
        """The limit is a file over the kernel's own, in the mount namespace of this one command."""
        root.write("/tmp/limit", f"{limit}\n")
        root.run("sh", "-ec", f"mount --bind /tmp/limit /proc/sys/user/max_user_namespaces; cd /tmp/tarball; {command}")
        return root.path(drop_in).exists() and root.path(drop_in).read_text().endswith("[Service]\nPrivateUsers=no\n")

    for command in ("./install.sh", "./postinst configure", "./postinst configure 0.5.0", "./post 1", "./post 2",
                    "/usr/lib/waggle/first-start"):
        expect_equal([is_off_after(command, limit) for limit in (0, 0, 1000)], [True, True, False], command)
    for name, value, is_off in (("/etc/sysctl.d/50-stig.conf", 0, True), ("/usr/lib/sysctl.d/50-stig.conf", 9, True),
                                ("/usr/lib/sysctl.d/60-containers.conf", 9, False), ("/etc/sysctl.conf", 0, True)):
        root.write(name, f"# user.max_user_namespaces = 1\nuser.max_user_namespaces = {value}\n")
        expect_equal(is_off_after("./install.sh", 1000), is_off, f"with {name}, which applies at the next boot")
    for command in ("./postun 0", "./postrm purge", "./uninstall.sh"):
        expect_equal([is_off_after(step, 0) for step in ("./install.sh", "./postun 1", command)], [True, True, False], command)


def play(root, playbook, code=0, **variables):
    """Runs a playbook of deploy/ansible inside `root`, against `root`."""
    shutil.copytree(DEPLOY / "ansible", root.path("/tmp/ansible"), dirs_exist_ok=True)
    host = {"ansible_connection": "local", "ansible_python_interpreter": "/usr/bin/python3", **variables}
    root.write("/tmp/inventory.yml", json.dumps({"waggle": {"hosts": {"m1": host}}}))
    return root.run("ANSIBLE_PIPELINING=1", "ansible-playbook", "-i", "/tmp/inventory.yml", f"/tmp/ansible/{playbook}",
                    code=code)


@package_case("Ansible removes a package or tarball, and keeps undrained local buckets until it is told otherwise")
def _(context):
    for install, files, variables in ((install_tarball, CACHE, {}), (install_tarball, DRAINED, {}),
                                      (install_package, OBJECTS, {"waggle_delete_objects": "true"})):
        root = Root(context.scratch, files)
        install(root)
        output = play(root, "uninstall.yml", **variables)
        expect_equal(root.leftovers(), [], f"left of {files} with {variables}")
        expect("waggle_delete_objects" not in output, output)

    root = Root(context.scratch, OBJECTS)
    install_package(root)
    root.expect_kept(play(root, "uninstall.yml", waggle_delete_objects="false"), "waggle_delete_objects=true")
    play(root, "uninstall.yml", waggle_delete_objects=True)
    expect_equal(root.leftovers(), [], "left after the second run")

    root, fstab = Root(context.scratch, OBJECTS, ELSEWHERE), f"/dev/cache {ELSEWHERE} xfs noatime 0 0\n"
    install_tarball(root)
    root.write("/etc/fstab", fstab)
    root.expect_kept(play(root, "uninstall.yml", waggle_data_dir=ELSEWHERE, waggle_disk="/dev/cache"))
    expect(root.path("/etc/fstab").read_text() == fstab and root.path(DROP_IN).exists(), "the disk stays in use")


@package_case("Ansible neither runs an older package's removal on local buckets nor mounts a disk over them")
def _(context):
    root = Root(context.scratch, OBJECTS)
    root.write("/usr/lib/waggle/uninstall.sh", f"#!/bin/sh\nrm -rf {DATA} /usr/lib/waggle\n", 0o755)
    expect("Upgrade" in play(root, "uninstall.yml", code=2), "the advice")
    root.expect_data_whole()

    root.write("/tmp/ansible/disk.yml", json.dumps([{"hosts": "waggle", "gather_facts": False, "tasks": [
        {"ansible.builtin.include_role": {"name": "waggle_host", "tasks_from": "disk"}}]}]))
    root.write("/opt/bin/blkid", "#!/bin/sh\necho xfs\n", 0o755)
    root.write("/opt/bin/mount", "#!/bin/sh\n", 0o755)
    expect("would hide" in play(root, "disk.yml", code=2, waggle_disk="/dev/cache"), "the reason")
    expect(not root.path("/etc/fstab").exists(), "the disk is in fstab")
    root.write(f"{DATA}/objects/drained", "")
    play(root, "disk.yml", waggle_disk="/dev/cache")

    play(root, "uninstall.yml", waggle_delete_objects=True)
    expect_equal(root.data(), {}, "left by the older script")


def container(manifests, name):
    """The environment and the command of a container of the clean-up pod, as one command line."""
    text = re.search(rf"^        - name: {name}\n          image:.*\n(?: {{10}}.*\n)+", manifests, re.M)[0]
    variables = [f"{key}={value}" for key, value in re.findall(r'\{ name: (\w+), value: "(.*)" \}', text)]
    if inline := re.search(r'command: \[sh, -c, (".*")\]', text):
        return [*variables, "sh", "-c", json.loads(inline[1])]
    return [*variables, "sh", "-c", textwrap.dedent(re.search(r"- \|\n((?: {14}.*\n)+)", text)[1])]


def clean_up(scratch, manifests, files, data_dir=f"{DATA}/data", objects_mode=0o700):
    """Runs the pod's containers as their users, with the image's busybox if it is installed: (root, the pod's log)."""
    root = Root(scratch, files, data_dir)
    root.path("/parent").symlink_to("var/lib")
    root.path("/report").mkdir()
    if os.path.exists("/usr/bin/busybox"):
        for name in ("sh", "cat", "find", "grep", "rm", "rmdir"):
            root.path(f"/opt/bin/{name}").symlink_to("/usr/bin/busybox")
    root.run("chown", "-R", f"{POD_USER}:{POD_USER}", f"{DATA}/data", "/report")
    if files != CACHE:
        root.path(f"{data_dir}/objects").chmod(objects_mode)
    as_user = ["setpriv", f"--reuid={POD_USER}", f"--regid={POD_USER}", "--clear-groups", "env"]
    root.run(*as_user, *container(manifests, "cache"))
    root.run(*container(manifests, "directories"))
    *last, script = container(manifests, "waggled")
    return root, root.run(*as_user, *last, script.partition("while sleep")[0])


@case("the clean-up pod keeps undrained local buckets and logs how to delete them, unless cleanUpObjects is set")
def _(context):
    def rendered(**values):
        code, manifests, complaint = render({"cleanUp": True, **values})
        expect_equal(code, 0, complaint)
        return manifests

    def expect_deleted(manifests, files):
        root, log = clean_up(context.scratch, manifests, files)
        expect_equal((root.path(DATA).exists(), log), (False, "this node is clean\n"), f"the directory and log with {files}")

    for manifests in (rendered(), (DEPLOY / "kustomize/clean-up/waggle.yaml").read_text()):
        expect_deleted(manifests, CACHE)
        expect_deleted(manifests, DRAINED)
        root, log = clean_up(context.scratch, manifests, (*DRAINED, "volumes/kubernetes.io~csi.mount"))  # it holds its name
        root.expect_data_whole()
        expect("pods have volumes" in log, log)
        for options in ({}, {"data_dir": f"{DATA}/data/own"}, {"objects_mode": 0}):
            root, log = clean_up(context.scratch, manifests, OBJECTS, **options)
            root.expect_data_whole()
            expect(f"{DATA}/data" in log and "cleanUpObjects=true" in log and "is clean" not in log, log)
    expect_deleted(rendered(cleanUpObjects=True), OBJECTS)

    fixed_key = {"key": {"existingSecret": "mine"}}
    # `helm upgrade --reuse-values` from an older chart has no cleanUpObjects.
    expect_equal(rendered(**fixed_key, cleanUpObjects=None), rendered(**fixed_key), "without the value")
    expect_equal(render({**fixed_key, "cleanUpObjects": True})[1], render(fixed_key)[1], "cleanUpObjects without cleanUp")
