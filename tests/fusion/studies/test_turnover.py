"""Many VMs that come and go: joined steps have the same result as a step for each change."""

from dataclasses import replace
from itertools import product

import numpy as np
import pytest

from fusion.spec import Placement
from fusion.studies import engine
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import Plan
from tests.fusion.studies.estates import HOUR_S, estate, host, vm

MEASURES = [
    *("energy_kwh", "migrations", "utilisation", "slatah", "pdm", "ready_s", "ready_share"),
    *("vm_demand_mhz_s", "vm_granted_mhz_s", "host_energy_kwh", "host_on_s"),
]

UNTIL_S = 3 * HOUR_S


class Moving(InitialPlacement):
    """Moves one VM and switches one host off, every 20 minutes."""

    def next_plan(self, after_s):
        return (after_s // 1200 + 1) * 1200

    def plan(self, state):
        vms = np.flatnonzero(state.vm_host >= 0)[:1]
        hosts = np.flatnonzero(state.on & (np.arange(len(state.on)) != state.vm_host[vms[0]]))
        return Plan(vms=vms, targets=hosts[:1], off=hosts[-1:], duration_s=np.full(1, 200.0))


def busy(seed, placement):
    """Return hosts with too little room, one of them off, and VMs that live for minutes."""
    rng = np.random.default_rng(seed)
    kinds = [host(), host(cores=1, memory_gib=4), replace(host(), start=False, boot_s=100.0)] * 2
    sizes = [vm(), vm(vcpus=2, memory_gib=2), vm(mhz=1500.0), vm(limit_mhz=300.0)]
    groups = [sizes[each] for each in rng.integers(0, 4, 300)]
    starts_s = np.round(rng.uniform(0, UNTIL_S, 300))
    return estate(
        kinds,
        groups,
        rng.integers(0, 101, (3, 300)),
        placement=placement,
        vm_starts_s=starts_s,
        vm_ends_s=starts_s + np.round(rng.exponential(600.0, 300)),
    )


@pytest.mark.parametrize(
    ("placement", "decisions"), [*product(list(Placement), (Moving, InitialPlacement))]
)
def test_joined_steps_change_no_result(monkeypatch, decisions, placement):
    found = []
    for few in (0, 10**9):
        monkeypatch.setattr(engine, "FEW_CHANGES", few)
        day = busy(1, placement)
        found.append(engine.run(day, UNTIL_S, decisions(day)))
    joined, single = found
    assert len(joined.steps.at_s) < len(single.steps.at_s) / 2
    assert joined.vm_host.tolist() == single.vm_host.tolist()
    assert joined.without_room.tolist() == single.without_room.tolist()
    assert joined.ready_s > 0
    for measure in MEASURES:
        assert getattr(joined, measure) == pytest.approx(getattr(single, measure)), measure
    assert joined.steps.energy_kwh.sum() == pytest.approx(single.steps.energy_kwh.sum())
    for column in ("demand_mhz", "granted_mhz", "hosts_on"):
        totals = [getattr(each.steps, column) @ each.steps.lasting_s for each in found]
        assert totals[0] == pytest.approx(totals[1]), column
