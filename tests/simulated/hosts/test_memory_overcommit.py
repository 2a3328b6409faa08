"""Overcommitted hosts: VMs with more memory than there is, as operators and clients see them."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import agent_pb2, vrm_pb2
from cluster.simulated.world.world import SimulatedWorld
from fusion.fleet import frames
from fusion.hosts.memory import places
from fusion.hosts.memory.profiles import PROFILES
from fusion.spec import GIB, Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.site import Site, site
from tests.support.worlds.trial import STORED_PLAN, run_trial, stored_datacenter

#: Time at which all desktops wake.
WAKE_S = 60.0

#: Two hosts with 16 desktops and memory for 8.
DESKTOPS = f"""
datacenter: desks
clusters: [{{name: office, memory_overcommit: {{ratio: 2}}}}]
hosts: [{{name: "cna-{{}}", count: 2, cores: 16, mhz: 2600, memory: 11GiB}}]
flavours: {{desktop: {{vcpus: 1, mhz: 2000, memory: 2GiB}}}}
vms:
  - name: "desk-{{:02d}}"
    count: 14
    flavour: desktop
    memory_profile: windows-desktop
    workload: {{kind: step, levels: [{{at: 0s, percent: 2}}, {{at: {WAKE_S:g}s, percent: 100}}]}}
  - {{name: boss, flavour: desktop, memory_profile: windows-desktop, memory_reservation: 100%}}
