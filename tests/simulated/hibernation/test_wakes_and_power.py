"""Hibernated VMs as demand for power management, by command and by plan."""

from __future__ import annotations

from dataclasses import replace

from cluster.rpc.v1 import vrm_pb2
from fusion.settings.balancing import Automation, BalancingSettings, PowerSettings
from fusion.settings.hibernation import HibernationPlan, parse_times
from fusion.spec import ClusterSpec, Constant, Datacenter
from tests.simulated.balancing.test_standby_hosts import BOOT_S, managed, put_on_standby, standby
from tests.simulated.hibernation.test_hibernation_plans import BEGINS, order, until_s
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import NORMAL, RUNNING, SUCCEEDED, Site, site


def test_a_host_on_standby_is_switched_on_for_a_wake_without_room() -> None:
    with managed(hosts=2) as (here, power):  # three VMs fit on each host
        order(here, "HibernateVm", "web-0")
        put_on_standby(here, power, "cna-01")
        task = here.ask(lambda: here.vrm.WakeVm(vrm_pb2.VmOrder(request_id="wake", vm="web-0")))
        here.wait(BOOT_S / 2)
        (waiting,) = [each for each in here.tasks() if each.id == task.id]
        assert waiting.reason == "no active host has room; waiting for host cna-01"
        here.world.kill_vrm()
        here.world.run(here.world.start_vrm())
        assert here.end(task).status == SUCCEEDED
        assert (here.vms()["web-0"].host, standby(here)) == ("cna-01", [])
        here.settle()


def desks(wake_at: str) -> Datacenter:
    """Return 12 VMs that hibernate at 20:00, of which three fit on each of 5 hosts, and one that
    stays.
    """
    plan = HibernationPlan(parse_times(["20:00"]), parse_times([wake_at]))
    cluster = ClusterSpec(
        "production",
        balancing=BalancingSettings(interval_s=30.0),
        power=PowerSettings(Automation.AUTOMATIC),
    )
    specs = [
        replace(disk_vm(f"desk-{n}", gib=5), hibernation=plan, workload=Constant(5.0))
        for n in range(12)
    ]
    resident = replace(disk_vm("resident"), workload=Constant(5.0))
    plain = stored([*specs, resident], hosts=5, cluster=cluster)
    hosts = tuple(replace(host, boot_s=BOOT_S) for host in plain.hosts)
    return replace(plain, hosts=hosts, starts_at=BEGINS)


def check_wakes(here: Site, wakes_s: float) -> None:
    """Check that all VMs wake at ``wakes_s``, without waiting for hosts."""
    until_s(here, wakes_s - 1.0)
    on = [host for host, state in here.host_states().items() if state == NORMAL]
    assert len(on) >= 4
    here.until(lambda: all(vm.state == RUNNING for vm in here.vms().values()), "the wakes")
    assert here.world.loop.now_s < wakes_s + BOOT_S
    assert here.found == []


def test_hosts_are_switched_on_before_vms_wake() -> None:
    wakes_s = 60.0 * 9
    with site(desks("20:08")) as here:
        until_s(here, wakes_s - BOOT_S - 90.0)
        assert len(standby(here)) >= 3, "hosts are not needed in the night"
        check_wakes(here, wakes_s)


def test_hosts_are_not_switched_off_shortly_before_vms_wake() -> None:
    with site(desks("20:03")) as here:  # hosts would go on standby after two minutes
        check_wakes(here, 60.0 * 4)
        off = [event for event in here.events() if event.kind == "host.power-off"]
        assert len(off) <= 1, "one of five hosts is not needed"
