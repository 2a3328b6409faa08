"""The facts for accounts, collected sample by sample."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field

from cluster.telemetry.state_history.accounts.site_moves import SiteMoves
from cluster.telemetry.state_history.sections.pace import Slow
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.services import Services
from cluster.telemetry.state_history.source import Row, end_of, fault_of
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.guest_record.record import GuestRecord
from fusion.health.accounts.facts import Facts, cut_off_periods
from fusion.health.accounts.waits import Wait
from fusion.health.faults import AFTER_INSTANT_S, InjectedFault
from fusion.spec import Datacenter

ReadGuests = Callable[[], Awaitable[GuestRecord]]


@dataclass(frozen=True, slots=True)
class Horizon:
    """Instants before which facts are no longer needed. Names in long outages have their own."""

    usual_s: float
    by_name: dict[str, float] = field(default_factory=dict)

    def of(self, name: str) -> float:
        return self.by_name.get(name, self.usual_s)

    @property
    def earliest_s(self) -> float:
        return min([self.usual_s, *self.by_name.values()])


class FactSources:
    """Keeps the gaps and faults of other tables, and reads the record of guests when asked."""

    def __init__(
        self,
        datacenter: Datacenter,
        services: Services | None,
        guests: ReadGuests | None,
        moves: SiteMoves,
    ) -> None:
        self._datacenter = datacenter
        self._services = services
        self._guests = Slow(guests) if guests else None
        self._record: GuestRecord | None = None
        self._moves = moves
        self._clients: dict[str, Sequence[str]] = {}
        self._first_answers: Sequence[float | None] = ()
        self._gaps: dict[str, Row] = {}
        self._faults: dict[str, InjectedFault] = {}

    @property
    def is_reading(self) -> bool:
        """Whether the last facts had an outdated record of guests, since a machine is slow."""
        return self._guests is not None and self._guests.waits

    async def follow(self, now_s: float, patch: Patch) -> bool:
        """Take the changes of a sample; return whether they can change an account."""
        self._clients |= patch.tables.get("clients", {})
        self._first_answers = patch.facts.get("first_answers", self._first_answers)
        self._gaps |= patch.tables.get("gaps", {})
        self._faults |= {key: fault_of(row) for key, row in patch.tables.get("faults", {}).items()}
        has_moves = await self._moves.follow(now_s, patch)
        return has_moves or any(map(patch.tables.get, ("gaps", "faults", "services", "waits")))

    async def read(self, now_s: float, waits: Sequence[Wait], horizon: Horizon) -> Facts:
        """Return the facts since ``horizon``, and forget earlier ones."""
        earliest_s = horizon.earliest_s
        self._faults = {
            key: fault
            for key, fault in self._faults.items()
            if fault.to_s + AFTER_INSTANT_S >= earliest_s
        }
        waits = [it for it in waits if it.to_s >= (horizon.of(it.vm) if it.vm else earliest_s)]
        facts = Facts(
            datacenter=self._datacenter,
            now_s=now_s,
            states=self._services.keep_states(horizon.of) if self._services else {},
            waits=waits,
            guests=await self._read_guests(now_s, horizon),
            places=self._record.places if self._record else {},
            gaps=self._keep_gaps(horizon),
            downtimes=cut_off_periods(waits, self._datacenter),
            faults=list(self._faults.values()),
        )
        return self._moves.add_to(facts)

    async def _read_guests(
        self, now_s: float, horizon: Horizon
    ) -> Mapping[str, Sequence[GuestOutage]] | None:
        if self._guests is not None:
            self._record = await self._guests.answer() or self._record
        if self._record is None or self._record.why_incomplete(now_s, math.inf):
            return None
        return {
            vm: self._record.outages_during(vm, horizon.of(vm), now_s)
            for vm, own in self._record.outages.items()
            if own and own[-1].to_s >= horizon.of(vm)
        }

    def _keep_gaps(self, horizon: Horizon) -> dict[str, list[tuple[float, float]]]:
        """Return the gaps by VM. The wait for a client's first answer is none."""
        found: dict[str, list[tuple[float, float]]] = {}
        for key, gap in list(self._gaps.items()):
            vm, _ = self._clients[str(gap["client"])]
            to_s = end_of(gap["ended"])
            if to_s < horizon.of(vm):
                del self._gaps[key]
            elif end_of(self._first_answers[gap["client"]]) <= gap["began"]:
                found.setdefault(vm, []).append((gap["began"], to_s))
        return found
