"""Faults of the machine below one daemon: a wall clock that jumps, read errors, and a small disk that fills up."""

import contextlib
import errno
import mmap
import os
import subprocess

from ..nodes.cluster import ROOT, program
from ..origins.image import MIB
from ..runner.cases import Skip
from ..runner.needs import needs_mounts, needs_preload
from .replicas import data_dir

DAY = 86_400
_SHIM = "tests/machine_faults/machine_faults.so"


def _shim():
    """A release has no test programs, so it gets those of this tree."""
    try:
        return program(_SHIM)
    except AssertionError:
        for build in ("build-quick", "build"):
            if os.path.exists(own := os.path.join(ROOT, build, _SHIM)):
                return own
        raise


class FaultyMachine:
    """Controls the clock and the reads of a node that is started through it. The settings outlive restarts."""

    _CLOCK_OFFSET, _FAILED_READS_MAX, _FAILED_READS = range(3)

    def __init__(self, node):
        needs_preload()
        self.node = node
        self._path = os.path.join(node.home, "machine-faults")
        with open(self._path, "w+b") as file:
            file.truncate(3 * 8)
            self._fields = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")

    def start(self):
        return self.node.start({"LD_PRELOAD": _shim(), "MACHINE_FAULTS": self._path})

    def set_clock(self, seconds_ahead):
        self._fields[self._CLOCK_OFFSET] = seconds_ahead

    def fail_reads(self, count=2**40):
        """The next `count` reads of blobs fail with EIO."""
        self._fields[self._FAILED_READS_MAX] = self.failed_reads() + count

    def failed_reads(self):
        return self._fields[self._FAILED_READS]


class SmallDisk:
    """A tmpfs on the data_dir of a node that has not started yet. The node may use all of it."""

    def __init__(self, scratch, node, size):
        needs_mounts()
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=0700", "tmpfs", data_dir(node)],
                                 capture_output=True, text=True, timeout=30)
        if mounted.returncode != 0:
            raise Skip(f"cannot mount a tmpfs: {mounted.stderr.strip()}")
        scratch.defer(subprocess.run, ["umount", "--lazy", data_dir(node)])
        node.change_config({"cache": {"max_bytes": "100%", "min_free": 0}})
        self._filler = os.path.join(data_dir(node), "filler")

    def fill(self):
        """Another program takes every free block."""
        with open(self._filler, "ab", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(MIB))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self):
        with contextlib.suppress(FileNotFoundError):
            os.remove(self._filler)
