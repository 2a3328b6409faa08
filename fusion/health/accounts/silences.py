"""The silences of all VMs, from every source that shows one, each with its explanation."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from fusion.availability.guest_clusters.spec import HEAD_START_S, GuestClusterSpec
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.services.states import ServiceState
from fusion.base.periods import joined
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.guest_waits import OF_DISKS
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.vm_waits import Explanation, Silence, VmWaits
from fusion.health.accounts.waits import Wait
from fusion.health.faults import from_its_cause, onset_s
from fusion.health.host_vms import is_part_of_host_failure, unwatched_vms

#: Causes of waits during which a guest may well work, or that are no failure.
_NO_FAILURES = (
    WaitCause.ISOLATED,
    WaitCause.ISOLATION_DELAY,
    WaitCause.NO_NETWORK,
    WaitCause.ORDER,
    WaitCause.GUEST_BOOT,
)

_Periods = list[tuple[float, float]]


class Silences:
    """Finds when each VM was silent: for services by their states, for itself by its clients.

    Both are joined with the outages of its guest, since a state names only one missing need.
    """

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._waits = VmWaits(facts)
        self._explained: dict[tuple[Silence, str], Explanation] = {}
        self._guest_clusters = {
            name: each
            for each in facts.datacenter.guest_clusters
            for name in (each.name, *each.vms)
        }
        self._asked_every_s: dict[str, float] = {}
        for client in sorted(facts.datacenter.clients, key=lambda client: client.every_s):
            self._asked_every_s[client.vm] = client.every_s
        #: Periods in which each guest did not work, and those of them that have a failure.
        self._down: dict[str, _Periods] = {}
        self._failed: dict[str, _Periods] = {}
        for vm, period, is_failure in _guest_periods(facts):
            self._down.setdefault(vm, []).append(period)
            if is_failure:
                self._failed.setdefault(vm, []).append(period)
        #: Periods in which the port of each VM kept clients out.
        self._blocked: dict[str, _Periods] = {}
        for wait in facts.waits:
            if wait.is_of_port:
                self._blocked.setdefault(wait.vm, []).append((wait.from_s, wait.to_s))
        missed = {vm: list(periods) for vm, periods in self._down.items()}
        for states in facts.states.values():
            for state, to_s in with_ends(states, facts.now_s):
                for vm in state.silent:
                    missed.setdefault(vm, []).append((state.at_s, to_s))
        self._for_services = {vm: self._silences(vm, periods) for vm, periods in missed.items()}

    @property
    def vms(self) -> list[str]:
        """The VMs that have failed or had other downtime, or whose clients had gaps."""
        return sorted({*self._failed, *self._facts.downtimes, *self._facts.gaps})

    def at(self, vm: str, at_s: float) -> Silence | None:
        """Return the silence of ``vm`` just before an instant, as services see it."""
        own = self._for_services.get(vm, ())
        return next((silence for silence in own if silence.from_s < at_s <= silence.to_s), None)

    def of_vm(self, vm: str) -> list[Silence]:
        """Return the failures of ``vm``, its other downtime, and the gaps of its clients."""
        down, blocked = joined(self._down.get(vm, ())), self._blocked.get(vm, ())
        # A gap reaches from one answer to the next, so it is up to an interval longer at each end.
        reach_s = self._asked_every_s.get(vm, 0.0) + self._facts.slack_s
        periods = [*self._failed.get(vm, ()), *self._facts.downtimes.get(vm, ())]
        faults = self._facts.faults
        for from_s, to_s in self._facts.gaps.get(vm, ()):
            # An answer proves that the port was open, whatever the VRM believed.
            until_answer = ((begin_s, min(end_s, to_s)) for begin_s, end_s in blocked)
            inner = joined(it for it in (*down, *until_answer) if it[0] < to_s and it[1] > from_s)
            began_together = inner and 0.0 < inner[0][0] - from_s <= reach_s
            ended_together = inner and min(to_s, self._facts.now_s) - inner[-1][1] <= reach_s
            missed_s = min(from_s + reach_s - self._facts.slack_s, to_s)
            began_s = inner[0][0] if began_together else onset_s(faults, from_s, missed_s)
            periods.append((began_s, inner[-1][1] if ended_together else to_s))
        return self._silences(vm, periods)

    def explain(self, silence: Silence, over: str = "") -> Explanation:
        """Return why ``silence`` lasted, for clients or for the traffic ``over``."""
        if (silence, over) not in self._explained:
            cluster = self._guest_clusters.get(silence.vm)
            of_members = [*self._of_members(cluster, silence)] if cluster else []
            self._explained[silence, over] = self._waits.explain(silence, of_members, over)
        return self._explained[silence, over]

    def returns_s(self, silence: Silence) -> tuple[float, float]:
        """Return a key that orders silences by their ends, and open ones by their expected ends."""
        return silence.to_s, expected_return_s(self.explain(silence).awaited)

    def _silences(self, vm: str, periods: _Periods) -> list[Silence]:
        facts = self._facts
        return [
            Silence(vm, max(from_s, facts.from_s), to_s if to_s < facts.now_s else math.inf)
            for from_s, to_s in joined(periods)
            if max(from_s, facts.from_s) < min(to_s, facts.now_s)
        ]

    def _of_members(self, cluster: GuestClusterSpec, silence: Silence) -> Iterator[Wait]:
        """Yield why a guest cluster had no active member during ``silence``."""
        outages = [it for vm in cluster.vms for it in self._silences(vm, self._down.get(vm, []))]
        outages = [each for each in outages if silence.overlaps(each)]
        for lost in outages:
            due_s = lost.from_s + cluster.silence_s
            end_s = min(due_s, lost.to_s, self._facts.now_s) - HEAD_START_S
            down = [it for it in outages if it.from_s <= max(end_s, lost.from_s) < it.to_s]
            began_s = lost.from_s
            if len(down) == len(cluster.vms):
                explained = {each: self._waits.explain(each) for each in down}
                first = min(
                    down, key=lambda it: (it.to_s, expected_return_s(explained[it].awaited))
                )
                for stretch in explained[first].stretches:
                    yield replace(stretch.wait, from_s=stretch.from_s)
                # The first member to return has to wait for the sign of the last active one.
                began_s = first.to_s
                due_s = began_s + cluster.silence_s
            to_s = min(due_s if due_s < self._facts.now_s else math.inf, silence.to_s)
            yield Wait(lost.vm, WaitCause.MEMBER_TAKEOVER, cluster.name, began_s, to_s, due_s)


def _guest_periods(facts: Facts) -> Iterator[tuple[str, tuple[float, float], bool]]:
    """Yield each VM with a period without work, and whether that is a failure.

    Without the record of guests, the waits of the VRM stand for it.
    """
    if facts.guests is None:
        for wait in facts.waits:
            if wait.vm and wait.cause not in _NO_FAILURES:
                yield wait.vm, (wait.from_s, wait.to_s), True
            elif wait.cause is WaitCause.GUEST_BOOT:
                yield wait.vm, (wait.from_s - facts.slack_s, wait.to_s), False
        return
    waits: dict[str, list[Wait]] = {}
    for wait in facts.waits:
        waits.setdefault(wait.vm, []).append(wait)
        if wait.cause is WaitCause.ORDER:  # the record has no pauses, and no VM that never ran
            yield wait.vm, (wait.from_s, wait.to_s), False
    unwatched = unwatched_vms(facts.datacenter)
    for vm, outages in facts.guests.items():
        for recorded in outages:
            outage = from_its_cause(recorded, facts.faults, facts.datacenter.renewal_s)
            yield vm, (outage.from_s, outage.to_s), False
            if outage.failures and not is_part_of_host_failure(outage, unwatched):
                yield vm, _failed_period(outage, waits.get(vm, ()), facts), True


def _failed_period(outage: GuestOutage, waits: Sequence[Wait], facts: Facts) -> tuple[float, float]:
    """Return the part of an outage in which its guest should have worked, and did not."""
    from_s = outage.down_since_s
    to_s = _given_up_s(outage, waits) if outage.is_open else outage.to_s
    gaps = [gap for gap in facts.gaps.get(outage.vm, ()) if gap[0] < to_s and gap[1] > from_s]
    if gaps and all(step.cause in OF_DISKS for step in outage.steps):
        # Clients date a wait for a disk better than a host, which checks once in a renewal.
        return max(from_s, min(gap[0] for gap in gaps)), min(to_s, max(gap[1] for gap in gaps))
    return from_s, to_s


def _given_up_s(outage: GuestOutage, waits: Sequence[Wait]) -> float:
    """Return when an operator has stopped or deleted a VM that is down; infinity if none has."""
    last = outage.steps[-1]
    if any(wait.is_open and wait.cause is not WaitCause.ORDER for wait in waits):
        return math.inf
    if last.cause in (DownCause.STOPPED, DownCause.SUSPENDED, DownCause.PAUSED):
        return last.from_s
    orders = (wait for wait in waits if wait.cause is WaitCause.ORDER)
    ordered_s = (wait.from_s for wait in orders if wait.is_open or wait.from_s >= last.from_s)
    return min(ordered_s, default=math.inf)


def with_ends(states: Sequence[ServiceState], now_s: float) -> list[tuple[ServiceState, float]]:
    """Return the states before ``now_s``, each with its end. The last one ends at infinity."""
    past = [state for state in states if state.at_s < now_s]
    return list(zip(past, [*(state.at_s for state in past[1:]), math.inf], strict=False))
