"""Runs by the rules of CloudSim. The figures are those of CloudSim 3.0.3 for the same traces."""

import math
from dataclasses import replace

import numpy as np
import pytest

from fusion.errors import InvalidInput
from fusion.spec import NO_DOM0, ClusterSpec, CpuQos, HostSpec, Nic, Trace, VmSpec
from fusion.studies.decisions.runs import study
from fusion.studies.estate import Estate, Names, Series
from fusion.studies.load import Load, Samples

DAY_S = 86_400.0
VMS, HOSTS = 60, 150

#: Size of VMs in MHz and MB, of which each quarter has one.
FLAVOURS = (2500, 870), (2000, 1740), (1000, 1740), (500, 613)

KINDS = (
    (1860.0, (86, 89.4, 92.6, 96, 99.5, 102, 106, 108, 112, 114, 117)),
    (2660.0, (93.7, 97, 101, 105, 110, 116, 121, 125, 129, 133, 135)),
)


def percent(vm, step):
    """Return a slow wave with peaks; some VMs have no demand after a while."""
    wave = (step * (vm % 5 + 1) // 24 + vm * 7) % 40
    peak = 55 if (step + 11 * vm) % 37 < 5 else 0
    off = vm % 6 == 5 and step > 30 * (vm % 9)
    return 0 if off else min(wave + peak, 100)


@pytest.fixture(scope="module")
def estate():
    percents = np.array([[percent(vm, step) for vm in range(VMS)] for step in range(288)])
    group = np.arange(VMS) * 4 // VMS
    full_mhz = np.array([float(mhz) for mhz, _ in FLAVOURS])[group]
    nics = (Nic("eth0", 1e9),)
    return Estate(
        name="small",
        clusters=(ClusterSpec("c"),),
        host_kinds=[
            HostSpec("h", "c", "r", 1, 2, mhz, 4 << 30, NO_DOM0, nics, power_watts=watts)
            for mhz, watts in KINDS
        ],
        host_kind=np.arange(HOSTS) % 2,
        host_cluster=np.zeros(HOSTS, np.int64),
        host_rack=np.zeros(HOSTS, np.int64),
        rack_names=("r",),
        host_names=Names([Series("h-{}", HOSTS)]),
        vm_groups=[
            VmSpec("vm", "c", 1, float(mhz), mb * 10**6, CpuQos(1000), Trace(b"\0", 300.0))
            for mhz, mb in FLAVOURS
        ],
        vm_group=group,
        vm_names=Names([Series("vm-{}", VMS)]),
        vm_first_host=np.full(VMS, -1),
        vm_starts_s=np.zeros(VMS),
        vm_ends_s=np.full(VMS, np.inf),
        load=Load(full_mhz, [(np.arange(VMS), Samples(percents, 300.0, np.arange(VMS)))]),
    )


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ("static", (44.95, 0, 0.0, 0.0)),
        ("thr-mmt", (16.99, 1634, 2.89e-5, 0.0332)),
        ("iqr-mmt", (18.90, 1895, 3.58e-5, 0.0354)),
        ("mad-mmt", (17.30, 1702, 3.04e-5, 0.0349)),
        ("lr-mmt", (16.66, 1472, 3.82e-5, 0.0489)),
    ],
)
def test_figures_equal_those_of_cloudsim(estate, policy, expected):
    kwh, migrations, slav, slatah = expected
    found = study(estate, DAY_S, policy, {}, rules="cloudsim", utilisation=True)
    assert round(float(found.energy_kwh[0]), 2) == kwh
    assert found.migrations.tolist() == [migrations]
    assert float(found.slav[0]) == pytest.approx(slav, abs=0.5e-7)
    assert float(found.slatah[0]) == pytest.approx(slatah, abs=0.5e-4)
    assert found.steps.energy_kwh.sum() == pytest.approx(found.energy_kwh[0])
    assert found.steps.utilisation.shape == (287, HOSTS)


def test_refused_inputs(estate):
    def refused(changed, until_s=DAY_S):
        with pytest.raises(InvalidInput) as refusal:
            study(changed, until_s, "thr-mmt", {}, rules="cloudsim")
        return str(refusal.value)

    assert "at least 15m" in refused(estate, 300.0)
    assert "remove created_at" in refused(replace(estate, vm_starts_s=np.ones(VMS)))
    dark = [replace(kind, power_watts=()) for kind in estate.host_kinds]
    assert "host h doesn't have a power curve" in refused(replace(estate, host_kinds=dark))
    large = [replace(vm, memory_bytes=64 << 30) for vm in estate.vm_groups]
    assert "VM vm would take longer" in refused(replace(estate, vm_groups=large))


def test_parameters_are_checked(estate):
    for policy, parameters, said in [
        ("thr-mmt", {"threshold": math.nan}, "threshold: nan"),
        ("thr-mmt", {"threshold": 8.0}, "it must be between 0.1 and 1"),
        ("thr-mmt", {"safety": 1.0}, "policy thr-mmt doesn't accept 'safety'; it has threshold"),
        ("mmt", {}, "unknown policy 'mmt'"),
        ("vrm", {}, "the 'cloudsim' rules don't support the 'vrm' policy"),
    ]:
        with pytest.raises(InvalidInput, match=said):
            study(estate, DAY_S, policy, parameters, rules="cloudsim")


@pytest.mark.parametrize("policy", ["thr-mmt", "lr-mmt"])
def test_consolidation_by_the_usual_rules(estate, policy):
    """Memory is never overcommitted, hosts without VMs are off, and energy is saved."""
    spread = study(estate, DAY_S, "static", {})
    found = study(estate, DAY_S, policy, {})
    memory = estate.vm_sizes.memory_bytes[estate.vm_group]
    assert (found.vm_host >= 0).all()
    assert np.bincount(found.vm_host, memory).max() <= 4 << 30
    assert found.steps.hosts_on[-1] == len(set(found.vm_host.tolist()))
    assert found.energy_kwh[0] < 0.8 * spread.energy_kwh[0]


def test_a_vm_that_comes_later_wakes_a_host(estate):
    later = np.where(np.arange(VMS) < 45, 0.0, 7200.0)
    found = study(replace(estate, vm_starts_s=later), DAY_S, "thr-mmt", {})
    assert found.without_room.size == 0
    assert (found.vm_host >= 0).all()
