"""Schema of the disk loads of guests, and of the limits of volumes, in a datacenter file."""

from __future__ import annotations

from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import did_you_mean, shown
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import ByteRate, Number, Proportion
from fusion.errors import InvalidInput
from fusion.storage.load_spec import BOOT_READ_SHARE, DISK_PROFILES, VolumeQos

#: Least limits that FusionCompute accepts.
LEAST_IOPS, LEAST_BYTES_S = 16, 8_000

_Operations = Annotated[Number, Limits(0, 1e9)]
_IopsLimit = Annotated[Number, Limits(LEAST_IOPS)]
_RateLimit = Annotated[ByteRate, Limits(LEAST_BYTES_S)]


class DiskLoad(Entry):
    iops: _Operations = 0.0
    rate: ByteRate | None = None
    reads: Proportion = 0.5
    follows: Literal["nothing", "cpu"] = "nothing"
    boot_iops: _Operations = 0.0
    boot_reads: Proportion = BOOT_READ_SHARE


class Qos(Entry):
    read_iops: _IopsLimit | None = None
    write_iops: _IopsLimit | None = None
    total_iops: _IopsLimit | None = None
    read_rate: _RateLimit | None = None
    write_rate: _RateLimit | None = None
    total_rate: _RateLimit | None = None
    weight: Annotated[Number, Limits(0.01, 100)] = VolumeQos().weight


def _profile(value: object) -> object:
    if isinstance(value, dict):
        return value
    if not isinstance(value, str):
        raise InvalidInput(
            f"{shown(value)} is not a disk load; write desktop, or a mapping such as "
            "{iops: 50, reads: 70%}"
        )
    if value not in DISK_PROFILES:
        hint = did_you_mean(value, [*DISK_PROFILES])
        if value[:1].isdigit():
            hint = f"the sizes of disks are written as volumes: [{{size: {value}}}]"
        raise InvalidInput(f"{value!r} is not a disk load; {hint}")
    load = DISK_PROFILES[value].load
    return {
        "iops": load.works.iops,
        "reads": load.works.read_share,
        "boot_iops": load.boots.iops,
        "boot_reads": load.boots.read_share,
    }


DiskLoadOrProfile = Annotated[DiskLoad, Before(_profile)]
