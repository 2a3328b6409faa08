"""Thresholds of measured alarms: those that operators set, or else the defaults."""

from __future__ import annotations

from dataclasses import astuple

from cluster.roles.vrm.tasks.store import VrmStore
from fusion.availability.alarm_rules.thresholds import DEFAULTS, Threshold, check
from fusion.availability.alarms import ALARMS
from fusion.errors import NotFound

_SELECT = "SELECT name, critical, major, minor, warning, offset FROM alarm_thresholds"


class ThresholdTable:
    """Thresholds by the name of their alarm."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._thresholds = {
            name: DEFAULTS.get(name, Threshold())
            for name, alarm in ALARMS.items()
            if alarm.measured
        }
        stored = {name: Threshold(*limits) for name, *limits in store.read(_SELECT)}
        self._thresholds |= {name: stored[name] for name in self._thresholds if name in stored}

    def all(self) -> dict[str, Threshold]:
        return dict(self._thresholds)

    def set(self, name: str, threshold: Threshold) -> None:
        """Store a threshold. Raises ``NotFound`` or ``InvalidInput``."""
        if name not in self._thresholds:
            known = ", ".join(self._thresholds)
            raise NotFound(f"usage alarm {name!r} not found; choose from: {known}")
        check(threshold)
        self._store.write(
            "REPLACE INTO alarm_thresholds VALUES (?, ?, ?, ?, ?, ?)",
            (name, *astuple(threshold)),
        )
        self._thresholds[name] = threshold
