"""Notes of ``fusion validate`` on the datastores of a datacenter."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_notes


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
