"""Controllers through which guests reach their disks, and their cost (white paper 3.1.2)."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum


class DiskDevice(StrEnum):
    """Controller of a VM's disks."""

    VIRTIO = "virtio"  # split driver: the guest's half passes whole requests to that of Dom0
    EMULATED = "emulated"  # an IDE controller, whose registers Dom0 emulates
    PASSTHROUGH = "passthrough"  # a function of the host's adapter, which the VM has to itself


#: Cores of Dom0 for each byte per second through a split driver: at most 70 % of one for 1 GiB/s
#: (Firecracker, SPECIFICATION.md: the emulation thread of its block device).
CORES_PER_BYTE_S = 0.7 / 2**30

#: Work of Dom0 for a byte, relative to a split driver. In sequential writes, that is twice as fast
#: as an emulated IDE controller (Proxmox VE, administration guide, 10.1).
RELATIVE_WORK: Mapping[DiskDevice, float] = {
    DiskDevice.VIRTIO: 1.0,
    DiskDevice.EMULATED: 2.0,
    DiskDevice.PASSTHROUGH: 0.0,
}
