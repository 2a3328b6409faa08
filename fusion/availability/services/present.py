"""Present states of services, followed from one instant to the next.

``outages`` calculates the same afterwards.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum

from fusion.availability.services.answers import Answered, ServiceAnswers, SilentSince
from fusion.availability.services.outages import Periods
from fusion.availability.services.spec import ServiceGroup, ServiceSpec, with_needed

#: Times without answers, by VM and by the traffic over which it is asked; empty for clients. Those
#: that last end at infinity.
Silences = Mapping[tuple[str, str], Periods]


class State(StrEnum):
    """State of a service, by the answers that its users get."""

    UNKNOWN = "unknown"  # nobody has measured it, or it never answered
    UP = "up"
    DEGRADED = "degraded"  # something that it only wants does not answer
    PARTLY_DOWN = "partly down"  # some users have no answers
    DOWN = "down"

    @property
    def is_outage(self) -> bool:
        return self in (State.PARTLY_DOWN, State.DOWN)


@dataclass(frozen=True, slots=True)
class ServiceState:
    """State of one service, because of the group ``reason``. An outage counts as one, ``since_s``.

    ``silent`` are the VMs of that group without answers. An outage that ``lasts`` needs one of them
    to return; others end by a takeover.
    """

    state: State = State.UNKNOWN
    since_s: float = 0.0
    share: float = 1.0  # of the users that have answers
    reason: str = ""
    silent: tuple[str, ...] = ()
    lasts: bool = False
    lost_s: float = 0.0


@dataclass(frozen=True, slots=True)
class ServiceStates:
    """States of all services at ``at_s``, and the leading VMs of their groups."""

    at_s: float
    services: Mapping[str, ServiceState]
    leaders: Mapping[ServiceGroup, str] = field(default_factory=dict)


class _Followed:
    """One service, with those that it needs, and the VMs on which all of them depend."""

    def __init__(self, name: str, services: Sequence[ServiceSpec]) -> None:
        self.parts = with_needed(name, services)
        groups = [group for service in self.parts for group in service.groups]
        self.keys = dict.fromkeys((vm, group.over) for group in groups for vm in group.vms)
        self.takeovers_s = {0.0, *(group.takeover_s for group in groups)}
        self.after_takeovers = [_without_takeovers(each) for each in self.parts]

    def cuts(self, silences: Silences, from_s: float, to_s: float) -> list[float]:
        """Return all instants from ``from_s`` to ``to_s`` at which the state can change."""
        edges = {
            at_s
            for periods in silences.values()
            for began_s, ended_s in periods
            for at_s in (ended_s, *(began_s + takeover_s for takeover_s in self.takeovers_s))
        }
        return [from_s, *sorted(at_s for at_s in edges if from_s < at_s < to_s), to_s]


class ServiceTracker:
    """Follows services, as the silences of their VMs become known."""

    def __init__(self, services: Sequence[ServiceSpec]) -> None:
        self._services = {service.name: service for service in services}
        self._followed = {name: _Followed(name, services) for name in self._services}

    def begin(self, at_s: float) -> ServiceStates:
        """Return states that are not known yet. Each service counts once it has answered."""
        return ServiceStates(at_s, {name: ServiceState(since_s=at_s) for name in self._services})

    def advance(self, states: ServiceStates, silences: Silences, to_s: float) -> ServiceStates:
        """Return the states at ``to_s``. Services that are up cost nothing while all VMs answer."""
        services, leaders = dict(states.services), dict(states.leaders)
        recent = {
            key: lasting
            for key, periods in silences.items()
            if (lasting := [period for period in periods if period[1] > states.at_s])
        }
        for name, followed in self._followed.items():
            ours = {key: recent[key] for key in followed.keys if key in recent} if recent else {}
            if ours or services[name].state is not State.UP:
                services[name], leading = self._follow(name, states, ours, to_s)
                leaders |= leading
        return ServiceStates(to_s, services, leaders)

    def _follow(
        self, name: str, states: ServiceStates, silences: Silences, to_s: float
    ) -> tuple[ServiceState, Mapping[ServiceGroup, str]]:
        """Return the state of a service at ``to_s``, and the leading VMs of its groups."""
        followed, state = self._followed[name], states.services[name]
        answers = ServiceAnswers(followed.parts, states.leaders)
        for from_s, until_s in itertools.pairwise(followed.cuts(silences, states.at_s, to_s)):
            silent = {
                key: began_s
                for key, periods in silences.items()
                for began_s, ended_s in periods
                if began_s <= from_s < ended_s
            }
            now = answers.at(from_s, silent)[name]
            lasting = ServiceAnswers(followed.after_takeovers).at(from_s, silent)[name]
            state = self._state(name, state, now, lasting=lasting, silent=silent, at_s=from_s)
            if state.state is not State.UNKNOWN:
                lost_s = (until_s - from_s) * (1.0 - state.share)
                state = replace(state, lost_s=state.lost_s + lost_s)
        # Those of other services may have changed since.
        ours = {group for service in followed.parts for group in service.groups}
        return state, {group: vm for group, vm in answers.leaders.items() if group in ours}

    def _state(
        self,
        name: str,
        before: ServiceState,
        now: Answered,
        *,
        lasting: Answered,
        silent: SilentSince,
        at_s: float,
    ) -> ServiceState:
        if now.share < 1.0:
            state = State.PARTLY_DOWN if now.share else State.DOWN
            reason, lasts = now.reason, lasting.share < 1.0
        else:
            state = State.DEGRADED if now.missing else State.UP
            reason, lasts = now.missing, bool(lasting.missing)
        if before.state is State.UNKNOWN and now.share < 1.0:
            state = State.UNKNOWN
        same = state is before.state or (state.is_outage and before.state.is_outage)
        return ServiceState(
            state=state,
            since_s=before.since_s if same else at_s,
            share=now.share,
            reason=reason,
            silent=tuple(dict.fromkeys(self._silent_vms(name, reason, silent))) if reason else (),
            lasts=lasts,
            lost_s=before.lost_s,
        )

    def _silent_vms(self, name: str, reason: str, silent: SilentSince) -> Iterator[str]:
        """Yield the VMs without answers of groups with the text ``reason``; of another service,
        those of all its groups.
        """
        for group in self._services[name].groups:
            if str(group) != reason:
                continue
            yield from (vm for vm in group.vms if (vm, group.over) in silent)
            if group.service:
                for need in self._services[group.service].needs:
                    yield from self._silent_vms(group.service, str(need), silent)


def _without_takeovers(service: ServiceSpec) -> ServiceSpec:
    """Return ``service`` as it is once others have taken over from all silent VMs."""
    needs, wants = (
        tuple(replace(group, takeover_s=0.0) for group in groups)
        for groups in (service.needs, service.wants)
    )
    return replace(service, needs=needs, wants=wants)
