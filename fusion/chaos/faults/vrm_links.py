"""Links of a VRM with a standby: those between its nodes and their witness (``arbiter``)."""

from __future__ import annotations

from fusion.chaos.faults.party_names import ARBITER, VRM_NODES
from fusion.chaos.faults.plan import Between, Recurrence

#: Parties at which a fault of these links can begin.
PARTIES = (*VRM_NODES, ARBITER)


def peers_of(party: str, statistics: Recurrence, chance: float) -> tuple[str, ...]:
    """Return the other ends of a fault of the links of ``party``; none if the plan has no such.

    Without its links, the witness is away for both nodes.
    """
    if party == ARBITER:
        return VRM_NODES if Between.VRM_ARBITER in statistics.between else ()
    possible = statistics.ends((Between.VRM_VRM, Between.VRM_ARBITER))
    if not possible:
        return ()
    if possible[int(chance * len(possible))] is Between.VRM_ARBITER:
        return (ARBITER,)
    return tuple(name for name in VRM_NODES if name != party)
