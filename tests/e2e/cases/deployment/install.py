"""A pull between two nodes from each way to install waggle. `./dev soak package` and `./dev soak install` prepare them."""

import json
import os
import pathlib
import shutil

from harness.clients.basic import http_get, http_pull
from harness.deployment.machine import SUITES, Machine
from harness.deployment.packages import install, package_case, tarball
from harness.mocks.mock_registry import Authority, MockRegistry
from harness.network.lan import MIRROR, Lan
from harness.network.outside import run
from harness.nodes.cluster import ROOT, make_key, program, to_yaml
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

OLD_GLIBC = f"{ROOT}/.deps/conda/build/x86_64-conda-linux-gnu/sysroot"
REGISTRY = "10.77.0.9"


def plain_meson_case(name):
    return case(name) if "WAGGLE_PLAIN_MESON" in os.environ else lambda function: function


class TwoHosts:
    """Two hosts, and a third with a TLS registry that holds one image."""

    def __init__(self, scratch):
        self.lan = Lan(scratch)
        switch = self.lan.switch("lan")
        self.hosts = [self.lan.host(f"m{number}", (switch, [f"10.77.0.{number}/24"])) for number in (1, 2)]
        self.authority = Authority(scratch)
        with self.lan.host("registry", (switch, [f"{REGISTRY}/24"])).inside():
            self.registry = MockRegistry(scratch, REGISTRY, tls=self.authority.issue("registry", REGISTRY))
        self.image = make_image(scratch.dir("image"), "team/app", [12 * MIB, MIB])
        self.registry.push(self.image)
        self.key = os.path.join(scratch.dir("keys"), "shared.key")
        make_key(self.key)

    def configure(self, root):
        """Writes the key and the configuration to their default places below `root`."""
        os.makedirs(f"{root}/etc/waggle", exist_ok=True)
        shutil.copyfile(self.key, f"{root}/etc/waggle/cluster.key")
        with open(f"{root}/etc/waggle/waggle.yaml", "w") as file:
            file.write(to_yaml({"cluster": {"join": ["10.77.0.1:7947", "10.77.0.2:7947"]}, "cache": {"min_free": "1GiB"},
                                "upstream": {"registries": {"registry.test": {"endpoint": self.registry.endpoint}}}}) + "\n")

    def expect_shared_pull(self):
        """The first node pulls from the registry, and the second gets everything from the first."""
        def answer(host, path):
            try:
                with host.inside():
                    return http_get(f"http://127.0.0.1:30004{path}", timeout=2)
            except OSError:
                return None

        def knows(host, digest):
            found = answer(host, f"/api/v1/blobs/{digest}")
            return found and found.status == 200 and json.loads(found.body)["holders"]

        first, second = self.hosts
        for host in self.hosts:
            wait_for(lambda host=host: getattr(answer(host, "/readyz"), "status", 0) == 200, 40, f"{host.name} is ready")
        with first.inside():
            http_pull(MIRROR, self.image)
        sent = self.registry.blob_bytes()
        expect(sent >= self.image.blob_bytes, f"the registry sent only {sent} bytes")
        wait_for(lambda: all(knows(second, blob.digest) for blob in self.image.blobs), 40, "m2 knows the holder")
        self.registry.stop()
        with second.inside():
            http_pull(MIRROR, self.image)
        expect_equal(self.registry.blob_bytes(), sent, "bytes from the registry")


def pull_on_machines(site, machines, bundle):
    """`bundle` is the file of trusted CAs on those machines."""
    for machine in machines:
        # Only the machine itself writes to `bundle`: from outside, an absolute symbolic link would lead to our own files.
        shutil.copyfile(site.authority.certificate, machine.path("/root/ca.pem"))
        machine.run("cp", "/root/ca.pem", bundle)
        site.configure(machine.root)
        machine.run("systemctl", "restart", "waggled")
    site.expect_shared_pull()


for suite, system in SUITES.items():
    @package_case(f"two machines with {system} pull from the .deb")
    def _(context, suite=suite):
        site = TwoHosts(context.scratch)
        machines = [Machine(host, suite=suite) for host in site.hosts]
        for machine in machines:
            install(machine)
        pull_on_machines(site, machines, "/etc/ssl/certs/ca-certificates.crt")
        machines[0].run("dpkg", "--purge", "waggle")
        expect_equal(machines[0].sh("find /etc /usr /lib/systemd /var/lib -name '*waggle*'"), "", "files after a purge")


