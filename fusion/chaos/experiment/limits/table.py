"""The table of known limits; docs/reference/how-close.md describes them for users."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from fusion.chaos.experiment.limits import copies, latencies, space, unlimited_transfers, users
from fusion.chaos.experiment.limits.question import Question

Check = Callable[[Question], Iterable[str]]

#: Each yields a clause if it could reverse a pass, with the key or margin that would settle that.
KNOWN_LIMITS: tuple[Check, ...] = (
    latencies.free_cpu,
    latencies.free_rebuild,
    space.full_at_launch,
    space.late_freeze,
    copies.moves_beside_disk_loads,
    copies.early_retry_of_copies,
    unlimited_transfers.loads_over_narrow_links,
    unlimited_transfers.migrations_over_poor_links,
    unlimited_transfers.moves_over_poor_links,
)

#: Each yields a remark on something that the file doesn't describe.
OMISSIONS: tuple[Check, ...] = (
    users.leading_minorities,
    users.poor_links_to_users,
    users.unapplied_to_programs,
    users.cuts_between_vms,
    users.replication_between_vms,
    users.independent_tiers,
)
