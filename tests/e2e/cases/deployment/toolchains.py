"""What dev.d/build/setup.sh installs on other systems, whose package clients are stand-ins here, and what Meson says there."""

import os
import pathlib
import shutil
import subprocess

from harness.nodes.cluster import ROOT
from harness.runner.cases import case, expect, expect_equal

TOOLS = "awk bash cat chmod dirname env grep head mkdir rm sed tail tee uname".split()
BOOST = {
    "Debian 12": {"libboost-dev", "libboost1.81-dev", "libboost-url1.81-dev"},
    "Debian 13": {"libboost-dev", "libboost-url-dev"},
    "Ubuntu 22.04": {"libboost-dev"},
}


def set_up(context, distribution, user_id, *programs):
    """Returns the finished script, and the words that apt-get and micromamba got."""
    home = pathlib.Path(context.scratch.dir(f"{distribution} {user_id} {len(programs)}".replace(" ", "-")))
    shutil.copytree(f"{ROOT}/dev.d", home / "dev.d")
    script = home / "dev.d/build/setup.sh"
    script.write_text(script.read_text().replace("/usr/sbin/policy-rc.d", "policy-rc.d"))
    for name in ("bin", ".deps/aegis", ".deps/msgpack/usr/include/msgpack.hpp"):
        (home / name).mkdir(parents=True)
    for name in TOOLS:
        (home / "bin" / name).symlink_to(shutil.which(name))
    scripts = {"id": f"echo {user_id}", **dict.fromkeys(programs, 'echo "$@" >>calls; mkdir -p .deps/conda/build')}
    if distribution in BOOST:
        scripts |= {
            "apt-get": 'echo "$@" >>calls',
            "dpkg-query": "echo 'ii git'",
            "apt-cache": f"grep -v boost dev.d/packages/build.txt; printf '%s\\n' {' '.join(BOOST[distribution])}",
        }
    for name, text in scripts.items():
        (home / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (home / "bin" / name).chmod(0o755)
    (home / "calls").touch()
    done = subprocess.run([script], env={"PATH": f"{home}/bin"}, capture_output=True, text=True, timeout=60)
    return done, set((home / "calls").read_text().split())


@case("root gets the packages under the names of its distribution")
def _(context):
    for distribution, boost in (("Debian 12", {"libboost1.81-dev", "libboost-url1.81-dev"}), ("Debian 13", BOOST["Debian 13"])):
        done, words = set_up(context, distribution, 0, "micromamba")
        expect_equal((done.returncode, {word for word in words if "boost" in word}), (0, boost), f"{distribution}: {done.stderr}")


@case("without root, apt or a recent Boost, pinned packages come from conda-forge")
def _(context):
    for distribution, user_id in (("Debian 13", 1000), ("RHEL 9", 0), ("Ubuntu 22.04", 0)):
        done, words = set_up(context, distribution, user_id, "micromamba")
        expect_equal(
            (done.returncode, words & {"install", "conda-forge"}), (0, {"conda-forge"}), f"{distribution}: {done.stderr}"
        )
        expect({"gxx", "fmt", "spdlog"} <= {word.partition("=")[0] for word in words if "=" in word}, f"not pinned: {words}")


@case("without conda too, the set-up says what it needs, and goes on if there is Meson")
def _(context):
    for programs, code in (((), 1), (("meson",), 0)):
        done, _ = set_up(context, "RHEL 9", 1000, *programs)
        expect_equal((done.returncode, "micromamba" in done.stderr), (code, True), done.stderr)


@case("Meson refuses an old spdlog with a new fmt, and asks for no package of BLAKE3")
def _(context):
    found = pathlib.Path(context.scratch.dir("pkgconfig"))
    for name, version in (("spdlog", "1.10.0"), ("fmt", "12.2.0")):
        (found / f"{name}.pc").write_text(f"Name: {name}\nDescription: {name}\nVersion: {version}\n")
    done = subprocess.run(
        ["meson", "setup", context.scratch.dir("build"), ROOT],
        env={**os.environ, "PKG_CONFIG_PATH": str(found)},
        capture_output=True,
        text=True,
        timeout=180,
    )
    complaint = done.stdout.partition("Install these missing dependencies")[2]
    expect("spdlog for fmt 12.2.0" in complaint and "blake3" not in complaint.lower(), done.stdout[-2000:])
