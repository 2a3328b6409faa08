"""Processors of hosts and VMs in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.rpc.convert import host_from_message, host_to_message, vm_from_message, vm_to_message
from fusion.errors import InvalidInput
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.scheduler import Scheduler
from fusion.spec import Datacenter

FILE = """
datacenter: t
hosts: [{{name: h, cores: 8, mhz: 2000, memory: 64GiB{host}}}]
vms: [{{name: v, vcpus: 1, mhz: 2000, memory: 1GiB{vm}}}]
"""


def loaded(folder: Path, host: str = "", vm: str = "") -> Datacenter:
    file = folder / "t.yaml"
    file.write_text(FILE.format(host=host, vm=vm))
    return load(file)


def test_settings_reach_hosts_and_vms(tmp_path: Path) -> None:
    host = ", threads_per_core: 2, scheduler: {time_slice: 10ms}, nested_paging_cost: 15%"
    there = loaded(tmp_path, host, ", cpu: {scheduling: Realtime}, disk_device: emulated")
    spec, vm = there.hosts[0], there.vms[0].spec
    assert (spec.cpus, spec.scheduler, spec.nested_paging_cost) == (16, Scheduler(0.01), 0.15)
    assert spec.vm_cpu_mhz == pytest.approx((16 - 2) * 2000 * 0.65)
    assert (vm.cpu.realtime, vm.disk_device) == (True, DiskDevice.EMULATED)
    assert host_from_message(host_to_message(spec)) == spec
    assert vm_from_message(vm_to_message(vm)) == vm


def test_a_vm_has_as_many_vcpus_as_its_host_has_threads(tmp_path: Path) -> None:
    wide = ", vcpus: 16".join(FILE.split(", vcpus: 1"))
    file = tmp_path / "t.yaml"
    file.write_text(wide.format(host=", threads_per_core: 2", vm=""))
    assert load(file).vms[0].spec.vcpus == 16
    file.write_text(wide.format(host="", vm=""))
    with pytest.raises(InvalidInput, match=r"16 vCPUs is more than .* \(at most 8 CPUs\)"):
        load(file)


def test_a_host_without_them_is_as_before(tmp_path: Path) -> None:
    spec = loaded(tmp_path).hosts[0]
    assert (spec.cpus, spec.scheduler, spec.vm_cpu_mhz) == (8, None, 12_000.0)
    message = host_to_message(spec)
    assert not message.threads_per_core
    assert not message.HasField("scheduler")


@pytest.mark.parametrize(
    ("host", "vm", "mistake"),
    [
        (
            ", threads_per_core: 4",
            "",
            "hosts[0].threads_per_core: 4 is too large; it must be at most 2",
        ),
        (
            *(", threads_per_core: 2, dom0: {vcpus: 16}", ""),
            "hosts[0].dom0: 16 vCPUs for Dom0 would leave none of the 16 hyper-threads for VMs; "
            "give it fewer, or set dom0: none",
        ),
        (
            *(", scheduler: fair", ""),
            "hosts[0].scheduler: 'fair' is not a valid scheduler; use true, false or {time_slice: "
            "30ms}",
        ),
        (
            *(", scheduler: {time_slice: 1m}", ""),
            "hosts[0].scheduler.time_slice: a time slice of 1m is out of range; it must be "
            "between 1ms and 1s",
        ),
        (
            *("", ", cpu: {scheduling: fast}"),
            "vms[0].cpu.scheduling: 'fast' is not valid; use normal or realtime",
        ),
        (
            *("", ", disk_device: ide"),
            "vms[0].disk_device: 'ide' is not valid; use virtio, emulated or passthrough",
        ),
    ],
)
def test_mistakes(host: str, vm: str, mistake: str, tmp_path: Path) -> None:
    with pytest.raises(InvalidInput) as raised:
        loaded(tmp_path, host, vm)
    assert mistake in str(raised.value)
