"""The table of jobs and their goals. bench/README.md defines the figures that the goals name."""

from dataclasses import dataclass, field, replace
from typing import Any

import patterns
from patterns import MIB


@dataclass(frozen=True)
class Row:
    source: str  # registry, url, hub, s3 or publication
    files: int = 1  # 0: as many small files as the size gives
    client: str = "curl"  # of job_client.py; with `warm`, for the direct download only
    # The upper limit of each figure. The first figure is the row's value.
    goals: dict[str, float | None] = field(default_factory=lambda: {"time": 1.15, "copies_max": 1.05})
    mib: int = 288  # of all files; 0: what a link carries in BOUND_SECONDS
    sizes: tuple[int, ...] = ()  # of each file in bytes, in place of `files` and `mib`
    versus: Row | None = None  # a job with the same files that takes turns with this one

    nodes: int = 7
    holders: int = 0  # the first nodes have the content beforehand; the others are the readers
    idle: int = 0  # further members, which neither hold nor read
    is_half_upgraded: bool = False  # every second node, from the second on, runs the latest release
    config: dict[str, Any] = field(default_factory=dict)
    cap: int = 0  # transfer.max_download, or max_upload for an upload, in bytes per second
    is_paused: bool = False

    pattern: patterns.Pattern = patterns.whole  # for curl
    at_once: int = 3  # curl's requests; containerd pulls three layers at once
    is_upload: bool = False
    warm: str = ""  # `warm --all` of content that is "new", "held" by the first node, or "put" there into a local bucket
    start_gap: float = 0  # seconds from one reader's start to the next one's
    start_spread: float = 0  # from the first reader's start to the last one's, as a multiple of the bound
    head_start: float = 0  # seconds by which the first reader precedes the others
    starts: tuple[float, ...] = ()  # of each reader in seconds, in place of the three above
    has_own_bounds: bool = False  # a reader's bound follows from its own bytes, not from the most that one reads
    bounds: tuple[float, ...] = ()  # of each reader in seconds, in place of that; 0 leaves the reader out

    mbit: int = 0  # 0: calibrated
    rates: tuple[float, ...] = ()  # of the first readers' links, as multiples of `mbit`
    holder_rates: tuple[float, ...] = ()  # the same for the first holders
    hurries_slow: bool = False  # slow links get the full rate once the healthy readers are done
    loss_percent: int = 0  # of the first reader's packets
    zones: int = 1  # node i is below leaf switch i % zones
    node_zones: tuple[int, ...] = ()  # of the first nodes, in place of that
    uplink: float = 0  # of each leaf, as a multiple of `mbit`; 0: unlimited

    def is_healthy(self, rank: int) -> bool:
        is_slow = rank < len(self.rates) and self.rates[rank] < 1
        return not is_slow and not (rank == 0 and self.loss_percent)

    def zone_of(self, node: int) -> int:
        return self.node_zones[node] if node < len(self.node_zones) else node % self.zones


BOUND_SECONDS, SMALL_FILE_BYTES = 12, 64 << 10
BESIDE_PREFETCH, PUBLISH_TREE, PUBLISH_VERSIONS = "beside-prefetch", "publish-tree", ("publish", "publish-file")
IMAGE, MODEL, OBJECTS = Row("registry", 12), Row("hub", 9, "hub"), Row("s3", 3, "boto3")
PUBLICATION = Row("publication", 9, "command")

WHOLE = {
    "blob": Row("registry"),
    "image": IMAGE,
    "image-staggered": replace(IMAGE, start_gap=1),
    "model": MODEL,
    "model-xet": replace(MODEL, client="xet", versus=MODEL, goals={"time_ratio": 1, "copies_max": 1.05}),
    "model-warm": replace(MODEL, warm="new"),
    "model-held": replace(MODEL, warm="held"),
    "s3": OBJECTS,
    "s3-staggered": replace(OBJECTS, start_gap=1),
    "s3-ranges": Row("s3", 1, "ranges"),
    "s3-warm": replace(OBJECTS, warm="new"),
    "url": Row("url"),
    "url-staggered": Row("url", start_gap=1),
    "put": Row("s3", 1, "boto3", warm="put"),
    BESIDE_PREFETCH: Row("registry", 3, nodes=5, goals={"time": 2, "copies_max": 1.05}),
    "publish": replace(PUBLICATION, goals={"time": 1.2}),
    "publish-file": replace(PUBLICATION, files=1, goals={"time": 1.2}),
    PUBLISH_TREE: replace(PUBLICATION, nodes=2, goals={"time": None}),
}

_RANKS = Row("hub", nodes=6, mib=48, at_once=4, goals={"received": 1.3, "copies": 1.1})
_READERS = {
    "slices-interleaved": replace(_RANKS, pattern=patterns.interleaved),
    "slices-contiguous": replace(_RANKS, pattern=patterns.contiguous),
    "mixed": replace(_RANKS, pattern=patterns.mixed, goals={"time": 1.35, "received": 1.3, "copies": 1.1}),
    "headers": replace(_RANKS, pattern=patterns.headers, nodes=4, mib=24, goals={"partial_mib": 2, "copies": 1.1}),
    "all-ranges": replace(_RANKS, pattern=patterns.parts_of(MIB), goals={"time": None, "of_first_build": 1.05, "copies": 1.1}),
}
RANGED = {f"{name}-{source}-{state}": replace(row, source=source, nodes=row.nodes + holders, holders=holders)
          for name, row in _READERS.items() for source in ("hub", "s3") for state, holders in (("cold", 0), ("held", 1))}

