"""Data that the copies and moves of a run were timed with, although the file doesn't state it."""

from __future__ import annotations

from fusion.chaos.experiment.evidence import Run
from fusion.storage.data_copies import ASSUMED_DATA


def assumed_data(run: Run) -> str:
    """Return the assumption, if any copy has rested on it."""
    is_assumed = any(event.kind == ASSUMED_DATA for event in run.events)
    return "volumes are timed as half full (their datastore has no 'used')" if is_assumed else ""
