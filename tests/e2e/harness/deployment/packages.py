"""The files of `./dev package`. WAGGLE_PACKAGE is the .deb, and the others lie beside it."""

import json
import os
import pathlib
import shutil

from ..network.outside import run
from ..nodes.cluster import ROOT
from ..runner.cases import case

PACKAGE = os.environ.get("WAGGLE_PACKAGE")


def package_case(name):
    """A case for ./dev soak package alone."""
    return case(name) if PACKAGE else lambda function: function


def beside_package(pattern):
    [path] = pathlib.Path(PACKAGE).parent.glob(pattern)
    return str(path)


def tarball():
    return beside_package(f"waggle-*-{os.uname().machine}.tar.gz")


def rpm():
    return beside_package(f"waggle-*.{os.uname().machine}.rpm")


def install(machine, package=PACKAGE):
    """Installs or upgrades a .deb or an .rpm."""
    copy = "/root/" + os.path.basename(package)
    shutil.copy(package, machine.path(copy))
    machine.run(*(["rpm", "--upgrade", "--replacepkgs"] if copy.endswith(".rpm") else ["dpkg", "--install"]), copy)
    os.remove(machine.path(copy))


def register_rhel_8_packages(machine):
    """On Debian, rpm's database is empty. With this it can check dependencies."""
    home = pathlib.Path(machine.host.dir(machine.host.name, "base-rpm"))
    (home / "nfpm.yaml").write_text(json.dumps({"name": "base", "version": "8", "arch": "all", "provides": [
        "glibc = 2.28", "systemd = 239", "coreutils = 8.30", "sed = 4.5", "util-linux = 2.32", "/bin/sh"]}))
    run(run(f"{ROOT}/dev.d/tools/nfpm.sh").strip(), "package", "--config", f"{home}/nfpm.yaml", "--target", f"{home}/base.rpm")
    install(machine, f"{home}/base.rpm")
