"""Measures of runs whose values can be calculated."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.simulated.runs.meter import ClusterMeasures, Meter
from cluster.simulated.runs.run import run
from cluster.simulated.runs.summary import document_of
from cluster.simulated.world.world import SimulatedWorld
from fusion.spec import Constant, Datacenter
from tests.support.worlds.small_worlds import small_datacenter, small_request

WATTS = tuple(100.0 + 10.0 * k for k in range(11))


def steady(percent: float = 50.0) -> Datacenter:
    """Return three hosts of 10,000 MHz, each with two VMs of 2,000 MHz at ``percent``, no boot
    time.
    """
    datacenter = small_datacenter()
    vms = tuple(
        replace(planned, spec=replace(planned.spec, workload=Constant(percent), boot_s=0.0))
        for planned in datacenter.vms
    )
    hosts = tuple(replace(host, power_watts=WATTS) for host in datacenter.hosts)
    return replace(datacenter, hosts=hosts, vms=vms)


def measured(
    datacenter: Datacenter, until_s: float, crash_at_s: float | None = None
) -> ClusterMeasures:
    """Return the measures of a run in which the first host may lose its power."""
    with SimulatedWorld(datacenter, seed=1) as world:
        meter = Meter(world, until_s)
        world.launch()
        if crash_at_s is not None:
            world.run_until(crash_at_s)
            world.kill_host("cna-01")
        world.run_until(until_s)
        (cluster,) = meter.clusters()
        return cluster


def test_a_steady_load_is_measured_as_it_is() -> None:
    cluster = measured(steady(), until_s=102.0)
    # Hosts come on and VMs start within two seconds: 100 of 101 s at 50 %.
    demand_mhz = 6 * steady().vms[0].spec.cpu_mhz * 0.5
    capacity_mhz = sum(host.vm_cpu_mhz for host in steady().hosts)
    utilisation = demand_mhz / capacity_mhz
    assert cluster.hosts.utilisation == pytest.approx(utilisation, rel=0.02)
    watts = 100.0 + 100.0 * utilisation
    assert cluster.hosts.energy_kwh == pytest.approx(3 * watts * 101 / 3.6e6, rel=0.02)
    assert cluster.vm_seconds["running"] == pytest.approx(600, abs=12)
    assert (cluster.ready_s, cluster.ready_share, cluster.hosts.slatah) == (0.0, 0.0, 0.0)


def test_too_much_load_makes_vms_wait() -> None:
    datacenter = steady(100.0)
    vms = tuple(
        replace(planned, spec=replace(planned.spec, vcpu_mhz=2500.0, vcpus=4))
        for planned in datacenter.vms
    )
    cluster = measured(replace(datacenter, vms=vms), until_s=102.0)
    # The host has four cores, and each of the two VMs demands four.
    assert cluster.hosts.slatah == pytest.approx(1.0)
    assert cluster.ready_s == pytest.approx(3 * 4 * 100, rel=0.02)
    assert cluster.ready_share == pytest.approx(0.5, abs=0.001)


def test_vms_of_a_dead_host_are_unknown_and_it_draws_no_power() -> None:
    whole = measured(steady(), until_s=102.0)
    cluster = measured(steady(), until_s=102.0, crash_at_s=52.0)
    assert cluster.vm_seconds["unknown"] == pytest.approx(100, abs=4)
    assert sum(cluster.vm_seconds.values()) == pytest.approx(sum(whole.vm_seconds.values()))
    assert cluster.hosts.energy_kwh == pytest.approx(
        (whole.hosts.energy_kwh or 0) * 5 / 6, rel=0.02
    )


def test_stopped_vms_are_counted_though_no_host_has_them() -> None:
    datacenter = steady()
    vms = (*datacenter.vms[:5], replace(datacenter.vms[5], start=False))
    cluster = measured(replace(datacenter, vms=vms), until_s=42.0)
    assert cluster.vm_seconds["stopped"] == pytest.approx(40, abs=3)
    assert cluster.vm_seconds["running"] == pytest.approx(200, abs=10)
    assert cluster.vm_seconds_off == {"stopped": cluster.vm_seconds["stopped"]}


def test_packed_hosts_measure_the_same() -> None:
    packed = measured(replace(steady(), hosts_per_actor=3), until_s=42.0)
    single = measured(steady(), until_s=42.0)
    assert packed.hosts.utilisation == pytest.approx(single.hosts.utilisation, rel=0.05)


def test_the_summary_has_every_measure() -> None:
    (cluster,) = document_of(run(small_request()))["clusters"]
    assert list(cluster) == [
        *("name", "hosts", "cpu_utilisation", "vm_seconds", "vm_seconds_off"),
        *("ready_s", "energy_kwh", "slatah", "pdm", "slav", "esv", "migrations"),
        *("hosts_with_vms", "hosts_with_vms_at_end", "ready_share", "moves", "returns"),
    ]
    assert cluster["energy_kwh"] is None
