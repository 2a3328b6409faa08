"""Report of policies of users that fail."""

from __future__ import annotations

import math
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity, active_objects

#: Kind of the events, and name of the alarm.
KIND = "cluster.policy"

#: Heartbeat intervals between two events about one cluster, and those without a failure after which
#: a good decision ends the report.
PATIENCE = 30


@dataclass(slots=True)
class _Failing:
    """Last event about a policy that fails, and the instant of its last failure."""

    text: str = ""
    emitted_s: float = -math.inf
    failed_s: float = -math.inf


class PolicyWatch:
    """Counts the failures of policies, and emits an event when they begin and when they are over.

    A policy may fail for every VM of a large group, each time for another reason.
    """

    def __init__(self, core: Core) -> None:
        self._clock = core.clock
        self._events = core.events
        self._patience_s = PATIENCE * core.interval_s
        #: Number of failures since the VRM started, by cluster.
        self.failures = dict.fromkeys(core.inventory.clusters, 0)
        known = active_objects(core.store, KIND) if core.generation > 1 else ()
        self._failing = {cluster: _Failing() for cluster in known}

    def note(self, cluster: str, why: str) -> None:
        """Count a decision in ``cluster``, and ``why`` it failed; empty if it did not."""
        if not (why or self._failing):
            return
        now_s = self._clock.now()
        if not why:
            failing = self._failing.get(cluster)
            if failing is not None and now_s - failing.failed_s >= self._patience_s:
                del self._failing[cluster]
                text = f"the policy for cluster {cluster} is working again"
                self._events.emit(Severity.INFO, KIND, text, cluster=cluster, about=cluster)
            return
        self.failures[cluster] += 1
        failing = self._failing.setdefault(cluster, _Failing())
        failing.failed_s = now_s
        if why != failing.text and now_s - failing.emitted_s >= self._patience_s:
            failing.text, failing.emitted_s = why, now_s
            self._events.emit(Severity.WARNING, KIND, why, cluster=cluster, about=cluster)
