"""Shortcuts of the planner of consolidation: plans equal those that try each host singly."""

from dataclasses import replace

import numpy as np
import pytest

from fusion.studies.decisions import consolidation
from fusion.studies.decisions.consolidation import Present, Vms, plan
from fusion.studies.decisions.crowding import Crowding
from fusion.studies.decisions.curves import Curves
from fusion.studies.decisions.overload import Deviations, Quartiles, Regression, Threshold
from fusion.studies.decisions.targets import Hosts

HOSTS, VMS = 24, 200


def test_a_host_is_crowded_if_the_others_lack_room_for_its_large_vms():
    needs, row = np.array([4.0, 4.0, 1.0, 1.0]), np.array([0, 0, 1, 2])
    crowding = Crowding(needs, row, np.arange(3), 3)
    assert crowding.crowded(np.array([9.0, 4.0, 4.0])).tolist() == [False, False, False]
    assert crowding.crowded(np.array([9.0, 7.0, 3.0])).tolist() == [True, False, False]


@pytest.mark.parametrize("overload", [Threshold(), Quartiles(), Deviations(), Regression()])
def test_shortcuts_change_no_plan(monkeypatch, overload):
    cases = []
    for seed, memory_factor in enumerate([1, 2, 3] * 4):
        rng, kind = np.random.default_rng(seed), np.arange(HOSTS) % 2
        capacity_mhz = np.array([8000.0, 12_000.0])[kind]
        curves = Curves([np.linspace(80, 130, 11).tolist(), np.linspace(90, 180, 11).tolist()])
        vms = Vms(np.full(VMS, 2000.0), np.ones(VMS), rng.choice([1.0, 2.0, 8.0], VMS))
        hosts = Hosts(kind, capacity_mhz, capacity_mhz / 4, np.full(HOSTS, 42.0), curves)
        hosts = replace(hosts, memory=hosts.memory * memory_factor)
        history = rng.random(VMS) * rng.uniform(0.2, 0.9, (30, VMS))
        demand_mhz, host = history[0] * 2000.0, rng.integers(0, HOSTS - 2, VMS)
        present = Present(
            rng.permutation(VMS), host, demand_mhz, demand_mhz, history[: overload.samples]
        )
        cases.append((hosts, vms, overload, present))
    found = [plan(*case) for case in cases]
    assert all(found)
    monkeypatch.setattr(Crowding, "crowded", lambda _, room: np.zeros(len(room), dtype=np.bool_))
    monkeypatch.setattr(consolidation, "_AT_ONCE", 1)
    assert [plan(*case) for case in cases] == found
