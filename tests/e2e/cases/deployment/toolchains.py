"""What dev.d/build/setup.sh installs on other systems, whose package clients are stand-ins here, and what Meson says there."""

import os
import pathlib
import shutil
import subprocess

from harness.nodes.cluster import ROOT
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts

TOOLS = "awk bash cat chmod cp dirname env grep head mkdir mktemp mv rm sed tail tee timeout uname".split()
# Installs only a cargo, which fetches an empty crate with the hash that the set-up wants.
MICROMAMBA = r"""echo "$@" >>calls; mkdir -p "$4/bin"
case $4 in */rust) cat >"$4/bin/cargo" <<'END'; chmod +x "$4/bin/cargo"; esac
#!/bin/sh
mkdir -p vendor/blake3/c; : >vendor/blake3/c/blake3.c; : >vendor/blake3/LICENSE_A2
sed -n 's/.* sha256=\(.*\)/checksum = "\1"/p' ../../dev.d/build/blake3.sh >Cargo.lock
END"""
BOOST = {
    "Debian 12": {"libboost-dev", "libboost1.81-dev", "libboost-url1.81-dev"},
    "Debian 13": {"libboost-dev", "libboost-url-dev"},
    "Ubuntu 22.04": {"libboost-dev"},
}


def set_up(context, distribution, user_id, *programs, gcc="16.2.0", python=None):
    """Returns the finished script, and the words that apt-get and micromamba got, and the names of the fetched sources."""
    home = pathlib.Path(context.scratch.dir(f"{distribution} {user_id} {len(programs)} {gcc}".replace(" ", "-")))
    shutil.copytree(f"{ROOT}/dev.d", home / "dev.d")
    shutil.copy(f"{ROOT}/.python-version", home)
    script = home / "dev.d/build/setup.sh"
    script.write_text(script.read_text().replace("/usr/sbin/policy-rc.d", "policy-rc.d"))
    for name in ("bin", ".deps/aegis", ".deps/msgpack/usr/include/msgpack.hpp"):
        (home / name).mkdir(parents=True)
    for name in TOOLS:
        (home / "bin" / name).symlink_to(shutil.which(name))
    scripts = {"id": f"echo {user_id}", "g++": f"echo {gcc}", **dict.fromkeys(programs, MICROMAMBA)}
    if python:
        scripts["python3"] = python
    if distribution in BOOST:
        scripts |= {
            "apt-get": 'echo "$@" >>calls',
            "dpkg-query": "echo 'ii git'",
            "apt-cache": "grep -v 'boost\\|blake3' dev.d/packages/build.txt; "
                         f"printf '%s\\n' librust-blake3-dev {' '.join(BOOST[distribution])}",
        }
    for name, text in scripts.items():
        (home / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (home / "bin" / name).chmod(0o755)
    (home / "calls").touch()
    done = subprocess.run([script], env={"PATH": f"{home}/bin"}, capture_output=True, text=True, timeout=60)
    return done, {*(home / "calls").read_text().split(), *(path.name for path in home.glob(".deps/*/*.c"))}


@case("root gets the packages under the names of its distribution")
def _(context):
    for distribution, boost in (("Debian 12", {"libboost1.81-dev", "libboost-url1.81-dev"}), ("Debian 13", BOOST["Debian 13"])):
        done, words = set_up(context, distribution, 0, "micromamba")
        expect_equal((done.returncode, {word for word in words if "boost" in word}), (0, boost), f"{distribution}: {done.stderr}")
        expect("librust-blake3-dev" in words and "rust" not in words, f"BLAKE3 is not the distribution's: {words}")


@case("without root, apt, GCC 16 or a recent Boost, pinned packages come from conda-forge")
def _(context):
    machines = (("Debian 13", 1000, "16"), ("RHEL 9", 0, "16"), ("Ubuntu 22.04", 0, "16"), ("Debian 13", 0, "14"))
    for distribution, user_id, gcc in machines:
        done, words = set_up(context, distribution, user_id, "micromamba", gcc=gcc)
        expect_equal(
            (done.returncode, words & {"install", "conda-forge"}), (0, {"conda-forge"}), f"{distribution}: {done.stderr}"
        )
        expect({"gxx", "fmt", "spdlog"} <= {word.partition("=")[0] for word in words if "=" in word}, f"not pinned: {words}")
        expect("blake3.c" in words, f"{distribution}: BLAKE3 was not fetched")


@case("without conda too, the set-up says what it needs, and goes on if there is Meson")
def _(context):
    for programs, code in (((), 1), (("meson",), 0)):
        done, _ = set_up(context, "RHEL 9", 1000, *programs)
        expect_equal((done.returncode, "micromamba" in done.stderr), (code, True), done.stderr)


@case("Meson refuses an old spdlog with a new fmt")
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
    expect("spdlog for fmt 12.2.0" in complaint, done.stdout[-2000:])


@case("without BLAKE3, Meson names its packages and its wrap")
def _(context):
    needs_mounts()
    empty = context.scratch.dir("empty")
    script = '[ ! -d /usr/share/cargo ] || mount --bind "$0" /usr/share/cargo; exec meson setup -Dblake3_sources="$0" "$@"'
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", script, empty, context.scratch.dir("build"), ROOT],
                          env={**os.environ, "PKG_CONFIG_LIBDIR": empty}, capture_output=True, text=True, timeout=180)
    complaint = done.stdout.partition("Install these missing dependencies")[2]
    expect("librust-blake3-dev" in complaint and "--force-fallback-for=blake3" in complaint, done.stdout[-2000:])


@case("a Python that is too old for the scripts is named")
def _(context):
    done, _calls = set_up(context, "Debian 12", 0, python="exit 1")
    expect_equal((done.returncode, "need Python 3." in done.stderr), (1, True), done.stderr)
