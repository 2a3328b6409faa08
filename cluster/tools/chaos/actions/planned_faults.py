"""The faults that an experiment plans: those in its file, and random ones from its seed.

A *planned* fault has a kind, a time and a selector, such as "any two hosts". The selector is
resolved to targets only when the fault is injected; see ``faults``. Dry runs and remedies read the
same plan, so that they agree with the run.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import count

import numpy as np

from cluster.tools.chaos.file.contradictions import excludes
from fusion.base.seeds import generator
from fusion.chaos.experiment.rack_faults import with_arrays_of_racks
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import Experiment, PlannedFault, Selector
from fusion.chaos.faults.drawing import draw
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.plan import random_plan
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter


def all_planned_faults(experiment: Experiment, datacenter: Datacenter) -> tuple[PlannedFault, ...]:
    """Return the faults of ``experiment``, with random ones from its seed if it wants them."""
    written = tuple(with_arrays_of_racks(experiment.faults, datacenter))
    if not experiment.random_faults:
        return written
    statistics = datacenter.faults or random_plan()
    drawn = draw(statistics, datacenter, experiment.duration_s, experiment.seed)
    taken_names = {fault.name for fault in experiment.faults}
    free_names = (name for k in count(1) if (name := f"random-{k}") not in taken_names)
    random = map(as_planned, drawn, free_names)
    return (*written, *_without_conflicts(random, Parties.of(datacenter)))


def as_planned(fault: Fault, name: str) -> PlannedFault:
    """Return ``fault`` as a planned one, whose selectors name its targets and peers."""
    parameters, peers = fault.parameters, None
    if isinstance(parameters, LinkFault):
        peers = Selector(names=parameters.peers)
        parameters = replace(parameters, peers=())
    return PlannedFault(
        name=name,
        kind=fault.kind,
        at_s=fault.at_s,
        lasts_s=fault.lasts_s if fault.has_duration else 0.0,
        targets=Selector(names=fault.targets),
        peers=peers,
        parameters=parameters,
        is_power_cut=fault.is_power_cut,
    )


def target_generator(planned: PlannedFault, seed: int) -> np.random.Generator:
    """Return the generator that draws the targets of ``planned``."""
    return generator(seed, "experiment", planned.name)


def _without_conflicts(drawn: Iterable[PlannedFault], parties: Parties) -> Iterator[PlannedFault]:
    """Yield the ``drawn`` faults without conflicting targets. Drop those that have none left."""
    active: list[PlannedFault] = []
    for fault in drawn:
        active = [each for each in active if _ends_s(each) > fault.at_s]
        conflicting = _conflicting_targets(fault, active, parties)
        if names := tuple(name for name in fault.targets.names if name not in conflicting):
            active.append(replace(fault, targets=Selector(names=names)))
            yield active[-1]


def _conflicting_targets(
    fault: PlannedFault, active: Sequence[PlannedFault], parties: Parties
) -> set[str]:
    """Return the targets that ``active`` faults rule out for ``fault``.

    For example, a crashed host can't hang, and a fault of its uplink has no effect while it is off.
    """
    excluded = {
        name for each in active if excludes(each.kind, fault.kind) for name in each.targets.names
    }
    hosts_off_throughout = {
        host
        for each in active
        if each.kind.spec.keeps_hosts_off and _ends_s(each) >= _ends_s(fault)
        for host in each.targets.names
    }
    unpowered_uplinks = {
        name for name in fault.targets.names if parties.host_of.get(name) in hosts_off_throughout
    }
    return excluded | unpowered_uplinks


def _ends_s(fault: PlannedFault) -> float:
    return fault.at_s + fault.lasts_s
