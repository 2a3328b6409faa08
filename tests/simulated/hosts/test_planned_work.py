"""Evacuations and migrations give way to restarts, but only if that helps."""

import pytest

from tests.support.migration.patching import down, ended, running

SLOW = {"overhead": "100s"}


@pytest.mark.parametrize(
    "order",
    [
        lambda host: host.enter_maintenance(wait=False),
        lambda host: host.reboot(migrate=True, wait=False),
        lambda host: host.off(migrate=True, wait=False),
    ],
    ids=["maintenance", "reboot", "off"],
)
def test_an_evacuation_fails_at_once_if_lost_vms_need_its_room(order):
    with running(migration=SLOW) as dc:
        task = order(dc.hosts["h1"])
        dc.run("5s")
        dc.hosts["h2"].crash()
        dc.run("15s")
        assert down(dc) == []
        assert (task.status, dc.hosts["h1"].state) == ("failed", "normal")
        assert "VMs waiting for a restart" in task.reason


def test_a_slow_shutdown_gives_way_too():
    with running(vms={"shutdown": "50s"}) as dc:
        own = [vm.name for vm in dc.vms if vm.host == "h1"]
        task = dc.hosts["h1"].enter_maintenance(shut_down=True, wait=False)
        dc.hosts["h2"].crash()
        dc.run("15s")
        assert (task.status, down(dc)) == ("failed", own)


def test_an_evacuation_goes_on_if_there_is_room_for_all():
    with running(vms={"count": 8}, migration={"overhead": "20s"}) as dc:
        task = dc.hosts["h1"].enter_maintenance(wait=False)
        dc.hosts["h2"].crash()
        assert (ended(dc, task).status, down(dc)) == ("succeeded", [])


def test_an_evacuation_goes_on_beside_a_vm_that_no_host_could_take():
    pinned = {"name": "pinned", "vcpus": 1, "memory": "1GiB", "pinned_to": "h2"}
    with running(vms={"count": 4}, more_vms=[pinned], migration={"overhead": "20s"}) as dc:
        task = dc.hosts["h1"].enter_maintenance(wait=False)
        dc.hosts["h2"].crash()
        assert (ended(dc, task).status, down(dc)) == ("succeeded", ["pinned"])


@pytest.mark.parametrize(("lost", "cancelled"), [(1, []), (2, ["v2"]), (3, ["v1", "v2"])])
def test_only_the_latest_migrations_of_an_operator_are_cancelled(lost, cancelled):
    groups = [("w", lost, "h2"), ("x", 1, "h3")]
    more = [
        {
            "name": name + "{}",
            "count": n,
            "initial_host": at,
            "vcpus": 1,
            "memory": "2GiB",
            "boot": 2,
        }
        for name, n, at in groups
    ]
    vms = {"count": 4, "initial_host": "h1"}
    with running(hosts={"count": 3}, vms=vms, more_vms=more, migration=SLOW) as dc:
        tasks = {name: dc.vms[name].migrate("h3", wait=False) for name in ("v1", "v2")}
        dc.hosts["h2"].crash()
        dc.run("15s")
        assert down(dc) == []
        assert [name for name, task in tasks.items() if task.status != "running"] == cancelled
        assert all("by high availability" in tasks[name].reason for name in cancelled)


@pytest.mark.parametrize(("dies", "severity"), [(False, "info"), (True, "warning")])
def test_an_incomplete_return_is_a_warning(dies, severity):
    with running() as dc:
        dc.hosts["h1"].enter_maintenance()
        task = dc.hosts["h1"].exit_maintenance(bring_back=True, wait=False)
        if dies:
            dc.hosts["h1"].crash()
        assert bool(ended(dc, task).reason) == dies
        assert [it.severity for it in dc.events if it.kind == task.kind] == [severity]
