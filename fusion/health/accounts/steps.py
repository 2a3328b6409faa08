"""Steps: the expected parts of a VM's return that have not begun yet."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.health.accounts.causes import Cause


@dataclass(frozen=True, slots=True)
class Step:
    """One expected wait. It begins when the one before it ends, and is endless without a timer."""

    cause: Cause
    #: Host, VM or array that the words of the cause name.
    subject: str
    lasts_s: float = 0.0
