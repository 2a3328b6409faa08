"""Lines of the summary, which the readers of files and answers find."""

from __future__ import annotations

import re
from enum import Enum
from typing import NamedTuple

_OWN_CLOCK = re.compile(r" \(at [\d.]+ s [^()]*clock\)")


class Topic(Enum):
    """Sections of the summary, in their order, with their titles."""

    FAULT = "Faults"
    VERDICT = "Verdicts"
    RESTART = "Restarts"
    ALARM = "Alarms"
    GAP = "Client gaps"
    ERROR = "Process errors"
    WARNING = "Process warnings"
    REQUEST = "Operator requests and failed tasks"


class Entry(NamedTuple):
    """Something that began at ``at_s``, and lasted ``until_s``: infinite if it still does."""

    at_s: float
    topic: Topic
    text: str
    until_s: float | None = None
    event: str = ""  # message of the event that a line of a log repeats


def without_clock(message: str) -> str:
    """Return the message of a host without its own time, so that equal ones are equal."""
    return _OWN_CLOCK.sub("", message)
