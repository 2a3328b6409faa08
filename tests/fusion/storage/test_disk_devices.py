"""Cost of the controllers through which guests reach their disks."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.fleet.fleet import Fleet
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.disk_loads import DiskLoad, DiskRate
from fusion.spec import GIB, Constant, CpuQos, HostSpec, VmSpec, VolumeSpec


@pytest.mark.parametrize(
    ("device", "work"),
    [(DiskDevice.VIRTIO, 1), (DiskDevice.EMULATED, 2), (DiskDevice.PASSTHROUGH, 0)],
)
def test_dom0_works_for_what_is_transferred(device: DiskDevice, work: float) -> None:
    fleet = Fleet([HostSpec("h", "c", "", 1, 8, 2000.0, 64 * GIB)])
    fleet.power_on("h")
    disk, volumes = DiskLoad(works=DiskRate(100.0, 4e6)), (VolumeSpec("ds", "san", GIB),)
    spec = VmSpec("vm", "c", 1, 2000.0, GIB, CpuQos(1000), Constant(10), volumes=volumes)
    spec = replace(spec, disk=disk, disk_device=device)
    fleet.start("h", 1, spec, seed=1)
    fleet.advance(20.0)
    fleet.disks.serve("san", 50.0, 20.0)
    use = fleet.disks.use()
    assert use.served_bytes_s.tolist() == pytest.approx([2e6])
    assert use.dom0_bytes_s.tolist() == pytest.approx([2e6 * work])
