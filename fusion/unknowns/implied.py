"""Assumptions that follow from the storage of a datacenter, whether it was imported or not."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import Datacenter
from fusion.units import GIB
from fusion.unknowns.storage_memory import uncounted_storage_memory

#: A VM of this size that belongs to its host is taken for the controller of its storage.
_LEAST_CONTROLLER_BYTES = 12 * GIB


def implied_unknowns(site: Datacenter) -> list[Unknown]:
    """Return the storage memory that is not counted, and the HA rules that are taken for given."""
    if not site.pools:
        return []
    from fusion.unknowns.replica_rules import hosts_without_copy  # few datacenters have pools

    own_vms = (vm.spec for vm in site.vms if vm.spec.belongs_to_host)
    with_controller = {
        vm.pinned_to
        for vm in own_vms
        if vm.memory_bytes >= _LEAST_CONTROLLER_BYTES and vm.name not in site.manager.vms
    }
    accounted_for = with_controller | measured_hosts(site.unknowns)
    return [
        *uncounted_storage_memory(site.hosts, site.arrays, accounted_for),
        *(Unknown(UnknownKind.REPLICA_RULE, vm) for vm in hosts_without_copy(site)),
    ]


def measured_hosts(marked: Iterable[Unknown]) -> set[str]:
    return {each.name for each in marked if each.kind is UnknownKind.MEASURED_DOM0}
