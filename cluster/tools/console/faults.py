"""Faults that people start and end on the page."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from glob import escape
from typing import Any

import structlog

from cluster.runtime.clock import Clock
from cluster.telemetry.state_history.sections.faults import Faults as FaultTable
from cluster.telemetry.state_history.sections.section import Patch
from cluster.tools.chaos.fault_parameters import parameters
from cluster.tools.chaos.live.fault_service import FaultService, StartedFault
from cluster.tools.console.documents import Key, one_of, request_of, several, text, values_of
from fusion.chaos.faults.kinds import ENDS, FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES, Direction
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError, InvalidInput
from fusion.units import parse_duration

log = structlog.get_logger()

#: Attempts to end a fault whose time is over, and the wall time between them.
ATTEMPTS = 10
PAUSE_S = 3.0

#: Names that an answer has at most, and requests whose repetitions are recognised.
MOST_NAMES = 20
MOST_REQUESTS = 1000

#: Roles whose names the page has from the state history.
_KNOWN = (PartyRole.HOST, PartyRole.VM)

Json = dict[str, Any]


class FaultRequests:
    """Starts, ends and lists faults for the page, and keeps their table."""

    def __init__(self, service: FaultService, clock: Clock) -> None:
        self._service = service
        self._clock = clock
        self._table = FaultTable()
        self._spans: dict[str, FaultSpan] = {}
        self._starts: dict[str, asyncio.Task[StartedFault]] = {}  # by request
        self._ends: set[asyncio.Task[None]] = set()
        self.questions: Mapping[str, Callable[[Json], Awaitable[Json]]] = {
            "fault.kinds": self.kinds,
            "fault.reach": self.reach,
            "fault.start": self.start,
            "fault.end": self.end,
        }

    async def end_left(self) -> None:
        """End the faults that an earlier process of the console has left."""
        for each in await self._service.end_left():
            log.info("fault ended", fault=each.written.name, failure=each.failure)

    async def kinds(self, document: Json) -> Json:
        """Return all kinds with their parameters, and the names that the state history lacks."""
        values_of(document, {})
        names = self._service.parties.names
        return {
            "kinds": [_kind(kind) for kind in self._service.kinds],
            "names": {role: list(names[role]) for role in names if role not in _KNOWN},
            "ends": list(ENDS),
            "planes": list(PLANES),
            "directions": list(Direction),
        }

    async def reach(self, document: Json) -> Json:
        """Return whom a fault would hit, as far as that is known."""
        fault = await self._fault(document)
        try:
            found = await self._service.reach(fault)
        except FusionError:
            return {}
        return {
            "hosts": len(found.hosts),
            "vms": len(found.vms),
            "watched": len(found.watched),
            "names": [*found.hosts, *found.vms][:MOST_NAMES],
        }

    async def start(self, document: Json) -> Json:
        """Start a fault, and let it end after its time. A repeated request starts nothing."""
        request = request_of(document)
        if request not in self._starts:
            fault = await self._fault(document)
            self._starts[request] = asyncio.create_task(self._start(fault, request))
            if len(self._starts) > MOST_REQUESTS:
                del self._starts[next(iter(self._starts))]
        try:
            started = await asyncio.shield(self._starts[request])
        except FusionError:
            self._starts.pop(request, None)
            raise
        health = started.health
        return {"fault": started.name, "detail": "" if health.acting else health.detail}

    async def _start(self, fault: Fault, request: str) -> StartedFault:
        started = await self._service.start(fault, request)
        if fault.lasts_s:
            ending = asyncio.create_task(self._end_after(started.name, fault.lasts_s))
            self._ends.add(ending)
            ending.add_done_callback(self._ends.discard)
        return started

    async def _end_after(self, name: str, lasts_s: float) -> None:
        await self._clock.sleep(lasts_s)
        for _ in range(ATTEMPTS):
            try:
                await self._service.end(name)
            except FusionError as failure:
                log.warning("fault cannot be ended yet", fault=name, reason=str(failure))
                await asyncio.sleep(PAUSE_S)
            else:
                return

    async def end(self, document: Json) -> Json:
        """End a fault, whoever started it. It may be over already."""
        document.pop("request", None)
        values = values_of(document, {"fault": Key(text, required=True)})
        await self._service.end(values["fault"])
        return {}

    async def _fault(self, document: Json) -> Fault:
        """Return the fault of ``document``. Raises ``FusionError`` with what is wrong."""
        kind = _kind_of(document.pop("kind", None))
        keys = {
            "targets": Key(several(text)),
            "lasts": Key(parse_duration),
            "peers": Key(several(text)),
            "planes": Key(several(text)),
            "direction": Key(one_of({each.value: each for each in Direction})),
            **{key.name: Key(_as_written) for key in kind.spec.keys},
        }
        values = values_of(document, keys)
        targets = values.pop("targets", None) or [kind.spec.only_target or ""]
        if targets == [""]:
            raise InvalidInput(f"targets: missing; name a {_words(kind.spec.targets[0])}")
        lasts_s = values.pop("lasts", 0.0)
        if "peers" in values:
            values["peers"] = tuple(map(escape, values["peers"]))
        if "planes" in values:
            values["planes"] = tuple(values["planes"])
        found = parameters(kind, values, lambda key: key)
        return await self._service.plan(kind, [escape(name) for name in targets], lasts_s, found)

    def read(self, patch: Patch) -> None:
        """Add what has changed in the table ``faults`` to ``patch``."""
        with suppress(FusionError):  # a damaged record; the others are shown by the next sample
            active = {each.name: each for each in self._service.under_way()}
            for name, each in active.items():
                if name not in self._spans:
                    began_s, lasts_s = each.fault.at_s, each.fault.lasts_s
                    ends_s = began_s + lasts_s if lasts_s else None
                    self._spans[name] = FaultSpan(each.fault, began_s, ends_s)
            for name, span in self._spans.items():
                if name not in active and span.ended_s is None:
                    span.ended_s = self._clock.now()
            self._table.read(self._spans, patch)
            self._spans = {name: span for name, span in self._spans.items() if name in active}


def _kind(kind: FaultKind) -> Json:
    """Return what the page offers for ``kind``; a new one needs nothing else to appear there."""
    spec = kind.spec
    return {
        "kind": kind.value,
        "effect": spec.effect.replace("`", ""),
        "targets": list(spec.targets),
        "lasts": spec.has_duration,
        "links": spec.of_links,
        "keys": [
            {
                "name": key.name,
                "allowed": key.quantity.wanted,
                "example": str(spec.example.get(key.name, key.example)),
                "required": key.default is None,
                "usual": None if key.default is None else f"{key.default:g}",
                "first": key.name in spec.example or key.default is None,
            }
            for key in spec.keys
        ],
    }


def _kind_of(value: object) -> FaultKind:
    try:
        return FaultKind(str(value))
    except ValueError:
        raise InvalidInput(f"kind: write one of {', '.join(FaultKind)}") from None


def _as_written(value: object) -> object:
    return value


def _words(role: PartyRole) -> str:
    return "VM" if role is PartyRole.VM else role.replace("_", " ")
