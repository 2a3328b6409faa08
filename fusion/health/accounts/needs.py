"""The need that a service missed at an instant, and what that need waited for."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple

from fusion.availability.services.states import ServiceState
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.silences import Silences
from fusion.health.accounts.timeline import Stretch
from fusion.health.accounts.vm_waits import Explanation, Silence
from fusion.health.accounts.waits import Wait
from fusion.settings.services import ServiceGroup

#: A VM that answers within this time of the end of an outage has ended it.
_SAME_S = 0.1


class MissedNeed(NamedTuple):
    """A need that was missed from ``since_s`` on, through the services ``via``."""

    via: tuple[str, ...]
    need: str
    silent: tuple[str, ...]
    since_s: float
    why: Explanation


class Needs:
    """Finds missed needs in the states of services."""

    def __init__(self, facts: Facts, silences: Silences) -> None:
        self._facts = facts
        self._silences = silences
        self._services = {service.name: service for service in facts.datacenter.services}

    def missed(self, name: str, at_s: float) -> MissedNeed:
        """Return the need that a service missed just before ``at_s``.

        Its state names one. Of several that it misses now, the one that is met last decides.
        """
        found = [self._named_by_state(name, at_s, ())]
        if at_s >= self._facts.now_s:
            found += self._without_enough_vms(name, ())
        return max(found, key=lambda missed: expected_return_s(missed.why.awaited))

    def _states_before(self, name: str, at_s: float) -> Iterator[ServiceState]:
        """Return the states of a service before an instant, the latest first."""
        states = self._facts.states.get(name, ())
        count = bisect_left(states, at_s, key=lambda state: state.at_s)
        return (states[row] for row in reversed(range(count)))

    def _named_by_state(self, name: str, at_s: float, via: tuple[str, ...]) -> MissedNeed:
        state = next(self._states_before(name, at_s), ServiceState(at_s=-math.inf))
        needs = self._services[name].needs if name in self._services else ()
        row = next((row for row, it in enumerate(needs) if str(it) == state.reason), None)
        if row is None:
            unexplained = Wait("", WaitCause.NO_ANSWER, name, state.at_s)
            return self._of_wait(via, state, unexplained, at_s)
        need = needs[row]
        if need.service:
            return self._named_by_state(need.service, at_s, (*via, need.service))
        silent = [it for vm in state.silent if (it := self._silences.at(vm, at_s))]
        answering = len(need.vms) - len(silent)
        if silent and answering < max(need.least, 1):
            return self._of_silent_vms(via, need, silent)
        if answering == len(state.cut_off):
            split = Wait("", WaitCause.NO_MAJORITY, need.text, state.at_s)
            return self._of_wait(via, state, split, at_s)
        absent_s = {each.vm: each.from_s for each in silent}
        for vm in state.cut_off:
            absent_s[vm] = self._named_since_s(name, vm, at_s, lambda it: it.cut_off)
        leader = state.leaders[row] if need.led and state.leaders else ""
        vm = leader if leader in absent_s else max(absent_s, key=absent_s.__getitem__, default="")
        # The record of guests dates a wait for storage earlier than clients notice it.
        from_s = max(absent_s.get(vm, state.at_s), state.since_s)
        if vm in state.silent and from_s + need.takeover_s + self._facts.slack_s < at_s:
            # The takeover would be over by now, so the VM has responded since, from either site.
            from_s = max(from_s, self._named_since_s(name, vm, at_s, lambda it: it.silent))
        return self._of_takeover(via, need, state, vm, from_s=from_s, at_s=at_s)

    def _of_takeover(
        self,
        via: tuple[str, ...],
        need: ServiceGroup,
        state: ServiceState,
        vm: str,
        *,
        from_s: float,
        at_s: float,
    ) -> MissedNeed:
        """Return a need with enough VMs, whose users still ask the absent ``vm``."""
        due_s = from_s + need.takeover_s
        if silence := self._silences.at(vm, at_s):
            why = self._silences.explain(silence, need.over)
            returns_s = expected_return_s(why.awaited) if silence.is_open else silence.to_s
            has_ended_it = at_s >= self._facts.now_s or returns_s < at_s + self._facts.slack_s
            if has_ended_it and returns_s < due_s - _SAME_S:
                return MissedNeed(via, state.reason, state.silent, silence.from_s, why)
        wait = Wait(vm, WaitCause.TAKEOVER, vm, from_s, due_s=due_s)
        for cluster in self._facts.datacenter.guest_clusters:
            if cluster.chooses_leader(need) and need.takeover_s == cluster.silence_s:
                wait = replace(wait, cause=WaitCause.MEMBER_TAKEOVER, subject=cluster.name)
        return self._of_wait(via, state, wait, at_s)

    def _named_since_s(
        self, name: str, vm: str, at_s: float, vms_of: Callable[[ServiceState], tuple[str, ...]]
    ) -> float:
        """Return the instant since which ``vm`` has been among the ``vms_of`` each state."""
        since_s = at_s
        for state in self._states_before(name, at_s):
            if vm not in vms_of(state):
                break
            since_s = state.at_s
        return since_s

    def _of_wait(
        self, via: tuple[str, ...], state: ServiceState, wait: Wait, at_s: float
    ) -> MissedNeed:
        """Return a need that had a ``wait`` of its own until ``at_s``."""
        if at_s < self._facts.now_s:
            wait = replace(wait, to_s=wait.due_s if wait.has_timer else at_s)
        why = Explanation([Stretch(wait, wait.from_s, at_s)], (wait,))
        return MissedNeed(via, state.reason, state.silent, wait.from_s, why)

    def _of_silent_vms(
        self, via: tuple[str, ...], need: ServiceGroup, silent: list[Silence]
    ) -> MissedNeed:
        """Return a need with too few VMs. It waits for the VM whose return meets it."""
        lacking = min(max(need.least, 1) - (len(need.vms) - len(silent)), len(silent))
        decisive = sorted(silent, key=self._silences.returns_s)[lacking - 1]
        too_few_s = sorted(each.from_s for each in silent)[-lacking]
        since_s = max(too_few_s, decisive.from_s)
        vms = tuple(each.vm for each in silent)
        return MissedNeed(via, str(need), vms, since_s, self._silences.explain(decisive, need.over))

    def _without_enough_vms(self, name: str, via: tuple[str, ...]) -> Iterator[MissedNeed]:
        """Yield all needs of a service that have too few VMs now."""
        now_s = self._facts.now_s
        for need in self._services[name].needs if name in self._services else ():
            silent = [it for vm in need.vms if (it := self._silences.at(vm, now_s))]
            if need.service:
                yield from self._without_enough_vms(need.service, (*via, need.service))
            elif silent and len(need.vms) - len(silent) < max(need.least, 1):
                yield self._of_silent_vms(via, need, silent)