@package_case("the .deb upgrades that of the latest release, and keeps its cache, key and settings")
def _(context):
    site = TwoHosts(context.scratch)
    upgraded, other = machines = [Machine(host) for host in site.hosts]
    for machine in machines:
        install(machine, os.environ["WAGGLE_RELEASE_PACKAGE"])
    pull_on_machines(site, machines, "/etc/ssl/certs/ca-certificates.crt")
    kept = "sha256sum /etc/waggle/* /var/lib/waggle/identity; systemctl is-enabled waggled.service waggled.socket"
    before = upgraded.sh(kept)
    install(upgraded)
    expect_equal(upgraded.sh(kept), before, "key, settings and identity")
    expect_equal(upgraded.sh("readlink /proc/$(pidof waggled)/exe").strip(), "/usr/bin/waggled", "the running program")
    wait_for(lambda: upgraded.run("waggle", "members", check=False).count(" alive ") == 2, 60, "old and new see each other")
    other.run("systemctl", "stop", "waggled.socket", "waggled.service")
    with upgraded.host.inside():
        for blob in site.image.blobs:
            answer = http_get(f"{MIRROR}/v2/{site.image.repo}/blobs/{blob.digest}?ns=registry.test")
            expect(answer.body == pathlib.Path(blob.path).read_bytes(), f"{blob.digest} from the cache: {answer.status}")
    # dpkg calls this before a downgrade to 0.4.0, which lacks the unit and calls itself 0.3.0.
    upgraded.run("/var/lib/dpkg/info/waggle.prerm", "upgrade", "0.3.0")
    expect_equal(upgraded.sh("find /run -maxdepth 1 -name waggle-containerd"), "", "left for a release before 0.5.0")
    install(upgraded, os.environ["WAGGLE_RELEASE_PACKAGE"])
    expect_equal(upgraded.sh(kept), before, "key, settings and identity after a downgrade")


@package_case("two machines with RHEL's place for CA certificates and a strict umask pull from the tarball")
def _(context):
    site = TwoHosts(context.scratch)
    machines = [Machine(host) for host in site.hosts]
    bundle = "/etc/pki/tls/certs/ca-bundle.crt"
    for machine in machines:
        shutil.copy(tarball(), machine.path("/root/waggle.tar.gz"))
        machine.sh(f"rm -r /usr/lib/ssl /etc/ssl && install -D -m 644 /dev/null {bundle} && "
                   "cd /root && umask 077 && tar --no-same-permissions -xzf waggle.tar.gz && waggle-*/install.sh")
    pull_on_machines(site, machines, bundle)


@package_case("two nodes pull from the tarball in a root directory that has only glibc 2.28")
def _(context):
    site = TwoHosts(context.scratch)
    for host in site.hosts:
        root = host.dir(host.name, "root")
        run("cp", "--dereference", *pathlib.Path(OLD_GLIBC).glob("lib64/*.so.*"), host.dir(host.name, "root", "lib64"))
        run("tar", "-xzf", tarball(), "--strip-components=1", "-C", root)
        expect("version 2.28" in run("chroot", root, "/lib64/libc.so.6"), f"{OLD_GLIBC} is not glibc 2.28")
        site.configure(root)
        os.chmod(f"{root}/etc/waggle/cluster.key", 0o600)
        for directory in ("proc", "dev", "run/waggle", "var/lib/waggle", "usr/lib/ssl"):
            os.makedirs(f"{root}/{directory}")
        shutil.copy(site.authority.certificate, f"{root}/usr/lib/ssl/cert.pem")
        # The mounts end with the process, which has a mount namespace of its own.
        script = 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"'
        inside = ["env", "-u", "SSL_CERT_FILE", "-u", "SSL_CERT_DIR", "unshare", "--mount", "sh", "-c", script, root]
        host.start(host.name, [*inside, "/usr/bin/waggled"])
    site.expect_shared_pull()
    status = host.run(*inside, "/usr/bin/waggle", "members")
    expect_equal(status.count(" alive "), 2, f"members: {status}")


@plain_meson_case("two nodes pull as an unprivileged user from what plain Meson installed")
def _(context):
    site = TwoHosts(context.scratch)
    os.chmod(context.scratch.path, 0o755)
    for host in site.hosts:
        home = host.dir(host.name)
        site.configure(home)
        shutil.copy(site.authority.certificate, f"{home}/ca.pem")
        os.chmod(f"{home}/etc/waggle/cluster.key", 0o600)
        run("chown", "-R", "nobody:", home)
        host.start(host.name, ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=keep",
                               program("waggled"), "--config", f"{home}/etc/waggle/waggle.yaml"],
                   env={"WAGGLE_CLUSTER_KEY_FILES": f"{home}/etc/waggle/cluster.key", "WAGGLE_NODE_DATA_DIR": f"{home}/data",
                        "WAGGLE_OPS_SOCKET": f"{home}/waggle.sock", "SSL_CERT_FILE": f"{home}/ca.pem"})
    site.expect_shared_pull()
