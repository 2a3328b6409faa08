"""Reported changes of services, for accounts of the time before the present gateway began."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.roles.vrm.tasks.store import VrmStore
from fusion.availability.services.history import with_outage_starts
from fusion.availability.services.states import ServiceState

#: Changes of all services that are kept.
KEPT = 20_000


class ServiceChangeLog:
    """Has at most one change of a service for each report, so it is coarser than the gateway."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store

    def add(self, changed: Mapping[str, ServiceState]) -> None:
        """Store ``changed``. Each replaces later ones, which were provisional."""
        store = self._store
        with store.transaction():
            for name, state in changed.items():
                key = name, state.at_s
                store.write("DELETE FROM service_changes WHERE name = ? AND at_s >= ?", key)
                store.write(
                    "INSERT INTO service_changes VALUES (NULL, ?, ?, ?)", (*key, state.to_json())
                )
            last = "SELECT max(number) FROM service_changes"
            store.write(f"DELETE FROM service_changes WHERE number <= ({last}) - ?", (KEPT,))

    def read(self) -> dict[str, list[ServiceState]]:
        found: dict[str, list[ServiceState]] = {}
        for name, at_s, text in self._store.read(
            "SELECT name, at_s, state FROM service_changes ORDER BY number"
        ):
            found.setdefault(name, []).append(ServiceState.from_json(text, at_s))
        return {name: with_outage_starts(states) for name, states in found.items()}
