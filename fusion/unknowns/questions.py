"""The unknown facts behind questions about a whole datacenter: its capacity, or any failure."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import ArraySpec, Datacenter
from fusion.unknowns.implied import implied_unknowns

#: Kinds that matter to the needs of VMs, and so on any hardware.
_OF_DEMAND = (
    UnknownKind.TYPE,
    UnknownKind.VSAN,
    UnknownKind.REPLICATION,
    UnknownKind.NOT_MODELLED,
    UnknownKind.CLUSTER_VMS,
    UnknownKind.SHARED_DATASTORES,
    UnknownKind.COPIES,
    UnknownKind.MEMORY_USED,
    UnknownKind.HOST_MEMORY,
)

#: Kinds that matter to the number of hosts that are needed, and to the room for more VMs.
_OF_CAPACITY = (
    *_OF_DEMAND,
    UnknownKind.DATASTORE,
    UnknownKind.CAPACITY,
    UnknownKind.HA,
    UnknownKind.NO_HA,
    UnknownKind.QDEVICE,
    UnknownKind.MEASURED_DOM0,
    UnknownKind.STORAGE_MEMORY,
    UnknownKind.REPLICA_RULE,
)

#: Kinds that matter to no failure.
_OF_PLANNED_WORK = (UnknownKind.MHZ, UnknownKind.CAPACITY)

#: Kinds that matter only to link faults.
_OF_LINK_FAULTS = (UnknownKind.PREFERRED_HOST, UnknownKind.STORAGE_FAULT)


def all_unknowns(marked: Iterable[Unknown], arrays: Iterable[ArraySpec]) -> list[Unknown]:
    """Return the facts that a file has ``marked``, and what is not modelled of its datastores."""
    not_modelled = (
        Unknown(UnknownKind.NOT_MODELLED, store.name, detail)
        for array in arrays
        for store in array.datastores
        for detail in store.not_modelled
    )
    return [*marked, *not_modelled]


def unknowns_of_capacity(marked: Iterable[Unknown], arrays: Iterable[ArraySpec]) -> list[Unknown]:
    """Return those of ``all_unknowns`` on which the capacity of clusters depends."""
    return [each for each in all_unknowns(marked, arrays) if each.kind in _OF_CAPACITY]


def unknowns_of_demand(marked: Iterable[Unknown], arrays: Iterable[ArraySpec]) -> list[Unknown]:
    """Return those that still matter when the VMs move to other hardware."""
    kinds = (*_OF_DEMAND, UnknownKind.MHZ)
    return [each for each in all_unknowns(marked, arrays) if each.kind in kinds]


def unknowns_of_failures(
    site: Datacenter, *, with_links: bool = True, lacked_room: bool = False
) -> list[Unknown]:
    """Return the facts that matter if any part of ``site`` can fail.

    A measured Dom0 matters only once a VM has ``lacked_room``.
    """
    irrelevant = {*_OF_PLANNED_WORK, *(() if with_links else _OF_LINK_FAULTS)}
    if not lacked_room:
        irrelevant.add(UnknownKind.MEASURED_DOM0)
    facts = (*all_unknowns(site.unknowns, site.arrays), *implied_unknowns(site))
    return [each for each in facts if each.kind not in irrelevant]
