"""Assumptions that follow from the storage of a datacenter, whether it was imported or not."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import Datacenter
from fusion.unknowns.storage_memory import uncounted_storage_memory


def implied_unknowns(site: Datacenter) -> list[Unknown]:
    """Return the storage memory that is not counted, and the HA rules that are taken for given."""
    if not site.pools:
        return []
    from fusion.storage.controllers import usual_controllers  # few datacenters have pools
    from fusion.unknowns.replica_rules import hosts_without_copy

    stated = {host for pool in site.pools.values() for host, _ in pool.controllers}
    accounted_for = {*stated, *usual_controllers(site), *measured_hosts(site.unknowns)}
    return [
        *uncounted_storage_memory(site.hosts, site.arrays, accounted_for),
        *(Unknown(UnknownKind.REPLICA_RULE, vm) for vm in hosts_without_copy(site)),
    ]


def measured_hosts(marked: Iterable[Unknown]) -> set[str]:
    return {each.name for each in marked if each.kind is UnknownKind.MEASURED_DOM0}
