"""Draws a scenario from a seed. Each trait has its own random stream, so a new trait leaves the others unchanged."""

import dataclasses
import random

from ..clients.overlaybd import REFILL, start_reads

KIB, MIB = 1 << 10, 1 << 20
PROTOCOLS = ("registry", "digest-url", "plain-url", "hub", "object")
PATTERNS = ("whole", "parallel", "scattered", "tail-first", "abandoning", "pausing")
STATUSES = (400, 401, 403, 404, 408, 410, 429, 500, 502, 503, 504)
HEADERS = ("ETag", "Accept-Ranges", "Content-Length", "Content-Type", "Last-Modified", "Docker-Content-Digest")
WAIT_SECONDS_MAX = 2  # bounds the size by the rate, and the number of reads by the first-byte delay
START_SEEDS = range(1001, 2001)  # these draw a container start, and no others do
START_PROTOCOLS = ("digest-url", "ecr-url")
START_READS_MAX = 135
START_SECONDS_MAX = 5  # bounds the number of reads by the time that they take directly


@dataclasses.dataclass(frozen=True)
class Traits:
    """How an origin behaves. The defaults are those of a perfect one. Times are in seconds, rates in bytes per second."""

    first_byte: float = 0  # before each response that is not a redirect
    connection_rate: int = 0
    total_rate: int = 0
    quota: tuple = ()  # (requests at once, time until one more); signed URLs are exempt
    retry_after: bool = False  # whether 429 and 503 have that header
    no_ranges: bool = False
    pause: tuple = ()  # (offset, time, "once" or "always")
    cut: int = 0  # the first body that reaches this offset ends there
    redirect: str = ""  # "plain", "odd", "relative", "expiring" or "get-only"
    missing: tuple = ()  # headers of the content; without Content-Length a body is chunked
    dns: float = 0  # for each lookup of the origin's name
    error: tuple = ()  # (status, "once" for the first GET of content, "briefly" for the first requests, or "always")


@dataclasses.dataclass(frozen=True)
class Read:
    span: range | None = None  # None: everything, without a Range header
    is_suffix: bool = False  # asks for "bytes=-N"
    abandon_at: int = 0  # closes the connection at this offset
    pause: tuple = ()  # (offset, seconds)
    begins_start: bool = False  # the first read of a container start


@dataclasses.dataclass(frozen=True)
class Scenario:
    seed: int
    protocol: str
    size: int
    traits: Traits
    pattern: str
    reads: tuple
    workers: int  # reads that run at the same time
    nodes: int
    state: str  # "cold", "slow-holder", "full-cache" or "restarting"
    amount: int  # the holder's rate, the cache's quota, or the bytes that the client has at the restart

    def __str__(self):
        traits = [f"{name}={value}".replace(" ", "").replace("'", "") for name, value in vars(self.traits).items() if value]
        return " ".join([self.protocol, f"{self.size / MIB:.2f}MiB", f"{self.pattern}({len(self.reads)})", f"nodes={self.nodes}",
                         f"{self.state}={self.amount}" if self.amount else self.state, *traits])


class _Dice:
    def __init__(self, seed):
        self._seed = seed

    def stream(self, name):
        return random.Random(f"{self._seed} {name}")

    def pick(self, name, values, probability=1.0, otherwise=0):
        stream = self.stream(name)
        return stream.choice(values) if stream.random() < probability else otherwise

    def combine(self, name, probability, *fields):
        """A tuple with one value of each field, or an empty one."""
        stream = self.stream(name)
        return tuple(stream.choice(values) for values in fields) if stream.random() < probability else ()


