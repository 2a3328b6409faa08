"""Faults that an experiment implies: arrays lose power together with the hosts of their rack."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.racks import crashes_in
from fusion.errors import NotFound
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
            if not any(_covers(other, crash, datacenter) for other in faults):
                yield crash


def _covers(written: PlannedFault, crash: PlannedFault, datacenter: Datacenter) -> bool:
    """Return whether the file itself crashes the target of ``crash`` for as long."""
    ends_s = crash.at_s + crash.lasts_s
    lasts = written.at_s <= crash.at_s and ends_s <= written.at_s + written.lasts_s
    if written.kind is not crash.kind or not lasts:
        return False
    with suppress(NotFound):  # its own injection reports that
        targets = candidates(written.targets, crash.kind.spec.targets, Parties.of(datacenter))
        return crash.targets.names[0] in targets
    return False
