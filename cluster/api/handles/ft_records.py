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
    """A VM's fault tolerance settings."""

    #: Time between checkpoints.
    interval_s: float
    #: Time without contact before the standby takes over.
    timeout_s: float


class FtPair(Record):
    """A protected VM and its standby. Measurements are None until the first checkpoint."""

    #: ID of the VM.
    vm: str
    vm_name: str
    state: FtState
    reason: str | None
    #: Names of the primary and standby hosts.
    primary: str | None
    standby: str | None
    since_s: float
    takeovers: int
    settings: FtSettings
    #: Measured time between checkpoints.
    interval_s: float | None
    #: Latency added to responses.
    latency_s: float | None
    #: How long the guest pauses at each checkpoint.
    pause_s: float | None
    #: How much longer the guest's work takes, as a fraction.
    slowdown: float | None
    wire_bytes_s: float | None
    checkpoints: int | None
    #: Time since the primary heard from the standby, at its last report; None if that is unknown.
    heartbeat_age_s: float | None


class FtTakeover(Record):
    """A standby's takeover of its VM, without a restart."""

    number: int
    #: ID of the VM.
    vm: str
    vm_name: str
    from_host: str
    to_host: str
    #: ``no-heartbeat``, ``storage-less``, ``planned``, or ``unknown`` if the standby didn't report.
    cause: str
    #: When the VM resumed.
    at_s: float
    #: Time from the primary's last message until then; None if the standby didn't report.
    paused_s: float | None
