"""Stand-ins for systemd's socket activation and file descriptor store: listening sockets outlive the waggled that serves them."""

import contextlib
import fcntl
import os
import re
import select
import socket

from .cluster import MIRROR_PORT, program

_FIRST_DESCRIPTOR = 3
_FIRST_HELD = 100  # above the numbers that waggled gets, so that moving one overwrites no other


def _hold(descriptor):
    return fcntl.fcntl(descriptor, fcntl.F_DUPFD_CLOEXEC, _FIRST_HELD)


class Activated:
    """Starts a node's waggled, again and again, on the same listening sockets, one for each of `ports`.

    The protocol is sd_listen_fds(3): descriptors from 3 on, LISTEN_FDS of them, for the process LISTEN_PID.
    """

    def __init__(self, scratch, node, ports=(MIRROR_PORT,)):
        self._scratch, self._node = scratch, node
        self._sockets = []  # (name, descriptor)
        self.environment = {}
        for port in ports:
            with socket.create_server((node.address, port), backlog=512) as listener:
                self._sockets.append(("waggled.socket", _hold(listener)))
            scratch.defer(os.close, self._sockets[-1][1])

    def _passed(self):
        return self._sockets

    def start(self, waggled=None):
        passed = self._passed()
        descriptors = [descriptor for _, descriptor in passed]
        moves = " ".join(f"{number}<&{descriptor}-" for number, descriptor in enumerate(descriptors, _FIRST_DESCRIPTOR))
        script = f'exec {moves}; export LISTEN_PID=$$ LISTEN_FDS={len(passed)}; exec "$@"'
        self._node.process = self._scratch.start(
            self._node.name, ["bash", "-c", script, "bash", waggled or program("waggled"), "--config", self._node.config_path],
            env={**self.environment, "LISTEN_FDNAMES": ":".join(name for name, _ in passed)}, pass_fds=descriptors)
        return self._node


class Storing(Activated):
    """Also keeps the descriptors that waggled stores, as sd_notify(3) describes it, and passes them to the next process.

    systemd acts on a message at some later time. This class waits until start() or stored(), which is the worst case.
    """

    def __init__(self, scratch, node, ports=(MIRROR_PORT,), store_max=64):
        super().__init__(scratch, node, ports)
        self._store, self._store_max = [], store_max
        self.offers = self.removals = 0  # messages with FDSTORE=1 and FDSTOREREMOVE=1
        path = os.path.join(scratch.dir(node.name), "notify")
        self._notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._notify.bind(path)
        self.environment = {"NOTIFY_SOCKET": path, **({"FDSTORE": str(store_max)} if store_max else {})}
        scratch.defer(self._notify.close)
        scratch.defer(self.deactivate)

    def stored(self):
        """The addresses in the store, sorted."""
        self._receive()
        addresses = []
        for _, descriptor in self._store:
            with socket.socket(fileno=os.dup(descriptor)) as listener:
                addresses.append(listener.getsockname()[:2])
        return sorted(addresses)

    def deactivate(self):
        """The end of `systemctl stop`, which closes the store."""
        self._receive()
        self._drop(list(self._store))

    def _passed(self):
        self._receive()
        return self._sockets + self._store

    def _receive(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                text, descriptors, _, _ = socket.recv_fds(self._notify, 4096, 16)
                self._handle(dict(line.split("=", 1) for line in text.decode().splitlines()), descriptors)
        hangups = select.poll()
        for _, descriptor in self._store:
            hangups.register(descriptor, select.POLLHUP | select.POLLERR)
        broken = dict(hangups.poll(0))
        self._drop([entry for entry in self._store if entry[1] in broken])

    def _handle(self, fields, descriptors):
        name = fields.get("FDNAME", "")
        is_valid = re.fullmatch(r"[ -9;-~]{1,255}", name)  # printable ASCII without colons
        if fields.get("FDSTOREREMOVE") == "1" and is_valid:
            self.removals += 1
            self._drop([entry for entry in self._store if entry[0] == name])
        elif fields.get("FDSTORE") == "1":
            self.offers += 1
            for descriptor in descriptors[:self._store_max - len(self._store)]:
                self._store.append((name if is_valid else "stored", _hold(descriptor)))
        for descriptor in descriptors:
            os.close(descriptor)

    def _drop(self, entries):
        for entry in entries:
            self._store.remove(entry)
            os.close(entry[1])
