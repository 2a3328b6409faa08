"""Schema of the disk loads of guests, and of the limits of volumes, in a datacenter file."""

from __future__ import annotations

from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import did_you_mean, shown
from cluster.files.datacenter.schema.readers import Before, Limits, one_of
from cluster.files.datacenter.schema.values import ByteRate, Number, Proportion
from fusion.errors import InvalidInput
from fusion.settings.disk_loads import BOOT_READ_SHARE, DISK_PROFILES, VolumeQos

#: Least limits that FusionCompute accepts.
LEAST_IOPS, LEAST_BYTES_S = 16, 8_000

_Operations = Annotated[Number, Limits(0, 1e9)]
_IopsLimit = Annotated[Number, Limits(LEAST_IOPS)]
_RateLimit = Annotated[ByteRate, Limits(LEAST_BYTES_S)]


class DiskLoad(Entry):
    iops: _Operations = 0.0
    """I/O operations per second while the guest is running."""
    rate: ByteRate | None = None
    """Bytes the guest reads and writes per second. Default: 4KiB per operation."""
    reads: Proportion = 0.5
    """Share of the operations and bytes that are reads."""
    follows: Literal["nothing", "cpu"] = "nothing"
    """Use `cpu` to apply `iops` and `rate` at full CPU load and scale them down with it."""
    boot_iops: _Operations = 0.0
    """I/O operations per second while the guest is booting."""
    boot_reads: Proportion = BOOT_READ_SHARE
    """Share of reads while the guest is booting."""


class Qos(Entry):
    read_iops: _IopsLimit | None = None
    """Maximum read operations per second."""
    write_iops: _IopsLimit | None = None
    """Maximum write operations per second."""
    total_iops: _IopsLimit | None = None
    """Maximum total operations per second."""
    read_rate: _RateLimit | None = None
    """Maximum bytes read per second, at least 8kB/s."""
    write_rate: _RateLimit | None = None
    """Maximum bytes written per second, at least 8kB/s."""
    total_rate: _RateLimit | None = None
    """Maximum total bytes per second, at least 8kB/s."""
    weight: Annotated[Number, Limits(0.01, 100)] = VolumeQos().weight
    """The volume's weight when its array can't keep up with all volumes."""


_VOLUMES = "to define disks, use volumes: [{size: 32GiB, datastore: NAME}]"


def _profile(value: object) -> object:
    if isinstance(value, dict):
        return value
    if not isinstance(value, str):
        raise InvalidInput(
            f"{shown(value)} is not a disk load; use desktop, or a mapping such as {{iops: 50, "
            f"reads: 70%}}; {_VOLUMES}"
        )
    if value not in DISK_PROFILES:
        hint = did_you_mean(value, [*DISK_PROFILES], f"{_VOLUMES}; available loads")
        if value[:1].isdigit():
            size = f"{value}iB" if value.endswith(("M", "G", "T")) else value
            hint = f"to set a disk size, use volumes: [{{size: {size}}}]"
        raise InvalidInput(f"{value!r} is not a disk load; {hint}")
    load = DISK_PROFILES[value].load
    return {
        "iops": load.works.iops,
        "reads": load.works.read_share,
        "boot_iops": load.boots.iops,
        "boot_reads": load.boots.read_share,
    }


DiskLoadOrProfile = Annotated[DiskLoad, Before(_profile, one_of(DISK_PROFILES))]
