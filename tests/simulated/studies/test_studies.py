"""A study of a day agrees with the simulated datacenter: hosts of VMs, energy and waiting."""

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.meter import Meter
from cluster.simulated.world.world import SimulatedWorld
from cluster.studies.columns import estate_of
from fusion.studies.decisions.vrm import VrmDecisions
from fusion.studies.engine import run
from fusion.studies.initial import InitialPlacement
from fusion.vms.guest.trace import format_trace, synthetic_traces

DAY_S = 36_000.0  # a short one

FILE = """
datacenter: day
heartbeat: {interval: 300s, misses: 3}
hosts_per_actor: 6
clusters:
  - {name: spread}
  - {name: packed, placement: pack}
flavours:
  small: {vcpus: 1, mhz: 2000, memory: 2GiB}
  large: {vcpus: 4, mhz: 2000, memory: 6GiB}
hosts:
  - {name: "a-{}", cluster: spread, count: 3, cores: 6, mhz: [2000, 2600], memory: 32GiB,
     power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
  - {name: "b-{}", cluster: packed, count: 3, cores: 6, mhz: 2000, memory: 32GiB,
     power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
vms:
  - {name: "one-{}", cluster: spread, flavours: [large, small],
     workload: {kind: traces, folder: day}}
  - {name: "two-{}", cluster: spread, count: 4, flavour: small, created_at: 2h, deleted_at: 9h,
     workload: {kind: sine, mean: 60, amplitude: 40, period: 6h}}
  - {name: "three-{}", cluster: packed, flavours: [small, large],
     workload: {kind: traces, folder: day}}
"""


@pytest.fixture(scope="module")
def datacenter(tmp_path_factory):
    place = tmp_path_factory.mktemp("studies")
    (place / "day").mkdir()
    traces = synthetic_traces(18, 288, np.random.default_rng(1))
    for row, trace in enumerate(traces):
        loud = bytes(min(3 * percent, 100) for percent in trace)
        (place / "day" / f"{row:02d}").write_text(format_trace(loud))
    (place / "day.yaml").write_text(FILE)
    return load(str(place / "day.yaml"))


def simulate(datacenter, for_s):
    """Return the measures of a simulated run, and the hosts of VMs at its end."""
    world = SimulatedWorld(datacenter, seed=1)
    meter = Meter(world, for_s)
    world.launch()
    world.run_until(for_s)
    facts = {vm.spec.name: vm.host for vm in world.vrm.facts.vms()}
    clusters = meter.clusters()
    world.close()
    return clusters, facts


def test_a_day_without_moves(datacenter):
    simulated, facts = simulate(datacenter, DAY_S)
    estate = estate_of(datacenter)
    found = run(estate, DAY_S, InitialPlacement(estate))
    hosts = {
        estate.vm_names[row]: estate.host_names[host]
        for row, host in enumerate(found.vm_host.tolist())
        if host >= 0
    }
    assert hosts == {name: host for name, host in facts.items() if host}
    assert found.ready_s.min() > 1000  # VMs do wait
    for row, cluster in enumerate(simulated):
        assert found.energy_kwh[row] == pytest.approx(cluster.hosts.energy_kwh, rel=0.01)
        assert found.ready_s[row] == pytest.approx(cluster.ready_s, rel=0.05)
        assert found.ready_share[row] == pytest.approx(cluster.ready_share, rel=0.05)
        assert found.utilisation[row] == pytest.approx(cluster.hosts.utilisation, rel=0.01)
        assert found.slatah[row] == pytest.approx(cluster.hosts.slatah, rel=0.05)


MOVING = """
datacenter: moving
heartbeat: {interval: 30s, misses: 3}
hosts_per_actor: 6
clusters:
  - {name: busy, drs: {automation: automatic, interval: 10m}}
  - {name: quiet, drs: {automation: automatic, interval: 10m},
     power_management: {automation: automatic}}
hosts:
  - {name: "a-{}", cluster: busy, count: 3, cores: 8, mhz: 2000, memory: 64GiB,
     power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
  - {name: "b-{}", cluster: quiet, count: 3, cores: 8, mhz: 2000, memory: 64GiB, boot: 2m,
     power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
vms:
  - {name: "hot-{}", cluster: busy, count: 4, vcpus: 2, mhz: 2000, memory: 4GiB, initial_host: a-1,
     workload: {kind: step, levels: [{at: 0s, percent: 90}, {at: 2h, percent: 20}]}}
  - {name: "cold-{}", cluster: busy, count: 4, vcpus: 2, mhz: 2000, memory: 4GiB,
     initial_host: a-2,
     workload: {kind: step, levels: [{at: 0s, percent: 10}, {at: 2h, percent: 80}]}}
  - {name: "day-{}", cluster: quiet, count: 6, vcpus: 2, mhz: 2000, memory: 4GiB,
     workload: {kind: step, levels: [{at: 0s, percent: 15}, {at: 2h, percent: 90}]}}
"""


def test_moves_and_hosts_that_are_switched(tmp_path):
    """The planner gets the same loads, so it moves the same VMs to the same hosts."""
    (tmp_path / "moving.yaml").write_text(MOVING)
    datacenter = load(str(tmp_path / "moving.yaml"))
    for_s = 3 * 3600.0
    simulated, facts = simulate(datacenter, for_s)
    estate = estate_of(datacenter)
    found = run(estate, for_s, VrmDecisions(estate))
    hosts = [estate.host_names[row] for row in found.vm_host.tolist()]
    assert dict(zip(estate.vm_names, hosts, strict=True)) == facts
    assert found.migrations.tolist() == [each.migrations.migrations for each in simulated]
    assert found.migrations.min() > 0
    assert found.steps.hosts_on.min() == 4  # two of the quiet cluster were off
    for row, cluster in enumerate(simulated):
        assert found.energy_kwh[row] == pytest.approx(cluster.hosts.energy_kwh, rel=0.05)
        # Minutes in hours, and without the 12 s until guests have booted.
        assert found.ready_s[row] == pytest.approx(cluster.ready_s, rel=0.15)


def test_plans_follow_the_loads_of_heartbeats():
    """Small differences of loads that rise all the time decide which VMs move first."""
    datacenter = load("balancing")
    for_s = 700.0
    simulated, facts = simulate(datacenter, for_s)
    estate = estate_of(datacenter)
    found = run(estate, for_s, VrmDecisions(estate))
    hosts = [estate.host_names[row] for row in found.vm_host.tolist()]
    assert dict(zip(estate.vm_names, hosts, strict=True)) == facts
    assert found.migrations.tolist() == [simulated[0].migrations.migrations] == [18]
