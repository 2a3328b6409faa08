"""VMs that hibernate and wake by their plans, with failures and operators in between."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.hibernation import HibernationPlan, WakeOnRequest, parse_times
from fusion.spec import ClientSpec, Constant, Datacenter, Durability
from tests.support.availability.ha_world import SAN_1, disk_vm, stored
from tests.support.worlds.site import Site, site

RUNNING, HIBERNATED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_HIBERNATED
HIBERNATING = common_pb2.VM_STATE_HIBERNATING

#: Monday, a minute before the VMs hibernate; they wake three minutes later.
BEGINS = datetime(2024, 1, 1, 19, 59)  # noqa: DTZ001  # local time of the datacenter
AT_S, WAKE_S = 60.0, 240.0
NIGHT = HibernationPlan(at=parse_times(["20:00"]), wake_at=parse_times(["mon-fri 20:03"]))


def desks(plan: HibernationPlan = NIGHT, vms: int = 4) -> Datacenter:
    specs = [
        replace(disk_vm(f"desk-{n}"), hibernation=plan, workload=Constant(1.0)) for n in range(vms)
    ]
    return replace(stored(specs), starts_at=BEGINS)


@contextmanager
def office(plan: HibernationPlan = NIGHT, vms: int = 4) -> Iterator[Site]:
    with site(desks(plan, vms)) as there:
        yield there


def until_s(there: Site, at_s: float) -> None:
    there.wait(at_s - there.world.loop.now_s)


def states(there: Site) -> set[int]:
    return {vm.state for vm in there.vms().values()}


def reports(there: Site) -> list[str]:
    return [event.message for event in there.events() if event.kind == "vm.hibernation-plan"]


def order(there: Site, method: str, vm: str) -> vrm_pb2.Task:
    request = vrm_pb2.VmOrder(request_id=f"{method} {vm} {there.world.loop.now_s}", vm=vm)
    return there.order(lambda: getattr(there.vrm, method)(request))


def set_plan(there: Site, vm: str, plan: common_pb2.HibernationPlan, *fields: str) -> None:
    request = vrm_pb2.ReconfigureVmOrder(
        request_id="plan",
        vm=vm,
        spec=common_pb2.VmSpec(hibernation=plan),
        mask=FieldMask(paths=[f"hibernation.{field}" for field in fields]),
    )
    there.order(lambda: there.vrm.ReconfigureVm(request))


def test_vms_hibernate_and_wake_at_their_times() -> None:
    with office() as there:
        until_s(there, AT_S - 1.0)
        assert states(there) == {RUNNING}
        there.until(lambda: states(there) == {HIBERNATED}, "the VMs to hibernate")
        assert there.world.loop.now_s < AT_S + 60.0
        until_s(there, WAKE_S - 1.0)
        assert states(there) == {HIBERNATED}
        there.until(lambda: states(there) == {RUNNING}, "the VMs to wake")
        assert reports(there) == [
            "4 VMs in web are hibernated: scheduled for mon 20:00",
            "4 VMs in web are awake: scheduled for mon 20:03",
        ]
        assert not [event for event in there.events() if event.kind in ("vm.hibernate", "vm.wake")]
        there.settle()


def test_the_last_event_counts_until_the_next_time() -> None:
    with office() as there:
        order(there, "HibernateVm", "desk-0")
        order(there, "WakeVm", "desk-0")
        there.until(lambda: states(there) == {HIBERNATED}, "the VMs to hibernate")
        order(there, "WakeVm", "desk-1")
        until_s(there, WAKE_S - 1.0)
        assert there.vms()["desk-1"].state == RUNNING
        there.until(lambda: states(there) == {RUNNING}, "the VMs to wake")
        order(there, "HibernateVm", "desk-2")
        there.wait(120.0)
        assert there.vms()["desk-2"].state == HIBERNATED


def test_turns_during_a_failure_of_the_vrm_are_made_up_for() -> None:
    with office() as there:
        for at_s, state in ((AT_S, HIBERNATED), (WAKE_S, RUNNING)):
            until_s(there, at_s - 5.0)
            there.world.kill_vrm()
            there.wait(60.0)
            there.world.run(there.world.start_vrm())
            there.until(lambda wanted=state: states(there) == {wanted}, "the VMs to follow")


def test_the_vrm_may_die_while_vms_hibernate() -> None:
    with office(vms=8) as there:
        until_s(there, AT_S + 1.5)
        there.world.kill_vrm()
        there.wait(5.0)
        there.world.run(there.world.start_vrm())
        there.until(lambda: states(there) == {HIBERNATED}, "the VMs to hibernate")
        assert there.found == []


def test_vms_of_a_lost_host_hibernate_after_their_restart() -> None:
    with office() as there:
        until_s(there, AT_S - 2.0)
        there.world.kill_host(there.vms()["desk-0"].host)
        there.until(lambda: states(there) == {HIBERNATED}, "the VMs to hibernate")
        (waiting, _) = reports(there)
        assert "not hibernated yet (scheduled for mon 20:00); desk-" in waiting
        assert there.found == []


def test_a_new_plan_begins_with_its_next_time() -> None:
    with office(HibernationPlan()) as there:
        until_s(there, AT_S + 30.0)
        plan = common_pb2.HibernationPlan(at=NIGHT.at, wake_at=NIGHT.wake_at)
        set_plan(there, "desk-0", plan, "at", "wake_at")
        there.wait(60.0)
        assert states(there) == {RUNNING}
        order(there, "HibernateVm", "desk-0")
        order(there, "HibernateVm", "desk-1")
        until_s(there, WAKE_S + 30.0)
        vms = there.vms()
        assert (vms["desk-0"].state, vms["desk-1"].state) == (RUNNING, HIBERNATED)


def test_idle_vms_hibernate() -> None:
    plan = HibernationPlan(idle_s=120.0, wake_on_request=WakeOnRequest.YES)
    plain = desks(plan)
    busy = replace(plain.vms[0], spec=replace(plain.vms[0].spec, workload=Constant(20.0)))
    with site(replace(plain, vms=(busy, *plain.vms[1:]))) as there:
        until_s(there, 100.0)
        assert states(there) == {RUNNING}
        until_s(there, 200.0)
        vms = there.vms()
        assert [vms[f"desk-{n}"].state == RUNNING for n in range(4)] == [True, False, False, False]
        assert reports(there) == ["3 VMs in web are hibernated: idle"]


def test_a_vm_with_clients_is_not_idle() -> None:
    client = ClientSpec("client", "desk-0", every_s=40.0, durability=Durability.RAM)
    plain = desks(HibernationPlan(idle_s=120.0), vms=2)
    with site(replace(plain, clients=(client,))) as there:
        until_s(there, 600.0)
        vms = there.vms()
        assert (vms["desk-0"].state, vms["desk-1"].state) == (RUNNING, HIBERNATED)


def test_images_take_half_of_an_array_at_most() -> None:
    slow = replace(SAN_1, iops=4000.0, service_s=0.001)  # four operations at a time
    with site(replace(desks(vms=8), arrays=(slow,))) as there:
        until_s(there, AT_S + 0.5)
        most = 0
        while states(there) != {HIBERNATED}:
            under_way = [vm for vm in there.vms().values() if vm.state == HIBERNATING]
            most = max(most, len(under_way))
            there.wait(0.5)
        assert most == 2


def test_a_vm_hibernates_after_its_migration() -> None:
    plain = desks(vms=2)
    hosts = tuple(replace(host, migration_bps=2e8) for host in plain.hosts)
    with site(replace(plain, hosts=hosts)) as there:
        until_s(there, AT_S - 5.0)
        request = vrm_pb2.MigrateVmOrder(request_id="migrate", vm="desk-0")
        task = there.ask(lambda: there.vrm.MigrateVm(request))
        until_s(there, AT_S + 5.0)
        assert there.vms()["desk-0"].state == common_pb2.VM_STATE_MIGRATING
        there.until(lambda: states(there) == {HIBERNATED}, "the VMs to hibernate")
        (moved,) = [one for one in there.tasks() if one.id == task.id]
        assert moved.status == vrm_pb2.TASK_STATUS_SUCCEEDED


def test_the_idle_time_begins_with_the_plan() -> None:
    idle = HibernationPlan(idle_s=600.0)
    plain = desks(HibernationPlan(), vms=2)
    watched = replace(plain.vms[1], spec=replace(plain.vms[1].spec, hibernation=idle))
    with site(replace(plain, vms=(plain.vms[0], watched))) as there:
        until_s(there, 400.0)
        set_plan(there, "desk-0", common_pb2.HibernationPlan(idle_s=300.0), "idle_s")
        until_s(there, 680.0)
        vms = there.vms()
        assert (vms["desk-0"].state, vms["desk-1"].state) == (RUNNING, HIBERNATED)
        until_s(there, 780.0)
        assert states(there) == {HIBERNATED}


def test_a_vm_that_waits_need_not_hibernate_without_its_time() -> None:
    with office(vms=1) as there:
        until_s(there, AT_S - 2.0)
        there.world.kill_host(there.vms()["desk-0"].host)
        until_s(there, AT_S + 5.0)
        set_plan(there, "desk-0", common_pb2.HibernationPlan(), "at")
        until_s(there, AT_S + 90.0)
        assert states(there) == {RUNNING}


def test_a_run_may_end_while_a_plan_is_carried_out() -> None:
    with office(vms=1) as there:
        until_s(there, WAKE_S - 1.0)
        while there.tasks()[-1].kind != "vm.wake":
            there.wait(0.01)
        there._watch.finish(0.0)
        assert there.found == []
