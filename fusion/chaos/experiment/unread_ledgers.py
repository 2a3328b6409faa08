"""Reasons for which a figure of data loss has no value."""

from __future__ import annotations

from fnmatch import fnmatchcase

from fusion.availability.services.clients import own_clients
from fusion.base.names import format_names
from fusion.base.not_modelled import REPLICATION
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.missing_requests import OF_LEDGERS
from fusion.chaos.experiment.spec import Condition

#: Limit of the VMs that a sentence names.
NAMED = 5


def unread_ledgers(condition: Condition, run: Run) -> str:
    """Return a clause if the ledgers of ``condition`` were not read, or had nothing to lose."""
    if condition.figure not in OF_LEDGERS:
        return ""
    pattern = condition.pattern or "*"
    matching = own_clients([each for each in run.clients if fnmatchcase(each.vm, pattern)])
    only_durable = condition.figure == "lost_durable_entries"
    counted = [it for it in matching if it.acknowledged and (it.durable or not only_durable)]
    if matching and not counted:
        how = "as on disk " if only_durable else ""
        return f"no writes were acknowledged {how}at all, so none could be lost"
    unread = [client for client in counted if client.lost is None]
    if not unread:
        return ""
    vms = {client.vm for client in unread}
    place = "disk" if all(client.durable for client in unread) else "disk or memory"
    has_others = any(client.vm not in vms for client in counted)
    advice = "; select the other VMs with 'of'" if has_others else ""
    if _leave_replicas(vms, run):
        advice = f"; {REPLICATION}"
    return (
        f"at the end, the {place} of {format_names(sorted(vms), NAMED)} could not be read{advice}"
    )


def _leave_replicas(unread: set[str], run: Run) -> bool:
    """Return whether an ``unread`` VM has a replica that was read, but never got its writes."""
    read = {client.vm for client in run.clients if client.lost is not None} - unread
    groups = (set(service.replicas) for service in run.services)
    return any(replicas & unread and replicas & read for replicas in groups)
