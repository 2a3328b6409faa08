"""Measured use equals the integral of the loads, for any interval of heartbeats and samples."""

from __future__ import annotations

from dataclasses import dataclass

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.world.power import LONGEST_DELAY_S
from fusion.hosts.heartbeats import POWER_ON_S
from fusion.spec import (
    GIB,
    NO_DOM0,
    ClusterSpec,
    CpuQos,
    Datacenter,
    HostSpec,
    PlannedVm,
    Trace,
    VmSpec,
)

HOST_MHZ, VM_MHZ, VM_VCPUS = 4000.0, 500.0, 2
IDLE_WATTS, FULL_WATTS = 100.0, 300.0
JOULES_PER_KWH = 3.6e6

#: Time from the launch until all VMs start, and tolerance for steps of loads.
LAUNCH_S = POWER_ON_S + LONGEST_DELAY_S + 0.1
LATE_S = 1.0

#: Most heartbeats in a run; more take long and show the same.
HEARTBEATS = 600


@dataclass(frozen=True)
class Case:
    """A datacenter whose VMs replay traces; no host has more VMs than processors for them."""

    hosts: int
    packed: int
    heartbeat_s: float
    sample_s: float
    boot_s: float
    traces: list[bytes]
    samples: int  # duration of the run

    @property
    def for_s(self) -> float:
        return self.samples * self.sample_s

    @property
    def datacenter(self) -> Datacenter:
        watts = tuple(IDLE_WATTS + (FULL_WATTS - IDLE_WATTS) * k / 10 for k in range(11))
        hosts = [
            HostSpec(
                *(f"cna-{k}", "c", "r", 1, 4, HOST_MHZ / 4, 64 * GIB, NO_DOM0), power_watts=watts
            )
            for k in range(self.hosts)
        ]
        return Datacenter(
            name="traces",
            clusters=(ClusterSpec("c"),),
            hosts=tuple(hosts),
            vms=tuple(PlannedVm(self._vm(k), "web", start=True) for k in range(len(self.traces))),
            heartbeat_interval_s=self.heartbeat_s,
            tick_s=self.heartbeat_s,
            hosts_per_actor=self.packed,
        )

    def _vm(self, number: int) -> VmSpec:
        trace = Trace(self.traces[number], self.sample_s)
        cpu = CpuQos(VM_VCPUS * 1000)
        return VmSpec(f"vm-{number}", "c", VM_VCPUS, VM_MHZ, GIB, cpu, trace, boot_s=self.boot_s)

    def used_mhz_s(self, trace: bytes) -> float:
        """Return the integral of the demand of a VM, which is booted at the launch."""
        percents = sum(trace[sample % len(trace)] for sample in range(self.samples))
        return VM_VCPUS * VM_MHZ * percents / 100 * self.sample_s


percents = st.integers(min_value=0, max_value=100)
cases = st.builds(
    Case,
    hosts=st.integers(2, 4),
    packed=st.integers(1, 3),
    heartbeat_s=st.sampled_from([0.5, 1.0, 7.0, 60.0, 300.0]),
    sample_s=st.sampled_from([5.0, 11.0, 60.0, 300.0, 1000.0]),
    boot_s=st.sampled_from([0.0, 0.0, 3.0, 40.0]),
    traces=st.lists(st.lists(percents, min_size=1, max_size=6).map(bytes), min_size=1, max_size=8),
    samples=st.integers(1, 8),
).filter(lambda case: case.for_s <= HEARTBEATS * case.heartbeat_s)


@given(cases)
def test_processors_and_energy_are_the_integral_of_the_loads(case: Case) -> None:
    outcome = run(RunRequest(case.datacenter, case.for_s))
    assert outcome.sound
    (measured,) = outcome.clusters
    on_s = case.for_s * case.hosts
    expected_mhz_s = sum(map(case.used_mhz_s, case.traces))
    # Only work during the launch may be missing: at most the full capacity of each VM.
    missing_s = min(LAUNCH_S + LATE_S, case.for_s)
    slack_mhz_s = len(case.traces) * VM_VCPUS * VM_MHZ * missing_s + 1e-6
    used_mhz_s = measured.hosts.utilisation * HOST_MHZ * on_s  # lower bound, for powered hosts
    launch = missing_s / max(case.for_s - missing_s, missing_s)
    assert used_mhz_s == pytest.approx(expected_mhz_s, abs=slack_mhz_s + launch * expected_mhz_s)
    expected_joules = IDLE_WATTS * on_s + (FULL_WATTS - IDLE_WATTS) * expected_mhz_s / HOST_MHZ
    assert measured.hosts.energy_kwh is not None
    assert measured.hosts.energy_kwh * JOULES_PER_KWH == pytest.approx(
        expected_joules,
        abs=case.hosts * IDLE_WATTS * missing_s
        + (FULL_WATTS - IDLE_WATTS) * slack_mhz_s / HOST_MHZ,
    )
    vm_s = sum(measured.vm_seconds.values())
    assert vm_s == pytest.approx(len(case.traces) * case.for_s, abs=len(case.traces) * missing_s)
