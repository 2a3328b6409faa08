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
from fusion.settings.hibernation import NO_PLAN, parse_times


def _times(value: object) -> tuple[int, ...]:
    """Return minutes of the week. YAML's reading of ``7:00`` as a number is undone in ``parse``."""
    texts = listed(value)
    assert isinstance(texts, list)
    for text in texts:
        if not isinstance(text, str):
            raise InvalidInput(f"{shown(text)} is not a time; for example, 20:00 or mon-fri 7:30")
    return parse_times(texts)


def _on_request(value: object) -> object:
    return {False: "no", True: "yes"}[value] if isinstance(value, bool) else value


# Other readers of YAML take 20:00 for a number.
Times = Annotated[tuple[int, ...], Parsed(_times, Annotated[list[str | int], Before(listed)])]


class Hibernation(Entry):
    at: Times = ()
    """Hibernation times: every day (`20:00`), on one day (`sat 9:00`) or on several (`mon-fri
    20:00`). Can also be a list of times."""
    wake_at: Times = ()
    """Wake-up times, in the same format."""
    idle: DurationOrZero = 0.0
    """Idle time before a VM hibernates, at least 1m. Default: never."""
    idle_load: PercentAboveZero = NO_PLAN.idle_percent
    """A VM counts as idle below this load."""
    wake_on_request: Annotated[Literal["no", "yes", "always"], Before(_on_request, bool)] = "no"
    """`yes` wakes a VM on the first client request, unless an operator hibernated it. `always`
    wakes it even then."""
