"""Specifications of VMs against the rules and the hosts of their cluster."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.errors import InvalidInput
from fusion.settings.gpus import HostGpus
from fusion.spec import GIB, SHARES_PER_VCPU, Constant, CpuQos, HostSpec, VmSpec, Vnic
from fusion.vms.validation import check_spec, complete_spec

VM = VmSpec("web", "prod", 2, 2000.0, 4 * GIB, CpuQos(1000), Constant(10))
SMALL = HostSpec("cna-01", "prod", "r1", 1, 4, 2500.0, 16 * GIB, networks=("office",))
LARGE = replace(SMALL, name="cna-02", cores_per_socket=16, gpus=HostGpus("a40", passthrough=1))


def test_a_new_vm_gets_shares_for_its_vcpus() -> None:
    spec = complete_spec(replace(VM, cpu=CpuQos(0)), [SMALL])
    assert spec.cpu.shares == 2 * SHARES_PER_VCPU
    assert complete_spec(VM, [SMALL]) == VM


@pytest.mark.parametrize(
    "change",
    [
        {"pinned_to": "cna-02", "vcpus": 12},
        {"gpu": "a40"},
        {"vnics": (Vnic("office"),)},
    ],
)
def test_one_host_that_fits_is_enough(change: dict[str, Any]) -> None:
    check_spec(replace(VM, **change), [SMALL, LARGE])


@pytest.mark.parametrize(
    ("change", "mistake"),
    [
        ({"name": "a b"}, "vm.name: "),
        ({"memory_bytes": 4}, "vm.memory: "),
        ({"vcpus": 0}, "vm.vcpus: "),
        ({"vcpus": 17}, "vm.vcpus: 17 vCPUs is more than any host in cluster prod"),
        ({"vcpus": 12, "pinned_to": "cna-01"}, "vm.vcpus: 12 vCPUs is more than cna-01"),
        ({"pinned_to": "cna-03"}, "vm.pinned_to: host 'cna-03' not found"),
        ({"gpu": "h200"}, "vm.gpu: cluster prod has no dedicated 'h200' GPU; its hosts have: "),
        ({"vnics": (Vnic("lab"),)}, "vm.nics: no host in cluster prod is attached to lab"),
    ],
)
def test_a_vm_that_can_never_run_is_refused(change: dict[str, Any], mistake: str) -> None:
    with pytest.raises(InvalidInput) as refusal:
        complete_spec(replace(VM, **change), [SMALL, LARGE])
    assert str(refusal.value).startswith(mistake)
