"""Present states of services, from the silences of their VMs."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.services import state_store
from cluster.runtime.quiet import Skip
from fusion.availability.services.present import (
    ServiceState,
    ServiceStates,
    ServiceTracker,
    Silences,
    State,
)
from fusion.availability.services.spec import ServiceSpec

#: Heartbeat intervals without a report after which nobody knows how services are.
PATIENCE = 3.5
#: Heartbeat intervals by which instants in two reports can differ, since messages take time.
SLACK = 0.1


class ServiceWatch:
    """Follows services.

    Silences become known late. So ``_settled`` are the states at the last instant before which all
    are known, and ``_present`` those that follow from what is known now.
    """

    def __init__(
        self,
        core: Core,
        services: Mapping[str, ServiceSpec],
        changed: Callable[[Mapping[str, ServiceState]], None],
    ) -> None:
        """``changed`` gets the states at each report."""
        self.services = services
        self._store = core.store
        self._clock = core.clock
        self._patience_s = PATIENCE * core.interval_s
        self._slack_s = SLACK * core.interval_s
        self._changed = changed
        self._resumed_until_s = core.hooks.resumed_until_s
        self._course = ServiceTracker([*services.values()])
        self._settled = state_store.load(core.store, services, self._course.begin(core.clock.now()))
        self._present = self._settled
        self._reported_s = -float("inf")
        self._changes = 1
        core.hooks.skip.follow(self._skip)

    def _skip(self, skip: Skip) -> None:
        self._reported_s = skip.moved(self._reported_s)

    def apply(self, silences: Silences, *, known_from_s: float, settled_s: float) -> None:
        """Apply what is known at present.

        All silences are known that lasted after ``known_from_s``, if they began before
        ``settled_s``. In times of which nothing is known, nothing counts as lost.
        """
        now_s, before, settled = self._clock.now(), self._present, self._settled
        if resumed_s := self._resumed_until_s():
            # A resume is no outage. Clients need as long to find their VMs as silences to be known.
            answered_s = resumed_s + (now_s - settled_s)
            if now_s < answered_s:
                return
            known_from_s = max(known_from_s, answered_s)
        if known_from_s - settled.at_s > self._slack_s:  # what was known until then stays
            settled = replace(before, at_s=max(before.at_s, known_from_s))
        if settled.at_s < settled_s:
            settled = self._course.advance(settled, silences, settled_s)
        if _shown(settled) != _shown(self._settled):
            state_store.save(self._store, self.services, settled)
        self._settled = settled
        self._present = self._course.advance(settled, silences, max(now_s, settled.at_s))
        if _shown(before) != _shown(self._present):
            self._changes += 1
        self._reported_s = now_s
        self._changed(self._present.services)

    @property
    def settled_s(self) -> float:
        """Instant before which nothing is calculated again."""
        return self._settled.at_s

    @property
    def known(self) -> bool:
        """Whether the states are known at present."""
        return self._clock.now() - self._reported_s <= self._patience_s

    @property
    def changes(self) -> int:
        """Number that differs after each change of a state."""
        return 2 * self._changes + self.known

    def states(self) -> Mapping[str, ServiceState]:
        """Return the present states. Of those that are not known, only what was lost stays."""
        found, since_s = self._present.services, self._present.at_s
        if self.known:
            return found
        return {
            name: ServiceState(since_s=since_s, lost_s=one.lost_s) for name, one in found.items()
        }

    # Metrics

    def answered(self) -> Mapping[tuple[str], float]:
        """Return the share of the users of each service that have answers, where it is known."""
        states = self.states().items()
        return {(name,): one.share for name, one in states if one.state is not State.UNKNOWN}

    def lost_s(self) -> Mapping[tuple[str], float]:
        """Return the time that each service has lost. It never decreases, so there is none before
        the first report after a restart.
        """
        if self._reported_s < 0.0:
            return {}
        return {(name,): one.lost_s for name, one in self._settled.services.items()}

    def objectives(self) -> Mapping[tuple[str], float]:
        return {(name,): service.objective for name, service in self.services.items()}


def _shown(states: ServiceStates) -> object:
    """Return the states without their instants, which vary by the time that messages take."""
    services = states.services.values()
    shown = [(one.state, one.share, one.reason, one.silent) for one in services]
    return shown, states.leaders
