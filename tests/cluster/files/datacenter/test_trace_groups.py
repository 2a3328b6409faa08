"""VM groups whose sizes, loads and lifetimes come from traces, or have lifetimes of their own."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest

from cluster.files.datacenter import DatacenterFileError, load
from fusion.errors import InvalidInput
from fusion.spec import Constant, Datacenter, Trace
from fusion.vms.guest.workload import WorkloadBank
from tests.cluster.files.traces.files import azure, bitbrains

HOST = "hosts: [{name: h, cores: 16, mhz: 2600, memory: 64GiB}]"


def loaded(folder: Path, vm: str) -> Datacenter:
    path = folder / "dc.yaml"
    path.write_text(f"{HOST}\nvms: [{{{vm}}}]\n")
    return load(str(path))


def test_a_trace_gives_sizes_lifetimes_and_loads(tmp_path: Path) -> None:
    gone, late = (0, 0.0), [(2, 40.0), (2, 50.5), (2, 60.0)]
    bitbrains(tmp_path / "day", [[(1, 10.0)] * 5, [gone, gone, *late], [(1, 3.0), gone]])
    datacenter = loaded(tmp_path, "name: 'vm-{}', workload: {kind: traces, folder: day}")
    steady, grown, short = datacenter.vms
    assert steady.spec.workload == Constant(10)
    assert (grown.spec.vcpus, grown.spec.vcpu_mhz, grown.created_s) == (2, 2000, 600)
    assert (short.created_s, short.deleted_s, short.at_launch) == (0, 300, True)
    assert datacenter.notes == ()
    bank = WorkloadBank()
    loads = bank.loads(np.array([bank.add(grown.spec.workload, seed=1)]))
    assert [float(loads.at(at_s)[0]) for at_s in (600, 900, 1200, 1500)] == [0.4, 0.505, 0.6, 0.4]


def test_the_size_of_the_group_replaces_that_of_the_trace(tmp_path: Path) -> None:
    azure(tmp_path / "azure", [(0, 900, "2", "4"), (0, 900, "1", "2")], readings=2)
    workload = "workload: {kind: traces, folder: azure}"
    usual = loaded(tmp_path, f"name: 'vm-{{}}', {workload}")
    mhz = usual.hosts[0].core_mhz
    assert [(vm.spec.vcpus, vm.spec.vcpu_mhz) for vm in usual.vms] == [(2, mhz), (1, mhz)]
    vms = loaded(tmp_path, f"name: 'vm-{{}}', mhz: 2000, vcpus: 4, {workload}").vms
    assert [(vm.spec.vcpus, vm.spec.vcpu_mhz) for vm in vms] == [(4, 2000)] * 2


def test_a_group_has_a_lifetime(tmp_path: Path) -> None:
    size = "name: 'vm-{}', count: 2, vcpus: 1, mhz: 2000, memory: 1GiB"
    always, there = loaded(tmp_path, size).vms[0], loaded(tmp_path, f"{size}, created_at: 2h").vms
    assert (always.created_s, always.deleted_s) == (0, math.inf)
    assert [(vm.created_s, vm.deleted_s, vm.at_launch) for vm in there] == [
        (7200, math.inf, False)
    ] * 2
    with pytest.raises(DatacenterFileError) as refused:
        loaded(tmp_path, f"{size}, created_at: 2h, deleted_at: 1h")
    assert "\n".join(refused.value.mistakes) == (
        "vms[0].deleted_at: 1h must be later than created_at, which is 2h"
    )


def test_corrections_are_counted(tmp_path: Path) -> None:
    bitbrains(tmp_path / "day", [[(1, 10.0), (1, 120.0)]])
    datacenter = loaded(tmp_path, "name: 'vm-{}', workload: {kind: traces, folder: day}")
    assert datacenter.notes == ("vms[0].workload: loads over 100 % count as 100 % (1)",)


def test_a_group_can_have_a_part_of_the_time(tmp_path: Path) -> None:
    (tmp_path / "day").mkdir()
    (tmp_path / "day" / "a").write_text("".join(f"{load}\n" for load in range(10)))
    load = "kind: traces, folder: day, skip: 10m"
    size = "name: vm, vcpus: 1, mhz: 2000, memory: 1GiB"
    (vm,) = loaded(tmp_path, f"{size}, workload: {{{load}, length: 15m}}").vms
    assert vm.spec.workload == Trace(bytes([2, 3, 4]), 300, "day/a")
    with pytest.raises(InvalidInput, match="day/a ends after 50m; use a shorter skip"):
        loaded(tmp_path, f"{size}, workload: {{kind: traces, folder: day, skip: 2h}}")
