"""Options of ``vm set`` for the plan by which a VM hibernates and wakes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.values import duration
from cluster.cli.terminal.options import percentage
from cluster.rpc.enumerations import WAKES_ON_REQUEST
from cluster.rpc.v1 import common_pb2 as common
from fusion.errors import InvalidInput
from fusion.policy.hibernation_plan import WakeOnRequest, parse_times

_TIMES = "such as 20:00 or 'mon-fri 7:30'; repeat it for several, or write none."

HibernateAt = Annotated[
    list[str] | None,
    typer.Option(metavar="TIME", help=f"Time at which the VM hibernates, {_TIMES}"),
]
WakeAt = Annotated[
    list[str] | None, typer.Option(metavar="TIME", help=f"Time at which the VM wakes, {_TIMES}")
]
Idle = Annotated[
    str | None,
    typer.Option(metavar="TIME", help="Idle time after which the VM hibernates, or none."),
]
IdleLoad = Annotated[
    float | None,
    typer.Option(
        parser=percentage, metavar="P", help="CPU load below which the VM is idle, in per cent."
    ),
]
OnRequest = Annotated[
    WakeOnRequest | None,
    typer.Option(
        help="Wake at the first request of a client; 'always' also after 'fusion vm hibernate'."
    ),
]


def set_plan(
    plan: common.HibernationPlan,
    *,
    at: Sequence[str] | None,
    wake_at: Sequence[str] | None,
    idle: str | None,
    idle_load: float | None,
    wake_on_request: WakeOnRequest | None,
) -> list[str]:
    """Set the given values in ``plan``; return their paths in ``VmSpec``."""
    fields = []
    if at:
        plan.at.extend(_times(at, "--hibernate-at"))
        fields.append("at")
    if wake_at:
        plan.wake_at.extend(_times(wake_at, "--wake-at"))
        fields.append("wake_at")
    if idle is not None:
        plan.idle_s = 0.0 if idle.lower() == "none" else duration(idle, "--idle")
        fields.append("idle_s")
    if idle_load is not None:
        if not idle_load:
            raise InvalidInput(
                "--idle-load: it is above 0; '--idle none' ends hibernation when idle"
            )
        plan.idle_percent = idle_load
        fields.append("idle_percent")
    if wake_on_request is not None:
        plan.wake_on_request = WAKES_ON_REQUEST[wake_on_request]
        fields.append("wake_on_request")
    return [f"hibernation.{field}" for field in fields]


def _times(texts: Sequence[str], option: str) -> tuple[int, ...]:
    if [text.lower() for text in texts] == ["none"]:
        return ()
    try:
        return parse_times(texts)
    except InvalidInput as mistake:
        raise InvalidInput(f"{option}: {mistake}") from None
