"""Hosts of a cluster and its VMs as units that ``fit`` places, with all that the VRM observes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.policy.amounts import AMOUNTS
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.policy.costs import ROUNDING_MHZ
from fusion.policy.placement import POLICIES, PlacementPolicy
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, companions, suitable
from fusion.settings.balancing import RuleKind
from fusion.spec import ClusterSpec, RestartPriority, VmSpec
from fusion.studies.capacity.limits import NO_LIMITS, VCPUS_PER_CORE, HostLimits
from fusion.studies.capacity.units import NOWHERE, Units

#: Share of a host that a standby takes from a rule which keeps its VM apart from others. Standbys
#: of such VMs may share a host, but not with one of these VMs.
_STANDBY = 2.0**-20

#: Resources of standbys, and of rules that keep VMs apart.
_FOR_STANDBYS = "hosts for standbys"
_FOR_RULES, _RACKS_FOR_RULES = "hosts for rules", "racks for rules"


@dataclass(frozen=True, slots=True)
class Vm:
    """VM with the demand ``[T]`` of its processors in each period.

    If it is ``protected``, it has a standby on another host, which needs as much. HA restarts VMs
    by ``priority``, which is None without HA, and then by ``number``.
    """

    request: PlacementRequest
    demand_mhz: Floats
    protected: bool = False
    priority: RestartPriority | None = RestartPriority.MEDIUM
    number: int = 0
    boot_s: float = 0.0

    @staticmethod
    def of(
        spec: VmSpec,
        cluster: ClusterSpec,
        number: int,
        request: PlacementRequest,
        demand_mhz: Floats,
    ) -> Vm:
        """Return the VM that is at the place ``number`` in its file."""
        protected = spec.fault_tolerance is not None
        priority = spec.restart_priority if ha_restarts(spec, cluster) else None
        return Vm(request, demand_mhz, protected, priority, number, spec.limited_boot_s)


@dataclass(frozen=True, slots=True)
class Member:
    """VMs of a unit: several if a "must" rule keeps them together. A standby is one of its own."""

    vms: Sequence[Vm]
    is_standby: bool = False


@dataclass(frozen=True, slots=True)
class Table:
    """The ``rows`` of ``hosts`` in a cluster, and the ``units`` of VMs with their ``members``.

    ``room`` ``[H, Q]`` is what the hosts have without any of the VMs, in columns that are parts of
    ``resources`` ``[Q]``.
    """

    rows: Ints
    members: Sequence[Member]
    units: Units
    room: Floats
    resources: Sequence[str]
    hosts: HostsSnapshot  # without any of the VMs
    cluster: ClusterSpec
    policy: PlacementPolicy

    def only(self, places: Ints) -> Table:
        """Return the table of the units at ``places``."""
        members = [self.members[place] for place in places.tolist()]
        return replace(self, members=members, units=self.units.only(places))

    def scarcest(self) -> str:
        """Return the resource of all hosts of which the VMs need the largest share."""
        room = np.maximum(self.room.sum(axis=0), 1e-9)
        return self.resources[int((self.units.needs.sum(axis=0) / room).argmax())]

    def with_copies(self, places: Ints) -> Units:
        """Return the units, and others like those at ``places``, which no rule keeps apart."""
        units = self.units
        apart = np.array([name in (_FOR_RULES, _RACKS_FOR_RULES) for name in self.resources])
        apart[units.pair[units.pair != NOWHERE]] = True
        copies = units.only(places)
        return replace(
            units,
            needs=np.concatenate([units.needs, np.where(apart, 0.0, copies.needs)]),
            mask_of=np.concatenate([units.mask_of, copies.mask_of]),
            pair=np.concatenate([units.pair, np.full(len(copies), NOWHERE)]),
        )


#: Columns of a table: their resource, the needs ``[N, Q]``, and the room ``[H, Q]``.
_Columns = tuple[str, Floats, Floats]


def table(
    vms: Sequence[Vm],
    hosts: HostsSnapshot,
    cluster: ClusterSpec,
    limits: HostLimits = NO_LIMITS,
    policy: PlacementPolicy | None = None,
) -> Table:
    """Return the table of ``vms`` of ``cluster``, of which ``hosts`` hold none."""
    rows = np.flatnonzero(hosts.of_cluster(cluster.name))
    members = [Member(each) for each in _united(vms, hosts)]
    protected = [place for place, each in enumerate(members) if _has_standby(each.vms, cluster)]
    members += [Member(members[place].vms, is_standby=True) for place in protected]
    parts = [
        *_amounts(members, hosts, rows, limits),
        *_periods(members, hosts, rows, limits),
        *_vcpus(members, rows, limits),
        *_apart(members, hosts, rows),
    ]
    pair = np.full(len(members), NOWHERE)
    if protected:
        first = sum(needs.shape[1] for _, needs, _ in parts)
        standbys = np.arange(len(members) - len(protected), len(members))
        pair[protected] = pair[standbys] = first + np.arange(len(protected))
        parts += _pairs(members, pair - first, cluster, len(rows))
    masks, mask_of = _masks(members, hosts, rows)
    spare = hosts.kept_back
    units = Units(
        needs=np.hstack([needs for _, needs, _ in parts]),
        masks=masks,
        mask_of=mask_of,
        spare=np.zeros(len(rows), dtype=np.bool_) if spare is None else spare[rows],
        pair=pair,
        rack=np.arange(len(rows)) if hosts.tenancy is None else hosts.tenancy.rack[rows],
        shared=np.array(
            [name == _RACKS_FOR_RULES for name, needs, _ in parts for _ in range(needs.shape[1])]
        ),
    )
    room = np.hstack([room for _, _, room in parts])
    resources = [name for name, needs, _ in parts for _ in range(needs.shape[1])]
    policy = policy or POLICIES[cluster.placement]
    return Table(rows, members, units, room, resources, hosts, cluster, policy)


def _united(vms: Sequence[Vm], hosts: HostsSnapshot) -> list[Sequence[Vm]]:
    """Return the VMs, those together that "must" rules keep on one host."""
    if hosts.tenancy is None:
        return [(vm,) for vm in vms]
    rules, ruled = hosts.tenancy.rules, {vm.request.vm: vm for vm in vms if vm.request.rules}
    strict = [
        replace(request, rules=tuple(each for each in request.rules if rules[each].strength.strict))
        for request in (vm.request for vm in ruled.values())
    ]
    group = {
        request.vm: tuple(ruled[each.vm] for each in found)
        for found in companions(strict, rules).values()
        for request in found
    }
    units = [group.get(vm.request.vm, (vm,)) if vm.request.rules else (vm,) for vm in vms]
    return [unit for vm, unit in zip(vms, units, strict=True) if unit[0] is vm]


def _has_standby(unit: Sequence[Vm], cluster: ClusterSpec) -> bool:
    """Return whether the VM can have a standby: none that shares its host by a rule can."""
    return (
        len(unit) == 1
        and unit[0].protected
        and unit[0].request.vcpus <= cluster.protected_vcpus_per_host
    )


# --- columns


def _amounts(
    members: Sequence[Member], hosts: HostsSnapshot, rows: Ints, limits: HostLimits
) -> Iterator[_Columns]:
    for amount in AMOUNTS:
        left = amount.left(hosts)
        needs = np.array(
            [sum(amount.need(vm.request) for vm in each.vms) for each in members], dtype=np.float64
        )
        if left is not None and (needs.any() or amount.name == "memory"):  # one for no VMs
            room = left[rows, None] + amount.rounding
            if amount.name == "memory" and limits.memory < 1:
                room = room * limits.memory
            yield amount.resource, needs[:, None], room


def _periods(
    members: Sequence[Member], hosts: HostsSnapshot, rows: Ints, limits: HostLimits
) -> Iterator[_Columns]:
    """Yield the processors in each period; of periods with equal demands, one."""
    if not members:
        return
    demand_mhz = np.array(
        [
            each.vms[0].demand_mhz
            if len(each.vms) == 1
            else np.sum([vm.demand_mhz for vm in each.vms], axis=0)
            for each in members
        ]
    )
    different = np.unique(demand_mhz, axis=1)
    different = different[:, different.any(axis=0)]
    room_mhz = hosts.cpu_mhz[rows, None] * limits.processors + ROUNDING_MHZ
    yield "processors", different, np.repeat(room_mhz, different.shape[1], axis=1)


def _vcpus(members: Sequence[Member], rows: Ints, limits: HostLimits) -> Iterator[_Columns]:
    if limits.vcpus is not None:
        needs = [sum(vm.request.vcpus for vm in each.vms) for each in members]
        yield (
            VCPUS_PER_CORE,
            np.array(needs, dtype=np.float64)[:, None],
            limits.vcpus[rows, None],
        )


def _apart(members: Sequence[Member], hosts: HostsSnapshot, rows: Ints) -> Iterator[_Columns]:
    """Yield the "must" rules that keep VMs apart, of which each host or rack has 1."""
    for place, rule in enumerate(hosts.tenancy.rules if hosts.tenancy is not None else ()):
        if rule.kind is not RuleKind.APART or not rule.strength.strict:
            continue
        needs = np.array(
            [
                sum(place in vm.request.rules for vm in each.vms)
                * (_STANDBY if each.is_standby else 1.0)
                for each in members
            ]
        )
        if np.count_nonzero(needs) > 1:
            yield (
                _RACKS_FOR_RULES if rule.spreads else _FOR_RULES,
                needs[:, None],
                np.ones((len(rows), 1)),
            )


def _pairs(
    members: Sequence[Member], pair: Ints, cluster: ClusterSpec, hosts: int
) -> Iterator[_Columns]:
    """Yield what protected VMs and their standbys need of a host, given the number of each pair."""
    paired = np.flatnonzero(pair >= 0)
    apart = np.zeros((len(members), int(pair.max()) + 1))
    apart[paired, pair[paired]] = 1.0
    yield _FOR_STANDBYS, apart, np.ones((hosts, apart.shape[1]))
    vcpus = np.array([each.vms[0].request.vcpus for each in members])
    limited = np.column_stack([pair >= 0, np.where(pair >= 0, vcpus, 0)]).astype(np.float64)
    most = cluster.protected_vms_per_host, cluster.protected_vcpus_per_host
    yield _FOR_STANDBYS, limited, np.tile(np.array(most, dtype=np.float64), (hosts, 1))


def _masks(members: Sequence[Member], hosts: HostsSnapshot, rows: Ints) -> tuple[Bools, Ints]:
    """Return the distinct masks of hosts on which units may run, and that of each unit."""
    everywhere = replace(hosts, kept_back=None)
    known, place_of = dict[object, int](), dict[bytes, int]()
    masks: list[Bools] = []
    mask_of = []
    for each in members:
        key = tuple((vm.request.vcpus, id(vm.request.allowed), vm.request.rules) for vm in each.vms)
        if key not in known:
            suiting = [suitable(vm.request, everywhere)[rows] for vm in each.vms]
            mask = np.logical_and.reduce(suiting)
            known[key] = place_of.setdefault(mask.tobytes(), len(masks))
            if known[key] == len(masks):
                masks.append(mask)
        mask_of.append(known[key])
    together = np.array(masks, dtype=np.bool_).reshape(len(masks), len(rows))
    return together, np.array(mask_of, dtype=np.int64)
