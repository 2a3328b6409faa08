"""Notes of ``fusion validate`` on the datastores of a datacenter."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_notes
from fusion.storage.pool_spec import PoolSpec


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
        yield from _copies_in_one_rack(pool.title, pool.spec, datacenter)


def _copies_in_one_rack(title: str, pool: PoolSpec, datacenter: Datacenter) -> Iterator[str]:
    """Yield a note if a pool spans racks, and does not keep its copies in different ones."""
    members = set(pool.hosts)
    racks = {host.rack for host in datacenter.hosts if host.name in members}
    if not pool.racks and pool.copies > 1 and 1 < len(racks) < len(members):
        fix = "write domain: rack in the pool to keep them apart"
        if len(racks) < pool.least_domains:
            fix = f"keeping them apart (domain: rack) needs {pool.least_domains} racks"
        yield f"{title} can have several copies or votes in one rack, and block without it; {fix}"
