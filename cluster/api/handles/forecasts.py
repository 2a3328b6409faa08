"""Forecasts of faults."""

from __future__ import annotations

from cluster.api.handles.outages import OutageAccount
from cluster.api.handles.records import Record, Records
from fusion.chaos.faults.kinds import FaultKind

__all__ = ["Forecast", "ServiceForecast", "VmForecast"]


class VmForecast(Record):
    """Effect of a fault on a VM."""

    vm: str
    host: str
    restarts_on: str | None
    #: Time from the fault until the VM is running again.
    runs_after_s: float | None
    silent_until_healed: bool
    #: How long its clients get no responses; None if it has no clients, or the outage doesn't end.
    silent_s: float | None
    why_down: str | None
    down_already: bool
    #: Whether a volume is permanently lost, so that healing doesn't help.
    data_lost: bool


class ServiceForecast(Record):
    """Effect of a fault on a service."""

    service: str
    down_until_healed: bool
    #: None if it stays down until the fault is healed.
    lost_s: float | None
    degraded_s: float
    reason: str
    down_already: bool
    #: Whether it stays down because its VMs have lost volumes.
    data_lost: bool


class Forecast(Record):
    """The effects that a fault would have, simulated from the current state."""

    #: Always true.
    forecast: bool
    kind: FaultKind
    targets: list[str]
    lasts_s: float | None
    #: VMs that stop, or whose clients get no responses.
    vms: Records[VmForecast]
    services: Records[ServiceForecast]
    #: How much restart times can vary, in either direction.
    spread_s: float
    #: Why the simulation gave up before the effects were over. All times are then lower bounds.
    unfinished: str | None
    #: Notes on how the simulation differs from the datacenter.
    notes: list[str]
    #: Notes on quorum losses, watchdog resets, management outages and pools.
    causes: list[str]
    #: Note on which platform's timers were used, the boot times, and the storage assumptions.
    timers: str
    #: Outage breakdowns for these services and VMs. Times are relative to the start of the fault.
    accounts: Records[OutageAccount]


COMMANDS: dict[str, str] = {}
