"""Hosts and VMs that a failure concerns beyond its part: by the quorum, or by management."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping

from cluster.tools.survey.analysis.failures import DISKS, NETWORK, Failure
from fusion.hosts.chassis import chassis_of
from fusion.policy.availability.lost_votes import without_quorum
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.spec import Datacenter, VmSpec


def affected_hosts(datacenter: Datacenter, failure: Failure) -> Iterator[str]:
    """Yield the hosts that ``failure`` affects: a whole process, unless it is a death."""
    role, name = failure.part.role, failure.part.name
    if failure.is_power_cut:
        yield from (each.name for each in datacenter.hosts)
    elif failure.deadly:
        for each in datacenter.hosts:
            if (role, name) in (("host", each.name), (DISKS, each.name), ("rack", each.rack)):
                yield each.name
    elif role in ("host", "uplink", "switch", NETWORK):
        host = name.rpartition(".")[0] if role == "uplink" else name
        for chassis in chassis_of(datacenter):
            names = [each.name for each in chassis.hosts]
            yield from names if role in ("switch", NETWORK) or host in names else ()


def lost_voters(datacenter: Datacenter, failures: Iterable[Failure]) -> set[str]:
    """Return the hosts whose votes the others surely lack during ``failures``."""
    sure = (it for it in failures if it.part.role in ("host", "rack") and not it.cuts_storage)
    return {host for each in sure for host in affected_hosts(datacenter, each)}


def armed_hosts(datacenter: Datacenter, placement: Mapping[str, str]) -> set[str]:
    """Return the hosts that their watchdogs may reset: those with HA VMs, or their standbys."""
    own = {placement[vm.name] for vm in _guarded_vms(datacenter, placement)}
    return own | standby_hosts(datacenter, placement)


def standby_hosts(datacenter: Datacenter, placement: Mapping[str, str]) -> set[str]:
    """Return the hosts whose watchdogs a standby may arm when it takes over.

    These are all of its cluster, since ``placement`` does not say where standbys are.
    """
    clusters = {vm.cluster for vm in _guarded_vms(datacenter, placement) if vm.fault_tolerance}
    return {host.name for host in datacenter.hosts if host.cluster in clusters}


def _guarded_vms(datacenter: Datacenter, placement: Mapping[str, str]) -> list[VmSpec]:
    guarded = {each.name: each for each in datacenter.clusters if each.quorum}
    specs = (vm.spec for vm in datacenter.vms if guarded and vm.spec.name in placement)
    return [vm for vm in specs if vm.cluster in guarded and ha_restarts(vm, guarded[vm.cluster])]


def stranded(
    datacenter: Datacenter, placement: Mapping[str, str], dead: Collection[str]
) -> set[str]:
    """Return the hosts whose VMs wait for the repair of the ``dead`` ones, despite any room."""
    found = set[str]()
    if clusters := without_quorum(datacenter, dead):
        down = armed_hosts(datacenter, placement).union(dead)
        found = {it.name for it in datacenter.hosts if it.cluster in clusters and it.name in down}
    managing = {placement[vm] for vm in datacenter.manager.vms if vm in placement}
    if datacenter.manager.needed_for_ha and managing and managing <= found.union(dead):
        found.update(dead)
    return found


def also_concerned(datacenter: Datacenter, affected: Collection[str]) -> set[str]:
    """Return the hosts whose VMs may suffer from the loss of the ``affected`` ones.

    These are the hosts without a quorum, or all if some may swap, which loads the arrays.
    """
    if may_swap(datacenter, affected):
        return {host.name for host in datacenter.hosts}
    return {host for left in without_quorum(datacenter, affected).values() for host in left}


def may_swap(datacenter: Datacenter, affected: Collection[str]) -> bool:
    """Return whether restarts after the loss of the ``affected`` hosts may overfill the others."""
    for cluster in (each.name for each in datacenter.clusters if each.restart_ratio and affected):
        left = (it for it in datacenter.hosts if it.cluster == cluster and it.name not in affected)
        vms = (it.spec for it in datacenter.vms if it.spec.cluster == cluster and it.start)
        if (
            0
            < sum(it.vm_memory_bytes for it in left if it.start)
            < sum(it.counted_bytes for it in vms)
        ):
            return True
    return False
