"""Directory trees to publish, and ordinary users who run `waggle`."""

import array
import hashlib
import json
import os
import pathlib
import random
import shutil
import subprocess

from ..nodes.cluster import program
from ..runner.cases import expect_equal
from ..runner.needs import needs_programs, needs_root


def write_tree(root, files):
    for name, content in files.items():
        path = pathlib.Path(root, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return root


def describe_tree(root):
    """All that a publication keeps of each entry."""
    found = {}
    for directory, folders, files in os.walk(root):
        for path in (pathlib.Path(directory, name) for name in folders + files):
            if path.is_symlink():
                entry = ("link", os.readlink(path))
            elif path.is_dir():
                entry = ("directory",)
            else:
                entry = (hashlib.sha256(path.read_bytes()).hexdigest(), bool(path.stat().st_mode & 0o100))
            found[str(path.relative_to(root))] = entry
    return found


def change_values(path, share):
    """Gives that share of the file's 16-bit values other, random ones."""
    values = array.array("H", pathlib.Path(path).read_bytes())
    for index in random.sample(range(len(values)), int(len(values) * share)):
        values[index] ^= random.getrandbits(16) or 1
    pathlib.Path(path).write_bytes(values.tobytes())


def open_to_users(scratch, nodes):
    """Call it before the nodes start."""
    needs_root()
    shutil.copy(program("waggle"), scratch.dir("bin"))
    for node in nodes:
        node.change_config({"ops": {"user_socket": f"{node.home}/user.sock"}})
        for directory in (scratch.path, scratch.dir("bin"), node.home, node.config["node"]["data_dir"]):
            os.chmod(directory, 0o755)


class User:
    def __init__(self, scratch, uid):
        self.uid, self.home, self._program = uid, scratch.dir(f"user{uid}"), f"{scratch.dir('bin')}/waggle"
        os.chown(self.home, uid, uid)
        os.chmod(self.home, 0o755)

    def execute(self, *words, **variables):
        return subprocess.run(words, user=self.uid, group=self.uid, extra_groups=[], cwd=self.home, capture_output=True,
                              text=True,
                              errors="replace", check=False, timeout=120,
                              env={"HOME": self.home, "PATH": os.defpath, **variables})

    def run(self, node, *words, status=0, **variables):
        done = self.execute(self._program, "--api", f"{node.home}/user.sock", *words, **variables)
        expect_equal(done.returncode, status, f"user {self.uid}: waggle {' '.join(words)}: {done.stdout}{done.stderr}")
        return done

    def json(self, node, *words):
        return json.loads(self.run(node, "--json", *words).stdout)

    def status_of(self, node, method, target):
        needs_programs("/usr/bin/curl")  # this user may be unable to read the conda environment
        return int(self.execute("curl", "-so", "/dev/null", "-w", "%{http_code}", "-X", method, "--unix-socket",
                                f"{node.home}/user.sock", f"http://localhost/api/v1/{target}").stdout)
