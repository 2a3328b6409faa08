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
    """A VM attached to a shared volume."""

    vm: str
    vm_id: str
    #: Position of the volume among that VM's disks.
    index: int


class VolumeLimits(Record):
    """A volume's load limits; None means no limit."""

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
    #: A fraction from 0 to 1.
    read_share: float
    #: IOPS that guests currently demand, and IOPS that they get.
    wanted_iops: float
    served_iops: float


class VolumeDifference(Record):
    """A difference between what a host or array has and what the VRM has stored."""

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
    """A comparison of the VRM's volume records with the arrays and hosts."""

    #: Whether all components responded and nothing differs.
    agrees: bool
    #: How many volumes, hosts and arrays were compared.
    volumes: int
    hosts: int
    arrays: int
    differences: Records[VolumeDifference]
    silent: Records[SilentParty]
    #: VMs and volumes that were skipped because a change is in progress.
    changing: list[str]
