"""Pools together with services, protected VMs, sites, resumes and changes of hosts."""

import pytest

from cluster import Datacenter, FusionError, Refused
from cluster.roles.vrm.pools.client import PoolClient
from tests.support.storage.pools import crash, gaps, losses, pool_file, pooled

SAN = [{"name": "san", "datastores": [{"name": "gold", "capacity": "1TiB"}]}]


def volumes(*datastores):
    return [{"size": "1GiB", "datastore": each} for each in datastores]


def beside_a_san(*datastores, need=None, **top):
    """Return a file whose service needs the VM on h1, which has volumes on ``datastores``."""
    file = pool_file(4, top={"services": [{"name": "shop", "needs": [need or {"any": "on-h1"}]}]})
    first, *_, last = file["vms"]
    file["storage"]["arrays"] = SAN
    file["vms"] = [first | {"volumes": volumes(*datastores)}, last | {"volumes": volumes("gold")}]
    return file | top


SHARING = [{"name": "pair", "vms": ["on-h1", "on-h4"], "volume": volumes("tank")[0]}]
CALLS = [{"name": "calls", "from": "on-h4", "to": "on-h1", "every": "1s"}]


@pytest.mark.parametrize(
    ("file", "is_hit"),
    [
        (beside_a_san("gold", "tank"), True),
        (beside_a_san("gold", "gold"), False),
        (beside_a_san("gold", guest_clusters=SHARING), True),
        (beside_a_san("tank", clients=[{"vms": "all", "durability": "ram"}]), True),
        (
            beside_a_san(
                "gold", "tank", need={"any": "on-h1", "over": "calls"}, traffic=CALLS, networks={}
            ),
            True,
        ),
    ],
    ids=["second", "none", "shared", "ram", "traffic"],
)
def test_a_service_is_down_while_any_volume_waits(file, is_hit):
    with Datacenter.simulate(file) as dc:
        crash(dc, "h2")
        dc.run(40)
        assert dc.services["shop"].state == "up"
        assert dc.services["shop"].lost_s == pytest.approx(25 * is_hit, abs=4 * is_hit)
        own = (it for it in dc.clients if not it.name.startswith("service:"))
        assert max(client.longest_gap_s for client in own) < 2


def test_a_protected_vm_stops_with_its_lost_volume_and_starts_with_a_new_one():
    with pooled() as dc:
        vm = dc.vms["on-h1"]
        vm.protect()
        dc.fault("disk_loss", "h1", "h2", "h3", duration=5)
        dc.run(20)
        assert vm.state == "stopped"
        vm.unprotect()
        (lost,) = dc.volumes.where(vm="on-h1")
        lost.detach()
        dc.volumes.create("new", "1GiB").attach("on-h1")
        vm.start()
        assert (dc.volumes[lost.id].unserved, dc.volumes["new"].unserved) == ("lost", None)


def test_a_lost_copy_protects_nothing_and_is_sent_anew():
    sites = {
        "second_site": {"name": "other", "bandwidth": "10Gbit/s"},
        "site_groups": [{"name": "shop", "vms": "on-h1", "every": "15m"}],
    }
    with pooled(top=sites) as dc:
        dc.sites.groups["shop"].fail_over()
        with dc.fault("disk_loss", "h1", "h2", "h3"):
            dc.run(5)
            assert (dc.sites.groups["shop"].state, dc.sites.groups["shop"].age_s) == ("late", None)
            with pytest.raises(FusionError, match="lost"):
                dc.sites.groups["shop"].fail_back(force=True)
        dc.run("90s")  # for 33 GiB
        assert dc.sites.groups["shop"].state == "protected"
        dc.sites.groups["shop"].fail_back()
        assert losses(dc)["on-h1"] == 0


def test_vms_that_resume_together_share_a_reading_of_their_pool(tmp_path, monkeypatch):
    vms = [{"name": "vm-{}", "count": 60, "vcpus": 1, "memory": "512MiB"}]
    with Datacenter.simulate(pool_file(top={"vms": vms, "clients": []})) as dc:
        dc.save_state(tmp_path / "saved")
    readings, read = [], PoolClient.read
    monkeypatch.setattr(PoolClient, "read", lambda *it: readings.append(it) or read(*it))
    with Datacenter.simulate(tmp_path / "saved") as dc:
        assert {vm.state for vm in dc.vms} == {"running"}
    assert len(readings) < 30


