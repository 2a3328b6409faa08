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
        return f"{kind} {self.reason}; for example, use {examples}"


def find_problem(parameters: Parameters) -> InvalidFault | None:
    """Return the first rule that ``parameters`` break; ``None`` if they are valid."""
    match parameters:
        case LinkFault(planes=()):
            return InvalidFault(
                ("planes",), "doesn't affect any plane", "list some, or omit it to affect all"
            )
        case LinkImpairment(latency_s=0.0, jitter_s=0.0, loss=0.0, duplication=0.0):
            return InvalidFault(("latency_s", "loss"), "has no effect")
        case BandwidthLimit(bandwidth_bps=0.0):
            return InvalidFault(
                ("bandwidth_bps",), "lets nothing through", "raise the limit, or use partition"
            )
        case BandwidthLimit() if set(parameters.planes) == {"migration"}:
            return InvalidFault(
                ("planes",),
                "doesn't slow down migrations, because their page transfer is only modelled",
                "limit them with the hosts' migration_network, or specify other planes",
            )
        case Turns() if not (parameters.down_s and parameters.up_s):
            return InvalidFault(("down_s", "up_s"), "needs both a down time and an up time")
        case ClockOffset(offset_s=0.0):
            return InvalidFault(("offset_s",), "doesn't change the clock")
        case MemoryHog(rate_bytes_s=0.0):
            return InvalidFault(("rate_bytes_s",), "doesn't write anything")
        case NetworkHog(rate_bps=0.0):
            return InvalidFault(("rate_bps",), "doesn't send anything")
        case ExtraLoad() if not 0 < parameters.percent < math.inf:
            return InvalidFault(("percent",), "doesn't add any load")
        case LostBandwidth() if not 0 < parameters.percent < 100:
            reason = f"cannot take {parameters.percent:g} % of an uplink's bandwidth"
            remedy = "use more than 0 and less than 100, or use uplink_down"
            return InvalidFault(("percent",), reason, remedy)
        case DatastoreFill() | StolenCpu() if not 0 < parameters.percent <= 100:
            whole = (
                "a datastore" if isinstance(parameters, DatastoreFill) else "a host's CPU capacity"
            )
            reason = f"cannot take {parameters.percent:g} % of {whole}"
            return InvalidFault(("percent",), reason, "must be more than 0 and at most 100")
    return None
