"""Notes of ``fusion validate`` on the datastores of a datacenter."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_notes
from fusion.storage.pool_spec import MONITORS, PoolKind


def storage_notes(datacenter: Datacenter) -> Iterator[str]:
    """Yield what is assumed, which datastores are nearly full, and what pools lack."""
    yield from pool_notes(datacenter.arrays)
    if not any(it.pool or it.other_bytes for each in datacenter.arrays for it in each.datastores):
        return
    from cluster.studies.overview_phrases import nearly_full  # other files are checked sooner
    from fusion.studies.capacity.pools import datastores, pools_of

    yield from map(str, nearly_full(datastores(datacenter)))
    for pool in pools_of(datacenter):
        if now := pool.trouble(pool.worst()):
            yield now
        elif later := pool.trouble(pool.worst(1)):
            yield f"if a host dies, {later}"
    yield from _blocked_by_racks(datacenter)


def _blocked_by_racks(datacenter: Datacenter) -> Iterator[str]:
    """Yield a note on each pool that spans racks, and blocks without one of them."""
    from fusion.studies.pool_losses import PoolLosses

    rack_of = {host.name: host.rack for host in datacenter.hosts}
    losses = cache(lambda: PoolLosses(datacenter, (vm.spec for vm in datacenter.vms)))
    for name, pool in datacenter.pools.items():
        racks: dict[str, list[str]] = {}
        for host in pool.hosts if pool.kind is not PoolKind.LOCAL else ():
            racks.setdefault(rack_of[host], []).append(host)
        blocking = (
            rack
            for rack, hosts in racks.items()
            if 1 < len(hosts) < len(pool.hosts)
            and any(it.pool == name and it.blocked_vms for it in losses().of(hosts)[1])
        )
        if (rack := next(blocking, None)) is not None:
            least = max(pool.least_domains, MONITORS)
            fix = f"its copies and its quorum need {least} racks, and domain: rack"
            if len(racks) >= least:
                fix = (
                    "put its monitors in different racks" if pool.racks else "give it domain: rack"
                )
            yield f"without rack {rack}, pool {name} blocks VMs; {fix}"