_STREAM_COLD = Row("s3", nodes=2, mib=256, mbit=80, goals={"copies": 1.05})
_STREAM_HELD = replace(_STREAM_COLD, holders=1, goals={"copies": 0.02})
_PERCENT = Row("s3", nodes=1, mib=128, goals={"copies": 0.02})
S3_READS = {
    "stream-ranges-held": replace(_STREAM_HELD, pattern=patterns.parts_of(8 * MIB), at_once=32),
    **{f"stream-{client}-{state}": replace(row, client=client)
       for client in ("runai", "crt") for state, row in (("cold", _STREAM_COLD), ("held", _STREAM_HELD))},
    "s3-versus-model": replace(OBJECTS, mib=144, versus=MODEL, goals={"time_ratio": 1.05, "copies": 1.05}),
    "percent-aligned": replace(_PERCENT, pattern=patterns.aligned_percent),
    "percent-unaligned": replace(_PERCENT, pattern=patterns.unaligned_percent),
    "s3-crowd-cpu": Row("s3", nodes=4, mib=256, mbit=10_000, config={"transfer": {"threads": 4}}, versus=Row("registry"),
                        goals={"cpu_ratio": 1.25}),
    "s3-small-held": Row("s3", 0, holders=3, mib=16, mbit=40, at_once=8, goals={"holder_share": 0.5}),
    "s3-crowd-held": Row("s3", holders=1, mib=32, mbit=40, goals={"time": 1.2, "copies": 0.02}),
}

_CAPPED = Row("s3", nodes=1, mib=24, mbit=400, cap=2 * MIB, goals={"of_cap": 1.1})
_CAPPED_CROWD = replace(_CAPPED, nodes=5, mib=32, cap=3_000_000, goals={"copies": 1.05, "of_cap": 1.1})
CAPS = {
    "cap-image": replace(_CAPPED, source="registry", files=3),
    "cap-hub-scattered": replace(_CAPPED, source="hub", mib=64, pattern=patterns.scattered),
    "cap-s3": _CAPPED,
    "cap-s3-held": replace(_CAPPED, nodes=2, holders=1),
    "cap-s3-small": replace(_CAPPED, files=0),
    "cap-s3-scattered": replace(_CAPPED, mib=128, pattern=patterns.scattered),
    "cap-s3-parts": replace(_CAPPED, cap=MIB, pattern=patterns.parts_of(5_000_000), at_once=10),
    **{f"cap-paused-{source}": replace(_CAPPED, source=source, is_paused=True) for source in ("registry", "hub", "s3")},
    "cap-s3-upload": replace(_CAPPED, is_upload=True, goals={"of_cap": None}),  # max_upload covers only peers
    "cap-s3-crowd": _CAPPED_CROWD,
    "cap-s3-crowd-ranges": replace(_CAPPED_CROWD, client="boto3", config={"transfer": {"max_upload": _CAPPED_CROWD.cap}}),
}

_ZONES = replace(IMAGE, nodes=9, zones=3)
_ROLLOUT = replace(_ZONES, nodes=12, start_spread=0.3, goals={"slowest": 1.35, "crossed": 2.3})
_SLOW = replace(IMAGE, nodes=4, head_start=0.5, goals={"slowest": 1.5, "copies": 1.2})
_CLUSTERS = {
    "zones-cold": replace(_ZONES, goals={"crossed": 2.3, "slowest": 1.25}),
    "rollout-cold": _ROLLOUT,
    "rollout-held": replace(_ROLLOUT, nodes=18, holders=1, idle=52, goals={"slowest": 1.4, "crossed": 2.3}),
    "zones-held": replace(_ZONES, holders=1, goals={"crossed": 2.3}),
    "zones-each-held": replace(_ZONES, holders=3, goals={"crossed": 0.2}),
    "zones-origin": replace(_ZONES, config={"transfer": {"cross_zone": "origin"}}, goals={"crossed": 0.05, "copies": 3.15}),
    "uplinks": replace(_ZONES, uplink=1, goals={"time": 1.5, "received": 1.15}),
    "slow-40": replace(_SLOW, rates=(0.4,)),
    "slow-10": replace(_SLOW, rates=(0.1,)),
    "lossy": replace(_SLOW, loss_percent=2),
    "late": replace(IMAGE, nodes=6, start_spread=1, goals={"slowest": 1.35}),
    "half-upgraded": replace(IMAGE, nodes=8, is_half_upgraded=True, goals={"slowest": None, "copies_max": 1.1}),
}
# A publication has no origin, so its publisher is always a holder.
UNEVEN = {f"{name}-{kind}": replace(row, source=content.source, files=content.files, client=content.client, mib=0,
                                    holders=row.holders or int(content is PUBLICATION))
          for name, row in _CLUSTERS.items()
          for kind, content in {"image": IMAGE, "model": MODEL, "s3": OBJECTS, "publication": PUBLICATION}.items()
          if content is not PUBLICATION or name not in ("zones-cold", "zones-origin", "rollout-cold", "half-upgraded")}

_SLOW_RANGES = Row("hub", nodes=8, mib=48, mbit=40, at_once=4, rates=(0.1, 0.1), pattern=patterns.parts_and_a_quarter,
                   starts=(0, 0.35, *[0.4] * 6), has_own_bounds=True, goals={"slowest": 1.6})
SLOW_RANGES = {f"slow-ranges-{kind}": replace(_SLOW_RANGES, source=source)
               for kind, source in {"image": "registry", "model": "hub", "s3": "s3"}.items()}

ROWS = WHOLE | RANGED | S3_READS | CAPS | UNEVEN | SLOW_RANGES
