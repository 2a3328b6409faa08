"""Published times of VMs that share the processors of a host, compared with modelled ones.

VMs of 2 vCPUs on 16 hyper-threads, all of which compute all the time: message of commit ebce2d836c
of Xen, columns "without this change".
"""

from __future__ import annotations

import pytest

from fusion.fleet.fleet import Fleet
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.numa import VmNuma
from fusion.settings.scheduler import Scheduler
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec

MHZ = 2400.0


def speed(vms: int, memory: GuestMemory, *, bound: bool) -> float:
    """Return the work of each guest in a second, relative to vCPUs with cores of their own."""
    host = HostSpec(
        "h", "c", "", 2, 4, MHZ, 16 * GIB, NO_DOM0, threads_per_core=2, scheduler=Scheduler()
    )
    fleet = Fleet([host])
    fleet.power_on("h")
    numa = VmNuma(cpus=(0, 1)) if bound else VmNuma()
    for number in range(1, vms + 1):
        size, qos = (2, MHZ, GIB), CpuQos(2000)
        spec = VmSpec(f"vm-{number}", "c", *size, qos, Constant(100), memory=memory, numa=numa)
        fleet.start("h", number, spec, seed=number)
    fleet.advance(20.0)
    paces, used_mhz = fleet.paces.use(), fleet.view().vms.cpu_used_mhz
    assert paces is not None
    waited = fleet.view().vms.cpu_ready_s > 0
    assert waited.all() if 2 * vms > host.cpus else not waited.any()  # a thread is a processor
    speeds = used_mhz / (2 * MHZ) / (1.0 + paces.stalls)
    assert speeds.max() == pytest.approx(speeds.min())
    return float(speeds[0])


@pytest.mark.parametrize(("vms", "took_s"), [(2, 47.8), (6, 62.7), (10, 90.3)])
def test_hyper_threads_are_not_full_cores(vms: int, took_s: float) -> None:
    """Sysbench, which uses no memory to speak of."""
    computes = GuestMemory(intensity=0.0)
    assert 47.8 / speed(vms, computes, bound=True) == pytest.approx(took_s, rel=0.02)


@pytest.mark.parametrize("vms", [2, 6, 10])
def test_bound_vcpus_keep_their_caches(vms: int) -> None:
    """SPECjbb2005 with bound vCPUs does 15 % more, however many VMs there are."""
    database = GuestMemory(intensity=0.3)
    gain = speed(vms, database, bound=True) / speed(vms, database, bound=False)
    assert gain == pytest.approx(1.15, abs=0.01)
