"""Clients that are added while the gateway runs, and end after some time."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence

from cluster.roles.gateway.client_groups import ClientGroups
from cluster.roles.gateway.clients import LedgerClient
from cluster.roles.gateway.inspection import GatewayInspection
from cluster.roles.gateway.sites import FollowedSites
from cluster.runtime.clock import Clock
from fusion.errors import InvalidInput, NotFound
from fusion.spec import ClientSpec


class AddedClients:
    """Adds clients after those of the datacenter file, and ends them.

    One that ended keeps its row in the log, and continues there if it is added again. Its results
    are those since it was added last.
    """

    def __init__(
        self,
        groups: ClientGroups | FollowedSites,
        facts: GatewayInspection,
        clock: Clock,
        create: Callable[[ClientSpec], LedgerClient],
    ) -> None:
        """``create`` returns a new client, with the next row of the log."""
        self._groups = groups
        self._facts = facts
        self._clock = clock
        self._create = create
        self._clients: dict[int, LedgerClient] = {}  # by row
        self._until_s: dict[int, float] = {}  # of those that have not ended

    def add(self, specs: Sequence[ClientSpec], lasts_s: float) -> list[int]:
        """Add clients for ``lasts_s``, and return their rows.

        Raises ``InvalidInput`` if there is another client of the same name.
        """
        row_of = {spec.name: row for row, spec in enumerate(self._facts.clients)}
        free = {self._facts.clients[row] for row in self._clients.keys() - self._until_s.keys()}
        names = [spec.name for spec in specs]
        for spec in specs:
            if names.count(spec.name) > 1 or (spec.name in row_of and spec not in free):
                raise InvalidInput(f"client {spec.name} already exists; choose another name")
        rows = []
        for spec in specs:
            row = row_of.get(spec.name)
            if row is None:
                row = len(self._facts.clients)
                self._clients[row] = self._create(spec)
                self._facts.clients = (*self._facts.clients, spec)
            rows.append(row)
            self._until_s[row] = self._clock.now() + lasts_s
            self._facts.since_s[row] = self._facts.now_s
            self._clients[row].resume()
        self._groups.add([self._clients[row] for row in rows])
        self._clock.call_later(lasts_s, self._end_overdue)
        return rows

    def end(self, rows: Sequence[int]) -> None:
        """End the clients with these ``rows``. Raises ``NotFound`` if one was never added."""
        for row in rows:
            if row not in self._clients:
                raise NotFound(f"added client {row} not found")
        for row in rows:
            if self._until_s.pop(row, None) is not None:
                self._clients[row].end()
                self._groups.remove(self._clients[row])
                self._facts.since_s[row] = math.inf

    def _end_overdue(self) -> None:
        now_s = self._clock.now()
        self.end([row for row, until_s in self._until_s.items() if until_s <= now_s])
