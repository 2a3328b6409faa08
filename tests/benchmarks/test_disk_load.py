"""Time of renewals of 10,000 VMs on 1,000 hosts, with and without disk loads."""

from __future__ import annotations

import gc
import os
import time
from dataclasses import replace

from cluster.files.datacenter import load
from cluster.simulated.world.world import SimulatedWorld
from fusion.settings.disk_loads import DiskLoad, DiskRate
from fusion.spec import Datacenter

LAUNCH_S, LASTING_S = 40.0, float(os.environ.get("FUSION_BENCHMARK_LASTING", "300"))
MOST_MS = 20.0

#: All VMs together want 500,000 operations a second at half load.
LOAD = DiskLoad(works=DiskRate.of(100.0, 0.7), boots=DiskRate.of(150.0, 0.65), scaled=True)


def took_s(datacenter: Datacenter) -> float:
    """Return the processor time of the minutes after the launch."""
    world = SimulatedWorld(datacenter, seed=1)
    world.launch()
    world.run_until(LAUNCH_S)
    gc.collect()  # or the garbage of the launch would be collected at any time after it
    began_s = time.process_time()
    world.run_until(LAUNCH_S + LASTING_S)
    ended_s = time.process_time()
    world.close()
    return ended_s - began_s


def test_renewals_stay_cheap() -> None:
    plain = load("thousand")
    loaded = tuple(replace(vm, spec=replace(vm.spec, disk=LOAD)) for vm in plain.vms)
    fast = replace(plain.arrays[0], iops=2e6, service_s=5e-5)
    renewals = LASTING_S / plain.renewal_s * len(plain.hosts) / plain.hosts_per_actor
    without_s = took_s(replace(plain, arrays=(fast,)))
    for name, array in (("enough", fast), ("overloaded", replace(fast, iops=2e5))):
        with_s = took_s(replace(plain, vms=loaded, arrays=(array,)))
        more_ms = 1e3 * (with_s - without_s) / renewals
        print(f"{name}: {with_s:.2f} s, without {without_s:.2f} s: {more_ms:.2f} ms per renewal")
        assert more_ms < MOST_MS
