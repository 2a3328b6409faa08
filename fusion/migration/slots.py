"""Slots for simultaneous migrations, of hosts and of clusters."""

from __future__ import annotations

from collections import Counter

from fusion.spec import ClusterSpec


class MigrationSlots:
    """Numbers of migrations under way, by host in either direction and by cluster."""

    def __init__(self) -> None:
        self._of_host: Counter[str] = Counter()
        self._of_cluster: Counter[str] = Counter()

    def take(self, cluster: str, source: str, destination: str, joined: str = "") -> None:
        """Count a migration. One between clusters also takes a slot of the ``joined`` cluster."""
        self._of_host.update((source, destination))
        self._of_cluster.update(filter(None, (cluster, joined)))

    def why_full(self, cluster: ClusterSpec, *hosts: str) -> str:
        """Return the slot for which a migration between ``hosts`` has to wait; empty if none."""
        settings, count = cluster.migration, self._of_cluster[cluster.name]
        if settings.per_cluster and count >= settings.per_cluster:
            return f"a slot in cluster {cluster.name} ({count} of {settings.per_cluster} in use)"
        for host in hosts:
            if self._of_host[host] >= settings.per_host:
                return f"a slot on {host} ({self._of_host[host]} of {settings.per_host} in use)"
        return ""

    def full(self, cluster: ClusterSpec) -> tuple[str, ...]:
        """Return the hosts without a free slot for VMs of ``cluster``."""
        most = cluster.migration.per_host
        return tuple(host for host, count in self._of_host.items() if count >= most)
