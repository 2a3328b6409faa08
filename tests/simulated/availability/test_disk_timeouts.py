"""Guests whose storage is away for longer than their ``disk_timeout``."""

import pytest

from cluster import Datacenter, InvalidInput
from cluster.files.datacenter.loader import NO_FILE, load
from cluster.roles.vrm.vms.faulty_guests import FaultyGuests
from cluster.simulated.invariants.availability.guest_responses import GuestResponses
from tests.support.commands.exports import export
from tests.support.experiments.forecasts import forecast_of
from tests.support.experiments.lab_experiments import (
    CLIENT,
    HOSTS,
    LAB,
    POOL,
    PROXMOX,
    VSPHERE,
    db_with,
)
from tests.support.worlds import simulations

SERVICE = {"services": [{"name": "records", "needs": [{"all": "db"}]}]}


def lab(timeout="40s", more=None, **keys):
    return LAB | CLIENT | SERVICE | db_with(disk_timeout=timeout, **keys) | (more or {})


def lose_storage(dc, duration_s, *, skip_quiet=False):
    with dc.fault("array_crash", "san-1"):
        dc.run(duration_s, skip_quiet=skip_quiet)
    dc.run(10)


def has_timed_out(dc):
    """Return whether ``db`` has timed out, after a check that its clients agree."""
    timed_out = dc.vms["db"].show().guest_fault == "disk_timeout"
    assert dc.services["records"].state == ("down" if timed_out else "up")
    return timed_out


@pytest.mark.parametrize("skip_quiet", [False, True])
@pytest.mark.parametrize(("lost_s", "times_out"), [(170, False), (190, True)])
def test_a_guest_survives_only_a_wait_within_its_timeout(lost_s, times_out, skip_quiet):
    with Datacenter.simulate(lab("180s", VSPHERE)) as dc:
        lose_storage(dc, lost_s, skip_quiet=skip_quiet)
        assert has_timed_out(dc) == times_out


@pytest.mark.parametrize(("lost_s", "times_out"), [(33, False), (47, True)])
@pytest.mark.parametrize(
    ("more", "faults"),
    [
        pytest.param(PROXMOX, [("array_hang", "san-1")], id="within the lease"),
        pytest.param(POOL, [("host_hang", "h2"), ("host_hang", "h3")], id="blocked pool"),
    ],
)
def test_every_wait_for_storage_counts(more, faults, lost_s, times_out):
    with Datacenter.simulate(lab(more=more)) as dc:
        for kind, target in faults:
            dc.fault(kind, target, duration=lost_s)
        dc.run(lost_s + 15)
        assert has_timed_out(dc) == times_out


def test_monitoring_does_not_notice_it_and_a_reboot_ends_it():
    with Datacenter.simulate(lab(on_guest_fault="failover")) as dc:
        lose_storage(dc, 50)
        skipped = dc.run("1h", skip_quiet=True)
        assert skipped.skipped_s > 3000
        assert has_timed_out(dc)
        assert (dc.vms["db"].state, dc.vms["db"].host) == ("running", "h1")
        assert not list(dc.failovers) and not list(dc.events.matching("vm.guest-fault"))
        account = dc.services["records"].account()
        assert [phase.cause for phase in account.phases] == ["no-storage", "disk-timeout"]
        assert account.returns_s is None
        dc.vms["db"].reboot()
        dc.run(5)
        assert not has_timed_out(dc)
        assert {client.lost_durable for client in dc.clients.verify()} == {0}


@pytest.mark.planted
def test_the_invariant_excuses_a_disk_timeout_but_no_ignored_crash(monkeypatch):
    monkeypatch.setattr(FaultyGuests, "respond", lambda *_: None)
    described = load(NO_FILE, replaced=lab(on_guest_fault="stop"))
    with simulations.simulate(described, checked=False) as dc:
        lose_storage(dc, 50)
        assert simulations.violations(dc, settled=True) == []
        dc.fault("guest_crash", "db")
        found = simulations.violations(dc, settled=True)
    assert [violation.invariant for violation in found] == [GuestResponses.name]


def test_separate_waits_do_not_add_up():
    with Datacenter.simulate(lab()) as dc:
        lose_storage(dc, 30)
        lose_storage(dc, 30)
        assert not has_timed_out(dc)


def test_a_guest_that_boots_again_begins_a_new_wait():
    with Datacenter.simulate(lab(more=PROXMOX, on_guest_fault="restart")) as dc:
        with dc.fault("array_hang", "san-1"):
            dc.run(35)
            dc.fault("guest_crash", "db")
            dc.run(12)
        dc.run(15)
        assert not has_timed_out(dc)


def test_a_pause_by_an_operator_does_not_count():
    with Datacenter.simulate(lab()) as dc:
        dc.vms["db"].pause()
        lose_storage(dc, 60)
        dc.vms["db"].resume()
        dc.run(5)
        assert not has_timed_out(dc)


@pytest.mark.parametrize("also_lost", [False, True])
def test_a_freeze_by_a_full_datastore_does_not_count(also_lost):
    durable = {"clients": [{"vms": "db", "every": "1s", "durability": "disk", "size": "1MiB"}]}
    with Datacenter.simulate(lab(more=durable)) as dc:
        with dc.fault("full_datastore", "ds-1"):
            dc.wait_until(lambda: dc.vms["db"].state == "paused")
            if also_lost:
                lose_storage(dc, 60)
            dc.run(60)
        dc.run(10)
        assert not has_timed_out(dc)


