"""What a case needs of the machine. Code that uses a privilege or a system program declares it here, which skips the case."""

import os
import pathlib
import re
import shutil

# Programs that `./dev setup` provides only with apt.
_APT_PROGRAMS = {"buildah", "containerd", "ctr", "docker-registry", "ip", "mount", "nft", "nsenter", "runc", "setpriv", "ss",
                 "taskset", "tc", "unshare", "/usr/bin/curl"}
_CAP_NET_ADMIN, _CAP_SYS_ADMIN = 12, 21
IS_SANITIZED = "WAGGLE_SANITIZED" in os.environ


class Skip(Exception):
    """What the case needs is not here; it is counted as skipped, with this reason."""


def lacks(program):
    """True if `program` is missing and the set-up cannot install it. Any other missing program fails its case."""
    return os.environ.get("WAGGLE_TOOLCHAIN") == "conda" and program in _APT_PROGRAMS and not shutil.which(program)


def needs_programs(*programs):
    if missing := list(filter(lacks, programs)):
        raise Skip(f"needs {', '.join(missing)}, which the conda environment lacks")


def needs_no_leak_check():
    """For the programs that this case starts. LeakSanitizer stops their threads with ptrace when they exit.
    That fails under strace, and waits for a thread that hangs in a file system."""
    os.environ["LSAN_OPTIONS"] = "detect_leaks=0"


def needs_lean_sanitizer():
    """For the programs that this case starts, when it measures how their memory grows. AddressSanitizer otherwise keeps
    freed pages, and fills 5 MiB of spare stacks during the first requests."""
    if IS_SANITIZED:
        options = "allocator_release_to_os_interval_ms=100:detect_stack_use_after_return=0"
        os.environ["ASAN_OPTIONS"] = f"{os.environ.get('ASAN_OPTIONS', '')}:{options}"


def needs_preload():
    if IS_SANITIZED:
        raise Skip("no library can be preloaded before the sanitizer's runtime")


def needs_root():
    if os.geteuid() != 0:
        raise Skip("needs root")


def _needs_capability(bit, name):
    """Root lacks some capabilities in an unprivileged container."""
    needs_root()
    effective = re.search(r"^CapEff:\s*(\w+)", pathlib.Path("/proc/self/status").read_text(), re.M)[1]
    if not int(effective, 16) >> bit & 1:
        raise Skip(f"needs root with {name}")


def needs_mounts():
    _needs_capability(_CAP_SYS_ADMIN, "CAP_SYS_ADMIN")
    needs_programs("mount", "nsenter", "setpriv", "unshare")


def needs_network_namespaces():
    needs_mounts()
    _needs_capability(_CAP_NET_ADMIN, "CAP_NET_ADMIN")
    needs_programs("ip", "nft", "ss", "tc")