def draw(seed, restarts):
    """With `restarts`, a quarter of the seeds have that cluster state; the rest of a scenario does not depend on it."""
    dice = _Dice(seed)
    protocol, pattern = dice.pick("protocol", PROTOCOLS), dice.pick("pattern", PATTERNS)
    if seed in START_SEEDS:
        protocol, pattern = dice.pick("protocol", START_PROTOCOLS), dice.pick("pattern", ("start", "two-starts"))
    connection_rate = dice.pick("connection rate", (1_000_000, 4_000_000, 16_000_000), 0.4)
    total_rate = dice.pick("total rate", (2_000_000, 8_000_000, 24_000_000), 0.4, 64_000_000)
    size = dice.pick("size", (200 * KIB, 3 * MIB, 12 * MIB, 20 * MIB, 32 * MIB, 32 * MIB))
    if seed in START_SEEDS:
        size = dice.pick("size", (12 * MIB, 32 * MIB, 64 * MIB))
    elif pattern not in ("scattered", "tail-first"):
        size = min(size, WAIT_SECONDS_MAX * min(connection_rate or total_rate, total_rate))
    size -= dice.pick("odd size", range(size // 8), 0.8)
    traits = _traits(dice, protocol, size, connection_rate, total_rate)
    if seed in START_SEEDS:
        reads, workers = _start(seed, size, traits) * (2 if pattern == "two-starts" else 1), 1
    else:
        reads, workers = _reads(dice.stream("reads"), pattern, size, max(2, int(WAIT_SECONDS_MAX / traits.first_byte)))
    state = dice.pick("state", ("cold", "cold", "slow-holder", "full-cache"))
    if restarts:
        state = dice.pick("restart", ("restarting",), 0.25, state)
    read_bytes = sum(read.abandon_at or len(read.span or range(size)) for read in reads)
    amount = dice.pick("amount", {"cold": (0,), "slow-holder": (100_000, 500_000, 2_000_000),
                                  "full-cache": (max(MIB, size // 2), size + 2 * MIB),
                                  "restarting": range(1, read_bytes * 3 // 4)}[state])
    nodes = dice.pick("nodes", (2, 3) if state == "slow-holder" else (1, 2, 3))
    return Scenario(seed, protocol, size, traits, pattern, tuple(reads), workers, nodes, state, amount)


def _traits(dice, protocol, size, connection_rate, total_rate):
    redirect = dice.pick("redirect", ("plain", "odd", "relative", "expiring", "get-only"), 0.5, "")
    quota = dice.combine("quota", 0.2, (6, 12, 20), (0.5, 1, 3))
    error = dice.combine("error", 0.2, STATUSES, ("once", "once", "briefly", "always"))
    return Traits(
        first_byte=dice.pick("first byte", (0.1, 0.3, 0.6, 1.5), 0.35, 0.02),
        connection_rate=connection_rate, total_rate=total_rate, quota=quota, error=error,
        retry_after=bool(quota or error) and dice.pick("retry after", (False, True)),
        no_ranges=dice.pick("no ranges", (True,), 0.1, False),
        pause=dice.combine("pause", 0.15, range(1, size), (0.5, 1.5, 3.2), ("once", "always")),
        cut=dice.pick("cut", range(1, size), 0.08),
        # The Hub redirects every large file and ECR every layer; S3 clients follow no Location.
        redirect={"hub": redirect or "plain", "ecr-url": redirect or "plain", "object": ""}.get(protocol, redirect),
        missing=tuple(name for name in HEADERS if dice.pick(name, (True,), 0.1)),
        dns=dice.pick("dns", (0.3, 1, 3.3), 0.1))


def _start(seed, size, traits):
    """The request for the layer's size, and then a container's reads."""
    refill_seconds = traits.first_byte + REFILL / min(traits.connection_rate or traits.total_rate, traits.total_rate)
    places = start_reads(size, seed, min(START_READS_MAX, int(START_SECONDS_MAX / refill_seconds)))
    return [Read(range(1), begins_start=True), *(Read(range(offset, offset + length)) for offset, length in places)]


def _reads(stream, pattern, size, sequence_max):
    """(reads, workers) for a pattern; no worker makes more than `sequence_max` reads."""
    def parts(first, end, length):
        return [Read(range(start, min(start + length, end))) for start in range(first, end, length)]

    offset = stream.randrange(1, size * 3 // 4)
    match pattern:
        case "whole":
            return [Read()], 1
        case "parallel":
            workers = stream.choice((2, 4, 8))
            return parts(0, size, size // (workers * stream.choice((1, 2))) + 1), workers
        case "scattered":
            length = stream.choice((4 * KIB, 50_000, 128 * KIB))
            starts = stream.sample(range(size - length), min(stream.randint(4, 16), sequence_max))
            return [Read(range(start, start + length)) for start in starts], stream.choice((1, 1, 4))
        case "tail-first":  # a footer, then one column in consecutive ranges
            length = min(size // 4, stream.choice((256 * KIB, 2 * MIB)))
            footer = Read(range(size - 64 * KIB, size), is_suffix=stream.random() < 0.5)
            return [footer, *parts(offset, offset + length, length // min(stream.randint(1, 8), sequence_max - 1) + 1)], 1
        case "abandoning":  # then nothing, everything again, or the rest
            return [Read(abandon_at=offset), *stream.choice(([], [Read()], [Read(range(offset, size))]))], 1
        case "pausing":
            return [Read(pause=(offset, stream.choice((0.5, 1.5, 3.2))))], 1