def test_a_resume_ends_although_the_pool_stays_blocked(tmp_path):
    with pooled(stall="1s") as dc:
        dc.hosts["h3"].enter_maintenance()
        dc.hosts["h2"].off(force=True)
        dc.run(15)
        dc.save_state(tmp_path / "saved")
    with pytest.warns(RuntimeWarning, match="tank is blocked"):
        resumed = Datacenter.simulate(tmp_path / "saved")
    with resumed as dc:
        (resume,) = (task for task in dc.tasks if task.kind == "datacenter.resume")
        assert (resume.status, "tank is blocked" in resume.reason) == ("failed", True)
        assert dc.status().health.level == "outage"
        dc.hosts["h2"].on()
        dc.run(30)
        assert {vm.state for vm in dc.vms} == {"running"}


def test_a_rebuild_replaces_no_monitor():
    with pooled(5, rebuild_after="1s", used="1GiB") as dc:
        dc.hosts["h1"].enter_maintenance()
        dc.run(10)
        tank = dc.datastores["tank"]
        assert (tank.condition, tank.reason) == ("healthy", "its 3 monitors are missing h1")
        plans = [dc.hosts.roll_maintenance([host], dry_run=True) for host in ("h2", "h4")]
        assert [plan.passed for plan in plans] == [False, True]
        assert max(gaps(dc).values()) < 3
        crash(dc, "h2")
        dc.run(10)
        with pytest.raises(Refused, match="don't have the quorum"):
            dc.hosts["h1"].remove()


def test_a_host_that_is_added_again_has_no_disks():
    file = pool_file(4, used="1GiB")
    file["storage"]["local"] = [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]
    with Datacenter.simulate(file) as dc:
        dc.hosts["h4"].enter_maintenance()
        dc.hosts["h4"].remove()
        dc.hosts.add("h4", like="h1")
        assert {host for each in dc.datastores for host in each.hosts} == {"h1", "h2", "h3"}
        assert len(dc.datastores) == 4
        with pytest.raises(FusionError, match="removed with its disks"):
            dc.volumes.create("new", "1GiB", datastore="ssd.h4")


def test_a_service_is_down_while_a_volume_waits_that_was_attached_later():
    with Datacenter.simulate(beside_a_san("gold")) as dc:
        dc.volumes.create("data", size="1GiB", datastore="tank")
        dc.volumes["data"].attach("on-h1")
        crash(dc, "h2")
        dc.run(40)
        assert dc.services["shop"].lost_s == pytest.approx(25, abs=4)


@pytest.mark.parametrize("dead", [["h3"], []], ids=["dead-host", "none"])
def test_a_restart_of_the_role_neither_hides_nor_causes_a_stall(dead):
    with pooled() as dc:
        dc.fault("array_crash", "tank", duration=1)
        crash(dc, *dead)
        dc.run(40)
        assert gaps(dc)["on-h1"] == pytest.approx(25 * len(dead), abs=4)


@pytest.mark.parametrize(
    ("client", "cut_s", "is_down"),
    [
        ({"every": "100ms", "time_limit": "100ms"}, 0.4, True),
        ({"time_limit": "4s"}, 2, False),
        ({"durability": "ram"}, 2, False),
    ],
    ids=["strict", "patient", "in-memory"],
)
def test_a_pool_does_not_change_how_a_service_on_a_san_is_judged(client, cut_s, is_down):
    with Datacenter.simulate(beside_a_san("gold", clients=[{"vms": "on-h1"} | client])) as dc:
        dc.run(3)
        dc.fault("partition", "h1", planes="storage", duration=cut_s)
        dc.run(10)
        assert (dc.services["shop"].lost_s > 0) == is_down


def test_a_service_in_memory_is_down_while_a_volume_waits_that_has_moved_to_a_pool():
    clients = [{"vms": "all", "durability": "ram"}]
    with Datacenter.simulate(beside_a_san("gold", clients=clients)) as dc:
        next(iter(dc.volumes)).migrate("tank")
        crash(dc, "h2")
        dc.run(40)
        assert dc.services["shop"].lost_s == pytest.approx(25, abs=4)


def test_a_pool_adds_no_client_to_a_service_on_a_san():
    with Datacenter.simulate(beside_a_san("gold", clients=[{"vms": "on-h1"}])) as dc:
        assert len(dc.clients) == 1


def test_a_vm_on_a_blocked_pool_keeps_no_boot_slot_from_one_on_a_san():
    vm = {"vcpus": 1, "memory": "512MiB", "initial_host": "h3"}
    db = vm | {"name": "db", "restart_priority": "high", "volumes": volumes("tank")}
    cache = vm | {"name": "cache", "volumes": volumes("gold")}
    clusters = [{"name": "main", "restarts_per_host": 1}]
    file = beside_a_san("gold", clusters=clusters, vms=[db, cache], services=[])
    with Datacenter.simulate(file) as dc:
        crash(dc, "h2", "h3", "h4")
        dc.run(60)
        assert dc.datastores["tank"].condition == "blocked"
        assert dc.vms["cache"].state == "running"
