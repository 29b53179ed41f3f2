"""Chooses a link rate at which the links limit a job, and not this machine's processors."""

import functools

from job import Job
from lab import Scratch
from rack import Rack
from rows import Row

BUSY_SHARE = 2 / 3
TRIAL_MBIT, TRIAL_MIB, TRIAL_QUEUE_MS = 80, 24, 100
MBIT_STEP, MBIT_MAX = 10, 400


@functools.cache
def calibrated_mbit(nodes: int, source: str, client: str) -> int:
    """Scales the load of one short download to a job that keeps all links full. Other load lowers the result."""
    row = Row(source, 1, client, nodes=nodes, holders=int(source == "publication"), mib=TRIAL_MIB, mbit=TRIAL_MBIT)
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        rack = Rack(scratch, row, TRIAL_QUEUE_MS)
        job = Job(rack, row)
        with rack.daemons() as daemons:
            figures = job.through(daemons)
    busy_share = max(0.01, 1 - figures["cpu_idle_percent"] / 100) * figures["time"]
    return min(MBIT_MAX, MBIT_STEP * max(1, int(TRIAL_MBIT * BUSY_SHARE / busy_share / MBIT_STEP)))
