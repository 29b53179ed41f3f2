"""Socket activation as systemd does it: the listening sockets outlive the waggled that serves them."""

import fcntl
import os
import socket

from .cluster import MIRROR_PORT, program

_FIRST_DESCRIPTOR = 3


class Activated:
    """Starts a node's waggled, again and again, on the same listening sockets, one for each of `ports`.

    The protocol is sd_listen_fds(3): descriptors from 3 on, LISTEN_FDS of them, for the process LISTEN_PID.
    """

    def __init__(self, scratch, node, ports=(MIRROR_PORT,)):
        self._scratch, self._node = scratch, node
        self._descriptors = []  # above the numbers that waggled gets, so that moving one overwrites no other
        for port in ports:
            with socket.create_server((node.address, port), backlog=512) as listener:
                self._descriptors.append(fcntl.fcntl(listener, fcntl.F_DUPFD_CLOEXEC, _FIRST_DESCRIPTOR + len(ports)))
            scratch.defer(os.close, self._descriptors[-1])

    def start(self):
        moves = " ".join(f"{number}<&{descriptor}-" for number, descriptor in enumerate(self._descriptors, _FIRST_DESCRIPTOR))
        script = f'exec {moves}; export LISTEN_PID=$$ LISTEN_FDS={len(self._descriptors)}; exec "$@"'
        self._node.process = self._scratch.start(
            self._node.name, ["bash", "-c", script, "bash", program("waggled"), "--config", self._node.config_path],
            pass_fds=self._descriptors)
        return self._node
