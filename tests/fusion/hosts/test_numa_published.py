"""Published gains of placing VMs on NUMA nodes, measured on modelled hosts.

Kernel builds and lmbench on a host with 8 nodes of 4 cores, with guests that run at once: message
of commit 22b984ae9a of Xen, by Andre Przywara.
"""

from __future__ import annotations

import pytest

from fusion.fleet.fleet import Fleet
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.numa import HostNuma
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec

MHZ = 2000.0
BUILD = GuestMemory()
COPY = GuestMemory(intensity=1.0)  # does nothing but read memory


def speeds(
    guests: int, vcpus: int, memory: GuestMemory, *, placement: bool, nodes: int = 8
) -> list[float]:
    """Return the work of each guest in a second, relative to vCPUs that have a core and near memory
    to themselves.
    """
    numa = HostNuma(nodes=nodes, placement=placement)
    host = HostSpec("h", "c", "", nodes, 4, MHZ, nodes * 16 * GIB, dom0=NO_DOM0, numa=numa)
    fleet = Fleet([host])
    fleet.power_on("h")
    for number in range(1, guests + 1):
        size = vcpus, MHZ, 2 * GIB
        spec = VmSpec(f"vm-{number}", "c", *size, CpuQos(1000), Constant(100), memory=memory)
        fleet.start("h", number, spec, seed=number)
    for second in range(0, 100, 10):
        fleet.advance(float(second))
    use = fleet.numa.use()
    assert use is not None
    used_mhz = fleet.view().vms.cpu_used_mhz
    return [
        float(mhz / (vcpus * MHZ) / (1.0 + stalls))
        for mhz, stalls in zip(used_mhz, use.stalls, strict=True)
    ]


def build_gain(guests: int, vcpus: int, nodes: int = 8) -> float:
    """Return by how many percent placement shortens the average build."""
    with_it, without = (
        sum(1.0 / speed for speed in speeds(guests, vcpus, BUILD, placement=on, nodes=nodes))
        for on in (True, False)
    )
    return 100.0 * (1.0 - with_it / without)


@pytest.mark.parametrize(
    ("vcpus", "guests", "published"),
    [
        (1, 1, 3.4),
        (1, 7, 4.2),
        (1, 15, 7.3),
        (1, 23, 9.7),
        (2, 1, 1.1),
        (2, 7, 7.7),
        (2, 15, 17.4),
        (2, 23, 15.7),
    ],
)
def test_placement_shortens_kernel_builds_as_published(
    vcpus: int, guests: int, published: float
) -> None:
    assert build_gain(guests, vcpus) == pytest.approx(published, abs=3.0)


def test_a_host_with_four_nodes_gains_as_published() -> None:
    assert build_gain(6, 2, nodes=4) == pytest.approx(7.9, abs=3.0)


@pytest.mark.parametrize(
    ("guests", "anywhere", "placed"),
    [(1, 78.0, 102.3), (7, 45.6, 102.3), (15, 25.8, 48.7), (23, 17.5, 28.0)],
)
def test_guests_that_copy_memory_share_its_bandwidth_as_published(
    guests: int, anywhere: float, placed: float
) -> None:
    for placement, published in ((False, anywhere), (True, placed)):
        found = speeds(guests, 1, COPY, placement=placement)
        assert 102.3 * sum(found) / guests == pytest.approx(published, abs=8.0)
