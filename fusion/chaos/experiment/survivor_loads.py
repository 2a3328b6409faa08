"""Groups of a service whose remaining members could not carry the load of all.

The model moves no load between VMs, so such a service still answers. The load is calculated from
the workloads of the members: one that is down has none to measure, and skipped time has no samples.
Balanced groups share the sum of these loads. In other groups, the largest survivor carries the load
of the busiest member. Sizes and workloads come from the file, whatever operations have changed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

import numpy as np

from fusion.arrays import Bools, Floats
from fusion.base.names import some_of
from fusion.base.periods import Period, within
from fusion.base.seeds import derive
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.faults.parameters import ExtraLoad
from fusion.settings.services import GroupKind, ServiceGroup
from fusion.spec import Datacenter, PlannedVm
from fusion.units import format_mhz, format_percent
from fusion.vms.guest.workload import WorkloadBank
from fusion.vms.states import VmState

#: A shorter overload is left out: members that boot together return a moment apart.
LEAST_OVERLOAD_S = 2.0

#: Instants at which changing loads are calculated, in each period with absent members.
_SAMPLES = 200

#: A load of exactly 100 % fits, although its sum is rounded.
_FULL = 1.0 + 1e-9

#: Groups whose members share the requests. In the others, one member does the work of the leader.
_BALANCED = (GroupKind.ANY, GroupKind.AT_LEAST)

_OFF = (VmState.STOPPED.value, VmState.PAUSED.value, VmState.HIBERNATED.value)


def overloaded_survivors(
    groups: Iterable[ServiceGroup], evidence: Evidence, site: Datacenter
) -> Iterator[str]:
    """Yield a sentence for each of ``groups`` whose survivors would have been overloaded."""
    vms = {vm.spec.name: vm for vm in site.vms}
    absences = _absences(evidence.run)
    for group in groups:
        members = [vms[name] for name in group.vms if name in vms]
        has_loss = any(absences.get(name) for name in group.vms)
        if has_loss and len(members) > group.least:
            yield from _overload(group, members, absences, evidence, site)


def _absences(run: Run) -> dict[str, list[Period]]:
    """Return the periods in which each VM served no users, after a failure or on purpose."""
    found: dict[str, list[Period]] = defaultdict(list)
    for downtime in run.downtimes:
        found[downtime.vm] += downtime.outages
    for span in run.states:
        if span.state in _OFF:
            found[span.entity].append((span.from_s, span.to_s))
    for client in run.clients:
        first_s = client.began_s if client.answered else run.lasted_s
        found[client.vm] += [(0.0, first_s), *client.gaps]
    return {vm: within(periods, 0.0, run.lasted_s) for vm, periods in found.items()}


def _overload(
    group: ServiceGroup,
    members: Sequence[PlannedVm],
    absences: Mapping[str, Sequence[Period]],
    evidence: Evidence,
    site: Datacenter,
) -> Iterator[str]:
    """Yield the sentence on ``group``, if it has one. Arrays are of K instants and M members."""
    specs = [vm.spec for vm in members]
    away = [absences.get(spec.name, ()) for spec in specs]
    edges_s = _edges_s([period for own in away for period in own], evidence.run)
    instants_s = (edges_s[:-1] + edges_s[1:]) / 2
    is_up = ~np.column_stack([_covered(own, instants_s) for own in away])
    full_mhz = np.array([spec.work_vcpus * spec.vcpu_mhz for spec in specs])
    demand_mhz = _load_shares(members, instants_s, evidence, site) * full_mhz
    own_mhz = is_up * np.minimum(full_mhz, [spec.cpu.limit_mhz for spec in specs])
    if group.kind in _BALANCED:
        needed_mhz, left_mhz = demand_mhz.sum(axis=1), own_mhz.sum(axis=1)
    else:
        needed_mhz, left_mhz = demand_mhz.max(axis=1), own_mhz.max(axis=1)
    # With fewer members the service is down, which its figures show.
    is_reduced = (is_up.sum(axis=1) >= group.least) & ~is_up.all(axis=1)
    load = np.where(is_reduced, needed_mhz / np.maximum(left_mhz, 1.0), 0.0)
    overloaded_s = float(np.diff(edges_s)[load > _FULL].sum())
    if overloaded_s < LEAST_OVERLOAD_S:
        return
    worst = int(load.argmax())
    survivors = [spec.name for spec, up in zip(specs, is_up[worst], strict=True) if up]
    whose = "its" if len(survivors) == 1 else "their"
    yield (
        f"To carry the load of {group.text}, {some_of(survivors)} would need "
        f"{format_percent(load[worst])} of {whose} CPU ({format_mhz(needed_mhz[worst])} of "
        f"{format_mhz(left_mhz[worst])}). The model doesn't shift load between VMs; a real "
        f"service would be overloaded for {format_seconds(overloaded_s)}."
    )


def _edges_s(absences: Sequence[Period], run: Run) -> Floats:
    """Return instants between which members and faults stay as they are, and loads nearly do."""
    periods = within(absences, 0.0, run.lasted_s)
    steps_s = [np.linspace(from_s, to_s, _SAMPLES) for from_s, to_s in periods]
    faults = [(fault.began_s, min(fault.ended_s, run.lasted_s)) for fault in run.faults]
    return np.unique(np.concatenate([*steps_s, np.ravel([*absences, *faults])]))


def _covered(periods: Iterable[Period], instants_s: Floats) -> Bools:
    found = np.zeros(len(instants_s), np.bool_)
    for from_s, to_s in periods:
        found |= (from_s <= instants_s) & (instants_s < to_s)
    return found


def _load_shares(
    members: Sequence[PlannedVm], instants_s: Floats, evidence: Evidence, site: Datacenter
) -> Floats:
    """Return the load ``[K, M]`` that each member would have if all of them worked."""
    run = evidence.run
    bank = WorkloadBank()
    slots = np.array(
        [bank.add(vm.spec.workload, derive(site.seed, "vm", vm.spec.name)) for vm in members]
    )
    shares = np.array([bank.fractions(run.began_s + at_s, slots) for at_s in instants_s])
    shares *= [vm.start for vm in members]  # a cold spare brings no users of its own
    parameters = {fault.name: fault.parameters for fault in evidence.experiment.faults}
    for fault in run.faults:
        if isinstance(burst := parameters.get(fault.name), ExtraLoad):
            is_active = _covered([(fault.began_s, fault.ended_s)], instants_s)
            is_target = [vm.spec.name in fault.targets for vm in members]
            shares += np.outer(is_active, is_target) * burst.percent / 100
    bounded: Floats = np.minimum(shares, 1.0)
    return bounded
