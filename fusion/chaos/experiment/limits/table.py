"""The table of known limits; docs/reference/how-close.md describes them for users."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from fusion.chaos.experiment.limits import (
    copies,
    pools,
    racks,
    restarts,
    space,
    storage_controllers,
    unlimited_transfers,
    users,
)
from fusion.chaos.experiment.limits.question import Question

#: Yields a sentence for each place at which a pass has met the limit, and could be wrong.
KnownLimit = Callable[[Question], Iterable[str]]

#: In the order in which an answer lists them.
KNOWN_LIMITS: tuple[KnownLimit, ...] = (
    racks.unaffected_arrays,
    storage_controllers.failed_controllers,
    restarts.lost_ha_master,
    restarts.sequential_autostarts,
    pools.clean_ceph_stop,
    pools.instant_catch_up,
    pools.free_rebuild,
    pools.ceph_full_ratio,
    space.full_at_launch,
    space.thin_growth,
    space.late_freeze,
    space.used_data_at_second_site,
    copies.copies_without_used_data,
    copies.moves_without_used_data,
    copies.moves_beside_disk_loads,
    copies.instant_snapshot_merges,
    copies.early_retry_of_copies,
    unlimited_transfers.loads_over_narrow_links,
    unlimited_transfers.copies_over_lossy_line,
    unlimited_transfers.migrations_over_poor_links,
    unlimited_transfers.moves_over_poor_links,
    users.leading_minorities,
    users.poor_links_to_users,
    users.unapplied_to_programs,
    users.cuts_between_vms,
    users.replication_between_vms,
    users.independent_tiers,
)
