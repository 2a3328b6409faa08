"""Seam between the VRM and the policies of users.

In the simulated world they are called directly. In the live world they run in processes of their
own, with time limits, so that a broken one cannot hold up the VRM.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol

from fusion.policy.balancing.state import ClusterState, Plan
from fusion.policy.placement import Decision, HostsSnapshot, PlacementPolicy, PlacementRequest
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec

#: Gets the name of a cluster, and what is wrong with its policy: nothing after a good decision.
Report = Callable[[str, str], None]


class CustomPolicies(Protocol):
    """Decisions by the policies of users, instead of packaged ones."""

    def follow(self, report: Report) -> None:
        """Call ``report`` after each decision."""
        ...

    def placement_of(self, cluster: str) -> PlacementPolicy | None:
        """Return the policy for placement in ``cluster`` if users have one; it answers at once."""
        ...

    async def place(
        self,
        cluster: ClusterSpec,
        requests: Sequence[PlacementRequest],
        initial: Sequence[str],
        hosts: HostsSnapshot,
    ) -> list[Decision]:
        """Place VMs that start, as ``place_initially``. Hosts may change meanwhile."""
        ...

    def plans(self, cluster: ClusterSpec) -> bool:
        """Return whether a policy of users takes part in the plans of ``cluster``."""
        ...

    async def plan(self, cluster: ClusterSpec, state: ClusterState) -> Plan:
        """Plan ``cluster``, which is in ``state`` and may change meanwhile."""
        ...

    def check(self, settings: BalancingSettings) -> None:
        """Raise ``InvalidInput`` if ``settings`` name a policy that there is not."""
        ...
