"""VMs on hosts with several NUMA nodes, as operators and clients see them."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.files.datacenter import load
from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2
from cluster.simulated.world.world import SimulatedWorld
from fusion.fleet import numa as fleet_numa
from fusion.settings.numa import HostNuma
from fusion.spec import Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.site import Site, site
from tests.support.worlds.trial import STORED_PLAN, run_trial, stored_datacenter

#: A host with two nodes of 8 cores, for four VMs that fit on one and one that does not.
NODES = """
datacenter: nodes
clusters: [{name: c, guest_numa: true}]
hosts: [{name: "cna-{}", count: 2, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB, numa_nodes: 2}]
vms:
  - name: "build-{}"
    count: 4
    vcpus: 4
    mhz: 2600
    memory: 8GiB
    workload: {kind: constant, percent: 80}
    pinned_to: cna-1
  - {name: large, vcpus: 12, mhz: 2600, memory: 16GiB, pinned_to: cna-2}
"""


@pytest.fixture
def nodes(tmp_path: Path) -> Datacenter:
    file = tmp_path / "nodes.yaml"
    file.write_text(NODES)
    return load(file)


def numa(there: Site, host: str) -> agent_pb2.HostNuma:
    async def asked() -> agent_pb2.HostNuma:
        return await there.vrm.GetHostNuma(agent_pb2.GetHostNumaRequest(host=host))

    return there.world.run(asked())


def bind(there: Site, vm: str, *nodes: int) -> None:
    values = common_pb2.VmSpec(numa=common_pb2.VmNuma(nodes=nodes))
    mask = FieldMask(paths=["numa.nodes", "numa.cpus"])
    there.order(
        lambda: there.vrm.ReconfigureVm(
            vrm_pb2.ReconfigureVmOrder(request_id=f"{vm}{nodes}", vm=vm, spec=values, mask=mask)
        )
    )


def test_vms_stay_on_nodes_until_they_are_bound_elsewhere(nodes: Datacenter) -> None:
    with site(nodes) as there:
        there.wait(30.0)
        found = numa(there, "cna-1")
        assert [node.vms for node in found.nodes] == [2, 2]
        assert {vm.remote_share for vm in found.vms} == {0.0}
        [large] = numa(there, "cna-2").vms
        assert list(large.vcpu_share) == [0.5, 0.5]
        assert large.virtual_nodes
        assert 0.05 < large.remote_share < 0.2

        moved = next(vm.name for vm in found.vms if vm.vcpu_share[0] == 1)
        bind(there, moved, 1)
        there.wait(1.0)
        far = next(vm for vm in numa(there, "cna-1").vms if vm.name == moved)
        assert (far.remote_share, far.vcpu_share[1]) == (1.0, 1.0)  # its memory stays
        assert far.slower_share > max(vm.slower_share for vm in found.vms) + 0.03
        assert there.finish() == []


@pytest.mark.seeds(2)
def test_nodes_add_up_under_faults(seed: int) -> None:
    plain = stored_datacenter()
    hosts = [replace(host, numa=HostNuma(nodes=2, guest=True)) for host in plain.hosts]
    divided = replace(plain, hosts=tuple(hosts))
    assert run_trial(seed, divided, plan=STORED_PLAN, busy_until_s=60.0).found == ""


# Planted bugs


def fills_nodes_beyond_their_memory() -> AbstractContextManager[None]:
    return replaced(
        fleet_numa.placement,
        "divided",
        lambda true: lambda size, nodes, free: true(size, [0], 1e15 + free),
    )


def loses_memory_that_does_not_fit() -> AbstractContextManager[None]:
    def make(true: Any) -> Any:
        return lambda *arguments: 0.5 * true(*arguments)

    return replaced(fleet_numa.placement, "divided", make)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "finding"),
    [
        (fills_nodes_beyond_their_memory, "node 0 of host cna-1 holds 32 GiB"),
        (loses_memory_that_does_not_fit, "on nodes do not add up"),
    ],
)
def test_a_planted_bug_is_found(
    bug: Callable[[], AbstractContextManager[None]], finding: str, nodes: Datacenter
) -> None:
    with bug(), SimulatedWorld(nodes, seed=1) as world:
        there = Site(world)
        world.launch()
        there.wait(5.0)
        assert any(finding in str(violation) for violation in there.found)
