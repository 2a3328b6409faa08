"""Records of fault tolerance, which VMs, hosts and the datacenter share."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.handles.records import Record

__all__ = ["FtPair", "FtSettings", "FtState", "FtTakeover"]


class FtState(StrEnum):
    """State of a protected VM; it is ``unprotected`` while it waits for a standby."""

    UNPROTECTED = "unprotected"
    COPYING = "copying"
    PROTECTED = "protected"
    CHANGING = "changing"
    ALONE = "alone"
    LOST = "lost"


class FtSettings(Record):
    """Settings of a protection."""

    #: Time between two checkpoints.
    interval_s: float
    #: Silence after which the standby takes over.
    timeout_s: float


class FtPair(Record):
    """A protected VM and its standby. Its figures are None before the first checkpoint."""

    #: Id of the VM.
    vm: str
    vm_name: str
    state: FtState
    reason: str | None
    #: Names of the two hosts.
    primary: str | None
    standby: str | None
    since_s: float
    takeovers: int
    settings: FtSettings
    #: Measured time between two checkpoints.
    interval_s: float | None
    #: Time by which answers come later.
    latency_s: float | None
    #: Pause of the guest at each checkpoint.
    pause_s: float | None
    #: Share of 1 by which work takes longer.
    slowdown: float | None
    wire_bytes_s: float | None
    checkpoints: int | None
    #: Time since the primary heard from the standby, at its last report; None if that is unknown.
    heartbeat_age_s: float | None


class FtTakeover(Record):
    """A standby has continued its VM, without a restart."""

    number: int
    #: ID of the VM.
    vm: str
    vm_name: str
    from_host: str
    to_host: str
    #: ``no-heartbeat``, ``storage-less``, ``planned``, or ``unknown`` if the standby didn't report.
    cause: str
    #: When the VM continued.
    at_s: float
    #: Time from the primary's last message until then; None if the standby didn't report.
    paused_s: float | None
