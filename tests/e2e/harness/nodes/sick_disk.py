"""A node on a file system of the test's own, which can be frozen, hang, fill up, turn read-only or die."""

import contextlib
import errno
import fcntl
import os
import pathlib
import shutil
import struct
import subprocess

from ..origins.image import MIB
from ..runner.cases import Skip, expect
from ..runner.process import wait_for

_EXT4_IOC_SHUTDOWN, _WITHOUT_LOG_FLUSH = 0x8004587D, 2


def _run(*words):
    ran = subprocess.run(words, capture_output=True, text=True, timeout=60)
    expect(ran.returncode == 0, f"{' '.join(words)}: {ran.stderr}")


def _mount_new(scratch, image, place, size):
    with open(image, "wb") as file:
        file.truncate(size)
    _run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-E", "nodiscard", image)
    mounted = subprocess.run(["mount", "-o", "loop,noinit_itable", image, place], capture_output=True, text=True, timeout=60)
    if mounted.returncode != 0:
        raise Skip(f"cannot mount a loop device: {mounted.stderr.strip()}")
    scratch.defer(subprocess.run, ["umount", "--lazy", place])


@contextlib.contextmanager
def _frozen(place):
    """A process of its own thaws the file system when its input ends, also if this one is killed."""
    script = 'fsfreeze --freeze "$0" && echo frozen && { read -r _; fsfreeze --unfreeze "$0"; }'
    with subprocess.Popen(["sh", "-c", script, place], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          start_new_session=True) as freezer:
        expect(freezer.stdout.readline(), f"cannot freeze {place}")
        yield


def disk_state(node):
    return node.api("status")["cache"].get("disk_state")


def wait_state(node, state):
    wait_for(lambda: disk_state(node) == state, 40, f"{node.name}'s disk is {state}", every=0.1)


class LoopDisk:
    """An ext4 on a loop device. Each fault is a context manager."""

    def __init__(self, scratch, name, place, size):
        if os.geteuid() != 0 or not shutil.which("mkfs.ext4"):
            raise Skip("needs root and e2fsprogs")
        self.place, self._size = place, size
        self._below = scratch.dir("below-" + name)
        self._image = os.path.join(self._below, "disk.img")
        _mount_new(scratch, self._below + ".img", self._below, size + 128 * MIB)
        _mount_new(scratch, self._image, self.place, size)

    @contextlib.contextmanager
    def unmounted(self):
        """Its path then leads to the file system below."""
        _run("umount", "--lazy", self.place)
        try:
            yield
        finally:
            _run("mount", "-o", "loop,noinit_itable", self._image, self.place)

    @contextlib.contextmanager
    def emptied(self):
        subprocess.run(["find", self.place, "-mindepth", "1", "-delete"], capture_output=True, timeout=60)
        yield

    def frozen(self):
        """Writes wait, reads work."""
        return _frozen(self.place)

    def hanging(self):
        """The device stops at its next write, and reads wait behind that."""
        return _frozen(self._below)

    def wait_until_blocked(self):
        """Inside hanging(): until a write has reached the device."""
        device = os.stat(self.place).st_dev
        counts = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/inflight")
        wait_for(lambda: counts.read_text().split()[1] != "0", 20, "a write hangs")

    @contextlib.contextmanager
    def filled(self, free_bytes=0):
        """By another program. It takes what waggled frees too, if the block calls the result."""
        filler = os.open(os.path.join(self.place, "filler"), os.O_WRONLY | os.O_CREAT)

        def fill():
            for step in (16 * MIB, MIB, 4096):
                while shutil.disk_usage(self.place).free >= free_bytes + step:
                    try:
                        os.posix_fallocate(filler, os.fstat(filler).st_size, step)
                    except OSError as error:
                        expect(error.errno == errno.ENOSPC, f"cannot fill the disk: {error}")
                        break

        try:
            fill()
            yield fill
        finally:
            os.close(filler)
            os.remove(os.path.join(self.place, "filler"))

    def crowded(self):
        """90 % full."""
        return self.filled(self._size // 10)

    @contextlib.contextmanager
    def read_only(self):
        """Of a running node, whose open files forbid a remount. Files that vanish meanwhile make chattr fail."""
        for _ in range(2):
            subprocess.run(["chattr", "-R", "+i", self.place], capture_output=True, timeout=60)
        try:
            yield
        finally:
            subprocess.run(["chattr", "-R", "-i", self.place], capture_output=True, timeout=60)

    @contextlib.contextmanager
    def mounted_read_only(self):
        """The node must be stopped at the start."""
        _run("mount", "-o", "remount,ro", self.place)
        try:
            yield
        finally:
            _run("mount", "-o", "remount,rw", self.place)

    @contextlib.contextmanager
    def dead(self):
        """Every operation fails with EIO, also afterwards."""
        directory = os.open(self.place, os.O_RDONLY)
        fcntl.ioctl(directory, _EXT4_IOC_SHUTDOWN, struct.pack("I", _WITHOUT_LOG_FLUSH))
        os.close(directory)
        yield

    def forget_cached_pages(self, store=""):
        for directory, _, names in os.walk(os.path.join(self.place, store, "blobs")):
            for name in names:
                with contextlib.suppress(FileNotFoundError), open(os.path.join(directory, name), "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class SickDisk(LoopDisk):
    """As the data_dir of a node that has not started."""

    def __init__(self, scratch, node, size=512 * MIB):
        super().__init__(scratch, node.name, node.config["node"]["data_dir"], size)
        node.change_config({"cache": {"max_bytes": "50%", "min_free": "20%"}})
