"""Services as a table."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api.operations.services import state_of
from cluster.cli.terminal.columns import Column
from cluster.rpc.v1 import services_pb2 as pb
from fusion.base.names import format_names
from fusion.units import format_duration

#: VMs without answers that a row names.
NAMED = 3


def service_columns(services: Iterable[pb.Service], now_s: float) -> list[Column]:
    found = list(services)
    return [
        Column("SERVICE", [each.name for each in found]),
        Column("STATE", list(map(state_of, found)), coloured=True),
        Column(
            "FOR", [format_duration(max(now_s - each.since_s, 0.0)) for each in found], right=True
        ),
        Column("MISSING", [each.reason or "-" for each in found]),
        Column("NO ANSWER FROM", list(map(_silent, found)), dispensable=1),
    ]


def _silent(service: pb.Service) -> str:
    vms = [f"{each.vm} ({each.host or 'on no host'})" for each in service.silent]
    return format_names(vms, NAMED) or "-"
