"""Choice of hosts in consolidation plans."""

import numpy as np
import pytest

from fusion.studies.decisions.curves import Curves
from fusion.studies.decisions.overload import Deviations, Overload, Quartiles, Regression, Threshold
from fusion.studies.decisions.targets import Held, Hosts, Leaving, Targets

VMS, HOSTS = 40, 12

OVERLOADS = [Threshold(0.8), Regression(), Quartiles(), Deviations()]


def columns(draw: np.random.Generator) -> tuple[np.ndarray, ...]:
    """Demand, demand of a vCPU, memory and history of VMs."""
    demand_mhz = draw.uniform(10, 1800, VMS)
    return demand_mhz, demand_mhz, draw.uniform(1, 9, VMS), draw.uniform(0, 900, (12, VMS))


def targets(draw: np.random.Generator, overload: Overload) -> Targets:
    kind = np.arange(HOSTS) % 2
    load = draw.uniform(0, 0.6, HOSTS) * (draw.random(HOSTS) < 0.8)
    capacity_mhz = np.array([3000.0, 5000.0])[kind]
    # The draw of one kind falls in places, so that a host can get cheaper as it fills up.
    curves = Curves([draw.uniform(80, 130, 11).tolist(), np.linspace(90, 140, 11).tolist()])
    hosts = Hosts(kind, capacity_mhz, capacity_mhz / 2, np.full(HOSTS, 60.0), curves)
    held = Held(
        wanted_mhz=load * capacity_mhz,
        used_mhz=load * capacity_mhz,
        memory=load * 60,
        watts=curves.watts(load, kind * 12),
        history=np.tile(load, (12, 1)),
    )
    return Targets(hosts, held, overload, np.arange(HOSTS))


@pytest.mark.parametrize("overload", OVERLOADS)
@pytest.mark.seeds(*range(10))
def test_vms_get_the_same_hosts_whether_costs_are_computed_for_one_or_for_all(
    seed: int, overload: Overload
) -> None:
    vms = columns(np.random.default_rng(seed))
    together = targets(np.random.default_rng(seed), overload)
    together.expect(Leaving(*vms))
    single, chosen = targets(np.random.default_rng(seed), overload), []
    for vm in range(VMS):
        single.expect(Leaving(*(column[..., vm : vm + 1] for column in vms)))
        chosen += single.place(range(1), together=False)
    assert together.place(range(VMS), together=False) == chosen
    assert len(set(chosen)) > 4


@pytest.mark.parametrize("overload", OVERLOADS)
def test_vms_that_do_not_all_find_hosts_leave_no_trace(overload: Overload) -> None:
    vms = columns(np.random.default_rng(1))
    tried, untouched = (targets(np.random.default_rng(1), overload) for _ in range(2))
    for each in (tried, untouched):
        each.expect(Leaving(*vms))
    assert tried.place(range(VMS), together=True) == []
    assert tried.place(range(8), together=False) == untouched.place(range(8), together=False)
