"""Processor time of 1,000 hosts with 10,000 VMs, with and without overcommitment of memory."""

from __future__ import annotations

from dataclasses import replace

from cluster.files.datacenter import load
from fusion.hosts.memory.profiles import PROFILES
from fusion.spec import HostSpec
from tests.benchmarks.test_disk_load import took_s

#: Memory that VMs have for each byte of their hosts.
RATIO = 1.6
MOST = 1.3


def test_overcommitment_costs_little() -> None:
    plain = load("thousand")
    desktop = PROFILES["windows-desktop"]
    vms = tuple(
        replace(vm, spec=replace(vm.spec, memory=desktop.of(vm.spec.memory_bytes)))
        for vm in plain.vms
    )
    per_host = sum(vm.spec.memory_bytes for vm in vms) / len(plain.hosts)

    def scarce(host: HostSpec) -> HostSpec:
        size = host.dom0.memory_bytes + round(per_host / RATIO)
        return replace(host, memory_bytes=size, memory_ratio=2.0)

    without_s = took_s(replace(plain, vms=vms))
    with_s = took_s(replace(plain, vms=vms, hosts=tuple(map(scarce, plain.hosts))))
    print(f"with overcommitment: {with_s:.2f} s, without {without_s:.2f} s")
    assert with_s < MOST * without_s
