"""Audit of quiet time: a check in exact runs that no skip would have jumped over a change.

The search for quiet time runs beside a world, but its skips are not taken. Each is a promise that
nothing changes before its end, unless a fault, an operator or the test intervenes. So the ordinary
test of a wait also shows whether its role declares it. The audit sets no timer and sends no
message, so the run stays the same.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from typing import Any
from unittest import mock

from cluster.api.worlds.simulation import Simulation
from cluster.roles.agent.agent import Agent
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.runtime.quiet import Skip
from cluster.simulated.network.exchange import Exchange
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.wires import Wires
from cluster.simulated.runs.quiet import QuietTime, _Fingerprint
from cluster.simulated.time.loop import Timer
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.power import SimulatedPowerSupply
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.world import SimulatedWorld
from tests.support.placement.power_management import PowerManagement

#: Longest promise. Balancing rehearses all its plans in that time.
_PROMISE_S = 900.0
#: Beginnings of the names of calls that change nothing.
_READING = ("Get", "List", "Watch", "Read", "Describe", "Query", "Wait", "Ping")
#: Methods by which tests cause and heal faults without the injector, or give orders without a call.
_FAULTS = {
    SimulatedProcess: ("start", "kill", "hang", "wake"),
    SimulatedPowerSupply: ("on", "off", "crash"),
    Wires: ("cut", "mend", "shape"),
    Agent: ("crash_guest", "hang_guest"),
    PowerManagement: ("put_on_standby",),
}


@dataclass
class AuditResult:
    #: Number of skips that the search has offered.
    promises: int = 0
    #: A sentence on each of these within which the world has changed.
    broken: list[str] = field(default_factory=list)


class _Search(QuietTime):
    """The search of an endless run, which skips most boldly and expects no intervention."""

    def __init__(self, world: SimulatedWorld) -> None:
        super().__init__(world, float("inf"))
        #: Numbers of interventions. Each counts as a change, although its effect may come later.
        self.faults = 0
        self.orders = 0

    def _read_fingerprint(self) -> _Fingerprint:
        faults, states = super()._read_fingerprint()
        return _Fingerprint((faults, self.faults), (states, self.orders))

    def _timers(self) -> Iterator[Timer]:
        """Leave out the timers of no role: a test that polls would prevent every promise."""
        return (it for it in super()._timers() if it.step[2].get(PARTY) is not None)


class _Audit:
    """Once a tick, compares a world with its promise, or asks the search for a new one."""

    def __init__(self, world: SimulatedWorld, result: AuditResult) -> None:
        self._search = _Search(world)
        self._world = world
        self._result = result
        self._due_s = 0.0
        self._promise: Skip | None = None
        #: Both as at the beginning of the promise.
        self._fingerprint: object = None
        self._interventions: object = None
        world.loop.after_instant.follow(self._look)
        world.skipping.follow(lambda _: self._drop_promise())

    def end(self) -> None:
        """Stop before the world closes, which kills its processes."""
        self._check_promise()
        self._world.loop.after_instant.unfollow(self._look)

    def note_order(self) -> None:
        self._check_promise()
        self._search.orders += 1

    def note_fault(self) -> None:
        self._check_promise()  # the VRM switches hosts by the same methods, after it has decided
        self._search.faults += 1

    def _look(self) -> None:
        now_s = self._world.loop.now_s
        if now_s < self._due_s:
            return
        tick_s = self._world.datacenter.tick_s
        self._due_s = (now_s // tick_s + 1) * tick_s
        self._check_promise()
        if self._promise is None and (skip := self._search.find(now_s + _PROMISE_S)):
            self._promise = skip
            self._fingerprint = self._read_fingerprint()
            self._interventions = self._read_interventions()
            self._result.promises += 1

    def _check_promise(self) -> None:
        if (promise := self._promise) is None:
            return
        is_over = self._world.loop.now_s > promise.at_s + promise.lasting_s
        if is_over or self._read_interventions() != self._interventions:
            self._drop_promise()
        elif self._read_fingerprint() != self._fingerprint:
            self._report_change(promise)
            self._drop_promise()

    def _drop_promise(self) -> None:
        self._promise = None

    def _report_change(self, promise: Skip) -> None:
        vrm = self._world.living_vrm
        events = vrm.facts._events.all() if vrm is not None else ()
        kinds = sorted({it.kind for it in events if it.time_s > promise.at_s})
        if kinds and all(kind.endswith("-usage") for kind in kinds):
            return  # a skip raises alarms on loads itself
        missed = ", ".join(kinds) or "a change"
        self._result.broken.append(
            f"a skip at {promise.at_s:.1f} s would miss {missed} at {self._world.loop.now_s:.1f} s"
        )

    def _read_fingerprint(self) -> object:
        """Return the fingerprints of the search and of services, whose takeovers have no event."""
        vrm = self._world.living_vrm
        has_services = vrm is not None and self._world.datacenter.services
        services = _without_totals(vrm.facts.part(ServiceWatch)) if has_services else None
        return self._search._read_fingerprint(), services

    def _read_interventions(self) -> object:
        # A fault begins to heal at its planned end, and has ended once its targets are back.
        now_s = self._world.loop.now_s
        injected = [((it.ends_s or math.inf) <= now_s, it.ended_s) for it in self._world.faults]
        return injected, self._search.faults, self._search.orders


def _without_totals(watch: ServiceWatch) -> object:
    """Return the states themselves: ``changes`` also counts a report that is only repeated."""
    states = watch.states().values()
    return watch.known, [replace(it, at_s=0.0, lost_s=0.0, unmeasured_s=0.0) for it in states]


@contextmanager
def auditing() -> Iterator[AuditResult]:
    """Audit all worlds that are launched in the block. The library skips only if it is asked."""
    result = AuditResult()
    audits: dict[Fabric, _Audit] = {}

    def begin(world: SimulatedWorld) -> None:
        audits[world.fabric] = _Audit(world, result)
        world.closing.follow(lambda: audits.pop(world.fabric).end())

    def note_call(fabric: Fabric, call: Exchange) -> None:
        is_from_outside = call.party is None and fabric in audits
        if is_from_outside and not call.method.rpartition("/")[2].startswith(_READING):
            audits[fabric].note_order()

    def note_fault(*_: Any, **__: Any) -> None:
        if PARTY.get() is None:
            for audit in audits.values():
                audit.note_fault()

    with ExitStack() as patches:
        patches.enter_context(mock.patch.object(Simulation, "can_skip", False))
        patches.enter_context(_preceded(SimulatedWorld, "launch", begin))
        patches.enter_context(_preceded(Fabric, "add_call", note_call))
        for owner, methods in _FAULTS.items():
            for method in methods:
                patches.enter_context(_preceded(owner, method, note_fault))
        yield result


@contextmanager
def _preceded(owner: type, method: str, before: Callable[..., None]) -> Iterator[None]:
    """Call ``before`` with the arguments of each call of a method."""
    original = getattr(owner, method)

    def call_both(*arguments: Any, **options: Any) -> Any:
        before(*arguments, **options)
        return original(*arguments, **options)

    with mock.patch.object(owner, method, call_both):
        yield
