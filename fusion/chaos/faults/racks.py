"""Storage arrays that lose power together with the hosts of their rack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from fusion.base.names import some_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault

if TYPE_CHECKING:
    from fusion.spec import ArraySpec, Datacenter


def crashes_in(rack: str, arrays: Iterable[ArraySpec]) -> Iterator[tuple[FaultKind, str]]:
    """Yield each array and array node in ``rack``, with the kind of fault that stops it."""
    for array in arrays:
        kind = FaultKind.ARRAY_NODE_CRASH if array.standby else FaultKind.ARRAY_CRASH
        yield from ((kind, name) for name, its in array.rack_of.items() if its == rack)


def with_arrays_of_rack(fault: Fault, datacenter: Datacenter) -> list[Fault]:
    """Return ``fault``, followed by the crashes of arrays if it is the power cut of a rack."""
    if fault.kind is not FaultKind.HOST_CRASH or not fault.is_power_cut:
        return [fault]
    rack = next((host.rack for host in datacenter.hosts if host.name in fault.targets), "")
    crashes = crashes_in(rack, datacenter.arrays)
    of_arrays = (replace(fault, kind=kind, targets=(name,)) for kind, name in crashes)
    return [replace(fault, is_power_cut=False), *of_arrays]


def outside_racks(arrays: Sequence[str]) -> str:
    """Return a clause on ``arrays`` that no rack takes with it, because the file names none."""
    return f"no rack contains {some_of(arrays)} (storage.arrays.rack)"
