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
    """A service's outages that ended within the last ``period_s``, and their downtime in it."""

    service: str
    period_s: float
    count: int
    lost_s: float
    last_ended_s: float


class Health(Record):
    """Whether users are getting responses, and what is wrong."""

    level: HealthLevel
    summary: str
    problems: Records[HealthProblem]


class VrmProcess(Record):
    """The active VRM's process."""

    address: str
    pid: int
    metrics_url: str
    #: Increases with each start.
    generation: int


class TimeSummary(Record, TimeFields):
    """The state of emulated time. The last values are the wall time that it spent waiting."""


class CopySummary(Record):
    """The copies of the VMs on a replicated local datastore."""

    datastore: str
    #: Interval between copies.
    every_s: float
    vms: int
    #: Number of VMs without a copy.
    uncopied_vms: int
    #: The VM whose newest copy is the oldest; ``None`` if no VM has a copy.
    oldest_vm: str | None
    #: Age of that copy.
    age_s: float | None


class Status(Record):
    """A whole datacenter at one point in time."""

    datacenter: str
    world: str
    #: The real platform whose defaults it uses, if any.
    platform: str | None
    #: Why changes are being refused; ``None`` while management is up.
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
    #: Ongoing service and VM outages.
    accounts: Records[OutageAccount]
    #: Services with recently ended outages, most downtime first.
    recent_outages: Records[RecentOutages]
    copies: Records[CopySummary]
    site_groups: Records[SiteGroupSummary]
    #: Number of active alarms, by name.
    alarms: dict[str, int]
    programs: Records[ProgramSummary]
    probes: Records[ProbeSummary]
    #: Machine address of each host and other component; empty on a single machine.
    machines: dict[str, str]
    #: Rolling maintenance in progress.
    rolls: Records[Roll]


class WithStatus(Driven):
    """Part of ``Datacenter``."""

    def status(self) -> Status:
        """Return the current state of its health, clusters, hosts, VMs and services."""
        # Only a status needs the verdict on health, and the words for outages.
        from cluster.api.operations.status import read_summary, status_row

        return Status(status_row(self._driver.read(read_summary)))


COMMANDS: dict[str, str] = {"status": "Datacenter.status"}
