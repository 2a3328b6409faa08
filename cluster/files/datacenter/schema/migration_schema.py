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
    Number,
    Proportion,
    Rate,
    Whole,
    quantity,
)
from fusion.base import plausible
from fusion.errors import InvalidInput
from fusion.hosts.memory.spec import GuestMemory
from fusion.migration.settings import MigrationSettings
from fusion.spec import Datacenter
from fusion.units import decimal_comma, parse_duration, parse_share, parse_size

#: Value of ``migration_network`` that sets no limit.
UNLIMITED = "unlimited"

DEFAULT_SAMPLE = Datacenter("", (), ()).sample

_MEMORY = GuestMemory()
_SETTINGS = MigrationSettings()


@dataclass(frozen=True, slots=True)
class Part:
    """Part of a memory, as a size or as a share."""

    size_bytes: int = 0
    share: float = 0.0

    def of(self, memory_bytes: int) -> int:
        """Return the size of the part in a memory of ``memory_bytes``."""
        return self.size_bytes or round(self.share * memory_bytes)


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
            f"{shown(value)} is not a part of a memory; write for example 400MiB or 10%"
        ) from None
    if part == Part():
        raise InvalidInput(f"{shown(value)} is too small; it must be above 0")
    plausible.PAGES.check(part.size_bytes, value)
    return part


def _migration_network(value: object) -> float:
    if value == UNLIMITED:
        return math.inf
    try:
        rate_bps = plausible.LINK.parsed(value)
    except InvalidInput as error:
        raise InvalidInput(f"{error}, or {UNLIMITED}") from None
    if rate_bps <= 0:
        raise InvalidInput(
            f"{shown(value)} is too small: nothing would ever migrate; write for example "
            f"10Gbit/s, or {UNLIMITED}"
        )
    return rate_bps


def _downtime(value: object) -> float:
    downtime_s = quantity(parse_duration)(value)
    if downtime_s <= 0:
        raise InvalidInput(
            f"{shown(value)} leaves no time to send the last pages, so that no migration would "
            "end; write for example 300ms"
        )
    return downtime_s


MigrationNetwork = Annotated[float, Parsed(_migration_network)]


class MemoryMix(Entry):
    """Contents of the pages that are not zero."""

    repetitive: Proportion = 0.0
    text: Proportion = 0.0
    code: Proportion = 0.0
    random: Proportion = 0.0


class MemoryWrites(Entry):
    set: Annotated[Part, Parsed(_part)]
    rate: ByteRate


class MemoryProfile(Entry):
    zero: Proportion = _MEMORY.zero_share
    mix: MemoryMix = MemoryMix(
        repetitive=_MEMORY.mix.repetitive,
        text=_MEMORY.mix.text,
        code=_MEMORY.mix.code,
        random=_MEMORY.mix.random,
    )
    writes: Annotated[list[MemoryWrites], Limits(most=16)] = []
    idle: Proportion = _MEMORY.idle_share
    idle_need: Proportion = _MEMORY.idle_need
    busy_need: Proportion = _MEMORY.busy_need
    intensity: Proportion = _MEMORY.intensity


class MigrationRate(Entry):
    floor: Rate
    step: Rate
    ceiling: Rate


class Migration(Entry):
    compression: Literal["zstd", "lz4", "none"] = "zstd"
    threads: Annotated[Whole, Limits(1, 64)] = _SETTINGS.compression_threads
    downtime: Annotated[float, Parsed(_downtime)] = _SETTINGS.downtime_s
    rounds: Annotated[Whole, Limits(1, 1000)] = _SETTINGS.rounds
    sent_limit: Annotated[Number, Limits(1, 1000)] = _SETTINGS.sent_share
    no_convergence: Literal["auto-converge", "stop-and-copy", "give-up"] = "auto-converge"
    skip_hot: bool = _SETTINGS.skip_hot
    rate: MigrationRate | None = None
    per_host: Annotated[Whole, Limits(1, 1000)] = _SETTINGS.per_host
    per_cluster: Annotated[Whole, Limits(1, 100_000)] | None = None


class DataPlane(Entry):
    sample: Proportion = DEFAULT_SAMPLE
