"""A machine with waggle's programs and default paths, for commands that are run exactly as the documentation gives them."""

import os
import pathlib
import shlex
import shutil

from ..nodes.cluster import ROOT, program
from ..runner import process
from ..runner.cases import expect

# Runs in a mount namespace of its own, so no mount is visible outside or outlives the command.
_ENTER = """
for name in dev proc sys; do mount --rbind /$name {root}/$name; done
{mounts}
exec chroot {root} /usr/bin/env -i -C /home/user "$@"
"""
# One shell runs all commands, so that variables and mounts last from one to the next.
_SHELL = """
exec 3<>/tmp/commands
while read -r -d '' -u 3 command; do
  echo "$ $command"
  eval "$command" >/tmp/output 2>&1 3<&-
  echo $? >/tmp/code.new
  cat /tmp/output
  mv /tmp/code.new /tmp/code
done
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

    def __init__(self, host, name, tools, variables):
        self.host, self._name, self._root = host, name, pathlib.Path(host.dir("machines", name))
        self._shell, self._keyboard = None, -1
        tools = [os.path.realpath(directory) for directory in tools]
        self._variables = {"PATH": ":".join(["/opt/waggle", *tools, "/usr/bin", "/usr/sbin"]), "HOME": "/home/user", **variables}
        for directory in ("dev", "proc", "sys", "tmp", "run/waggle", "var/lib/waggle", "home/user"):
            self.path(directory).mkdir(parents=True)
        for directory in ("bin", "sbin", "lib", "lib64"):
            self.path(directory).symlink_to(f"usr/{directory}")
        self.write("/etc/passwd", "root:x:0:0::/home/user:/bin/sh\n")
        self.write("/etc/nsswitch.conf", "hosts: files\n")

        interpreters = [pathlib.Path(directory, "python") for directory in tools]
        prefixes = {prefix for python in interpreters if python.exists() for prefix in _prefixes(python)}
        shared = {path: path for path in {"/usr", os.path.realpath(f"{ROOT}/.deps"), *prefixes}}
        for target in shared:
            self.path(target).mkdir(parents=True, exist_ok=True)
        for file in ("waggle", "waggled"):
            self.write(f"/opt/waggle/{file}", "")
            shared[f"/opt/waggle/{file}"] = program(file)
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

    def start(self, name, script):
        """A Process that runs a bash script as root in /home/user."""
        environment = [f"{key}={value}" for key, value in self._variables.items()]
        return self.host.start(f"{self._name}-{name}", [
            "unshare", "--mount", "--propagation", "private", "sh", "-ec", self._enter, "sh", *environment,
            "bash", "-uo", "pipefail", "-c", script])

    def run(self, command):
        """Types a command into the machine's shell. Returns its exit code and what it has printed."""
        if not self._shell:
            os.mkfifo(self.path("/tmp/commands"))
            self._keyboard = os.open(self.path("/tmp/commands"), os.O_RDWR)
            self.host.scratch.defer(os.close, self._keyboard)
            self._shell = self.start("shell", _SHELL)
        code = self.path("/tmp/code")
        code.unlink(missing_ok=True)
        os.write(self._keyboard, command.encode() + b"\0")
        process.wait_for(lambda: code.exists() or not self._shell.running(), 120, f"`{command}` ends", every=0.005)
        expect(code.exists(), f"the shell ended:\n{self._shell.tail()}")
        return int(code.read_text()), self.path("/tmp/output").read_text(errors="replace")

    def log_out(self):
        if self._shell:
            self._shell.kill()
