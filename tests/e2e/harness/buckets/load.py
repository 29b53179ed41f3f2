"""Clients that write to a local bucket all the time, and remember what each key may hold."""

import contextlib
import http.client
import random
import threading

from ..clients.s3_client import path_of
from ..origins.image import MIB
from ..runner.cases import expect
from ..runner.process import wait_for
from ..servers.objects import LOCAL
from .replicas import TIMEOUT, Upload, client, succeeded

WRITERS, KEYS_PER_WRITER = 2, 8
SIZES = (100, 400, 5000, 5000, 70_000, 70_000, 3 * MIB // 2)
INLINE_BYTES_MAX = 256  # a smaller object is in the table, not in a file
# AssertionError: an upload was not begun. AttributeError: S3Client's connection was reset while it connected.
_REQUEST_FAILURES = (OSError, http.client.HTTPException, AssertionError, AttributeError)


class BucketLoad:
    """A version of a key is a tuple of blobs, or None for a deletion. Each key has one writer.

    A key holds its last acknowledged version or a later one that failed, because a failed write may still take effect.
    """

    def __init__(self, scratch, seed, running_nodes):
        self.acknowledged = self._attempts = 0
        self._running_nodes = running_nodes
        self._versions = {}  # {key: [the last acknowledged version, later ones ...]}
        self._lock = threading.Lock()
        self._busy = [threading.Lock() for _ in range(WRITERS)]
        self._resumed, self._stopped = threading.Event(), threading.Event()
        self._threads = [threading.Thread(target=self._write, args=(number, random.Random(f"{seed}/{number}")), daemon=True)
                         for number in range(WRITERS)]
        for thread in self._threads:
            thread.start()
        scratch.defer(self._stopped.set)

    def add_resting(self, contents):
        """Objects that are stored, and that no writer touches."""
        with self._lock:
            self._versions |= {key: [(content,)] for key, content in contents.items()}

    def versions(self):
        """{key: the versions that it may hold}"""
        with self._lock:
            return {key: list(versions) for key, versions in self._versions.items()}

    def blobs(self):
        """{name: content} of the files that the objects consist of, for the keys whose version is certain."""
        return {f"{key}#{number}": blob for key, versions in self.versions().items() if len(versions) == 1
                for number, blob in enumerate(versions[0] or ()) if len(blob) > INLINE_BYTES_MAX}

    @contextlib.contextmanager
    def running(self):
        """Outside this block no request is under way."""
        self._resumed.set()
        yield
        self._resumed.clear()
        for busy in self._busy:
            with busy:
                pass

    def wait_attempts(self, count):
        expect(all(thread.is_alive() for thread in self._threads), "a writer has ended with an exception")
        goal = self._attempts + count
        wait_for(lambda: self._attempts >= goal, 2 * TIMEOUT, f"{count} more requests are answered")

    def _write(self, number, choice):
        while not self._stopped.wait(0.03):
            with self._busy[number]:
                if self._resumed.is_set():
                    self._write_once(f"writer-{number}/{choice.randrange(KEYS_PER_WRITER)}", choice)

    def _write_once(self, key, choice):
        kind = choice.choices((self._put, self._delete, self._upload), (12, 5, 1))[0]
        if kind == self._upload:
            version = (choice.randbytes(5 * MIB), choice.randbytes(5000))[choice.randrange(2):]
        else:
            version = (choice.randbytes(choice.choice(SIZES)),) if kind == self._put else None
        with self._lock:
            self._versions.setdefault(key, [None]).append(version)
        try:
            is_acknowledged = kind(lambda: choice.choice(self._running_nodes()), key, version)
        except _REQUEST_FAILURES:
            is_acknowledged = False
        with self._lock:
            self._attempts += 1
            if is_acknowledged:
                self.acknowledged += 1
                self._versions[key] = [version]

    @staticmethod
    def _put(any_node, key, version):
        return succeeded(client(any_node()).request("PUT", path_of(LOCAL, key), body=version[0]))

    @staticmethod
    def _delete(any_node, key, _version):
        return succeeded(client(any_node()).request("DELETE", path_of(LOCAL, key)))

    @staticmethod
    def _upload(any_node, key, version):
        upload = Upload(any_node(), key)
        if all(succeeded(upload.put_part(any_node(), number, part)) for number, part in enumerate(version, 1)):
            return succeeded(upload.complete(any_node()))
        upload.abort(any_node())
        return False
