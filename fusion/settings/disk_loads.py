"""Configuration of a guest's disk load, and of the limits that a volume has."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

#: Size of one operation in a sequential transfer. Clouds account for them in the same way.
TRANSFER_BYTES = 256 << 10

#: Size of an operation where only their number is known.
OPERATION_BYTES = 4 << 10

#: Share of reads in the boot of a desktop: 60 to 70 % (Citrix CTX135986).
BOOT_READ_SHARE = 0.65


@dataclass(frozen=True, slots=True)
class DiskRate:
    """Operations per second, the bytes that they transfer, and the share of reads in both."""

    iops: float = 0.0
    bytes_s: float = 0.0
    read_share: float = 0.5

    @classmethod
    def of(cls, iops: float, read_share: float, bytes_s: float | None = None) -> DiskRate:
        """Return the rate of ``iops``; by default they have ``OPERATION_BYTES`` each."""
        return cls(iops, iops * OPERATION_BYTES if bytes_s is None else bytes_s, read_share)

    @property
    def operations_s(self) -> float:
        """Operations that an array counts: a large one is several."""
        return max(self.iops, self.bytes_s / TRANSFER_BYTES)

    @property
    def written_bytes_s(self) -> float:
        return self.bytes_s * (1.0 - self.read_share)


@dataclass(frozen=True, slots=True)
class DiskLoad:
    """Disk load of a guest: while it ``works``, and while it ``boots``.

    With ``scaled``, the load at work is that at full load of its processors, and falls with them.
    """

    works: DiskRate = field(default_factory=DiskRate)
    boots: DiskRate = field(default_factory=DiskRate)
    scaled: bool = False


@dataclass(frozen=True, slots=True)
class VolumeQos:
    """Limits of a volume, infinite if there are none, and its weight where an array is full.

    The totals are of reads and writes together.
    """

    read_iops: float = math.inf
    write_iops: float = math.inf
    read_bytes_s: float = math.inf
    write_bytes_s: float = math.inf
    weight: float = 1.0
    total_iops: float = math.inf
    total_bytes_s: float = math.inf

    def less(self, writes_s: float, bytes_s: float) -> VolumeQos:
        """Return the limits that other writes leave."""
        return replace(
            self,
            write_iops=max(self.write_iops - writes_s, 0.0),
            write_bytes_s=max(self.write_bytes_s - bytes_s, 0.0),
            total_iops=max(self.total_iops - writes_s, 0.0),
            total_bytes_s=max(self.total_bytes_s - bytes_s, 0.0),
        )


NO_QOS = VolumeQos()

#: Fields of ``VolumeQos`` that are limits.
LIMITS = ("read_iops", "write_iops", "total_iops", "read_bytes_s", "write_bytes_s", "total_bytes_s")


def most_operations_s(rate: DiskRate, qos: VolumeQos) -> float:
    """Return the operations per second that ``qos`` leaves of ``rate``.

    A guest keeps its mix: where reads are limited, its writes wait for them.
    """
    reads, writes = rate.read_share, 1.0 - rate.read_share
    share = min(
        _share(qos.read_iops, rate.iops * reads),
        _share(qos.write_iops, rate.iops * writes),
        _share(qos.read_bytes_s, rate.bytes_s * reads),
        _share(qos.write_bytes_s, rate.bytes_s * writes),
        _share(qos.total_iops, rate.iops),
        _share(qos.total_bytes_s, rate.bytes_s),
    )
    return rate.operations_s * share


def _share(limit: float, wanted: float) -> float:
    return limit / wanted if wanted > limit else 1.0


@dataclass(frozen=True, slots=True)
class DiskProfile:
    """Disk load of a kind of guest, with its source."""

    name: str
    source: str
    load: DiskLoad


_PROFILES = (
    DiskProfile(
        name="desktop",
        source="pooled desktop at boot: 150 IOPS, 60 to 70 % reads (Citrix CTX135986); steady "
        "state: nominal",
        load=DiskLoad(
            works=DiskRate.of(10.0, 0.3),
            boots=DiskRate.of(150.0, BOOT_READ_SHARE),
        ),
    ),
    DiskProfile(
        name="personal-desktop",
        source="personal desktop at boot: 400 to 450 IOPS, 60 to 70 % reads (Citrix CTX135986); "
        "steady state: nominal",
        load=DiskLoad(
            works=DiskRate.of(10.0, 0.3),
            boots=DiskRate.of(425.0, BOOT_READ_SHARE),
        ),
    ),
)

#: Packaged profiles by name.
DISK_PROFILES: Mapping[str, DiskProfile] = {profile.name: profile for profile in _PROFILES}
