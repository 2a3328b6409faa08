"""Schema of guest memory and live migration in a datacenter file."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Limits, Parsed
from cluster.files.datacenter.schema.values import (
    ByteRate,
    DurationOrZero,
    Number,
    Proportion,
    Rate,
    Whole,
    quantity,
)
from cluster.files.datacenter.schema.written import DurationText, RateText, ShareText, SizeText
from fusion.base import plausible
from fusion.errors import InvalidInput
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.migration import MigrationSettings
from fusion.spec import Datacenter
from fusion.units import decimal_comma, parse_duration, parse_share, parse_size

#: Value of ``migration_network`` and ``stream`` that sets no limit.
UNLIMITED = "unlimited"

DEFAULT_SAMPLE = Datacenter("", (), ()).sample

_MEMORY = GuestMemory()
_SETTINGS = MigrationSettings()


@dataclass(frozen=True, slots=True)
class Part:
    """Part of a memory, as a size or as a share."""

    size_bytes: int = 0
    share: float = 0.0


def _part(value: object) -> Part:
    try:
        if isinstance(value, str) and "%" in value:
            part = Part(share=parse_share(value))
        else:
            part = Part(size_bytes=parse_size(value))
    except InvalidInput:
        if decimal_comma(value):
            raise
        raise InvalidInput(
            f"{shown(value)} is not a memory size or share; for example, 400MiB or 10%"
        ) from None
    if part == Part():
        raise InvalidInput(f"{shown(value)} is too small; it must be above 0")
    plausible.PAGES.check(part.size_bytes, value)
    return part


def _limit_bps(value: object) -> float:
    if value == UNLIMITED:
        return math.inf
    try:
        rate_bps = plausible.LINK.parsed(value)
    except InvalidInput as error:
        raise InvalidInput(f"{error}, or {UNLIMITED}") from None
    if rate_bps <= 0:
        raise InvalidInput(
            f"{shown(value)} is too small: nothing would ever migrate; use a rate such as "
            f"10Gbit/s, or {UNLIMITED}"
        )
    return rate_bps


def _downtime(value: object) -> float:
    downtime_s = quantity(parse_duration)(value)
    if downtime_s <= 0:
        raise InvalidInput(
            f"{shown(value)} leaves no time to send the last pages, so migrations would never "
            "finish; use a value such as 300ms"
        )
    return downtime_s


RateLimit = Annotated[float, Parsed(_limit_bps, RateText | Literal["unlimited"])]


class MemoryMix(Entry):
    """Contents of the pages that are not zero."""

    repetitive: Proportion = 0.0
    """Share of pages with repetitive content."""
    text: Proportion = 0.0
    """Share of pages with text."""
    code: Proportion = 0.0
    """Share of pages with program code."""
    random: Proportion = 0.0
    """Share of pages with random content, which cannot be compressed."""


class MemoryWrites(Entry):
    set: Annotated[Part, Parsed(_part, SizeText | ShareText)]
    """Size or share of the memory being written to."""
    rate: ByteRate
    """Bytes written per second. A page counts every time it is written."""
    order: Literal["random", "sequential"] = "random"
    """Write order. A `sequential` writer goes through the whole set before repeating a page, so a
    migration has more to resend."""


class MemoryProfile(Entry):
    zero: Proportion = _MEMORY.zero_share
    """Share of the pages that contain only zeros."""
    mix: MemoryMix = MemoryMix(
        repetitive=_MEMORY.mix.repetitive,
        text=_MEMORY.mix.text,
        code=_MEMORY.mix.code,
        random=_MEMORY.mix.random,
    )
    """Content of the remaining pages, as shares that add up to 100 %. Default: `{repetitive: 20%,
    text: 30%, code: 30%, random: 20%}`."""
    writes: Annotated[list[MemoryWrites], Limits(most=16)] = []
    """Sets of pages that the guest keeps writing to."""
    idle: Proportion = _MEMORY.idle_share
    """Share of the write rates that applies when the CPU is idle. The rates rise to 100 % as the
    load increases."""
    idle_need: Proportion = _MEMORY.idle_need
    """Share of its memory that the guest needs when idle. See `fusion docs model`."""
    busy_need: Proportion = _MEMORY.busy_need
    """Share of its memory that the guest needs at full load."""
    intensity: Proportion = _MEMORY.intensity
    """Share of its CPU time that the guest spends waiting for memory on its own NUMA node. This is
    30 % for the `database` and `java-heap` profiles, and 60 % for `memory-hog`. See `fusion docs
    model`."""


class MigrationRate(Entry):
    floor: Rate
    """Transfer rate for the first round."""
    step: Rate
    """Each later round is sent at the rate that pages were written in the previous round, plus this
    step."""
    ceiling: Rate
    """Maximum rate."""


class Migration(Entry):
    compression: Literal["zstd", "lz4", "none"] = "zstd"
    """Compression method for memory pages."""
    threads: Annotated[Whole, Limits(1, 64)] = _SETTINGS.compression_threads
    """Number of compression threads. They use host CPU time."""
    downtime: Annotated[float, Parsed(_downtime, DurationText)] = _SETTINGS.downtime_s
    """The guest is paused once the remaining pages can be sent within this time."""
    rounds: Annotated[Whole, Limits(1, 1000)] = _SETTINGS.rounds
    """Number of copy rounds before `no_convergence` applies."""
    sent_limit: Annotated[Number, Limits(1, 1000)] = _SETTINGS.sent_share
    """`no_convergence` also applies once this multiple of the VM's memory has been sent."""
    no_convergence: Literal["auto-converge", "stop-and-copy", "give-up"] = "auto-converge"
    """Action when pages are written faster than they can be sent. `auto-converge` gradually
    throttles the guest, `stop-and-copy` pauses it for as long as needed, and `give-up` leaves it on
    its host."""
    skip_hot: bool = _SETTINGS.skip_hot
    """Defers a page to the next round if it is written again before its turn."""
    stream: RateLimit | None = None
    """Maximum payload rate for a single migration, even while the guest is paused. Other migrations
    can use the rest of the link. Default: `unlimited`."""
    overhead: DurationOrZero = _SETTINGS.overhead_s
    """Time a migration holds its slots before it starts copying. The guest keeps running."""
    rate: MigrationRate | None = None
    """An adaptive transfer rate."""
    per_host: Annotated[Whole, Limits(1, 1000)] = _SETTINGS.per_host
    """Maximum concurrent migrations per host, incoming and outgoing combined. Any others have to
    wait."""
    per_cluster: Annotated[Whole, Limits(1, 100_000)] | None = None
    """Maximum concurrent migrations in the cluster. Default: no limit."""


class DataPlane(Entry):
    sample: Proportion = DEFAULT_SAMPLE
    """Share of migrated pages that a launched datacenter actually generates, sends and compares."""
