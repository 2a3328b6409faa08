"""VMs that start soon and have to share a host: they are placed as one unit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fusion.arrays import some
from fusion.policy.snapshot import HostsSnapshot, Mask, PlacementRequest, fitting, possible
from fusion.settings.balancing import RuleKind

#: VMs of a unit whose needs are examined one by one. Of further ones only the sums count.
_EXAMINED = 32

#: VMs of a unit.
Unit = Sequence[PlacementRequest]


def units(hosts: HostsSnapshot) -> list[Unit]:
    """Return the VMs that are on none of ``hosts`` yet and that rules keep together, those that
    need the most memory first.
    """
    by_first = {unit[0].vm: unit for unit in hosts.companions.values()}
    return sorted(by_first.values(), key=lambda unit: -sum(each.memory_bytes for each in unit))


def common_hosts(unit: Unit, hosts: HostsSnapshot) -> Mask:
    """Return the hosts ``[H]`` with room for all VMs of ``unit``."""
    whole = replace(
        unit[0],
        vcpus=max(each.vcpus for each in unit),
        vcpus_in_all=sum(each.vcpus for each in unit),
        memory_bytes=sum(each.memory_bytes for each in unit),
        memory_reserved_bytes=sum(each.memory_reserved_bytes for each in unit),
        reservation_mhz=sum(each.reservation_mhz for each in unit),
        functions=sum(each.functions for each in unit),
        gpus=sum(each.gpus for each in unit),
    )
    fits = possible(whole, hosts)
    for each in unit[1:_EXAMINED]:
        fits = fits & possible(each, hosts)
    return fits


def must_share(request: PlacementRequest, hosts: HostsSnapshot) -> bool:
    """Return whether a "must" rule keeps the VM together with others."""
    rules = hosts.tenancy.rules if hosts.tenancy is not None else ()
    return any(
        rules[each].kind is RuleKind.TOGETHER and rules[each].strength.strict
        for each in request.rules
    )


def keep_room(absent: Iterator[PlacementRequest], hosts: HostsSnapshot) -> bool:
    """Commit the VMs of ``absent`` that will follow others to the hosts which these have.

    Returns whether there are any.
    """
    kept = False
    for request in absent:
        if hosts.tenancy is None or not any(
            hosts.tenancy.rules[rule].kind is RuleKind.TOGETHER and hosts.tenancy.in_use(rule)
            for rule in request.rules
        ):
            continue
        fits = fitting(request, hosts)
        if some(fits):
            hosts.commit(int(fits.argmax()), request)
            kept = True
    return kept
