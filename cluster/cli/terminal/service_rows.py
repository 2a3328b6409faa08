"""Services in a status."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.api.operations.services import state_of
from cluster.cli.terminal.columns import Column
from cluster.rpc.v1 import services_pb2 as pb
from fusion.availability.services.error_budget import error_budget, format_budget
from fusion.base.names import format_names
from fusion.settings.services import format_group
from fusion.units import format_duration

#: VMs without answers that a row names.
NAMED = 3

#: Services that a line names.
LISTED = 10


def service_columns(services: Iterable[pb.Service], now_s: float) -> list[Column]:
    found = list(services)
    columns = [
        Column("SERVICE", [each.name for each in found]),
        Column("STATE", list(map(state_of, found)), coloured=True),
        Column(
            "FOR", [format_duration(max(now_s - each.since_s, 0.0)) for each in found], right=True
        ),
        Column("MISSING", [format_group(each.reason) or "-" for each in found]),
        Column("NOT RESPONDING", [_with_hosts(each.silent) for each in found]),
    ]
    if any(each.cut_off for each in found):
        columns.append(Column("LINKS TO OTHER MEMBERS", list(map(_links, found))))
    return columns


def leaders_of(services: Iterable[pb.Service]) -> str:
    leaders = [
        f"{it.vm} ({it.host or 'no host'}) for {each.name}"
        for each in services
        if state_of(each) != "down"
        for it in each.leaders
    ]
    return format_names(leaders, LISTED)


def totals_of(
    services: Sequence[pb.Service], now_s: float, with_objective: Sequence[str]
) -> dict[str, str]:
    """Return the services with lost and with unmeasured time, the worst first, by a label."""
    lost = sorted((it for it in services if it.lost_s), key=lambda it: -it.lost_s)
    unmeasured = sorted((it for it in services if it.unmeasured_s), key=lambda it: -it.unmeasured_s)
    totals = {
        "downtime": [_lost(it, now_s, has_objective=it.name in with_objective) for it in lost],
        "not measured": [f"{it.name} {format_duration(it.unmeasured_s)}" for it in unmeasured],
    }
    return {label: format_names(own, LISTED) for label, own in totals.items() if own}


def _lost(service: pb.Service, now_s: float, *, has_objective: bool) -> str:
    downtime = f"{service.name} {format_duration(service.lost_s)}"
    if not has_objective:
        return downtime
    budget = error_budget(service.objective, service.lost_s, now_s)
    used, period_s = budget["error_budget_used"], budget["error_budget_period_s"]
    share = format_budget(used, period_s, at_least=service.unmeasured_s > 0)
    return f"{downtime} ({share})"


def _links(service: pb.Service) -> str:
    how = {"unknown": "slow or lossy", "degraded": "lost or degraded"}.get(state_of(service), "cut")
    return f"{how} at {_with_hosts(service.cut_off)}" if service.cut_off else "-"


def _with_hosts(vms: Iterable[pb.Service.SilentVm]) -> str:
    return format_names([f"{each.vm} ({each.host or 'no host'})" for each in vms], NAMED) or "-"
