"""Invalid requests about sizes, nodes and guests of VMs: refused by name, without effect."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.numa import HostNuma
from fusion.spec import GIB, PlannedVm
from tests.support.worlds.virtual_time import in_virtual_time
from tests.support.worlds.vrm_world import datacenter, host, launched, vm

#: Field, new value, and the message, for a running VM with 4 vCPUs and 4 GiB.
CHANGES = {
    "reservation above the size": (
        {"memory_reservation_bytes": 5 * GIB},
        "memory_reservation: 5 GiB is more than the VM's 4 GiB of memory; must be at most 100%",
    ),
    "more vCPUs than any host has": (
        {"vcpus": 64},
        "vcpus: 64 vCPUs is more than any host in cluster",
    ),
    "memory in use": (
        {"memory_bytes": GIB},
        "memory_bytes: VM web .* is running with 4 GiB, and memory can't be removed from a "
        "running guest; stop it first",
    ),
    "no memory": (
        {"memory_bytes": 0},
        "memory: a VM needs memory; specify a size such as 4GiB",
    ),
    "memory without its unit": (
        {"memory_bytes": 4},
        "memory: 4 B is too small for guest memory; did you mean 4GiB",
    ),
    "unknown node": (
        {"numa": common_pb2.VmNuma(nodes=[7])},
        "numa.nodes: no host in cluster production has node 7; they have nodes 0 to 1",
    ),
    "unknown response": (
        {"on_guest_fault": 9},
        "on_guest_fault: 9",
    ),
}


@pytest.mark.parametrize("case", CHANGES)
def test_an_invalid_change_is_refused_and_changes_nothing(case: str) -> None:
    values, message = CHANGES[case]

    async def scenario() -> None:
        hosts = [replace(host(f"cna-{k}"), numa=HostNuma(nodes=2)) for k in (1, 2)]
        web = replace(vm("web"), vcpus=4, memory_bytes=4 * GIB)
        async with launched(datacenter(hosts, [PlannedVm(web, "web", start=True)])) as world:
            await world.launched()
            before = (await world.vms())["web"].spec
            order: dict[str, Any] = {"vm": "web", "mask": FieldMask(paths=list(values))}
            with pytest.raises(grpc.aio.AioRpcError, match=message):
                await world.stub.ReconfigureVm(
                    vrm_pb2.ReconfigureVmOrder(spec=common_pb2.VmSpec(**values), **order)
                )
            assert (await world.vms())["web"].spec == before

    in_virtual_time(scenario())


def test_a_vm_with_a_gpu_needs_all_its_memory_on_overcommitted_hosts() -> None:
    async def scenario() -> None:
        hosts = [replace(host("cna-1"), memory_ratio=2.0)]
        async with launched(datacenter(hosts, [])) as world:
            await world.launched()
            order = vrm_pb2.CreateVmRequest(spec=vm_to_message(replace(vm("cad"), gpu="a")))
            with pytest.raises(grpc.aio.AioRpcError, match="overcommits memory; set memory_res"):
                await world.stub.CreateVm(order)
            assert await world.vms() == {}

    in_virtual_time(scenario())
