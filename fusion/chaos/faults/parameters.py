"""Parameters of faults: their names, units, written forms and defaults."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from dataclasses import MISSING, dataclass, fields
from enum import StrEnum
from itertools import count
from typing import Annotated, get_type_hints

from fusion.base import plausible
from fusion.base.periods import ROUNDING_S
from fusion.errors import InvalidInput
from fusion.units import parse_duration, parse_offset, parse_percent, parse_share

#: Planes that a fault of links may name (``cluster.runtime.network.Plane``). Power control has
#: wires of its own, which no fault affects.
PLANES = ("management", "storage", "migration", "service")

LAST_VLAN = 4094


class Direction(StrEnum):
    """Direction of the messages that a fault of links affects."""

    BOTH = "both"
    OUT = "out"  # from the targets to the peers
    IN = "in"


@dataclass(frozen=True, slots=True)
class Quantity:
    """A kind of number: its written form, and its range in stored schedules."""

    name: str
    parse: Callable[[object], float]  # raises InvalidInput
    wanted: str  # the range in words
    least: float = 0.0
    most: float = 1e12
    zero: bool = True

    def allows(self, value: float) -> bool:
        return self.least <= value <= self.most and (self.zero or value != 0)


def _percent(written: object) -> float:
    """Return percent. The range of a plain number is checked by the rules of its kind."""
    if isinstance(written, int | float) and not isinstance(written, bool):
        return float(written)
    return parse_percent(written)


def _vlan(written: object) -> float:
    """Return a VLAN; 0 stands for untagged frames."""
    if isinstance(written, str) and written.isascii() and written.isdigit():
        written = int(written)
    if isinstance(written, bool) or not isinstance(written, int) or not 0 <= written <= LAST_VLAN:
        raise InvalidInput(f"{written!r} is not a VLAN; must be a number from 0 to {LAST_VLAN}")
    return float(written)


SECONDS = Quantity("seconds", parse_duration, "seconds, 0 or more")
PERIOD = Quantity("period", parse_duration, "seconds, more than 0", most=1e18, zero=False)
OFFSET = Quantity(
    "offset",
    parse_offset,
    "seconds, negative for a clock that is behind",
    least=-sys.float_info.max,
    most=sys.float_info.max,
)
SHARE = Quantity("share", parse_share, "a share from 0 to 1", most=1.0)
INCREASE = Quantity("increase", _percent, "percent, 0 or more", most=float("inf"))
PART = Quantity("part", _percent, "percent, 0 or more", most=float("inf"))
BIT_RATE = Quantity(
    "bit rate", plausible.LINK.parsed, "bits per second, more than 0", most=1e18, zero=False
)
BYTE_RATE = Quantity(
    "byte rate", plausible.WRITES.parsed, "bytes per second, more than 0", most=1e18, zero=False
)
VLAN = Quantity("VLAN", _vlan, f"a VLAN from 0 to {LAST_VLAN}", most=LAST_VLAN)


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkFault:
    """Common parameters of all faults of the links between the targets and ``peers``."""

    peers: tuple[str, ...] = ()
    direction: Direction = Direction.BOTH
    planes: tuple[str, ...] = PLANES

    def __str__(self) -> str:
        words = {Direction.BOTH: "to and from", Direction.OUT: "to", Direction.IN: "from"}
        planes = "" if self.planes == PLANES else f" on {', '.join(self.planes)}"
        return f"{words[self.direction]} {', '.join(self.peers)}{planes}"


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkCut(LinkFault):
    """No message arrives."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MtuMismatch(LinkFault):
    """Small messages arrive, and large ones don't. See ``cluster.rpc.large_messages``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkImpairment(LinkFault):
    """Every message is delayed by ``latency_s`` and a random time with the mean ``jitter_s``.
    ``loss`` acts as ``fusion.base.packet_loss`` describes. ``duplication`` is the share of calls
    that arrive twice.
    """

    latency_s: Annotated[float, SECONDS, "200ms"] = 0.0
    jitter_s: Annotated[float, SECONDS, "100ms"] = 0.0
    loss: Annotated[float, SHARE, "10%"] = 0.0
    duplication: Annotated[float, SHARE, "10%"] = 0.0

    @property
    def shares(self) -> list[str]:
        """Its loss and duplication in percent, since ``loss: 1`` is easily taken for 1 %."""
        shares = {"loss": self.loss, "duplication": self.duplication}
        return [f"{name} {100 * share:g} %" for name, share in shares.items() if share]

    def __str__(self) -> str:
        delays = {"latency_s": self.latency_s, "jitter_s": self.jitter_s}
        found = [f"{name} {value:g}" for name, value in delays.items() if value] + self.shares
        return f"{LinkFault.__str__(self)} ({', '.join(found)})"


@dataclass(frozen=True, slots=True, kw_only=True)
class BandwidthLimit(LinkFault):
    """Each direction of each link is limited to ``bandwidth_bps``, shared by its messages."""

    bandwidth_bps: Annotated[float, BIT_RATE, "10Mbit/s"]

    def __str__(self) -> str:
        return f"{LinkFault.__str__(self)} (bandwidth_bps {self.bandwidth_bps:g})"


#: Cycles in which flapping drifts one way, and the most that each of them adds.
_SWEEP, _LONGEST_STEP_S = 20, 0.1


class Turns:
    """Periods of ``down_s`` and ``up_s``, in turns.

    The first ``_SWEEP`` periods of ``up_s`` are a little longer, and the next ones as much shorter.
    Otherwise a periodic sender could meet each cycle at the same phase, and never see it down.
    """

    __slots__ = ()

    down_s: float
    up_s: float

    def is_down(self, after_s: float) -> bool:
        """Return whether a period of ``down_s`` lasts ``after_s`` the fault began."""
        after_s += ROUNDING_S
        return after_s - self._begins_s(self._cycle_at(after_s)) < self.down_s

    def turns_s(self, after_s: float = 0.0) -> Iterator[float]:
        """Yield the turns later than ``after_s``. Times count from the beginning of the fault."""
        for cycle in count(self._cycle_at(after_s)):
            turns_s = (self._begins_s(cycle) + self.down_s, self._begins_s(cycle + 1))
            yield from (turn_s for turn_s in turns_s if turn_s > after_s)

    def _cycle_at(self, after_s: float) -> int:
        cycle = int(after_s // (self.down_s + self.up_s))
        return cycle if self._begins_s(cycle) <= after_s else cycle - 1

    def _begins_s(self, cycle: int) -> float:
        cycle_s = self.down_s + self.up_s
        step_s = min(cycle_s / _SWEEP, self.up_s / 4, _LONGEST_STEP_S)
        return cycle * cycle_s + step_s * abs((cycle + _SWEEP) % (2 * _SWEEP) - _SWEEP)


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkFlapping(Turns, LinkFault):
    """Links are cut for ``down_s`` and restored for ``up_s``, in turns."""

    down_s: Annotated[float, PERIOD, "2s"]
    up_s: Annotated[float, PERIOD, "5s"]

    def __str__(self) -> str:
        return f"{LinkFault.__str__(self)} (down_s {self.down_s:g}, up_s {self.up_s:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class UplinkFlapping(Turns):
    """An uplink has no link for ``down_s``, and has one for ``up_s``, in turns."""

    down_s: Annotated[float, PERIOD, "2s"]
    up_s: Annotated[float, PERIOD, "5s"]

    def __str__(self) -> str:
        return f"(down_s {self.down_s:g}, up_s {self.up_s:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class LostBandwidth:
    """``percent`` of the bandwidth of an uplink are not available."""

    percent: Annotated[float, PART, "90"]

    def __str__(self) -> str:
        return f"by {self.percent:g} %"


@dataclass(frozen=True, slots=True, kw_only=True)
class WrongVlan:
    """The ports of a VM have another VLAN than their port groups."""

    vlan: Annotated[float, VLAN, "4000"] = float(LAST_VLAN)

    def __str__(self) -> str:
        return f"(vlan {self.vlan:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class LateActivation:
    """Ports of VMs that arrive on a host work only after ``delay_s``."""

    delay_s: Annotated[float, PERIOD, "5s"]

    def __str__(self) -> str:
        return f"(delay_s {self.delay_s:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class LateForwarding:
    """The links of a failed switch are up again for the last ``delay_s`` of its fault."""

    delay_s: Annotated[float, SECONDS, "30s"] = 0.0

    def __str__(self) -> str:
        return f"(links up {self.delay_s:g} s before it forwards)" if self.delay_s else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExtraLoad:
    """The load of a VM rises by ``percent`` of its vCPUs × MHz."""

    percent: Annotated[float, INCREASE, "50"]

    def __str__(self) -> str:
        return f"by {self.percent:g} %"


@dataclass(frozen=True, slots=True, kw_only=True)
class DatastoreFill:
    """A ballast fills a datastore to ``percent`` of its capacity."""

    percent: Annotated[float, PART, "50"] = 100.0

    def __str__(self) -> str:
        return f"to {self.percent:g} %"


@dataclass(frozen=True, slots=True, kw_only=True)
class MemoryHog:
    """A guest writes ``rate_bytes_s`` more, evenly over the memory that it uses."""

    rate_bytes_s: Annotated[float, BYTE_RATE, "500MiB/s"]

    def __str__(self) -> str:
        return f"(rate_bytes_s {self.rate_bytes_s:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkHog:
    """A guest sends ``rate_bps`` more to clients."""

    rate_bps: Annotated[float, BIT_RATE, "1Gbit/s"]

    def __str__(self) -> str:
        return f"(rate_bps {self.rate_bps:g})"


@dataclass(frozen=True, slots=True, kw_only=True)
class StolenCpu:
    """``percent`` of the CPUs of a host are not available to its VMs."""

    percent: Annotated[float, PART, "50"]

    def __str__(self) -> str:
        return f"by {self.percent:g} %"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockOffset:
    """The clock of a host is ``offset_s`` ahead; negative: behind."""

    offset_s: Annotated[float, OFFSET, "30s"]

    def __str__(self) -> str:
        return f"by {self.offset_s:+g} s"


FaultParameters = (
    LinkFault
    | ExtraLoad
    | DatastoreFill
    | MemoryHog
    | NetworkHog
    | StolenCpu
    | ClockOffset
    | UplinkFlapping
    | LostBandwidth
    | WrongVlan
    | LateActivation
    | LateForwarding
)
Parameters = FaultParameters | None


@dataclass(frozen=True, slots=True)
class Key:
    """A number among the parameters, as files and commands name it: without the unit, which is
    written with the value.
    """

    field: str  # latency_s
    name: str  # latency
    quantity: Quantity
    example: str
    default: float | None  # None: required


_UNITS = ("_bytes_s", "_bps", "_s")


def key_of(field: str) -> str:
    """Return the name of ``field`` in files and commands: ``latency`` of ``latency_s``."""
    unit = next((unit for unit in _UNITS if field.endswith(unit)), "")
    return field.removesuffix(unit)


def keys_of(parameters: type[FaultParameters] | None) -> tuple[Key, ...]:
    """Return the numbers that ``parameters`` have, in their order."""
    if parameters is None:
        return ()
    hints = get_type_hints(parameters, include_extras=True)
    found = []
    for each in fields(parameters):
        if details := getattr(hints[each.name], "__metadata__", None):
            quantity, example = details
            default = None if each.default is MISSING else each.default
            found.append(Key(each.name, key_of(each.name), quantity, example, default))
    return tuple(found)
