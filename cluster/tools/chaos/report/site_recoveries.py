"""Recoveries of groups at another site: what was lost, and the order and time of the starts."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.tables import grid
from fusion.availability.sites import RecoveryKind
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Run, SiteRecovery
from fusion.chaos.experiment.formatting import NOTHING, format_seconds

#: Limit of the VMs that a row names.
NAMED = 8

_HEADINGS = ("#Step", "VMs", "#Started", "#Responding")

_CAUSES = {
    RecoveryKind.PLANNED: "took over {} as planned",
    RecoveryKind.FORCED: "took over {} by force",
    RecoveryKind.RESUMED: "restarted {} because the other site abandoned its failover",
    RecoveryKind.TEST: "tested {}",
}


def site_recoveries(run: Run) -> list[Markup]:
    """Return sentences and a table for each recovery."""
    parts = []
    for recovery in run.site_recoveries:
        parts.append(element("p", f"{_describe_recovery(recovery)} {_loss(recovery, run)}"))
        rows = [
            (str(number), format_names(step.vms, NAMED), _at(step.started_s), _at(step.answered_s))
            for number, step in enumerate(recovery.steps, 1)
        ]
        parts.append(grid(f"Startup of {recovery.group} at {recovery.site}", _HEADINGS, rows))
    return parts


def _describe_recovery(recovery: SiteRecovery) -> str:
    cause = _CAUSES[RecoveryKind(recovery.kind)].format(f"group {recovery.group}")
    began = f"At {format_seconds(recovery.began_s)}, {recovery.site} {cause}."
    if recovery.lasted_s is None:
        return f"{began} Not all VMs responded: {recovery.problem or 'the run ended first'}."
    lasted, bound = format_seconds(recovery.lasted_s), format_seconds(recovery.bound_s)
    return f"{began} All VMs were responding after {lasted}; the calculated limit is {bound}."


def _loss(recovery: SiteRecovery, run: Run) -> str:
    """Return a sentence on what the ledgers lack, which only a recovery by force may cause."""
    if recovery.kind != RecoveryKind.FORCED:
        return ""
    copy = (
        f"The copy was {format_seconds(recovery.began_s - recovery.copy_s)} old when the failover "
        "was requested."
    )
    vms = {vm for step in recovery.steps for vm in step.vms}
    clients = [client for client in run.clients if client.vm in vms]
    if not clients or any(client.lost is None for client in clients):
        return f"{copy} Data loss could not be measured."
    lost = sum(client.lost or 0 for client in clients)
    if not lost:
        return f"{copy} No acknowledged entries are missing."
    reach = format_seconds(max(client.lost_reach_s or 0.0 for client in clients))
    entries = "1 acknowledged entry is" if lost == 1 else f"{lost:,} acknowledged entries are"
    return f"{copy} At the end, {entries} missing, going back {reach}."


def _at(instant_s: float | None) -> str:
    return NOTHING if instant_s is None else format_seconds(instant_s)
