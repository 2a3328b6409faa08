"""A simulation begins in the present state of a datacenter, whatever operators have done to it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import balancing_pb2 as balancing
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import network_pb2 as network
from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub, PlacementRulesStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.simulated.chaos.injector import SimulatedInjector
from cluster.simulated.operators.operations import MIXES, Operations
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.fault_forecast.launchable import launchable
from cluster.tools.fault_forecast.present import ActiveFault
from cluster.tools.fault_forecast.survey_start import survey_start
from fusion.base import seeds
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.cluster.tools.fault_forecast.datacenter import FILE, datacenter, read_site
from tests.support.worlds.site import Site, site

#: States of VMs for which a simulation has another one.
TAKEN_AS = {common.VM_STATE_HIBERNATED: common.VM_STATE_STOPPED}


def state_of(there: Site) -> dict[str, Any]:
    """Return everything that both datacenters are to have in common."""
    found: dict[str, Any] = dict(there.host_states())
    for name, vm in there.vms().items():
        spec, state = vm.spec, TAKEN_AS.get(vm.state, vm.state)
        disks = [(each.datastore, each.size_bytes, each.thin) for each in spec.volumes]
        size = spec.vcpus, spec.memory_bytes, spec.cpu.shares, spec.cpu.limit_mhz
        found[name] = state, vm.host, size, disks, [card.port_group for card in spec.vnics]
    return found


def launched(now: Datacenter) -> dict[str, Any]:
    begun, notes = launchable(now)
    assert notes == []
    # Busy VMs with automatic scaling would get more vCPUs meanwhile.
    vms = tuple(replace(vm, spec=replace(vm.spec, auto_scale=None)) for vm in begun.vms)
    with SimulatedWorld(replace(begun, vms=vms), 1) as world:
        world.launch()
        there = Site(world)
        there.wait(40.0)
        return state_of(there)


def order(there: Site, method: str, request: Any) -> None:
    there.order(lambda: getattr(there.vrm, method)(request))


def test_changes_since_the_launch_are_taken_over(tmp_path: Path) -> None:
    with site(datacenter(tmp_path)) as there:
        channel = there.channel
        force = common.STOP_MODE_FORCE
        order(there, "StopVm", pb.VmOrder(request_id="1", vm="web-1", mode=force))
        order(there, "StopVm", pb.VmOrder(request_id="3", vm="db-1", mode=force))
        order(there, "DeleteVm", pb.VmOrder(request_id="4", vm="db-1"))
        order(there, "MigrateVm", pb.MigrateVmOrder(request_id="5", vm="web-3", host="cna-5"))
        new = common.VmSpec()
        new.CopyFrom(there.vms()["web-4"].spec)
        new.name, new.vcpus = "web-new", 2
        del new.volumes[:]
        order(there, "CreateVm", pb.CreateVmRequest(request_id="6", spec=new, start=True))
        to_others = pb.VMS_OF_HOST_MIGRATE
        away = pb.MaintenanceOrder(request_id="7", host="cna-1", vms=to_others)
        order(there, "EnterMaintenance", away)
        off = pb.PowerHostOrder(
            request_id="8", host="cna-2", action=pb.POWER_ACTION_OFF, vms=to_others
        )
        order(there, "PowerHost", off)
        order(there, "PauseVm", pb.VmOrder(request_id="2", vm="web-2"))
        rule = balancing.PlacementRule(name="apart", kind="keep-apart", vms=["db-2", "db-3"])
        settings = common.BalancingSettings(automation="manual")

        async def change() -> None:
            await PlacementRulesStub(channel).AddRule(balancing.AddRuleRequest(rule=rule))
            request = balancing.ConfigureBalancingRequest(cluster="default", balancing=settings)
            request.mask.paths.append("balancing.automation")
            await BalancingStub(channel).ConfigureBalancing(request)
            group = network.PortGroup(name="office", switch="production", vlans="7")
            networks = NetworksStub(channel)
            await networks.PutPortGroup(network.PutPortGroupRequest(port_group=group))
            request = network.SetPortRequest(name="web-4", down=True)
            await networks.SetPort(request)

        there.world.run(change())
        there.wait(5.0)
        now, state = read_site(there), state_of(there)
    assert launched(now.settled) == launched(now.before) == state
    [cluster] = now.settled.clusters
    assert [rule.name for rule in cluster.rules] == ["apart"]
    assert cluster.balancing.automation == "manual"
    assert now.settled.network is not None
    assert now.settled.network.port_groups["office"].vlans == "7"
    [closed] = now.faults
    assert (closed.fault.kind, closed.fault.targets) == (FaultKind.CLOSED_PORT, ("web-4",))
    [shop] = now.settled.services
    assert [each.vms[-1] for each in shop.needs] == ["web-new", "db-5"]
    assert "db-1" not in shop.vms
    assert now.left_out == ()
    datacenter_now, notes = survey_start(now)
    assert {"web-1", "web-2"}.isdisjoint(datacenter_now.services[0].vms)
    assert notes == (
        "services are surveyed without web-1, web-2 (not running)",
        "closed_port on web-4 is still active, but is treated as healed",
    )


def test_hosts_are_not_taken_as_dead_while_the_vrm_awaits_their_reports(tmp_path: Path) -> None:
    with site(datacenter(tmp_path)) as there:
        there.wait(5.0)
        there.world.kill_vrm()
        there.wait(5.0)
        there.world.run(there.world.start_vrm())
        now = read_site(there)
    assert now.faults == now.left_out == ()
    assert all(host.start for host in now.settled.hosts)
    assert all(vm.start and vm.initial_host for vm in now.settled.vms)


@pytest.mark.parametrize("after_s", [1.0, 5.0, 9.0, 60.0])
def test_a_survey_begins_after_restarts(after_s: float, tmp_path: Path) -> None:
    """A failed host stays off, and VMs without high availability stay down with it."""
    text = FILE.replace("boot: 6s}", "boot: 6s, ha: false}")
    crash = Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("cna-1",))
    with site(datacenter(tmp_path, text)) as there:
        there.wait(5.0)
        there.world.run(SimulatedInjector(there.world).inject(crash))
        there.wait(after_s)
        now = read_site(there, ActiveFault(crash, after_s))
    off = [host.name for host in now.settled.hosts if not host.start]
    stopped = [vm.spec.name for vm in now.settled.vms if not vm.start]
    assert (off, stopped) == (["cna-1"], ["db-1"])
    assert all(vm.initial_host != "cna-1" for vm in now.settled.vms)


@pytest.mark.parametrize(("scenario", "seed"), [("demo", 1), ("images", 2), ("memory", 3)])
def test_random_orders_are_taken_over(scenario: str, seed: int) -> None:
    facts = load(scenario)
    with site(facts, seed) as there:
        operator = Operations(
            facts,
            there.world.network("operator"),
            there.world.clock,
            seeds.generator(seed, "operator"),
            mean_gap_s=0.5,
            kinds=MIXES.get(scenario),
        )
        there.world.run(operator.run(there.world.clock.now() + 40.0))
        there.wait(30.0)
        now, state = read_site(there), state_of(there)
    assert launched(now.settled) == state
