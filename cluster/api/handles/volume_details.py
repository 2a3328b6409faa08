"""Parts of the attributes of volumes, and the result of their audit."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.handles.records import Record, Records

__all__ = [
    "SilentParty",
    "VolumeAudit",
    "VolumeDifference",
    "VolumeKind",
    "VolumeLimits",
    "VolumeLoad",
    "VolumeMember",
    "VolumeState",
]


class VolumeState(StrEnum):
    """State of a volume; no VM has a ``free`` one."""

    CREATING = "creating"
    FREE = "free"
    ATTACHING = "attaching"
    ATTACHED = "attached"
    DETACHING = "detaching"
    DELETING = "deleting"


class VolumeKind(StrEnum):
    """A ``thick`` volume has all its space at once, a ``thin`` one as it is written."""

    THIN = "thin"
    THICK = "thick"


class VolumeMember(Record):
    """A VM that has a shared volume."""

    vm: str
    vm_id: str
    #: Place of the volume among the disks of that VM.
    index: int


class VolumeLimits(Record):
    """Load limits of a volume; None stands for no limit."""

    read_iops: float | None
    write_iops: float | None
    total_iops: float | None
    read_bytes_s: float | None
    write_bytes_s: float | None
    total_bytes_s: float | None


class VolumeLoad(Record):
    """Disk load that guests put on a volume."""

    iops: float
    bytes_s: float
    #: Share of 1.
    read_share: float
    #: Operations that guests want now, and those that they get.
    wanted_iops: float
    served_iops: float


class VolumeDifference(Record):
    """Something that a host or an array has otherwise than the VRM has stored it."""

    party: str
    vm: str | None
    volume: str | None
    aspect: str
    stored: str | None
    found: str | None


class SilentParty(Record):
    """A host or an array that could not be compared."""

    party: str
    reason: str


class VolumeAudit(Record):
    """Comparison of the volumes at the VRM with those of arrays and hosts."""

    #: Whether all parties have answered, and nothing differs.
    agrees: bool
    #: Numbers of those that were compared.
    volumes: int
    hosts: int
    arrays: int
    differences: Records[VolumeDifference]
    silent: Records[SilentParty]
    #: VMs and volumes that were left out, since a change is under way.
    changing: list[str]
