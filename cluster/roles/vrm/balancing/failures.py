"""Detection of clusters whose recommendations keep failing: moves, rule fixes and host power."""

from __future__ import annotations

from cluster.roles.vrm.balancing.recommendations import DONE, FAILED, RecommendationLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.rpc.v1.balancing_pb2 import Recommendation

KIND = "drs.failing"


class FailureWatch:
    """Reports a cluster when work that began after a failure fails too.

    So one incident that fails several moves at once doesn't count. The alarm ends when a later
    attempt succeeds entirely, or a plan finds nothing left to do.
    """

    def __init__(self, core: Core, log: RecommendationLog) -> None:
        self._events = core.events
        self._log = log
        #: Clusters with the alarm, also from an earlier run of the VRM.
        self.reported = active_objects(core.store, KIND)
        #: First and last instant of the present series of failures, by cluster.
        self._failed_s = dict.fromkeys(self.reported, (-1.0, -1.0))

    def has_failures(self, cluster: str) -> bool:
        return cluster in self._failed_s

    def note_end(self, record: Recommendation) -> None:
        """Count a recommendation that was carried out, successfully or not."""
        cluster, now_s = record.cluster, record.ended_s
        first_s, last_s = self._failed_s.get(cluster, (now_s, now_s))
        if record.state == FAILED:
            self._failed_s[cluster] = first_s, now_s
            if record.applied_s > first_s:
                self.reported[cluster] = None
                text = f"DRS keeps failing in cluster {cluster}: {record.outcome}"
                self._events.emit(Severity.ERROR, KIND, text, cluster=cluster)
        elif record.state == DONE and record.applied_s > last_s:
            self.end_if_idle(cluster)

    def end_if_idle(self, cluster: str) -> None:
        """Forget the failures of ``cluster``, unless it is carrying out recommendations."""
        if cluster not in self._failed_s or self._log.applied(cluster):
            return
        del self._failed_s[cluster]
        if cluster in self.reported:
            del self.reported[cluster]
            text = f"DRS is no longer failing in cluster {cluster}"
            self._events.emit(Severity.INFO, KIND, text, cluster=cluster)
