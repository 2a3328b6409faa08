"""Time until a design is redundant again after a failure, if nobody repairs the failed part.

A design can lose a copy in a pool, a copy of local volumes, the standby of a fault-tolerant VM, or
the standby of an array. The slowest of these counts.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator

from cluster.tools.survey.designs.capacity import Capacity, Redundancy
from cluster.tools.survey.findings.worst_cases import FailureKind, WorstCase
from fusion.spec import Datacenter, VmSpec
from fusion.storage.local_copies import Replicas


def host_groups(datacenter: Datacenter, kind: FailureKind) -> dict[str, list[str]]:
    """Return the hosts that fail together, by the name of each host or rack."""
    groups: dict[str, list[str]] = {}
    for host in datacenter.hosts:
        groups.setdefault(host.rack if kind is FailureKind.RACK else host.name, []).append(
            host.name
        )
    return groups


def slowest(several: Iterable[Redundancy]) -> Redundancy:
    """Return the one that takes longest. Only one that never returns is worse than an unknown."""

    def order(each: Redundancy) -> tuple[bool, bool, float]:
        return each.back_s == math.inf, each.back_s is None, each.back_s or 0.0

    return max(several, key=order, default=Redundancy())


def redundancy_after(
    kind: FailureKind, case: WorstCase, datacenter: Datacenter, capacity: Capacity
) -> Redundancy:
    """Return the slowest return of redundancy after any failure of this ``kind``."""
    return slowest(
        (*_of_storage(kind, datacenter, capacity), *_of_standbys(case, datacenter)),
    )


def _of_storage(
    kind: FailureKind, datacenter: Datacenter, capacity: Capacity
) -> Iterator[Redundancy]:
    if kind is FailureKind.ARRAY:
        are_pairs = all(array.standby for array in datacenter.arrays if not array.on_hosts)
        yield Redundancy(math.inf, "one node is left" if are_pairs else "the array has no standby")
    elif kind is FailureKind.SWITCH:
        if datacenter.pools:
            yield Redundancy(None, "not calculated for switches")
    else:
        yield capacity.rebuilds.get(kind, Redundancy())
        yield from _of_local_volumes(kind, datacenter, capacity)


def _of_local_volumes(
    kind: FailureKind, datacenter: Datacenter, capacity: Capacity
) -> Iterator[Redundancy]:
    replicas = Replicas(datacenter)
    groups = host_groups(datacenter, kind)
    group_of = {host: name for name, hosts in groups.items() for host in hosts}

    def of_vm(vm: VmSpec) -> Redundancy:
        holders = [vm.local_host, *replicas.other_hosts(vm)]
        if len(holders) == 1:
            return Redundancy(math.inf, "local disks have no copy")
        most_lost = max(Counter(group_of[host] for host in holders).values())
        if len(holders) - most_lost < 2:
            return Redundancy(math.inf, "no host is left for a copy")
        if capacity.lacks_space_for_copies:
            return Redundancy(None, "not all copies fit")
        return Redundancy(replicas.interval_s(vm), "next copy")

    running = (vm.spec for vm in datacenter.vms if vm.lasting)
    return (of_vm(vm) for vm in running if vm.local_host and not vm.belongs_to_host)


def _of_standbys(case: WorstCase, datacenter: Datacenter) -> Iterator[Redundancy]:
    if not any(vm.lasting and vm.spec.fault_tolerance for vm in datacenter.vms):
        return
    if case.unprotected_s == math.inf:
        yield Redundancy(math.inf, "no new FT standby")
    elif not case.is_complete:
        yield Redundancy(None, "FT was not fully tested")
    elif case.unprotected_s:
        yield Redundancy(case.unprotected_s, "new FT standby")
