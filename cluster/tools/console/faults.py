"""Faults that people start and end on the page."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from glob import escape
from typing import Any

from cluster.api.operations.faults import of_whole_rack, shortfall, wanted_fault
from cluster.runtime.clock import Clock
from cluster.runtime.faults import FaultControl, StartedFault
from cluster.runtime.log import Logger
from cluster.telemetry.state_history.sections.faults import Faults as FaultTable
from cluster.telemetry.state_history.sections.section import Patch
from cluster.tools.console.documents import (
    Key,
    one_of,
    request_of,
    several,
    switch,
    text,
    values_of,
)
from cluster.tools.fault_forecast.present import Present
from cluster.tools.fault_forecast.staying_down import is_calculable, staying_down
from fusion.chaos.faults.kinds import ENDS, FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES, Direction
from fusion.chaos.faults.racks import with_arrays_of_rack
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError, InvalidInput
from fusion.health.faults import InjectedFault
from fusion.health.vm_fates.words import format_staying_down
from fusion.spec import Datacenter
from fusion.units import parse_duration

log = Logger(__name__)

#: Names that an answer has at most, and requests whose repetitions are recognised.
MOST_NAMES = 20
MOST_REQUESTS = 1000

#: Roles whose names the page has from the state history.
_KNOWN = (PartyRole.HOST, PartyRole.VM)

Json = dict[str, Any]


class FaultRequests:
    """Starts, ends and lists faults for the page, and keeps their table."""

    def __init__(
        self,
        service: FaultControl,
        clock: Clock,
        read_present: Callable[[], Awaitable[Present]],
        read_spec: Callable[[], Datacenter],
    ) -> None:
        self._read_spec = read_spec
        self._read_present = read_present
        self._service = service
        self._clock = clock
        self._table = FaultTable()
        self._spans: dict[str, FaultSpan] = {}
        self._starts: dict[str, asyncio.Task[StartedFault]] = {}  # by request
        self.questions: Mapping[str, Callable[[Json], Awaitable[Json]]] = {
            "fault.kinds": self.kinds,
            "fault.reach": self.reach,
            "fault.start": self.start,
            "fault.end": self.end,
        }

    async def end_left(self) -> None:
        """End the faults that an earlier process of the console has left."""
        for each in await self._service.end_left():
            log.info("fault ended", fault=each.name, failure=each.failure)

    async def kinds(self, document: Json) -> Json:
        """Return all kinds with their parameters, and the names that the state history lacks."""
        values_of(document, {})
        offer = await self._service.offer()
        names = offer.names
        return {
            "kinds": [_kind(kind) for kind in offer.kinds],
            "names": {role: list(names[role]) for role in names if role not in _KNOWN},
            "ends": list(ENDS),
            "planes": list(PLANES),
            "directions": list(Direction),
        }

    async def reach(self, document: Json) -> Json:
        """Return whom a fault would hit and leave down, as far as that is known."""
        wanted, *of_arrays = with_arrays_of_rack(_wanted(document), self._read_spec())
        fault = await self._service.plan(wanted)  # its mistakes are shown, unlike a silent VRM
        try:
            found = await self._service.reach(wanted)
            behind = [await self._service.reach(crash) for crash in of_arrays]
        except FusionError:
            return {}
        vms = dict.fromkeys(vm for each in (found, *behind) for vm in each.vms)
        return {
            "hosts": len(found.hosts),
            "vms": len(vms),
            "watched": len({vm for each in (found, *behind) for vm in each.watched}),
            "names": [*found.hosts, *vms][:MOST_NAMES],
            "forecast": "" if of_arrays else await self._forecast(fault, found.hosts),
        }

    async def _forecast(self, fault: Fault, hosts: Sequence[str]) -> str:
        """Return a sentence on the VMs that would stay down; empty if only a simulation shows."""
        if not is_calculable(fault.kind):
            return ""
        try:
            now = await self._read_present()
            # A large datacenter takes seconds, in which other pages still need their samples.
            reasons = await asyncio.to_thread(staying_down, now, fault, hosts)
        except FusionError as failure:
            return f"Can't tell which VMs would stay down: {failure}."
        if not reasons:
            return "No VM would stay down."
        return f"While the fault is active, {format_staying_down(reasons)}."

    async def start(self, document: Json) -> Json:
        """Start a fault, and let it end after its time. A repeated request starts nothing."""
        request = request_of(document)
        if request not in self._starts:
            self._starts[request] = asyncio.create_task(self._start(_wanted(document), request))
            if len(self._starts) > MOST_REQUESTS:
                del self._starts[next(iter(self._starts))]
        try:
            started = await asyncio.shield(self._starts[request])
        except FusionError:
            self._starts.pop(request, None)
            raise
        health = started.health
        is_complete = health.acting and not health.leaves_links_intact and not shortfall(started)
        return {"fault": started.name, "detail": "" if is_complete else health.detail}

    async def _start(self, wanted: Fault, request: str) -> StartedFault:
        wanted, *of_arrays = with_arrays_of_rack(wanted, self._read_spec())
        started = await self._service.start(wanted, request)
        for crash in of_arrays:
            await self._service.start(crash)
        return started

    async def end(self, document: Json) -> Json:
        """End a fault, whoever started it. It may be over already."""
        document.pop("request", None)
        values = values_of(document, {"fault": Key(text, required=True)})
        await self._service.end(values["fault"])
        return {}

    async def read(self, patch: Patch) -> None:
        """Add what has changed in the table ``faults`` to ``patch``."""
        with suppress(FusionError):  # a damaged record; the others are shown by the next sample
            active = {each.name: each for each in await self._service.under_way(examined=False)}
            for name, each in active.items():
                if name not in self._spans:
                    began_s, lasts_s = each.fault.at_s, each.fault.lasts_s
                    ends_s = began_s + lasts_s if lasts_s else None
                    self._spans[name] = FaultSpan(each.fault, began_s, ends_s)
            if ended := [span for name, span in self._spans.items() if name not in active]:
                await self._end_as_recorded(ended)
            self._table.read(self._spans, patch)
            self._spans = {name: span for name, span in self._spans.items() if name in active}

    def active(self) -> list[Fault]:
        """Return the faults that the last ``read`` has found."""
        return [span.fault for span in self._spans.values()]

    async def _end_as_recorded(self, spans: Sequence[FaultSpan]) -> None:
        """Give ``spans`` the ends that ``status`` reads, so that both have the same accounts."""
        recorded = map(InjectedFault.of, await self._service.recent())
        ends_s = {(it.kind, it.targets, it.from_s): it.to_s for it in recorded}
        now_s = self._clock.now()
        for span in spans:
            key = span.fault.kind.value, span.fault.targets, span.began_s
            span.ended_s = min(ends_s.get(key, now_s), now_s)
            if span.ends_s is not None and key in ends_s:
                span.ends_s = max(span.ends_s, span.ended_s)  # a live healing takes time


def _wanted(document: Json) -> Fault:
    """Return the fault of ``document``. Raises ``FusionError`` with what is wrong."""
    kind = _kind_of(document.pop("kind", None))
    keys = {
        "targets": Key(several(text)),
        "whole_rack": Key(switch),
        "lasts": Key(parse_duration),
        "peers": Key(several(text)),
        "planes": Key(several(text)),
        "direction": Key(one_of({each.value: each for each in Direction})),
        **{key.name: Key(_as_written) for key in kind.spec.keys},
    }
    values = values_of(document, keys)
    targets = values.pop("targets", None) or [kind.spec.only_target or ""]
    if targets == [""]:
        raise InvalidInput(f"targets: missing; specify the {_words(kind.spec.targets[0])}")
    lasts_s = values.pop("lasts", 0.0)
    if "peers" in values:
        values["peers"] = tuple(map(escape, values["peers"]))
    if "planes" in values:
        values["planes"] = tuple(values["planes"])
    is_whole_rack = values.pop("whole_rack", False)
    wanted = wanted_fault(kind, [escape(name) for name in targets], lasts_s, values)
    return of_whole_rack(wanted) if is_whole_rack else wanted


def _kind(kind: FaultKind) -> Json:
    """Return what the page offers for ``kind``; a new one needs nothing else to appear there."""
    spec = kind.spec
    return {
        "kind": kind.value,
        "effect": spec.effect.replace("`", ""),
        "targets": list(spec.targets),
        "lasts": spec.has_duration,
        "can_be_timed": spec.can_be_timed,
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
        raise InvalidInput(f"kind: must be one of {', '.join(FaultKind)}") from None


def _as_written(value: object) -> object:
    return value


def _words(role: PartyRole) -> str:
    return "VM" if role is PartyRole.VM else role.replace("_", " ")
