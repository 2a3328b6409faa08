"""Balance of clusters, and why VMs are moved."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import StrEnum

from cluster.api.errors import TaskFailed
from cluster.api.handles.clusters import Cluster
from cluster.api.handles.handle import Driven
from cluster.api.handles.names import optional_name, plain_name
from cluster.api.handles.placement_rules import Rules
from cluster.api.handles.records import Record, Records
from cluster.api.operations import balancing as operations
from cluster.api.values import Duration
from fusion.hosts.states import HostState
from fusion.settings.balancing import Automation

__all__ = [
    "Automation",
    "Balance",
    "BrokenRule",
    "Drs",
    "DrsException",
    "DrsPlan",
    "DrsSettings",
    "HostLoad",
    "PowerManagement",
    "Recommendation",
    "RecommendationState",
]


class RecommendationState(StrEnum):
    """State of a recommendation."""

    OPEN = "open"
    APPLIED = "applied"
    DONE = "done"
    FAILED = "failed"
    EXPIRED = "expired"


class DrsException(Record):
    """An automation level that applies to specific VMs."""

    #: A name or pattern.
    vms: str
    automation: str


class DrsSettings(Record):
    """A cluster's DRS settings."""

    automation: Automation
    criterion: str
    #: The level for each hour of the day.
    aggressiveness: list[int]
    interval_s: float
    exceptions: Records[DrsException]
    overload: str
    selection: str
    destination: str


class PowerManagement(Record):
    """A cluster's power management (DPM) settings."""

    automation: Automation
    aggressiveness: list[int]
    least_hosts: int


class HostLoad(Record):
    """A host's load, as fractions of its capacity."""

    host: str
    state: HostState
    cpu: float
    memory: float
    #: Load according to the cluster's criterion.
    load: float
    vms: int
    standby: bool


class BrokenRule(Record):
    """A rule that VMs are violating."""

    rule: str
    why: str


class Balance(Record):
    """A cluster's DRS status."""

    cluster: str
    drs: DrsSettings
    power_management: PowerManagement
    #: Aggressiveness for the current hour.
    level: int
    power_level: int
    hosts: Records[HostLoad]
    mean: float
    deviation: float
    #: Largest difference between a host's load and the mean.
    furthest: float
    #: Tasks in progress.
    migrations: list[str]
    rules: Records[BrokenRule]
    #: Result of the last plan.
    result: str | None
    planned_s: float | None
    next_s: float | None


class Recommendation(Record):
    """A migration or power change that DRS proposes. Value pairs are before and after."""

    number: int
    cluster: str
    #: ``migrate``, ``power-on`` or ``power-off``.
    action: str
    vm: str | None
    vm_name: str | None
    host: str
    destination: str | None
    #: Such as ``rule``, ``overload`` or ``balance``.
    reason: str
    why: str
    host_load: list[float]
    destination_load: list[float] | None
    deviation: list[float]
    #: CPU time that VMs gain until the next plan.
    gain_s: float
    cost_s: float
    duration_s: float
    depends_on: list[int]
    state: RecommendationState
    outcome: str | None
    created_s: float
    applied_s: float | None
    ended_s: float | None
    task: str | None
    #: The kind of obstacle that made it fail, such as ``room`` or ``rule``.
    obstacle: str | None


class DrsPlan(Record):
    """The result of a plan that you requested."""

    clusters: Records[Balance]
    recommendations: Records[Recommendation]


class Drs(Driven):
    """Load balancing (DRS) and power management. Methods apply to one ``cluster``, or to all."""

    @property
    def rules(self) -> Rules:
        """The VM placement rules."""
        return Rules(self._driver)

    def show(self, cluster: Cluster | str | None = None) -> Records[Balance]:
        """Return each host's load, the migrations in progress, and the last plan's result."""
        name = self._cluster(cluster)
        return Records(map(Balance, self._driver.read(lambda it: operations.balance(it, name))))

    def recommendations(self, cluster: Cluster | str | None = None) -> Records[Recommendation]:
        """Return the recommendations that can be applied."""
        return self._listed(self._cluster(cluster), open_only=True)

    def history(self, cluster: Cluster | str | None = None) -> Records[Recommendation]:
        """Return all recommendations with their outcomes, oldest first."""
        return self._listed(self._cluster(cluster), open_only=False)

    def run(self, cluster: Cluster | str | None = None) -> DrsPlan:
        """Plan now, without waiting for the next interval."""
        name = self._cluster(cluster)
        return DrsPlan(self._driver.do(lambda it: operations.run(it, name)))

    def apply(
        self,
        *recommendations: Recommendation | int,
        all: bool = False,
        cluster: Cluster | str | None = None,
        wait: bool = True,
    ) -> Records[Recommendation]:
        """Apply the given recommendations, or ``all`` open ones, with any that they depend on.

        Raises ``TaskFailed`` if one fails or expires.
        """
        name = self._cluster(cluster)
        numbers = [it.number if isinstance(it, Recommendation) else it for it in recommendations]
        rows = self._driver.do(
            lambda it: operations.apply(it, numbers, every=all, cluster=name, wait=wait)
        )
        if failure := operations.failure_of(rows):
            raise TaskFailed(failure)
        return Records(map(Recommendation, rows))

    def set(
        self,
        cluster: Cluster | str,
        *,
        automation: Automation | str | None = None,
        criterion: str | None = None,
        aggressiveness: int | str | Iterable[int | str] | None = None,
        interval: Duration | None = None,
        exception: Mapping[str, str] | None = None,
        power: Automation | str | None = None,
        power_aggressiveness: int | str | Iterable[int | str] | None = None,
        least_hosts: int | None = None,
    ) -> Balance:
        """Change the given cluster settings; ``power`` is the DPM automation level.

        ``criterion`` is ``cpu``, ``memory``, ``both`` or ``configured``. An aggressiveness is a
        single level, or a list such as ``[5, "8-18=1"]``. ``exception`` replaces all exceptions,
        for example with ``{"db-*": "manual"}``.
        """
        name = plain_name(self._driver, cluster, (Cluster,), "cluster")
        return Balance(
            self._driver.do(
                lambda it: operations.configure(
                    it,
                    name,
                    automation=automation,
                    criterion=criterion,
                    aggressiveness=aggressiveness,
                    interval=interval,
                    exception=exception,
                    power=power,
                    power_aggressiveness=power_aggressiveness,
                    least_hosts=least_hosts,
                )
            )
        )

    def _cluster(self, cluster: Cluster | str | None) -> str:
        return optional_name(self._driver, cluster, Cluster, "cluster")

    def _listed(self, name: str, *, open_only: bool) -> Records[Recommendation]:
        rows = self._driver.read(
            lambda it: operations.recommendations(it, name, open_only=open_only)
        )
        return Records(map(Recommendation, rows))

    def __repr__(self) -> str:
        return f"<Drs of {self._driver.name}>"


class WithBalancing(Driven):
    """Part of ``Datacenter``."""

    @property
    def drs(self) -> Drs:
        """DRS, power management and rules for its clusters."""
        return Drs(self._driver)


COMMANDS: dict[str, str] = {
    "drs show": "Drs.show",
    "drs recommendations": "Drs.recommendations",
    "drs history": "Drs.history",
    "drs run": "Drs.run",
    "drs apply": "Drs.apply",
    "drs set": "Drs.set",
}
