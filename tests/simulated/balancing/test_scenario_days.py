"""A day of the scenarios for balancing and for power management, with them and without."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.cli.terminal.automations import Automations
from cluster.files.datacenter import load
from cluster.simulated.runs.meter import ClusterMeasures
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.world.world import SimulatedWorld
from fusion.hosts.states import HostState
from fusion.policy.availability.admission import ClusterLoad, Member, judge
from fusion.settings.balancing import Automation
from fusion.spec import Datacenter
from fusion.vms.states import ON_HOST

#: From the evening until the hosts are needed again, and from the morning until the evening.
NIGHT_S, WORKING_DAY_S = 16 * 3600.0, 12 * 3600.0
OFF = Automation.OFF


def fast(scenario: str, seed: int) -> Datacenter:
    """Return a scenario with fewer messages."""
    longer = {"heartbeat": {"interval": "1m"}, "hosts_per_actor": 8, "clients": []}
    return replace(load(scenario, replaced=longer), seed=seed)


def measured(
    datacenter: Datacenter, *observers: AdmissionObserver, for_s: float = NIGHT_S
) -> ClusterMeasures:
    outcome = run(RunRequest(datacenter, for_s), observers=observers)
    assert outcome.sound, outcome
    (cluster,) = outcome.clusters
    return cluster


@pytest.mark.seeds(1)
def test_balancing_halves_the_time_for_which_vms_wait(seed: int, is_listed: bool) -> None:
    datacenter = fast("balancing", seed)
    (cluster,) = datacenter.clusters
    usual = replace(cluster, balancing=replace(cluster.balancing, interval_s=600.0))
    balancing = replace(datacenter, clusters=(usual,))
    placed_well = tuple(replace(vm, initial_host="") for vm in datacenter.vms)
    unbalanced = Automations(balancing=OFF).apply_to(replace(balancing, vms=placed_well))
    without = measured(unbalanced, for_s=WORKING_DAY_S)
    balanced = measured(balancing, for_s=WORKING_DAY_S)
    if is_listed:  # other loads may happen to suit the first placement
        assert without.ready_share >= 0.02
        assert balanced.ready_share <= without.ready_share / 2
    assert balanced.migrations.moves > 0
    assert balanced.migrations.returns == 0


@pytest.mark.seeds(1)
def test_power_management_saves_energy_in_quiet_nights(seed: int, is_listed: bool) -> None:
    datacenter, admission = fast("nights", seed), AdmissionObserver()
    always_on = measured(Automations(power_management=OFF).apply_to(datacenter))
    managed = measured(datacenter, admission)
    assert always_on.hosts.energy_kwh is not None
    assert managed.hosts.energy_kwh is not None
    assert managed.hosts.energy_kwh < always_on.hosts.energy_kwh
    if is_listed:  # the figures depend on the loads that are drawn
        assert managed.hosts.energy_kwh <= 0.7 * always_on.hosts.energy_kwh
        assert managed.ready_share < 0.01
    assert admission.refusals == []
    assert min(admission.hosts) < 8


class AdmissionObserver:
    """Judges the capacity for failures at every tick once the VMs run."""

    def __init__(self) -> None:
        self.hosts: list[int] = []  # in use
        self.refusals: list[str] = []

    def observe(self, world: SimulatedWorld) -> None:
        assert world.vrm is not None
        facts, (cluster,) = world.vrm.facts, world.datacenter.clusters
        assert facts is not None
        on = [host.name for host in facts.hosts() if host.state is HostState.NORMAL]
        in_use = [Member.of(host) for host in world.datacenter.hosts if host.name in on]
        vms = [ClusterLoad.of(vm.spec) for vm in facts.vms() if vm.state in ON_HOST]
        if len(vms) < len(world.datacenter.vms):
            return
        verdict = judge(cluster.admission, in_use, vms)
        self.hosts.append(len(in_use))
        self.refusals += [] if verdict.admitted else [verdict.why]
