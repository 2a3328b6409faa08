"""Alarms of a VRM: raised by events and by thresholds, cleared, acknowledged and kept."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from cluster import Datacenter
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.clones_pb2 import (
    CloneSettings,
    CloneVmRequest,
    DeployTemplateRequest,
    TemplateOrder,
)
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub, TemplatesStub
from cluster.rpc.v1.volumes_pb2 import CreateVolumeOrder
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import VRM
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import ClockOffset
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError
from fusion.spec import Admission, AdmissionKind, ArraySpec, ClusterSpec, DatastoreSpec, VolumeSpec
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.networks.two_uplinks import two_uplinks
from tests.support.worlds.site import SUCCEEDED, site
from tests.support.worlds.small_worlds import small_datacenter
from tests.support.worlds.vrm_world import vm

FAILED = vrm_pb2.TASK_STATUS_FAILED


@pytest.fixture
def world() -> Iterator[SimulatedWorld]:
    with SimulatedWorld(small_datacenter(), seed=1) as world:
        world.launch()
        world.run_until(10.0)
        yield world


def stub(world: SimulatedWorld) -> AlarmsStub:
    return AlarmsStub(world.network("operator").channel(VRM))


def ask(world: SimulatedWorld, method: str, request: Any) -> Any:
    async def call() -> Any:
        return await getattr(stub(world), method)(request)

    return world.run(call())


def names(world: SimulatedWorld, **conditions: Any) -> list[str]:
    answer = ask(world, "ListAlarms", pb.ListAlarmsQuery(**conditions))
    assert answer.total == len(answer.alarms)
    return [alarm.name for alarm in answer.alarms]


def test_a_lost_host_raises_alarms_until_it_is_back(world: SimulatedWorld) -> None:
    assert names(world) == []
    world.run(world.supply.off("cna-01"))
    world.run_until(40.0)
    assert names(world, about="cna-01", name="host.*") == ["host.disconnected"]
    world.run(world.supply.on("cna-01"))
    world.run_until(90.0)
    assert names(world, name="host.*") == []
    assert "host.disconnected" in names(world, status=pb.ALARM_STATUS_CLEARED)


def test_usage_above_a_threshold_raises_an_alarm_until_it_falls(world: SimulatedWorld) -> None:
    """Each host is 20 % busy: two VMs with two half busy vCPUs of 1,000 MHz on 10,000."""
    limits = pb.AlarmThreshold(name="host.cpu-usage", minor=10.0, warning=5.0)
    ask(world, "SetThreshold", limits)
    ask(world, "SetThreshold", pb.AlarmThreshold(name="vm.cpu-usage", critical=40.0))
    world.run_until(50.0)
    assert names(world, name="host.*") == ["host.cpu-usage"] * 3
    assert names(world, levels=[pb.ALARM_LEVEL_CRITICAL]) == ["vm.cpu-usage"] * 6
    assert names(world, about="web-04") == ["vm.cpu-usage"]
    world.kill_vrm()
    world.run(world.start_vrm())
    world.run_until(90.0)
    answer = ask(world, "ListAlarms", pb.ListAlarmsQuery(name="host.*"))
    assert [(each.times, each.level) for each in answer.alarms] == [(1, pb.ALARM_LEVEL_MINOR)] * 3
    ask(world, "SetThreshold", pb.AlarmThreshold(name="host.cpu-usage"))
    ask(world, "SetThreshold", pb.AlarmThreshold(name="vm.cpu-usage"))
    world.run_until(130.0)
    assert names(world) == []
    assert names(world, status=pb.ALARM_STATUS_CLEARED, name="host.cpu*") == ["host.cpu-usage"] * 3


def test_alarms_about_hosts_end_with_their_conditions() -> None:
    """Two hosts of one process lose their power, one during its other faults, one after them; and
    the storage is back before the VRM is.
    """
    with site(two_uplinks(hosts_per_actor=3)) as place:
        world, began_s = place.world, place.world.loop.now_s

        def fault(kind: FaultKind, target: str, at_s: float, ends_s: float) -> Fault:
            ahead = ClockOffset(offset_s=30.0) if kind is FaultKind.CLOCK_OFFSET else None
            return Fault(kind, began_s + at_s, ends_s - at_s, (target,), ahead)

        def active(name: str, after_s: float) -> list[str]:
            world.run_until(began_s + after_s)
            query = pb.ListAlarmsQuery(name=name)
            return sorted(alarm.host for alarm in ask(world, "ListAlarms", query).alarms)

        faults = (
            fault(FaultKind.CLOCK_OFFSET, "cna-01", 1.0, 50.0),
            fault(FaultKind.CLOCK_OFFSET, "cna-02", 1.0, 15.0),
            fault(FaultKind.UPLINK_DOWN, "cna-01.eth0", 1.0, 50.0),
            fault(FaultKind.UPLINK_DOWN, "cna-02.eth0", 1.0, 15.0),
            fault(FaultKind.UPLINK_DOWN, "cna-01.eth1", 2.0, 5.0),
            fault(FaultKind.HOST_CRASH, "cna-01", 10.0, 20.0),
            fault(FaultKind.HOST_CRASH, "cna-02", 10.0, 20.0),
            fault(FaultKind.ARRAY_CRASH, "san-1", 70.0, 90.0),
            fault(FaultKind.VRM_CRASH, VRM, 85.0, 100.0),
        )
        world.spawn(FaultRunner(world, faults).run())
        assert active("host.uplink", 8.0) == active("host.clock", 8.0) == ["cna-01", "cna-02"]
        assert active("host.uplink", 40.0) == active("host.clock", 40.0) == ["cna-01"]
        assert active("host.*", 60.0) == []
        assert active("host.storage-less", 84.0) == ["cna-01", "cna-02", "cna-03"]
        assert active("*", 120.0) == []


def test_an_earlier_version_left_events_alone(world: SimulatedWorld) -> None:
    """Its alarms are found again in its events."""
    world.run(world.supply.off("cna-01"))
    world.run_until(40.0)
    assert world.vrm is not None
    before = names(world, status=pb.ALARM_STATUS_ANY)
    assert "host.disconnected" in before
    world.kill_vrm()
    with sqlite3.connect(":memory:") as store:
        store.deserialize(world._disks[VRM].images["vrm"])
        store.execute("DELETE FROM alarms")
        store.commit()
        world._disks[VRM].images["vrm"] = store.serialize()
    world.run(world.start_vrm())
    world.run_until(50.0)
    assert set(before) <= set(names(world, status=pb.ALARM_STATUS_ANY))


def test_each_full_datastore_has_an_alarm_until_it_has_space() -> None:
    size = 64 << 20
    disks = (DatastoreSpec("ds-1", size), DatastoreSpec("ds-2", size))
    vms = [
        replace(
            vm(f"vm-{name}"), volumes=(VolumeSpec(name, "san-1", size * 97 // 100, thin=False),)
        )
        for name in ("ds-1", "ds-2")
    ]
    with site(stored(vms, hosts=1, arrays=(ArraySpec("san-1", disks),))) as place:

        def full() -> list[str]:
            answer = ask(place.world, "ListAlarms", pb.ListAlarmsQuery(name="datastore.space"))
            return sorted(alarm.object for alarm in answer.alarms)

        place.until(lambda: full() == ["ds-1", "ds-2"], "both alarms")
        place.world.kill_vrm()
        place.world.run(place.world.start_vrm())
        place.until(place.all_run, "the VRM")
        place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm="vm-ds-1")))
        place.order(lambda: place.vrm.DeleteVm(vrm_pb2.VmOrder(vm="vm-ds-1")))
        place.until(lambda: full() == ["ds-2"], "the end of one")


def test_vms_that_an_order_does_not_start_have_alarms_that_later_orders_end() -> None:
    """A host of 16 GiB has room for one VM of 9 GiB."""
    with site(stored([disk_vm("web", gib=9)], hosts=1)) as place:
        channel = place.channel

        def order(stub: Any, method: str, request: Any) -> int:
            return place.end(place.ask(lambda: getattr(stub, method)(request))).status

        def active() -> list[tuple[str, str]]:
            found = ask(place.world, "ListAlarms", pb.ListAlarmsQuery()).alarms
            return sorted((alarm.name, alarm.vm or alarm.object) for alarm in found)

        clones, templates = ClonesStub(channel), TemplatesStub(channel)
        settings = CloneSettings(name="copy", count=2, linked=True, start=True)
        assert order(clones, "CloneVm", CloneVmRequest(vm="web", clones=settings)) == FAILED
        template = TemplateOrder(vm="web", template="golden")
        assert order(templates, "CreateTemplate", template) == SUCCEEDED
        settings = CloneSettings(name="desk", count=1, linked=True, start=True)
        deploy = DeployTemplateRequest(template="golden", clones=settings)
        assert order(templates, "DeployTemplate", deploy) == FAILED
        spec = place.vms()["web"].spec
        spec.name = "new"
        create = vrm_pb2.CreateVmRequest(spec=spec, start=True)
        assert order(place.vrm, "CreateVm", create) == FAILED
        waiting = ["copy-1", "copy-2", "desk", "new"]
        assert active() == [("vm.start", name) for name in waiting]

        place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm="web")))
        place.order(lambda: place.vrm.StartVm(vrm_pb2.VmOrder(vm="new")))
        place.order(lambda: place.vrm.DeleteVm(vrm_pb2.VmOrder(vm="desk")))
        assert active() == [("vm.start", "copy-1"), ("vm.start", "copy-2")]


def test_nothing_stays_active_about_what_was_never_made() -> None:
    with site(stored([disk_vm("web")], hosts=1)) as place:
        volumes = VolumesStub(place.channel)
        place.world.kill_array("san-1")
        create = vrm_pb2.CreateVmRequest(spec=place.vms()["web"].spec, start=True)
        create.spec.name = "new"
        tasks = [
            place.ask(lambda: place.vrm.CreateVm(create)),
            place.ask(lambda: volumes.CreateVolume(CreateVolumeOrder(size_bytes=1 << 30))),
        ]
        assert [place.end(task).status for task in tasks] == [FAILED] * 2
        place.world.run(place.world.start_array("san-1"))
        place.wait(40.0)
        place.until(place.all_run, "VM web to run again")
        kinds = {"vm.create", "volume.create"}
        past = ask(place.world, "ListAlarms", pb.ListAlarmsQuery(status=pb.ALARM_STATUS_CLEARED))
        assert kinds <= {alarm.name for alarm in past.alarms}
        assert not kinds & {*names(place.world)}


def test_a_failure_that_uses_the_reserve_raises_an_alarm_until_it_is_back() -> None:
    """Three VMs of 5 GiB fit on each host, so that two hosts can be without the third."""
    cluster = ClusterSpec("production", admission=Admission(AdmissionKind.SLOTS))
    vms = [disk_vm(f"web-{n}", gib=5) for n in range(4)]
    with site(stored(vms, hosts=3, cluster=cluster)) as place:
        place.wait(40.0)
        assert names(place.world) == []
        place.world.kill_host("cna-01")
        place.wait(60.0)
        place.settle()
        assert names(place.world, about="production", name="cluster.*") == ["cluster.reserve"]
        place.world.run(place.world.supply.on("cna-01"))
        place.until(lambda: not names(place.world, name="cluster.*"), "its end")


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("persists", [False, True])
def test_a_cleared_alarm_returns_while_its_cause_persists(
    world: SimulatedWorld, persists: bool, restarts: bool
) -> None:
    world.run(world.supply.off("cna-01"))
    world.run_until(46.0)
    ask(world, "ClearAlarms", pb.AlarmsOrder(all=True))
    assert names(world) == []
    if restarts:
        world.kill_vrm()
        world.run(world.start_vrm())
    if not persists:
        world.run(world.supply.on("cna-01"))
    world.run_until(65.0)
    assert names(world, name="host.*") == ["host.disconnected"] * persists
    assert len(names(world, name="host.*", status=pb.ALARM_STATUS_ANY)) == 1 + persists


def test_a_skip_does_not_delay_the_return_and_a_failed_request_stays_cleared() -> None:
    file = {"hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}]}
    with Datacenter.simulate(file) as dc:
        dc.hosts["h1"].crash()
        dc.run(60)
        dc.vms.create("a", memory="20GiB", start=True)
        with pytest.raises(FusionError, match="did not start"):
            dc.vms.create("b", memory="20GiB", start=True)
        before = {alarm.name for alarm in dc.alarms}
        assert {"host.dead", "vm.start"} <= before
        dc.run(120)
        cleared_s = max(alarm.cleared_s for alarm in dc.alarms.clear(all=True))
        dc.run("1h", skip_quiet=True)
        assert {alarm.name for alarm in dc.alarms} == before - {"vm.start"}
        assert not [alarm for alarm in dc.alarms if "hasn't responded for" in alarm.message]
        assert all(0 < alarm.raised_s - cleared_s <= 15 for alarm in dc.alarms)
        assert [it.kind for it in dc.events].count("vm.create") == 2
