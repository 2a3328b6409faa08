"""Speed of studies: the PlanetLab day, a comparison, and one step of up to a million hosts."""

from __future__ import annotations

import resource
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path
from statistics import median

import numpy as np
import pytest

from fusion.spec import GIB, ClusterSpec, Constant, CpuQos, HostSpec, VmSpec
from fusion.studies.engine import run
from fusion.studies.estate import NO_HOST, Estate, Names, Series
from fusion.studies.initial import InitialPlacement
from fusion.studies.load import Load, Samples
from tests.benchmarks.own_files import own_estate, own_planetlab

DAY_S = 86_400.0
VMS_PER_HOST = 10


STATIC = ["--policy", "static"]
CLOUDSIM = ["--policy", "thr-mmt", "--rules", "cloudsim"]


@pytest.mark.parametrize("options", [STATIC, CLOUDSIM], ids=" ".join)
def test_the_planetlab_day(options: list[str], tmp_path: Path) -> None:
    """The whole command, with its start."""
    taken_s = study_s(own_planetlab(tmp_path), options, rounds=5)
    print(f"\nthe PlanetLab day, {' '.join(options)}: {taken_s:.2f} s of processor time")


def test_three_policies_on_a_day_of_5000_vms(tmp_path: Path) -> None:
    """The whole command, which reads a line and a trace for each VM."""
    options = [*STATIC, "--policy", "thr-mmt", "--policy", "lr-mmt", "--repeats", "0"]
    taken_s = study_s(own_estate(tmp_path), options, rounds=3)
    print(f"\na day of 5,000 VMs, {' '.join(options)}: {taken_s:.1f} s of processor time")


def study_s(file: Path, options: list[str], rounds: int) -> float:
    """Return the median processor time of ``fusion study``, with that of its processes."""
    command = [str(Path(sys.executable).with_name("fusion")), "study", file, *options]
    taken_s = []
    for _ in range(rounds):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        taken_s.append(after.ru_utime - before.ru_utime + after.ru_stime - before.ru_stime)
    return median(taken_s)


@pytest.mark.parametrize("hosts", [1_000, 1_000_000])
def test_one_step(hosts: int) -> None:
    estate = large(hosts)
    began_s = time.process_time()
    found = run(estate, 300.0, InitialPlacement(estate))
    each_s = (time.process_time() - began_s) / estate.vms
    assert not found.without_room.size
    gib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (1 << 20)
    print(f"\n{hosts:,} hosts, {estate.vms:,} VMs: {each_s * 1e6:.2f} us per VM, {gib:.1f} GiB")


@pytest.mark.parametrize("hosts", [100, 1_000])
def test_vms_that_live_for_two_hours(hosts: int) -> None:
    """Each VM starts at a second of its own."""
    estate = large(hosts)
    starts_s = np.random.default_rng(1).integers(0, DAY_S, estate.vms).astype(np.float64)
    estate = replace(estate, vm_starts_s=starts_s, vm_ends_s=starts_s + 7200.0)
    began_s = time.process_time()
    run(estate, DAY_S, InitialPlacement(estate))
    each_s = (time.process_time() - began_s) / estate.vms
    print(f"\n{estate.vms:,} VMs that come and go in a day: {each_s * 1e6:.0f} us per VM")


def large(hosts: int) -> Estate:
    """Return hosts of two kinds, and VMs of three sizes with a thousand traces."""
    vms, watts = hosts * VMS_PER_HOST, tuple(100.0 + 20 * tenth for tenth in range(11))
    kinds = [
        HostSpec("big", "c", "r", 2, 16, 2600.0, 256 * GIB, power_watts=watts),
        HostSpec("small", "c", "r", 2, 8, 3000.0, 128 * GIB, power_watts=watts),
    ]
    groups = [
        VmSpec(f"vm-{vcpus}", "c", vcpus, 2600.0, 4 * vcpus * GIB, CpuQos(1000), Constant(10))
        for vcpus in (2, 4, 1)
    ]
    group = np.arange(vms) * len(groups) // vms
    percents = np.random.default_rng(1).integers(0, 60, (288, 1000)).astype(np.uint8)
    full_mhz = np.array([vm.cpu_mhz for vm in groups])[group]
    return Estate(
        name="large",
        clusters=(ClusterSpec("c"),),
        host_kinds=kinds,
        host_kind=np.arange(hosts) % 2,
        host_cluster=np.zeros(hosts, np.int64),
        host_rack=np.zeros(hosts, np.int64),
        rack_names=("r",),
        host_names=Names([Series("host-{}", hosts)]),
        vm_groups=groups,
        vm_group=group,
        vm_names=Names([Series("vm-{}", vms)]),
        vm_first_host=np.full(vms, NO_HOST),
        vm_starts_s=np.zeros(vms),
        vm_ends_s=np.full(vms, np.inf),
        load=Load(full_mhz, [(np.arange(vms), Samples(percents, 300.0, np.arange(vms) % 1000))]),
    )
