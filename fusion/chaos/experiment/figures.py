"""Figures: measurable properties of a datacenter during an experiment, by name."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, StrEnum, auto


class FigureKind(StrEnum):
    """Time at which a figure has a value: at every measurement, or at the end of the run."""

    GAUGE = "gauge"
    OUTCOME = "outcome"


class FigureScope(StrEnum):
    """Entities to which a pattern can restrict a figure."""

    VM = "VMs"
    ALARM = "alarms"
    SERVICE = "services"
    CHECK = "checks"


class Downtime(Enum):
    """Outages that a figure counts, and whose accounts therefore explain it."""

    SERVICES = auto()
    CLIENTS = auto()  # gaps in the answers of VMs
    TRAFFIC = auto()  # gaps in the answers to other VMs
    GUESTS = auto()
    VMS = auto()  # all time in which a VM did not work, or users could not reach it
    FAILOVERS = auto()  # outages that HA has ended, or is to end
    UNFINISHED_FAILOVERS = auto()
    DETECTIONS = auto()  # failovers until the failure was detected


class Approximation(Enum):
    """Way in which the shortcuts of a simulation can change a figure; see ``shortcut_errors``."""

    TIMES = auto()  # an outage may begin or end one request, or one heartbeat, earlier or later
    REQUESTS = auto()  # so the request at either end of an outage may have the other result
    DELAYS = auto()  # delays of messages and disks are other random draws
    LOADS = auto()  # loads in skipped time are only sampled
    SPACE = auto()  # entries that are left out take no space
    ENTRIES = auto()  # entries that are left out cannot be lost


@dataclass(frozen=True, slots=True)
class Figure:
    """A figure; ``by`` is set if a pattern can restrict it to VMs, kinds of alarms, or services."""

    name: str
    kind: FigureKind
    unit: str  # s, share, or a plural noun
    meaning: str
    by: FigureScope | None = None
    downtime: Downtime | None = None
    #: Whether the longest of those outages decides it alone.
    is_longest: bool = False
    #: None: shortcuts leave it as it is.
    approximation: Approximation | None = None
    #: Whether a gauge has a value for the whole run too.
    is_also_outcome: bool = False

    def has_kind(self, kind: FigureKind) -> bool:
        return kind is self.kind or (kind is FigureKind.OUTCOME and self.is_also_outcome)

    @property
    def is_availability(self) -> bool:
        """Whether it is a share that outages lower."""
        return self.unit == "share" and self.downtime is not None and self.name != ERROR_BUDGET_USED

    @property
    def is_health(self) -> bool:
        """Whether failures lower it. They raise all others, such as times and reactions."""
        return self.is_availability or self.name in ("hosts_normal", "vms_running", "vrm_up")


#: End of the meaning of a figure that several services have. It is left out for a single one.
OF_WORST_SERVICE = ", for the worst service"

#: The only figure that is about services or VMs; see ``downtime_figure``.
DOWNTIME = "downtime_s"

#: The only figure that is both a gauge and an outcome.
LATENCY = "latency_p95_s"

#: The only figure of CPU load that takes a pattern of VMs.
READY_SHARE = "ready_share"

#: The only figure of CPU load that is a time.
LONGEST_OVERLOAD = "longest_overload_s"

#: Figure of checks.
EXIT_CODE = "exit_code"

#: The only figure of services that an outage lowers.
SERVICE_AVAILABILITY = "service_availability"

#: The only share that can exceed 100 %.
ERROR_BUDGET_USED = "service_error_budget_used"

FIGURES: dict[str, Figure] = {
    figure.name: figure
    for figure in (
        Figure("hosts_normal", FigureKind.GAUGE, "hosts", "hosts in the normal state"),
        Figure(
            "hosts_faulty",
            FigureKind.GAUGE,
            "hosts",
            "hosts that are not normal, except those powered off intentionally",
        ),
        Figure(
            "vms_running",
            FigureKind.GAUGE,
            "VMs",
            "running VMs",
            by=FigureScope.VM,
            downtime=Downtime.GUESTS,
        ),
        Figure(
            "vms_running_share",
            FigureKind.GAUGE,
            "share",
            "running VMs, as a share of those that should be running",
            by=FigureScope.VM,
            downtime=Downtime.GUESTS,
        ),
        Figure(
            "vms_waiting",
            FigureKind.GAUGE,
            "VMs",
            "VMs waiting to be restarted",
            downtime=Downtime.FAILOVERS,
        ),
        Figure("vms_hibernated", FigureKind.GAUGE, "VMs", "hibernated VMs", by=FigureScope.VM),
        Figure("migrations_running", FigureKind.GAUGE, "migrations", "live migrations in progress"),
        Figure(
            "vrm_up", FigureKind.GAUGE, "share", "1 while the VRM is serving operators, otherwise 0"
        ),
        Figure(
            "cpu_used_share",
            FigureKind.GAUGE,
            "share",
            "CPU utilisation of hosts in the normal state",
            approximation=Approximation.LOADS,
        ),
        Figure(
            "answered_share",
            FigureKind.GAUGE,
            "share",
            "share of client requests answered since the last sample",
            by=FigureScope.VM,
            downtime=Downtime.CLIENTS,
        ),
        Figure(
            LATENCY,
            FigureKind.GAUGE,
            "s",
            "95th percentile of client latency",
            by=FigureScope.VM,
            approximation=Approximation.DELAYS,
            is_also_outcome=True,
        ),
        Figure(
            "traffic_answered_share",
            FigureKind.GAUGE,
            "share",
            "share of requests between VMs answered since the last sample",
            by=FigureScope.VM,
            downtime=Downtime.TRAFFIC,
        ),
        Figure(
            "traffic_latency_p95_s",
            FigureKind.GAUGE,
            "s",
            "95th percentile of latency between VMs since the last sample",
            by=FigureScope.VM,
            approximation=Approximation.DELAYS,
        ),
        Figure(
            "service_up_share",
            FigureKind.GAUGE,
            "share",
            f"share of a service's users currently being served{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
        ),
        Figure(
            "datastore_used_share",
            FigureKind.GAUGE,
            "share",
            "share of space used on the fullest datastore",
            approximation=Approximation.SPACE,
        ),
        Figure("hosts_on", FigureKind.GAUGE, "hosts", "hosts that are powered on"),
        Figure(
            "cpu_deviation",
            FigureKind.GAUGE,
            "share",
            "standard deviation of host CPU load in a cluster",
            approximation=Approximation.LOADS,
        ),
        Figure(
            "cpu_distance",
            FigureKind.GAUGE,
            "share",
            "largest difference between a host's CPU load and its cluster's mean",
            approximation=Approximation.LOADS,
        ),
        Figure(
            "copy_age_s",
            FigureKind.GAUGE,
            "s",
            "age of the oldest site group copy at the other site",
        ),
        Figure(
            DOWNTIME,
            FigureKind.OUTCOME,
            "s",
            "how long the worst service (or else the worst VM) didn't respond to users",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "rto_s",
            FigureKind.OUTCOME,
            "s",
            "the longest guest outage that ended with a failover",
            downtime=Downtime.FAILOVERS,
            is_longest=True,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "detection_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time to detect a VM failure",
            downtime=Downtime.DETECTIONS,
            is_longest=True,
            approximation=Approximation.TIMES,
        ),
        Figure("failovers", FigureKind.OUTCOME, "failovers", "VMs restarted after a failure"),
        Figure(
            "given_up",
            FigureKind.OUTCOME,
            "failovers",
            "failed VMs that are still waiting for a restart, or whose restart was abandoned",
            downtime=Downtime.UNFINISHED_FAILOVERS,
        ),
        Figure(
            "site_rto_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time from a site failover request until all VMs in the group responded",
        ),
        Figure(
            "site_overrun_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time a group's recovery ran over its calculated limit",
        ),
        Figure(
            "starts_out_of_order",
            FigureKind.OUTCOME,
            "VMs",
            "VMs in a group that started before the previous step's VMs responded",
        ),
        Figure(
            "longest_gap_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time a client went without a response",
            by=FigureScope.VM,
            downtime=Downtime.CLIENTS,
            is_longest=True,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "availability",
            FigureKind.OUTCOME,
            "share",
            "share of client requests that were answered",
            by=FigureScope.VM,
            downtime=Downtime.CLIENTS,
            approximation=Approximation.REQUESTS,
        ),
        Figure(
            "lost_entries",
            FigureKind.OUTCOME,
            "entries",
            "acknowledged writes that were lost",
            by=FigureScope.VM,
            approximation=Approximation.ENTRIES,
        ),
        Figure(
            "lost_durable_entries",
            FigureKind.OUTCOME,
            "entries",
            "writes that were acknowledged as on disk but lost",
            by=FigureScope.VM,
            approximation=Approximation.ENTRIES,
        ),
        Figure(
            "rpo_s",
            FigureKind.OUTCOME,
            "s",
            "how far back in time acknowledged writes were lost",
            by=FigureScope.VM,
            approximation=Approximation.ENTRIES,
        ),
        Figure(
            "alarms",
            FigureKind.OUTCOME,
            "alarms",
            "errors reported by the platform",
            by=FigureScope.ALARM,
        ),
        Figure(
            "alarm_s",
            FigureKind.OUTCOME,
            "s",
            "time from the first fault to the platform's first alarm",
            by=FigureScope.ALARM,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "errors",
            FigureKind.OUTCOME,
            "requests",
            "client requests that failed",
            by=FigureScope.VM,
            downtime=Downtime.CLIENTS,
            approximation=Approximation.REQUESTS,
        ),
        Figure(
            "traffic_availability",
            FigureKind.OUTCOME,
            "share",
            "share of requests between VMs that were answered",
            by=FigureScope.VM,
            downtime=Downtime.TRAFFIC,
            approximation=Approximation.REQUESTS,
        ),
        Figure(
            "traffic_errors",
            FigureKind.OUTCOME,
            "requests",
            "requests between VMs that were lost",
            by=FigureScope.VM,
            downtime=Downtime.TRAFFIC,
            approximation=Approximation.REQUESTS,
        ),
        Figure(
            "traffic_longest_gap_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time a VM went without a response from another VM",
            by=FigureScope.VM,
            downtime=Downtime.TRAFFIC,
            is_longest=True,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "service_lost_s",
            FigureKind.OUTCOME,
            "s",
            f"downtime, weighted by the share of users affected{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
            approximation=Approximation.TIMES,
        ),
        Figure(
            SERVICE_AVAILABILITY,
            FigureKind.OUTCOME,
            "share",
            f"uptime as a share of the experiment's duration{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
            approximation=Approximation.TIMES,
        ),
        Figure(
            ERROR_BUDGET_USED,
            FigureKind.OUTCOME,
            "share",
            f"downtime as a share of what the objective allows in 30 days{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "service_longest_outage_s",
            FigureKind.OUTCOME,
            "s",
            "the longest service outage for any user",
            by=FigureScope.SERVICE,
            downtime=Downtime.SERVICES,
            is_longest=True,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "service_degraded_s",
            FigureKind.OUTCOME,
            "s",
            f"time without an optional dependency{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "service_unmeasured_s",
            FigureKind.OUTCOME,
            "s",
            f"how long the state was unknown{OF_WORST_SERVICE}",
            by=FigureScope.SERVICE,
            approximation=Approximation.TIMES,
        ),
        Figure(
            "migrations_moved", FigureKind.OUTCOME, "migrations", "live migrations that moved a VM"
        ),
        Figure(
            "migration_downtime_s",
            FigureKind.OUTCOME,
            "s",
            "the longest VM downtime during a live migration",
            approximation=Approximation.DELAYS,
        ),
        Figure(
            "migration_throttle_share",
            FigureKind.OUTCOME,
            "share",
            "the most a guest was throttled during live migration",
        ),
        Figure(
            "orders_s",
            FigureKind.OUTCOME,
            "s",
            "duration of the longest operation",
            approximation=Approximation.TIMES,
        ),
        Figure(
            READY_SHARE,
            FigureKind.OUTCOME,
            "share",
            "CPU ready: share of the VMs' CPU demand that had to wait",
            by=FigureScope.VM,
            approximation=Approximation.LOADS,
        ),
        Figure(
            LONGEST_OVERLOAD,
            FigureKind.OUTCOME,
            "s",
            "the longest time a host stayed overloaded",
            approximation=Approximation.LOADS,
        ),
        Figure("moves", FigureKind.OUTCOME, "moves", "migrations by load balancing (DRS)"),
        Figure(
            "returns",
            FigureKind.OUTCOME,
            "moves",
            "moves of a VM back to a host it left within the last six intervals",
        ),
        Figure(
            "energy_kwh",
            FigureKind.OUTCOME,
            "kWh",
            "energy used by the hosts",
            approximation=Approximation.LOADS,
        ),
        Figure(
            EXIT_CODE,
            FigureKind.OUTCOME,
            "",
            "exit code of a check at the end of the run",
            by=FigureScope.CHECK,
        ),
        Figure(
            "violations",
            FigureKind.OUTCOME,
            "violations",
            "invariant violations, such as a VM running twice",
        ),
    )
}
