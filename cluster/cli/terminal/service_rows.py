"""Services in a status."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.api.operations.services import state_of
from cluster.cli.terminal.columns import Column
from cluster.rpc.v1 import services_pb2 as pb
from fusion.availability.services.spec import format_group
from fusion.base.names import format_names
from fusion.units import format_duration

#: VMs without answers that a row names.
NAMED = 3

#: Services that a line names.
LISTED = 10


def service_columns(services: Iterable[pb.Service], now_s: float) -> list[Column]:
    found = list(services)
    return [
        Column("SERVICE", [each.name for each in found]),
        Column("STATE", list(map(state_of, found)), coloured=True),
        Column(
            "FOR", [format_duration(max(now_s - each.since_s, 0.0)) for each in found], right=True
        ),
        Column("MISSING", [format_group(each.reason) or "-" for each in found]),
        Column("NO ANSWER FROM", list(map(_silent, found))),
    ]


def leaders_of(services: Iterable[pb.Service]) -> str:
    leaders = [
        f"{it.vm} ({it.host or 'on no host'}) of {each.name}"
        for each in services
        for it in each.leaders
    ]
    return format_names(leaders, LISTED)


def totals_of(services: Sequence[pb.Service]) -> dict[str, str]:
    """Return the services with lost and with unmeasured time, the worst first, by a label."""
    totals_s = {
        "lost time": {each.name: each.lost_s for each in services if each.lost_s},
        "not measured": {each.name: each.unmeasured_s for each in services if each.unmeasured_s},
    }
    return {label: _worst_first(own) for label, own in totals_s.items() if own}


def _worst_first(totals_s: dict[str, float]) -> str:
    names = sorted(totals_s, key=lambda name: -totals_s[name])
    return format_names([f"{name} {format_duration(totals_s[name])}" for name in names], LISTED)


def _silent(service: pb.Service) -> str:
    vms = [f"{each.vm} ({each.host or 'on no host'})" for each in service.silent]
    return format_names(vms, NAMED) or "-"
