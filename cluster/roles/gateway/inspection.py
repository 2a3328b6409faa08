"""Read-only view of the clients' log, for checks in the same thread."""

from __future__ import annotations

import math
import sqlite3
from collections.abc import Container, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.gateway.guest_client import GuestClient
from cluster.roles.gateway.log import ClientLog
from cluster.runtime.clock import Clock, calendar_s
from fusion.base.request_counts import RequestCounts, Turns
from fusion.spec import ClientSpec
from fusion.vms.guest import client_log
from fusion.vms.guest.client_log import Attempts, ByClient, Gaps, RequestOutcome
from fusion.vms.guest.client_sums import ClientSums, RequestSums


class Acknowledged(NamedTuple):
    """Entry that a client received an acknowledgement for, as on the VM's volume."""

    vm_number: int
    client: str
    number: int
    epoch: int
    at_s: float


class GatewayInspection:
    """Read-only view of the log of one run of the gateway.

    Single attempts are those that are not summed yet, so read new ones regularly.
    """

    def __init__(
        self, clients: Sequence[ClientSpec], log: ClientLog, guests: GuestClient, clock: Clock
    ) -> None:
        self.clients = tuple(clients)
        #: Rows of clients that were added later, with the instant; infinity if they have ended.
        self.since_s: dict[int, float] = {}
        self._log = log
        self._guests = guests
        self._clock = clock

    @property
    def position(self) -> int:
        """Number of attempts that have ended, in this run of the gateway and earlier ones."""
        return self._log.count

    @property
    def sums(self) -> Sequence[ClientSums]:
        """Sums of the attempts of each client that precede its ``attempts``."""
        return self._log.sums

    @property
    def session(self) -> int:
        """Number of this run of the gateway."""
        return int(self._log.session)

    @property
    def now_s(self) -> float:
        """Present instant, as the gateway dates requests."""
        return calendar_s(self._clock)

    @property
    def skipped_s(self) -> float:
        """Quiet time whose requests this run of the gateway has counted without sending them."""
        return self._log.skipped_s

    @property
    def elided(self) -> int:
        """Requests that this run of the gateway has logged one by one, without sending them."""
        return self._log.elided

    @property
    def outdated_total(self) -> int:
        """Answers dropped because of an old epoch, since the gateway started."""
        return self._guests.outdated_total

    def acknowledged_durable(self, since: int = 0) -> Iterator[Acknowledged]:
        """Yield the durable acknowledgements after the first ``since`` attempts, in order.

        To follow the log, begin at the last ``position``.
        """
        yield from self.acknowledged(since, durable=True)

    def acknowledged(self, since: int = 0, *, durable: bool = False) -> Iterator[Acknowledged]:
        """Yield the acknowledgements after the first ``since`` attempts: all, or the ``durable``.

        Those of another site are left out.
        """
        for attempt in self._log.rows_since(since, durable=durable):
            row, vm_number, _, number, _, ended_s, outcome, epoch, _ = attempt
            if outcome == RequestOutcome.ANSWERED and vm_number >= 0:
                yield Acknowledged(vm_number, self.clients[row].name, number, epoch, ended_s)

    def answered(self, since: int = 0) -> Iterator[tuple[ClientSpec, int, float, bool]]:
        """Yield the answers of both sites after the first ``since`` attempts: the client, the
        number of the entry, the instant, and whether that was at the other site.
        """
        for row, vm_number, _, number, _, ended_s, outcome, *_ in self._log.rows_since(since):
            if outcome == RequestOutcome.ANSWERED:
                yield self.clients[row], number, ended_s, vm_number < 0

    def counts(self, row: int, sums: RequestSums, later: Attempts) -> RequestCounts:
        """Return the counts of a client, with the ``sums`` of its attempts and ``later`` ones."""
        answered = sums.answered(later)
        return RequestCounts(
            answered=answered,
            failed=sums.requests + len(later) - answered,
            unsent=self._log.turns.unsent(row),
            pending=self._log.turns.of_client[row].pending,
        )

    def turns(self) -> Iterator[tuple[int, Turns]]:
        """Yield the row and the turns of each client that has unsent or pending ones."""
        for row, turns in enumerate(self._log.turns.of_client):
            unsent = self._log.turns.unsent(row)
            if unsent or turns.pending:
                yield row, Turns(unsent, turns.pending, turns.sent_s + self._clock.skipped_s)

    def interval_s(self, client: str) -> float:
        """Return the interval at which a client sends."""
        return next(each.every_s for each in self.clients if each.name == client)

    def unverified(self, row: int) -> int:
        """Return the last entry of a client that verifications leave out, 0 if there is none."""
        return self._log.unverified(row)

    def complete_copy(self, copy: sqlite3.Connection) -> None:
        """Add the results that are not stored yet to a ``copy`` of the gateway's store."""
        self._log.complete_copy(copy, self.now_s)

    def has_ended(self, row: int) -> bool:
        """Return whether a client sends nothing any more."""
        return self.since_s.get(row, 0.0) == math.inf

    def attempts_since(self, position: int) -> Attempts:
        """Return the attempts ``[N]`` after the first ``position``, in the order of their ends."""
        return self._log.attempts_since(position)

    def attempts(self) -> ByClient:
        """Return the attempts of each client, for ``fusion.vms.guest.client_log``."""
        return ByClient(self._log.attempts, len(self.clients))

    def waiting(self, rows: Sequence[int], vms: Container[str]) -> list[int]:
        """Return those of ``rows`` that may have an open gap, or are clients of ``vms``."""
        attempts, last_s = self._log.attempts, np.full(len(self.clients), -math.inf)
        answered = attempts["outcome"] == RequestOutcome.ANSWERED
        np.maximum.at(last_s, attempts["client"][answered], attempts["ended_s"][answered])
        waited_s = (self.now_s - last_s).tolist()
        specs = ((row, self.clients[row]) for row in rows)
        return [
            row for row, it in specs if it.vm in vms or waited_s[row] > it.every_s + it.time_limit_s
        ]

    def gaps(self, attempts: Attempts, now_s: float) -> Gaps:
        """Return the times without an answer to the client of ``attempts``, until ``now_s``."""
        return client_log.gaps(attempts, self._log.session, now_s)
