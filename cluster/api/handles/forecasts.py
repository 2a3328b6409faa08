"""Forecasts of faults."""

from __future__ import annotations

from cluster.api.handles.records import Record, Records
from fusion.chaos.faults.kinds import FaultKind

__all__ = ["Forecast", "ServiceForecast", "VmForecast"]


class VmForecast(Record):
    """Effect of a fault on a VM."""

    vm: str
    host: str
    restarts_on: str | None
    #: Time from the fault until the VM runs again.
    runs_after_s: float | None
    silent_until_healed: bool
    #: Time for which its clients get no answers; None without clients, or without an end.
    silent_s: float | None
    why_down: str | None
    down_already: bool


class ServiceForecast(Record):
    """Effect of a fault on a service."""

    service: str
    down_until_healed: bool
    #: None: until the fault is healed.
    lost_s: float | None
    degraded_s: float
    reason: str
    down_already: bool


class Forecast(Record):
    """Effects that a fault would have, simulated from the present state."""

    #: Always true.
    forecast: bool
    kind: FaultKind
    targets: list[str]
    lasts_s: float | None
    #: Those that stop, or whose clients get no answers.
    vms: Records[VmForecast]
    services: Records[ServiceForecast]
    #: Time that restarts can take less or more.
    spread_s: float
    #: Sentences on how the simulation differs from the datacenter.
    notes: list[str]
    #: Sentences on lost quorums, resets by watchdogs, and management that is down.
    causes: list[str]
    #: Sentence on the platform whose timers were used, and on the boot times.
    timers: str


COMMANDS: dict[str, str] = {}
