"""A machine with waggle's programs and default paths, for commands that are run exactly as the documentation gives them."""

import os
import pathlib
import shlex
import shutil

from ..nodes.cluster import ROOT, program
from ..runner import process
from ..runner.cases import expect_equal

# Runs in a mount namespace of its own, so no mount is visible outside or outlives the command.
_ENTER = """
for name in dev proc sys; do mount --rbind /$name {root}/$name; done
{mounts}
exec chroot {root} /usr/bin/env -i -C /home/user "$@"
"""


def _prefixes(program):
    """The installations that a program's links lead through. pyenv's may itself be a link."""
    while program.is_symlink():
        program = program.parent / program.readlink()
        yield str(program.parents[1])
    yield str(program.resolve().parents[1])


class EmptyMachine:
    """A root directory in scratch, on the network of a Lan's `host`. It sees the system's /usr and `tools` read-only.

    `tools` are directories with programs. `variables` is the whole environment, apart from PATH and HOME."""

    def __init__(self, host, tools, variables):
        self.host, self._root = host, pathlib.Path(host.dir("machines", host.name))
        tools = [os.path.realpath(directory) for directory in tools]
        self._variables = {"PATH": ":".join(["/opt/waggle", *tools, "/usr/bin", "/usr/sbin"]), "HOME": "/home/user", **variables}
        for directory in ("dev", "proc", "sys", "tmp", "run/waggle", "var/lib/waggle", "home/user"):
            self.path(directory).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            self.path(name).symlink_to(f"usr/{name}")
        self.write("/etc/passwd", "root:x:0:0::/home/user:/bin/sh\n")
        self.write("/etc/nsswitch.conf", "hosts: files\n")

        interpreters = [pathlib.Path(directory, "python") for directory in tools]
        prefixes = {prefix for python in interpreters if python.exists() for prefix in _prefixes(python)}
        shared = {path: path for path in {"/usr", os.path.realpath(f"{ROOT}/.deps"), *prefixes}}
        for target in shared:
            self.path(target).mkdir(parents=True, exist_ok=True)
        for name in ("waggle", "waggled"):
            self.write(f"/opt/waggle/{name}", "")
            shared[f"/opt/waggle/{name}"] = program(name)
        mounts = [shlex.join(["mount", "--bind", "-o", "ro", shared[target], str(self.path(target))])
                  for target in sorted(shared)]
        self._enter = _ENTER.format(root=shlex.quote(str(self._root)), mounts="\n".join(mounts))

    def path(self, path):
        """Where a path of the machine is for the test."""
        return self._root / path.lstrip("/")

    def write(self, path, content):
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_bytes(content.encode() if isinstance(content, str) else content)

    def copy(self, source, path):
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, self.path(path))

    def start(self, name, script, **variables):
        """A Process that runs a bash script as root in /home/user, and stops at the first command that fails."""
        environment = [f"{key}={value}" for key, value in {**self._variables, **variables}.items()]
        return self.host.start(f"{self.host.name}-{name}", [
            "unshare", "--mount", "--propagation", "private", "sh", "-ec", self._enter, "sh", *environment,
            "bash", "-euxo", "pipefail", "-c", script])


def output_of(shell: process.Process):
    """Waits for a script, which has to succeed."""
    expect_equal(shell.wait(120), 0, f"{shell.name}:\n{shell.tail(30)}\nthe exit code")
    return pathlib.Path(shell.log).read_text(errors="replace")
