"""A slow disk without timing: chosen fsync() calls of a daemon wait until the case lets them go on."""

import contextlib
import pathlib

from ..runner.needs import needs_preload
from ..runner.process import wait_for
from .cluster import program


class SyncGate:
    """Start the node with `environment`."""

    def __init__(self, node):
        needs_preload()
        self._file = pathlib.Path(node.home, "sync-gate")
        self.environment = {"LD_PRELOAD": program("tests/slow_sync/sync_gate.so"), "SYNC_GATE": str(self._file)}

    @contextlib.contextmanager
    def closed(self, *parts):
        """Holds the syncs of the paths that contain one of `parts`."""
        self._file.with_suffix(".reached").unlink(missing_ok=True)
        self._file.write_text("\n".join(parts))
        try:
            yield
        finally:
            self._file.unlink()

    def wait_reached(self):
        wait_for(self._file.with_suffix(".reached").exists, 30, "a sync waits")
