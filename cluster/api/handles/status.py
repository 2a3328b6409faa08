"""Summary of a datacenter."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.handles.clusters import ClusterSummary
from cluster.api.handles.handle import Driven
from cluster.api.handles.hosts import HostSummary, LibvirtAddresses, VmSummary
from cluster.api.handles.outages import OutageAccount
from cluster.api.handles.program_records import ProbeSummary, ProgramSummary
from cluster.api.handles.records import Record, Records
from cluster.api.handles.rolling import Roll
from cluster.api.handles.services import ServiceSummary
from cluster.api.handles.site_records import SiteGroupSummary
from cluster.api.handles.time import TimeFields

__all__ = [
    "CopySummary",
    "Health",
    "HealthLevel",
    "HealthProblem",
    "RecentOutages",
    "Status",
    "TimeSummary",
    "VrmProcess",
]


class HealthLevel(StrEnum):
    """Health of a datacenter, the worst first."""

    OUTAGE = "outage"
    UNKNOWN = "unknown"
    DEGRADED = "degraded"
    OK = "ok"


class HealthProblem(Record):
    """A reason why a datacenter is not healthy."""

    level: HealthLevel
    text: str


class RecentOutages(Record):
    """The outages of a service that have ended in the last ``period_s``, each counted in full."""

    service: str
    period_s: float
    count: int
    lost_s: float
    last_ended_s: float


class Health(Record):
    """Whether users have answers, and what is wrong."""

    level: HealthLevel
    summary: str
    problems: Records[HealthProblem]


class VrmProcess(Record):
    """The process of the active VRM."""

    address: str
    pid: int
    metrics_url: str
    #: Grows with each start.
    generation: int


class TimeSummary(Record, TimeFields):
    """State of emulated time. The last figures are the wall time for which it has waited."""


class CopySummary(Record):
    """The copies of the VMs on a replicated local datastore."""

    datastore: str
    #: Interval of the copies.
    every_s: float
    vms: int
    #: Number of the VMs that have no copy.
    uncopied_vms: int
    #: The VM whose newest copy is the oldest; ``None`` if no VM has a copy.
    oldest_vm: str | None
    #: Age of that copy.
    age_s: float | None


class Status(Record):
    """A whole datacenter at one instant."""

    datacenter: str
    world: str
    #: The real platform whose defaults it has, if any.
    platform: str | None
    #: The reason why changes are refused; ``None`` while management is up.
    management_down: str | None
    now_s: float
    speed: float
    vrm: VrmProcess
    clusters: Records[ClusterSummary]
    hosts: Records[HostSummary]
    vms: Records[VmSummary]
    services: Records[ServiceSummary]
    console_url: str | None
    prometheus_url: str | None
    grafana_url: str | None
    libvirt: Records[LibvirtAddresses] | None
    time: TimeSummary
    health: Health
    #: The outages of services and VMs that last now.
    accounts: Records[OutageAccount]
    #: Services whose outages have ended recently, the one with the most downtime first.
    recent_outages: Records[RecentOutages]
    copies: Records[CopySummary]
    site_groups: Records[SiteGroupSummary]
    #: Numbers of the active alarms, by name.
    alarms: dict[str, int]
    programs: Records[ProgramSummary]
    probes: Records[ProbeSummary]
    #: Address of the machine of each host and other party; empty on one machine.
    machines: dict[str, str]
    #: Rolling maintenance that is under way.
    rolls: Records[Roll]


class WithStatus(Driven):
    """Part of ``Datacenter``."""

    def status(self) -> Status:
        """Return its health, clusters, hosts, VMs and services as they are now."""
        # Only a status needs the verdict on health, and the words for outages.
        from cluster.api.operations.status import read_summary, status_row

        return Status(status_row(self._driver.read(read_summary)))


COMMANDS: dict[str, str] = {"status": "Datacenter.status"}
