"""A file system that takes writes at a given rate."""

import os

from ..runner.process import Scratch
from . import run


def _write(path: str, text: str) -> None:
    with open(path, "w") as file:
        file.write(text)


def limited_disk(scratch: Scratch, image: str, size: int, bytes_per_second: int) -> str:
    """Mounts a new ext4 in the file `image`, and returns where. Programs that `scratch` starts write to it at this rate."""
    run("truncate", "--size", str(size), image)
    scratch.defer(os.remove, image)
    run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,nodiscard", image)
    device = run("losetup", "--find", "--show", "--direct-io=on", image).strip()
    scratch.defer(run, "losetup", "--detach", device)
    place = scratch.dir("disks", os.path.basename(image))
    run("mount", device, place)
    scratch.defer(run, "umount", "--lazy", place)
    number = f"{os.major(os.stat(device).st_rdev)}:{os.minor(os.stat(device).st_rdev)}"
    # In cgroup v1 the kernel's own write-back belongs to the root group.
    throttle = "/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device"
    if os.path.exists(throttle):
        _write(throttle, f"{number} {bytes_per_second}")
        scratch.defer(_write, throttle, f"{number} 0")
        group = os.path.join(os.path.dirname(throttle), "cgroup.procs")
    else:
        directory = f"/sys/fs/cgroup/waggle-disk-{os.getpid()}"
        if not os.path.exists(directory):  # a process is in one group, so several disks share it
            os.mkdir(directory)
            scratch.defer(os.rmdir, directory)
        _write(f"{directory}/io.max", f"{number} wbps={bytes_per_second}")
        group = f"{directory}/cgroup.procs"
    scratch.prefix = [*scratch.prefix, "sh", "-c", f'echo $$ >{group} && exec "$@"', "sh"]
    return place
