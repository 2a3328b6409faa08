"""Faults that an experiment implies: arrays lose power together with the hosts of their rack."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.racks import crashes_in
from fusion.spec import Datacenter


def with_arrays_of_racks(
    faults: Sequence[PlannedFault], datacenter: Datacenter
) -> Iterator[PlannedFault]:
    """Yield ``faults``. The crash of a whole rack is followed by those of the arrays in it."""
    for fault in faults:
        rack = fault.targets.rack
        is_power_cut = fault.kind is FaultKind.HOST_CRASH and fault.targets == Selector(rack=rack)
        crashes = list(crashes_in(rack, datacenter.arrays)) if is_power_cut else []
        # Some clusters of an estate may depend on the rack for nothing but its arrays.
        if not crashes or any(host.rack == rack for host in datacenter.hosts):
            yield fault
        for kind, name in crashes:
            crash = replace(
                fault,
                name=f"{fault.name}-{name}",
                kind=kind,
                targets=Selector(names=(name,)),
                is_power_cut=True,
            )
            if not any(_stops(other, crash) for other in faults):
                yield crash


def _stops(written: PlannedFault, crash: PlannedFault) -> bool:
    """Return whether the file itself stops the target of ``crash`` when that would begin."""
    (name,) = crash.targets.names
    spec, names = written.kind.spec, written.targets.names
    is_target = any(fnmatchcase(name, each) for each in names) or not names
    is_active = written.at_s <= crash.at_s < written.at_s + written.lasts_s
    return spec.stops_target and spec.targets == crash.kind.spec.targets and is_target and is_active