def test_a_hang_of_its_host_does_not_count():
    with Datacenter.simulate(lab("10s", PROXMOX)) as dc:
        with dc.fault("array_hang", "san-1"):
            dc.run(1)
            with dc.fault("host_hang", "h1"):
                dc.run(30)
        dc.run(10)
        assert not has_timed_out(dc)


@pytest.mark.parametrize("way", ["migration", "wake", "takeover"])
def test_it_goes_with_the_memory_of_the_guest(way):
    file = lab("5s", VSPHERE, memory="256MiB", fault_tolerance=way == "takeover")
    with Datacenter.simulate(file) as dc:
        dc.run(10)
        lose_storage(dc, 15)
        if way == "migration":
            dc.vms["db"].migrate()
        elif way == "wake":
            dc.vms["db"].hibernate()
            dc.vms["db"].wake()
        else:
            dc.fault("host_crash", "h1")
        dc.run(45)
        assert has_timed_out(dc)


@pytest.mark.parametrize(("lost_s", "times_out"), [(45, False), (75, True)])
@pytest.mark.parametrize("way", ["migration", "takeover"])
def test_a_wait_goes_on_at_another_host(way, lost_s, times_out):
    pool = POOL["storage"]["pools"][0] | {"hosts": ["h2", "h3", "h4"]}
    hosts = [HOSTS | {"count": 4, "rack": "a"}, HOSTS | {"name": "h5", "count": 1, "rack": "b"}]
    more = {"hosts": hosts, "storage": {"pools": [pool]}}
    file = lab("60s", more, memory="256MiB", fault_tolerance=way == "takeover")
    with Datacenter.simulate(file) as dc:
        dc.run(10)
        dc.fault("host_crash", "h2", "h3", duration=lost_s)
        dc.run(30)
        if way == "migration":
            dc.vms["db"].migrate("h5", wait=False)
        else:
            dc.fault("host_crash", "h1")
        dc.run(lost_s)
        assert dc.vms["db"].host == "h5"
        assert has_timed_out(dc) == times_out


def test_a_failover_after_it_boots_the_guest():
    with Datacenter.simulate(lab()) as dc:
        lose_storage(dc, 50)
        dc.fault("host_crash", "h1")
        dc.run(30)
        assert not has_timed_out(dc)


def test_it_is_set_saved_exported_and_removed(tmp_path):
    with Datacenter.simulate(LAB | CLIENT | SERVICE) as dc:
        with pytest.raises(InvalidInput, match="must be a time above 0"):
            dc.vms["db"].set(disk_timeout=0)
        dc.vms["db"].set(disk_timeout="20s")
        assert dc.vms.create("new", disk_timeout="1m").show().disk_timeout_s == 60
        exported = load(str(export(dc, tmp_path / "now.yaml")))
        assert [vm.spec.disk_timeout_s for vm in exported.vms] == [20, 60]
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        lose_storage(dc, 30)
        assert has_timed_out(dc)
        dc.vms["db"].reboot()
        dc.vms["db"].set(disk_timeout="None")
        lose_storage(dc, 30)
        assert not has_timed_out(dc)


def test_a_file_cannot_give_it_to_a_program():
    with pytest.raises(InvalidInput, match=r"vms\[0\].disk_timeout: VM db has a real program"):
        Datacenter.simulate(lab(program={"run": ["true"]}))


def test_forty_guests_time_out_by_their_own_limits():
    group = {"count": 20, "vcpus": 1, "memory": "1GiB", "boot": "1s"}
    vms = [
        group | {"name": "short-{}", "disk_timeout": "20s"},
        group | {"name": "long-{}", "disk_timeout": "60s"},
    ]
    with Datacenter.simulate(LAB | {"vms": vms}) as dc:
        lose_storage(dc, 30)
        failed = {vm.name for vm in dc.vms if vm.show().guest_fault}
        assert failed == {vm.name for vm in dc.vms.matching("short-*")}


@pytest.mark.parametrize(("lost_s", "stays_down"), [(100, False), (3600, True)])
def test_a_forecast_does_not_leave_it_out(lost_s, stays_down):
    with Datacenter.simulate(lab("120s")) as dc:
        (service,) = forecast_of(dc, "array_crash", "san-1", duration=lost_s).services
    assert service.lost_s == (None if stays_down else pytest.approx(lost_s, abs=5))


def test_a_forecast_counts_the_boot_of_the_hosts_of_a_pool():
    hosts = {"hosts": [HOSTS | {"boot": "60s"}]}
    with Datacenter.simulate(lab("300s", POOL | hosts)) as dc:
        (service,) = forecast_of(dc, "host_crash", "h2", "h3", duration=280).services
    assert service.lost_s is None


def test_a_forecast_without_an_end_names_the_timeout():
    with Datacenter.simulate(lab("120s")) as dc:
        forecast = forecast_of(dc, "array_crash", "san-1")
    assert "after 2m without storage, db will also need a reboot" in " ".join(forecast.causes)


def test_forecasts_and_exports_of_a_timed_out_guest_keep_its_settings(tmp_path):
    with Datacenter.simulate(lab()) as dc:
        lose_storage(dc, 50)
        forecast = forecast_of(dc, "host_crash", "h3")
        (exported,) = load(str(export(dc, tmp_path / "now.yaml"))).vms
    assert {wait.cause for each in forecast.accounts for wait in each.awaited} == {"disk-timeout"}
    assert exported.spec.on_guest_fault == "restart"
