"""Rules on the parameters of a fault, for files and commands."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    ClockOffset,
    DatastoreFill,
    ExtraLoad,
    LinkFault,
    LinkImpairment,
    LostBandwidth,
    MemoryHog,
    NetworkHog,
    Parameters,
    StolenCpu,
    Turns,
    key_of,
)


@dataclass(frozen=True, slots=True)
class InvalidFault:
    """Reason why a fault is impossible or would have no effect, with the fields that cause it."""

    fields: tuple[str, ...]
    reason: str  # continues a sentence after the kind
    remedy: str = ""  # in place of examples

    def sentence(self, kind: FaultKind, write: Callable[[str, str], str]) -> str:
        """Return the whole sentence; ``write`` formats a key and its value as operators do."""
        if self.remedy:
            return f"{kind} {self.reason}; {self.remedy}"
        example_of = {key.field: key.example for key in kind.spec.keys}
        examples = " ".join(write(key_of(field), example_of[field]) for field in self.fields)
        return f"{kind} {self.reason}; write for example {examples}"


def find_problem(parameters: Parameters) -> InvalidFault | None:
    """Return the first rule that ``parameters`` break; ``None`` if they are valid."""
    match parameters:
        case LinkFault(planes=()):
            return InvalidFault(
                ("planes",), "affects no plane", "name some, or leave it out for all"
            )
        case LinkImpairment(latency_s=0.0, jitter_s=0.0, loss=0.0, duplication=0.0):
            return InvalidFault(("latency_s", "loss"), "impairs nothing")
        case BandwidthLimit(bandwidth_bps=0.0):
            return InvalidFault(
                ("bandwidth_bps",), "lets nothing through", "write more, or partition"
            )
        case BandwidthLimit() if set(parameters.planes) == {"migration"}:
            return InvalidFault(
                ("planes",),
                "does not slow migrations down, since the transfer of their pages is only modelled",
                "limit them by migration_network of the hosts, or name other planes",
            )
        case Turns() if not (parameters.down_s and parameters.up_s):
            return InvalidFault(("down_s", "up_s"), "needs a time down and a time up")
        case ClockOffset(offset_s=0.0):
            return InvalidFault(("offset_s",), "changes no clock")
        case MemoryHog(rate_bytes_s=0.0):
            return InvalidFault(("rate_bytes_s",), "writes nothing")
        case NetworkHog(rate_bps=0.0):
            return InvalidFault(("rate_bps",), "sends nothing")
        case ExtraLoad() if not 0 < parameters.percent < math.inf:
            return InvalidFault(("percent",), "adds no load")
        case LostBandwidth() if not 0 < parameters.percent < 100:
            reason = f"cannot take {parameters.percent:g} % of the bandwidth of an uplink"
            remedy = "write more than 0 and less than 100, or uplink_down"
            return InvalidFault(("percent",), reason, remedy)
        case DatastoreFill() | StolenCpu() if not 0 < parameters.percent <= 100:
            whole = (
                "a datastore" if isinstance(parameters, DatastoreFill) else "a host's CPU capacity"
            )
            reason = f"cannot take {parameters.percent:g} % of {whole}"
            return InvalidFault(("percent",), reason, "write more than 0, at most 100")
    return None
