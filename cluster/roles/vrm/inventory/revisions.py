"""Counters of changes in the inventory."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.inventory.records import Host


@dataclass(slots=True)
class Revisions:
    """Counters that rise with changes, so that readers can keep what they derived until then."""

    #: All changes of clusters, hosts and VMs.
    total: int = 0
    #: Changed VM specifications.
    configured: int = 0
    #: Changes that add, remove or configure VMs.
    named: int = 0
    #: Changes of the states that operators want VMs to have.
    desired: int = 0

    def count(self, host: Host | None) -> None:
        """Count a change of ``host`` or of a VM on it, or of a VM without a host."""
        self.total += 1
        if host is not None:
            host.revision += 1
