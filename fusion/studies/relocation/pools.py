"""Further hosts that the pools of a cluster need for the VMs that arrive there."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

from fusion.studies.capacity.pools import SizedPool
from fusion.studies.relocation.disks import Stored


def with_disks(
    pools: Iterable[SizedPool], hosts: Collection[str], stored: Collection[Stored]
) -> list[SizedPool]:
    """Return those of ``pools`` that are on any of the ``hosts``, with the ``stored`` disks."""
    return [
        replace(pool, used_bytes=pool.used_bytes + more)
        for pool in pools
        if any(host in hosts for host in pool.spec.hosts)
        for more in (sum(disks.taken_bytes.get(pool.name, 0) for disks in stored),)
    ]


def further_hosts_with(pools: Iterable[SizedPool], for_vms: int | None, losses: int) -> int | None:
    """Return the further hosts that are enough ``for_vms`` and for all ``pools``, if any are."""
    counts = [for_vms, *(pool.further_hosts(losses) for pool in pools)]
    return None if None in counts else max(count or 0 for count in counts)
