"""Samples of loads: means that follow changes, and histories of equal length."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from cluster.roles.vrm.balancing.load_history import LoadHistory
from cluster.rpc.enumerations import VM_STATES
from cluster.runtime.hooks import Event
from fusion.policy.balancing.load_samples import KEPT_OF_VMS
from fusion.vms.states import VmState

RUNNING, STOPPED = VM_STATES[VmState.RUNNING], VM_STATES[VmState.STOPPED]


def inventory(vms: int = 4) -> Any:
    """Return an inventory of two hosts of 1,000 MHz, and VMs that run."""
    hosts = [SimpleNamespace(row=row) for row in range(2)]
    return SimpleNamespace(
        hosts_of={"both": hosts, "second": hosts[1:]}.get,
        hooks=SimpleNamespace(hosts_changed=Event()),
        usage=SimpleNamespace(
            hosts=SimpleNamespace(cpu_demand_mhz=np.array([100.0, 200.0])),
            vms=SimpleNamespace(cpu_demand_mhz=np.zeros(vms)),
        ),
        host_figures=SimpleNamespace(cpu_mhz=np.array([1000.0, 1000.0])),
        vm_figures=SimpleNamespace(state=np.full(vms, RUNNING, dtype=np.int8)),
    )


class Sampled(LoadHistory):
    """History that gets a sample every minute."""

    def __init__(self, facts: Any) -> None:
        super().__init__(facts, "both")
        self.now_s = 0.0

    def add(self, samples: int = 1, every_s: float = 60.0) -> None:
        for _ in range(samples):
            self.now_s += every_s
            self.sample(self.now_s, every_s)


def test_a_short_peak_counts_for_less_than_a_lasting_one() -> None:
    facts, one = inventory(), np.array([1])
    history = Sampled(facts)
    facts.usage.vms.cpu_demand_mhz[1] = 100.0
    history.add(10)
    facts.usage.vms.cpu_demand_mhz[1] = 1000.0
    history.add()
    (peak,), (deviation,) = history.vms(one)
    assert 100.0 < peak < 500.0
    assert deviation > 100.0
    history.add(30)
    (mean,), (deviation,) = history.vms(one)
    assert mean == pytest.approx(1000.0, rel=0.01)
    assert deviation < 50.0


def test_a_vm_without_a_sample_counts_with_its_present_demand() -> None:
    facts = inventory()
    history = Sampled(facts)
    facts.usage.vms.cpu_demand_mhz[2] = 300.0
    assert history.vms(np.array([2]))[0].tolist() == [300.0]
    history.add()
    facts.vm_figures.state[2] = STOPPED
    facts.usage.vms.cpu_demand_mhz[2] = 0.0
    history.add()
    facts.vm_figures.state[2] = RUNNING
    facts.usage.vms.cpu_demand_mhz[2] = 700.0
    history.add()  # it was started again: its former load says nothing
    assert history.vms(np.array([2]))[0].tolist() == [700.0]


def test_vms_that_are_new_have_no_demand_before() -> None:
    facts = inventory()
    history = Sampled(facts)
    assert history.samples(np.array([1])).shape == (0, 1)
    history.add()
    facts.usage.vms.cpu_demand_mhz = np.full(100, 50.0)
    facts.vm_figures.state = np.full(100, RUNNING, dtype=np.int8)
    history.add()
    assert history.samples(np.array([1, 99])).tolist() == [[0.0, 0.0], [50.0, 50.0]]
    history.add(2 * KEPT_OF_VMS)
    assert history.samples(np.array([1])).shape == (KEPT_OF_VMS, 1)
    assert history.hosts()[-1].tolist() == [0.1, 0.2]


def test_samples_cover_the_time_that_their_number_shows() -> None:
    facts, one = inventory(), np.array([1])
    history = Sampled(facts)
    assert history.hosts().shape == (0, 2)
    history.add(5)
    history.now_s += 60.0  # a late one
    history.add()
    assert len(history.hosts()) == 6
    history.now_s += 3600.0  # the cluster was not balanced
    facts.usage.vms.cpu_demand_mhz[1] = 500.0
    history.add()
    assert len(history.hosts()) == 1
    assert history.vms(one)[0].tolist() == [500.0]
    history.add()
    history.add(every_s=30.0)  # another interval was set
    assert len(history.hosts()) == 1


@pytest.mark.parametrize("every_s", [30.0, 60.0])
def test_a_day_is_kept(every_s: float) -> None:
    history = Sampled(inventory())
    history.add(5000, every_s)
    assert 24 < len(history.hosts()) * every_s / 3600 < 30


def test_a_history_has_the_hosts_of_one_cluster() -> None:
    history = LoadHistory(inventory(), "second")
    history.sample(1.0, 1.0)
    assert history.hosts().tolist() == [[0.2]]
