"""A node with cache.disks on file systems of the test's own."""

import glob
import os

from ..origins.image import MIB
from ..runner.process import wait_for
from .sick_disk import LoopDisk


def entry_of(disk):
    return f"{disk.place}/waggle"


def add_disks(scratch, node, count=3, size=128 * MIB):
    """For a node that has not started. Returns the LoopDisks."""
    names = [f"{node.name}-nvme{number}" for number in range(count)]
    disks = [LoopDisk(scratch, name, scratch.dir(name), size) for name in names]
    node.change_config({"cache": {"disks": list(map(entry_of, disks)), "max_bytes": "100%", "min_free": "4MiB"}})
    return disks


def disk_rows(node):
    """The status of each disk, by its path."""
    return {row["path"]: row for row in node.api("status")["cache"]["disks"]}


def wait_disk(node, disk, *states):
    wait_for(lambda: disk_rows(node)[entry_of(disk)]["state"] in states, 40, f"{disk.place} is {states}", every=0.1)


def blobs_in(directory):
    """{hex digest: size} of the complete blobs."""
    return {os.path.basename(path): os.path.getsize(path) for path in glob.glob(f"{directory}/blobs/sha256/*/" + "?" * 64)}
