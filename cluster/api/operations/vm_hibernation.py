"""Settings of the plan by which a VM hibernates and wakes."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api import values
from cluster.api.operations.arguments import several
from cluster.api.operations.quantities import is_none, percent
from cluster.api.values import Duration
from cluster.rpc.enumerations import WAKES_ON_REQUEST
from cluster.rpc.v1 import common_pb2 as common
from fusion.errors import InvalidInput
from fusion.settings.hibernation import WakeOnRequest, parse_times


def set_plan(
    plan: common.HibernationPlan,
    *,
    at: Iterable[str] | None,
    wake_at: Iterable[str] | None,
    idle: Duration | None,
    idle_load: float | str | None,
    wake_on_request: str | None,
) -> list[str]:
    """Set the given values in ``plan``; return their paths in ``VmSpec``."""
    fields = []
    if at is not None:
        plan.at.extend(_times(at, "--hibernate-at"))
        fields.append("at")
    if wake_at is not None:
        plan.wake_at.extend(_times(wake_at, "--wake-at"))
        fields.append("wake_at")
    if idle is not None:
        plan.idle_s = 0.0 if is_none(idle) else values.duration(idle, "--idle")
        fields.append("idle_s")
    if idle_load is not None:
        plan.idle_percent = percent(idle_load, "--idle-load")
        if not plan.idle_percent:
            raise InvalidInput(
                "--idle-load: must be above 0; use '--idle none' to disable idle hibernation"
            )
        fields.append("idle_percent")
    if wake_on_request is not None:
        wanted = values.word(WakeOnRequest, wake_on_request, "--wake-on-request")
        plan.wake_on_request = WAKES_ON_REQUEST[wanted]
        fields.append("wake_on_request")
    return [f"hibernation.{field}" for field in fields]


def _times(given: Iterable[str], option: str) -> tuple[int, ...]:
    texts = [str(each) for each in several(given)]
    if len(texts) == 1 and is_none(texts[0]):
        return ()
    return values.parsed(lambda _: parse_times(texts), texts, option)
