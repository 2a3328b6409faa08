"""Figures: measurable properties of a datacenter during an experiment, by name."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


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


@dataclass(frozen=True, slots=True)
class Figure:
    """A figure; ``by`` is set if a pattern can restrict it to VMs, kinds of alarms, or services."""

    name: str
    kind: FigureKind
    unit: str  # s, share, or a plural noun
    meaning: str
    by: FigureScope | None = None


#: Figure of checks.
EXIT_CODE = "exit_code"

FIGURES: dict[str, Figure] = {
    figure.name: figure
    for figure in (
        Figure("hosts_normal", FigureKind.GAUGE, "hosts", "hosts in the state normal"),
        Figure(
            "hosts_faulty", FigureKind.GAUGE, "hosts", "hosts that are not normal, nor wanted off"
        ),
        Figure("vms_running", FigureKind.GAUGE, "VMs", "VMs that run", by=FigureScope.VM),
        Figure(
            "vms_running_share",
            FigureKind.GAUGE,
            "share",
            "of the VMs wanted running",
            by=FigureScope.VM,
        ),
        Figure("vms_waiting", FigureKind.GAUGE, "VMs", "VMs that wait to be restarted"),
        Figure(
            "vms_hibernated", FigureKind.GAUGE, "VMs", "VMs that are hibernated", by=FigureScope.VM
        ),
        Figure("migrations_running", FigureKind.GAUGE, "migrations", "live migrations under way"),
        Figure("vrm_up", FigureKind.GAUGE, "share", "1 while the VRM answers, else 0"),
        Figure("cpu_used_share", FigureKind.GAUGE, "share", "of the processors of normal hosts"),
        Figure(
            "answered_share",
            FigureKind.GAUGE,
            "share",
            "of the clients' requests since the last look, answered",
            by=FigureScope.VM,
        ),
        Figure(
            "latency_p95_s",
            FigureKind.GAUGE,
            "s",
            "of the clients' answers since the last look",
            by=FigureScope.VM,
        ),
        Figure(
            "traffic_answered_share",
            FigureKind.GAUGE,
            "share",
            "of the requests that VMs sent to others since the last look, answered",
            by=FigureScope.VM,
        ),
        Figure(
            "traffic_latency_p95_s",
            FigureKind.GAUGE,
            "s",
            "of the answers that VMs got from others since the last look",
            by=FigureScope.VM,
        ),
        Figure(
            "service_up_share",
            FigureKind.GAUGE,
            "share",
            "of the users of a service, with an answer just now; of the worst service",
            by=FigureScope.SERVICE,
        ),
        Figure("datastore_used_share", FigureKind.GAUGE, "share", "of the fullest datastore"),
        Figure("hosts_on", FigureKind.GAUGE, "hosts", "hosts that draw power"),
        Figure(
            "cpu_deviation",
            FigureKind.GAUGE,
            "share",
            "standard deviation of the CPU loads of a cluster's hosts",
        ),
        Figure(
            "cpu_distance",
            FigureKind.GAUGE,
            "share",
            "largest distance of a host's CPU load from the mean of its cluster",
        ),
        Figure(
            "copy_age_s",
            FigureKind.GAUGE,
            "s",
            "age of the oldest copy of a group at the other site",
        ),
        Figure(
            "rto_s", FigureKind.OUTCOME, "s", "the longest failover that ended with its VM running"
        ),
        Figure(
            "detection_s", FigureKind.OUTCOME, "s", "the longest time until a lost host was noticed"
        ),
        Figure("failovers", FigureKind.OUTCOME, "failovers", "VMs restarted after a failure"),
        Figure(
            "given_up",
            FigureKind.OUTCOME,
            "failovers",
            "lost VMs that still wait for a restart",
        ),
        Figure(
            "site_rto_s",
            FigureKind.OUTCOME,
            "s",
            "the longest time from an order to fail a group over until all of its VMs answered",
        ),
        Figure(
            "site_overrun_s",
            FigureKind.OUTCOME,
            "s",
            "the most by which the recovery of a group exceeded the time of its formula",
        ),
        Figure(
            "starts_out_of_order",
            FigureKind.OUTCOME,
            "VMs",
            "VMs of groups that started before those of the step before answered",
        ),
        Figure(
            "longest_gap_s",
            FigureKind.OUTCOME,
            "s",
            "the longest a client went unanswered",
            by=FigureScope.VM,
        ),
        Figure(
            "availability",
            FigureKind.OUTCOME,
            "share",
            "of the clients' requests, answered",
            by=FigureScope.VM,
        ),
        Figure(
            "lost_entries",
            FigureKind.OUTCOME,
            "entries",
            "acknowledged and missing",
            by=FigureScope.VM,
        ),
        Figure(
            "lost_durable_entries",
            FigureKind.OUTCOME,
            "entries",
            "acknowledged as on disk, and missing",
            by=FigureScope.VM,
        ),
        Figure(
            "rpo_s",
            FigureKind.OUTCOME,
            "s",
            "how far back a loss of acknowledged entries reached",
            by=FigureScope.VM,
        ),
        Figure(
            "alarms",
            FigureKind.OUTCOME,
            "alarms",
            "errors that the platform reported",
            by=FigureScope.ALARM,
        ),
        Figure(
            "alarm_s",
            FigureKind.OUTCOME,
            "s",
            "from the first fault to the platform's first alarm",
            by=FigureScope.ALARM,
        ),
        Figure(
            "errors",
            FigureKind.OUTCOME,
            "requests",
            "the clients' requests that failed",
            by=FigureScope.VM,
        ),
        Figure(
            "traffic_availability",
            FigureKind.OUTCOME,
            "share",
            "of the requests that VMs sent to others, answered",
            by=FigureScope.VM,
        ),
        Figure(
            "traffic_errors",
            FigureKind.OUTCOME,
            "requests",
            "the requests of VMs to others that were lost",
            by=FigureScope.VM,
        ),
        Figure(
            "traffic_longest_gap_s",
            FigureKind.OUTCOME,
            "s",
            "the longest a VM went unanswered by another",
            by=FigureScope.VM,
        ),
        Figure(
            "service_lost_s",
            FigureKind.OUTCOME,
            "s",
            "time without answers × share of the users that had none; of the worst service",
            by=FigureScope.SERVICE,
        ),
        Figure(
            "service_longest_outage_s",
            FigureKind.OUTCOME,
            "s",
            "the longest that some users of a service had no answer",
            by=FigureScope.SERVICE,
        ),
        Figure(
            "service_degraded_s",
            FigureKind.OUTCOME,
            "s",
            "time without something that a service only wants; of the worst service",
            by=FigureScope.SERVICE,
        ),
        Figure(
            "migrations_moved", FigureKind.OUTCOME, "migrations", "live migrations that moved a VM"
        ),
        Figure("migration_downtime_s", FigureKind.OUTCOME, "s", "the longest pause of a migration"),
        Figure(
            "ready_share",
            FigureKind.OUTCOME,
            "share",
            "of the processor time that VMs demanded: they waited for it",
        ),
        Figure("moves", FigureKind.OUTCOME, "moves", "migrations by balancing"),
        Figure(
            "returns",
            FigureKind.OUTCOME,
            "moves",
            "moves of VMs back to a host that they left within six intervals",
        ),
        Figure("energy_kwh", FigureKind.OUTCOME, "kWh", "energy that the hosts used"),
        Figure(EXIT_CODE, FigureKind.OUTCOME, "", "of a check at the end", by=FigureScope.CHECK),
        Figure("violations", FigureKind.OUTCOME, "violations", "invariants that were broken"),
    )
}
