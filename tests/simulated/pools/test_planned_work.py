"""Operators take hosts of a pool out of use."""

import pytest

from cluster import Datacenter, FusionError, Refused
from tests.support.storage.pools import crash, gaps, pool_file, pooled


def test_one_host_leaves_without_a_stall_and_the_second_is_refused():
    with pooled() as dc:
        h2, h3 = dc.hosts["h2"], dc.hosts["h3"]
        h3.enter_maintenance()
        h3.off()
        dc.run(10)
        for order in h2.enter_maintenance, lambda: h2.off(migrate=True):
            with pytest.raises(Refused, match="pool tank would block"):
                order()
        assert dc.vms["on-h2"].host == "h2"
        h3.on()
        dc.run(5)
        assert dc.datastores["tank"].missing_hosts == ["h3"]
        h3.exit_maintenance()
        h2.reboot(migrate=True)
        dc.run(10)
        assert dc.datastores["tank"].condition == "healthy"
        assert max(gaps(dc).values()) < 3


def test_a_departure_under_way_counts():
    with pooled() as dc:
        dc.hosts["h3"].enter_maintenance(shut_down=True, wait=False)
        with pytest.raises(Refused, match="tank"):
            dc.hosts["h2"].enter_maintenance()


def test_a_death_while_a_host_is_emptied_keeps_it_in_the_pool():
    with pooled() as dc:
        task = dc.hosts["h3"].enter_maintenance(shut_down=True, wait=False)
        crash(dc, "h2")
        dc.run(35)
        assert (task.status, "tank" in task.reason) == ("failed", True)
        assert dc.datastores["tank"].missing_hosts == ["h2"]


def test_force_skips_the_check_and_stopped_vms_need_no_host():
    with pooled() as dc:
        dc.hosts["h3"].off(shut_down=True)
        dc.vms["on-h2"].stop()
        dc.hosts["h2"].off(force=True)
        dc.run(6)
        assert dc.datastores["tank"].condition == "blocked"
        dc.vms["on-h1"].stop("force")
        dc.hosts["h1"].off()


def test_a_removal_rebuilds_first_across_a_restart_of_the_vrm():
    with pooled(4, used="10GiB") as dc:
        dc.hosts["h1"].enter_maintenance()
        task = dc.hosts["h1"].remove(wait=False)
        dc.run(5)
        with dc.fault("vrm_crash"):
            dc.run(2)
        dc.run(10)
        assert (task.status, dc.datastores["tank"].rebuild) == ("running", "running")
        task.wait()
        dc.hosts.add("h1", like="h2")
        dc.hosts["h2"].enter_maintenance()  # h4 is a monitor now
        with pytest.raises(Refused, match="no spare host"):
            dc.hosts["h2"].remove()
        with pytest.raises(FusionError, match="h1 has no disks in a pool"):
            dc.fault("disk_loss", "h1")


def test_a_removal_whose_data_does_not_fit_is_refused():
    with pooled(4, used="1TiB") as dc:
        dc.hosts["h4"].enter_maintenance()
        with pytest.raises(Refused, match="would fill the remaining disks"):
            dc.hosts["h4"].remove()
        assert dc.datastores["tank"].rebuild == "waiting"


def test_a_roll_waits_for_the_rebuild_and_stalls_nobody():
    with pooled(used="10GiB", stall="0s") as dc:
        with dc.fault("disk_loss", "h3"):
            dc.run(1)
        roll = dc.hosts.roll_maintenance("h*", work="5s")
        times = {event.kind: event.time_s for event in reversed(list(dc.events))}
        assert roll.status == "succeeded"
        assert times["datastore.healthy"] < times["host.enter-maintenance"]
        assert max(gaps(dc).values()) < 3


def test_a_roll_fails_if_the_pool_stays_degraded():
    with pooled(like="fusionstorage") as dc, dc.fault("disk_loss", "h3"):
        with pytest.raises(FusionError, match="pool tank is degraded"):
            dc.hosts.roll_maintenance("h1")
        assert dc.vms["on-h1"].host == "h1"


def test_a_pool_that_needs_all_hosts_refuses_a_roll():
    with pooled(minimum=3) as dc, pytest.raises(Refused, match="pool tank would block"):
        dc.hosts.roll_maintenance("h*")


def test_the_layout_of_a_pool_does_not_change():
    with pooled() as dc:
        with pytest.raises(Refused, match="made up of host disks"):
            dc.datastores["tank"].expand("9TiB")
        with pytest.raises(Refused, match="made up of host disks"):
            dc.datastores.create("more", "1TiB")


def test_an_array_is_emptied_to_a_pool_and_its_other_data_is_named():
    file = pool_file()
    old = {"name": "old", "capacity": "1TiB", "used": "500GiB"}
    file["storage"]["arrays"] = [{"datastores": [old]}]
    with Datacenter.simulate(file) as dc:
        assert "380 GiB" in dc.datastores["old"].evacuate().reason  # beside three full volumes
        assert dc.datastores.create("new", "1TiB").array == "san-1"
        dc.datastores["old"].delete()
        crash(dc, "h3")
        dc.run(35)
        assert gaps(dc)["on-h1"] >= 25


def test_the_plan_of_a_roll_counts_the_time_without_a_spare_copy():
    with pooled(4) as dc:
        plan = dc.hosts.roll_maintenance("h1", work="60s", dry_run=True)
        assert plan.without_reserve_s >= 60
