"""Schema of the plan by which VMs hibernate and wake."""

from __future__ import annotations

from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, Parsed
from cluster.files.datacenter.schema.values import (
    DurationOrZero,
    PercentAboveZero,
    listed,
)
from fusion.errors import InvalidInput
from fusion.policy.hibernation_plan import NO_PLAN, parse_times


def _times(value: object) -> tuple[int, ...]:
    """Return minutes of the week. YAML's reading of ``7:00`` as a number is undone in ``parse``."""
    texts = listed(value)
    assert isinstance(texts, list)
    for text in texts:
        if not isinstance(text, str):
            raise InvalidInput(
                f"{shown(text)} is not a time; write for example 20:00, or mon-fri 7:30"
            )
    return parse_times(texts)


def _on_request(value: object) -> object:
    return {False: "no", True: "yes"}[value] if isinstance(value, bool) else value


Times = Annotated[tuple[int, ...], Parsed(_times)]


class Hibernation(Entry):
    at: Times = ()
    wake_at: Times = ()
    idle: DurationOrZero = 0.0
    idle_load: PercentAboveZero = NO_PLAN.idle_percent
    wake_on_request: Annotated[Literal["no", "yes", "always"], Before(_on_request)] = "no"