"""


@pytest.fixture
def desktops(tmp_path: Path) -> Datacenter:
    file = tmp_path / "desks.yaml"
    file.write_text(DESKTOPS)
    return load(file)


def memory(there: Site, host: str) -> agent_pb2.HostMemory:
    async def asked() -> agent_pb2.HostMemory:
        return await there.vrm.GetHostMemory(agent_pb2.GetHostMemoryRequest(host=host))

    return there.world.run(asked())


def slower(there: Site) -> dict[str, float]:
    """Return the share of its time that each VM loses."""
    found = [memory(there, host) for host in ("cna-1", "cna-2")]
    return {k: v for one in found for k, v in zip(one.vm_name, one.slower_share, strict=True)}


def test_all_run_and_operators_see_which_are_slow(desktops: Datacenter) -> None:
    with site(desktops) as there:
        there.wait(WAKE_S - 15.0)
        idle = memory(there, "cna-1")
        assert 0.9 * idle.total_bytes < idle.used_bytes <= idle.total_bytes
        assert max(slower(there).values()) < 0.05
        there.wait(60.0)
        awake = memory(there, "cna-1")
        assert awake.used_bytes <= awake.total_bytes
        costs = slower(there)
        assert costs.pop("boss") == 0
        assert min(costs.values()) > 0.1
        kinds = [event.kind for event in there.events() if event.host == "cna-1"]
        assert kinds[-3:] == ["host.memory", "host.memory", "host.swapping"]
        assert there.finish() == []


def mean_latency_s(datacenter: Datacenter) -> float:
    """Return the mean time in which clients get answers, while most desktops are idle and have
    filled their memory.
    """
    with SimulatedWorld(datacenter, seed=1) as world:
        world.launch()
        world.run_until(170.0)
        assert world.gateway is not None
        assert world.gateway.facts is not None
        attempts = np.concatenate(world.gateway.facts.attempts())
        late = attempts[attempts["sent_s"] > 140.0]
        return float((late["ended_s"] - late["sent_s"]).mean())


def a_fifth(whole: Datacenter) -> Datacenter:
    """Return every fifth host and VM, with their clients."""
    vms = whole.vms[::5]
    names = {vm.spec.name for vm in vms}
    clients = tuple(client for client in whole.clients if client.vm in names)
    return replace(whole, hosts=whole.hosts[::5], vms=vms, clients=clients)


def test_clients_of_busy_desktops_hardly_notice_that_memory_is_short() -> None:
    desktops = a_fifth(load("desktops"))
    physical = sum(host.vm_frames_bytes for host in desktops.hosts)
    assert sum(vm.spec.memory_bytes for vm in desktops.vms) == 2 * physical
    ample = tuple(
        replace(host, memory_bytes=host.memory_bytes + 60 * GIB, memory_ratio=1.0)
        for host in desktops.hosts
    )
    slowdown = mean_latency_s(desktops) / mean_latency_s(replace(desktops, hosts=ample))
    assert 1.0 < slowdown < 1.05


def test_guests_wait_for_an_array_that_has_their_pages(desktops: Datacenter) -> None:
    with site(desktops) as there:
        there.wait(WAKE_S + 10.0)
        there.world.kill_array("san-1")
        there.wait(7.0)
        held = [event.message for event in there.events() if event.kind == "vm.held"]
        assert sum("san-1 is not returning them" in message for message in held[:14]) == 14
        assert not any("boss" in message for message in held[:14])  # until its lease ends
        there.world.run(there.world.start_array("san-1"))
        there.settle()
        assert there.finish() == []


def test_a_vm_with_swapped_pages_migrates(desktops: Datacenter) -> None:
    with site(desktops) as there:
        there.wait(WAKE_S + 30.0)
        for vm in ("desk-13", "desk-14"):
            there.order(
                lambda vm=vm: there.vrm.StopVm(vrm_pb2.VmOrder(request_id=f"stop {vm}", vm=vm))
            )
        vm = there.vms()["desk-01"]
        other = {"cna-1": "cna-2", "cna-2": "cna-1"}[vm.host]
        there.order(
            lambda: there.vrm.MigrateVm(
                vrm_pb2.MigrateVmOrder(request_id="move", vm="desk-01", host=other)
            )
        )
        assert there.vms()["desk-01"].host == other
        assert there.finish() == []


@pytest.mark.seeds(1)
def test_frames_add_up_under_faults(seed: int) -> None:
    """Hosts have a fifth of the memory that they promise, so that they swap."""
    plain = stored_datacenter()
    hosts = [replace(host, memory_bytes=2 * GIB, memory_ratio=5.5) for host in plain.hosts]
    vms = [
        replace(vm, spec=replace(vm.spec, memory=PROFILES["database"].of(vm.spec.memory_bytes)))
        for vm in plain.vms
    ]
    tight = replace(plain, hosts=tuple(hosts), vms=tuple(vms))
    found = run_trial(seed, tight, plan=STORED_PLAN, busy_until_s=60.0).found
    assert found == ""


# Planted bugs


def swaps_nothing() -> AbstractContextManager[None]:
    return replaced(places, "_swapped", lambda _: lambda guests, there, *__: 0 * there.swapped)


def takes_reserved_memory() -> AbstractContextManager[None]:
    def make(true: Any) -> Any:
        def advance(guests: Any, *arguments: Any, **times: float) -> Any:
            free = guests._replace(reserved=0 * guests.reserved)
            return true(free, *arguments, **times)

        return advance

    return replaced(frames.memory, "advance", make)


def keeps_the_content_of_balloons() -> AbstractContextManager[None]:
    def make(true: Any) -> Any:
        def advance(guests: Any, *arguments: Any, **times: float) -> Any:
            there, reclaim = true(guests, *arguments, **times)
            return there._replace(written=guests.filled), reclaim

        return advance

    return replaced(frames.memory, "advance", make)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "finding"),
    [
        (swaps_nothing, "uses frames of"),
        (takes_reserved_memory, "has fewer frames than it reserves"),
        (keeps_the_content_of_balloons, "has pages in two places"),
    ],
)
def test_a_planted_bug_is_found(
    bug: Callable[[], AbstractContextManager[None]], finding: str, desktops: Datacenter
) -> None:
    with bug(), SimulatedWorld(desktops, seed=1) as world:
        there = Site(world)
        world.launch()
        there.wait(WAKE_S + 15.0)
        assert any(finding in str(violation) for violation in there.found)
