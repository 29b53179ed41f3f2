"""Read patterns: the requests that one of several ranks makes for a file."""

import random
from collections.abc import Callable

KIB, MIB = 1 << 10, 1 << 20
# Takes the file's size, the rank and the number of ranks. A range that covers the file is requested without a Range header.
Pattern = Callable[[int, int, int], list[range]]


def _cut(span: range, step: int) -> list[range]:
    return [span[first:first + step] for first in range(0, len(span), step)]


def whole(size: int, _rank: int, _ranks: int) -> list[range]:
    return [range(size)]


def parts_of(part_bytes: int) -> Pattern:
    return lambda size, _rank, _ranks: _cut(range(size), part_bytes)


def parts_and_a_quarter(size: int, rank: int, ranks: int) -> list[range]:
    """In ranges of 4 MiB. The last rank reads only the third quarter of the file."""
    return _cut(range(size // 2, size * 3 // 4) if rank == ranks - 1 else range(size), 4 * MIB)


def interleaved(size: int, rank: int, ranks: int) -> list[range]:
    return _cut(range(size), MIB)[rank::ranks]


def contiguous(size: int, rank: int, ranks: int) -> list[range]:
    return _cut(range(size * rank // ranks, size * (rank + 1) // ranks), MIB)


def mixed(size: int, rank: int, ranks: int) -> list[range]:
    """Every second rank reads the whole file, and the others a slice each."""
    return contiguous(size, rank, ranks) if rank % 2 else [range(size)]


def headers(size: int, rank: int, _ranks: int) -> list[range]:
    """The first rank reads the whole file, and the others its first 64 KiB."""
    return [range(64 * KIB if rank else size)]


def aligned_percent(size: int, _rank: int, _ranks: int) -> list[range]:
    return [range(size // 2, size // 2 + size // 100)]


def unaligned_percent(size: int, _rank: int, _ranks: int) -> list[range]:
    """Crosses the middle of the file, which is a border of segments if the size is a multiple of 16 MiB."""
    first = size // 2 - size // 300
    return [range(first, first + size // 100)]


def scattered(size: int, rank: int, _ranks: int) -> list[range]:
    """Every eighth piece of 256 KiB, in random order."""
    pieces = _cut(range(size), 256 * KIB)[::8]
    return random.Random(rank).sample(pieces, len(pieces))
