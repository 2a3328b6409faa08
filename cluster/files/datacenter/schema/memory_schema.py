"""Schema of memory overcommitment and of memory reservations."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Number, percent, switch
from cluster.files.datacenter.schema.written import PercentText, ShareText, SizeText
from fusion.base import plausible
from fusion.errors import InvalidInput
from fusion.hosts.memory.used import UsedMemory, parse_used
from fusion.spec import DEFAULT_MEMORY_RATIO, MOST_MEMORY_RATIO
from fusion.units import decimal_comma, parse_share


@dataclass(frozen=True, slots=True)
class Reservation:
    """Reserved memory, as a size or as a share."""

    size_bytes: int = 0
    share: float = 0.0

    def of(self, memory_bytes: int) -> int:
        """Return what a VM with ``memory_bytes`` reserves."""
        return self.size_bytes or round(self.share * memory_bytes)


def _reservation(value: object) -> Reservation:
    try:
        if isinstance(value, str) and "%" in value:
            return Reservation(share=parse_share(value))
        return Reservation(size_bytes=int(plausible.GUEST_MEMORY.parsed(value)))
    except InvalidInput as error:
        if decimal_comma(value) or "; did you mean" in str(error):
            raise
        problem, _, _ = str(error).partition(";")
        raise InvalidInput(f"{problem}; for example, 3GiB or 100%") from None


def _ratio(value: object) -> object:
    """Return the number in ``150%``; other values are returned as they are."""
    if isinstance(value, str) and value.strip().endswith("%"):
        found = percent(value)
        return found / 100.0 if isinstance(found, int | float) else value
    return value


Ratio = Annotated[Number, Limits(1, MOST_MEMORY_RATIO), Before(_ratio, PercentText)]


class MemoryOvercommit(Entry):
    ratio: Ratio = DEFAULT_MEMORY_RATIO
    """Total VM memory as a multiple of host memory. `200%` is the same as `2`. If you set only
    `restart_ratio` or `counts`, the ratio is 1."""
    restart_ratio: Ratio | None = None
    """A higher ratio that applies only to failovers. Reservations must still fit. Default: the same
    as for any other start."""
    counts: Literal["configured", "used"] = "configured"
    """Part of a VM's memory that counts against its host. `used` counts its `memory_used`, but no
    less than its reservation. With `platform: none`, a VM without that key counts in full. Both
    ratios apply to this amount."""

    @classmethod
    def prepared(cls, written: dict[Any, Any]) -> dict[Any, Any]:
        has_other_purpose = written.get("restart_ratio") or written.get("counts")
        return {"ratio": 1, **written} if has_other_purpose else written

    def check(self) -> None:
        if self.restart_ratio is not None and self.restart_ratio < self.ratio:
            raise InvalidInput(
                f"restart_ratio {self.restart_ratio:g} is below ratio {self.ratio:g}; increase "
                "it, or remove it"
            )

    @property
    def higher_restart_ratio(self) -> float:
        """The ratio for failovers; 0 unless it is above ``ratio``."""
        return self.restart_ratio if self.restart_ratio and self.restart_ratio > self.ratio else 0.0


OvercommitOrSwitch = Annotated[MemoryOvercommit | None, switch("setting", "{ratio: 1.5}")]
MemoryReservation = Annotated[Reservation, Parsed(_reservation, SizeText | ShareText)]
MemoryUsed = Annotated[UsedMemory, Parsed(parse_used, SizeText | ShareText)]
