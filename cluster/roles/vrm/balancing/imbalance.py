"""Detection of clusters that stay unbalanced although they are planned regularly."""

from __future__ import annotations

from collections import Counter

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity
from fusion.policy.balancing.result import PlanResult, result_of
from fusion.policy.balancing.state import ClusterState, Plan
from fusion.units import format_duration

#: Intervals for which no move must help before the event: those of three plans in a row.
PATIENCE = 2


class ImbalanceWatch:
    """Counts plans by their result, and reports clusters where balancing does not help."""

    def __init__(self, core: Core) -> None:
        self._clock = core.clock
        self._events = core.events
        #: Number of plans since the VRM started, by cluster and result.
        self.plans: Counter[tuple[str, PlanResult]] = Counter()
        self._since_s: dict[str, float] = {}
        #: Clusters that were reported, also by an earlier VRM, and have not been balanced since.
        self.reported = _reported(core) if core.generation > 1 else set[str]()

    def judge(self, cluster: str, state: ClusterState, plan: Plan) -> None:
        """Count ``plan``, which was made for ``state``, and report a lasting imbalance."""
        result = result_of(state, plan)
        self.plans[cluster, result] += 1
        if result is PlanResult.NO_MOVE_HELPS:
            self._count_time(cluster, state.balancing.interval_s, plan.why)
            return
        self._since_s.pop(cluster, None)
        if result is PlanResult.BALANCED:
            self._clear(cluster, f"cluster {cluster} is balanced again")
        elif result is PlanResult.IGNORES_LOADS:
            self.ignore_loads(cluster)

    def has_seen(self, cluster: str, result: PlanResult) -> bool:
        """Return whether further plans with ``result`` would change nothing here."""
        if result is PlanResult.NO_MOVE_HELPS:
            return cluster in self.reported
        return cluster not in self.reported and cluster not in self._since_s

    def ignore_loads(self, cluster: str) -> None:
        """Report no imbalance of ``cluster``, since its settings do not demand balance."""
        self._clear(cluster, f"DRS is not currently active in cluster {cluster}")

    def _count_time(self, cluster: str, interval_s: float, why: str) -> None:
        now_s = self._clock.now()
        lasting_s = now_s - self._since_s.setdefault(cluster, now_s)
        if cluster in self.reported or lasting_s < PATIENCE * interval_s:
            return
        self.reported.add(cluster)
        self._events.emit(
            Severity.WARNING,
            "drs.unbalanced",
            f"cluster {cluster} has been unbalanced for {format_duration(lasting_s)}: {why}",
            cluster=cluster,
        )

    def _clear(self, cluster: str, message: str) -> None:
        if cluster in self.reported:
            self.reported.remove(cluster)
            self._events.emit(Severity.INFO, "drs.balanced", message, cluster=cluster)


def _reported(core: Core) -> set[str]:
    rows = core.store.read(
        "SELECT cluster, kind FROM events WHERE kind IN ('drs.unbalanced', 'drs.balanced') "
        "ORDER BY number"
    )
    return {cluster for cluster, kind in dict(rows).items() if kind == "drs.unbalanced"}
