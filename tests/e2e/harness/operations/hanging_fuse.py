"""A FUSE file system of empty directories and links that can stop answering. Source: linux/fuse.h."""

import contextlib
import ctypes
import errno
import os
import select
import stat
import struct
import threading

from ..runner.cases import Skip

LOOKUP, GETATTR, READLINK, SYMLINK, MKDIR, UNLINK, RMDIR, INIT, OPENDIR, READDIR = 1, 3, 5, 6, 9, 10, 11, 26, 27, 28
WITHOUT_ANSWER = (2, 36, 42)  # FORGET, INTERRUPT, BATCH_FORGET


class HangingFuse:
    def __init__(self, scratch, path):
        self.path, self.unanswered = path, []
        self._targets, self._nodes = [None, None], {}  # by node, a link's target; by (parent, name), the node
        self._hangs = self._has_ended = False
        try:
            self._device = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
        except OSError as error:
            raise Skip(f"needs /dev/fuse: {error}") from None
        scratch.defer(os.close, self._device)
        options = f"fd={self._device},rootmode=40000,user_id=0,group_id=0,allow_other"
        if ctypes.CDLL(None).mount(b"test", path.encode(), b"fuse", 0, options.encode()) != 0:
            raise Skip("needs the right to mount FUSE")
        thread = threading.Thread(target=self._serve, daemon=True)
        thread.start()
        scratch.defer(thread.join)
        scratch.defer(setattr, self, "_has_ended", True)

    @contextlib.contextmanager
    def hanging(self):
        """Requests are read but not answered, so not even SIGKILL ends their callers."""
        self._hangs = True
        try:
            yield
        finally:
            self._hangs = False

    def _serve(self):
        while not self._has_ended:
            select.select([self._device], [], [], 0.05)
            with contextlib.suppress(BlockingIOError):
                self.unanswered.append(os.read(self._device, 1 << 17))
            while self.unanswered and not self._hangs:
                request = self.unanswered.pop(0)
                opcode, unique, node = struct.unpack_from("4xIQQ", request)
                if opcode not in WITHOUT_ANSWER:
                    answer = self._answer(opcode, node, request[40:])
                    error, body = (answer, b"") if isinstance(answer, int) else (0, answer)
                    os.write(self._device, struct.pack("IiQ", 16 + len(body), -error, unique) + body)

    def _attributes(self, node):
        return struct.pack("=Q52xII20x", node, (stat.S_IFLNK if self._targets[node] else stat.S_IFDIR) | 0o777, 1)

    def _answer(self, opcode, node, body):
        """The bytes of the answer, which the kernel may not cache, or an errno."""
        name, *rest = body[8 if opcode == MKDIR else 0:].split(b"\0")
        if opcode in (MKDIR, SYMLINK):
            self._nodes[node, name] = len(self._targets)
            self._targets.append(rest[0])
        if opcode in (MKDIR, SYMLINK, LOOKUP):
            found = self._nodes.get((node, name))
            return struct.pack("Q32x", found) + self._attributes(found) if found else errno.ENOENT
        if opcode in (UNLINK, RMDIR):
            del self._nodes[node, name]
            return b""
        return {INIT: struct.pack("II12xI", 7, 22, 4096), GETATTR: bytes(16) + self._attributes(node), OPENDIR: bytes(16),
                READDIR: b"", READLINK: self._targets[node]}.get(opcode, errno.ENOSYS)
