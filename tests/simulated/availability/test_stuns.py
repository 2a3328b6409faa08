"""``guest_hang`` with a duration, as a backup stuns a VM."""

import pytest

from cluster import Datacenter
from cluster.files import datacenter as datacenter_file
from cluster.simulated.runs.run import RunRequest, run
from cluster.tools.remedies.sorts import Sort, reason_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.records import from_records, to_records
from fusion.chaos.faults.schedule import Fault
from tests.support.experiments.lab_experiments import CLIENT, LAB, db_with, fault, simulate

SERVICE = {"services": [{"name": "records", "needs": [{"all": "db"}]}]}


def lab(**keys):
    return LAB | CLIENT | SERVICE | db_with(**keys)


@pytest.mark.parametrize(
    ("lasts", "response", "lost_s", "causes"),
    [
        ({"lasts": 28}, "restart", 28, ["guest-fault"]),
        ({"lasts": 50}, "restart", 30 + 5, ["guest-fault", "guest-boot"]),
        ({"lasts": 50}, "leave", 50, ["guest-fault"]),
        ({}, "restart", 30 + 5, ["guest-fault", "guest-boot"]),
    ],
)
def test_a_hang_ends_after_its_time_or_with_a_reboot(tmp_path, lasts, response, lost_s, causes):
    faults = [fault("guest_hang", 2, "db", **lasts)]
    limit = {"expectations": ["service_lost_s <= 5s"]}
    evidence = simulate(tmp_path, lab(on_guest_fault=response), faults, 60, **limit)
    (account,) = (each for each in evidence.run.accounts if each.name == "records")
    assert account.lost_s == pytest.approx(lost_s, abs=1.1)
    assert list(dict.fromkeys(phase.cause for phase in account.phases)) == causes


@pytest.mark.parametrize(
    ("lasts_s", "sort"), [(20, Sort.ALONE), (34, Sort.ALONE), (36, Sort.GUEST)]
)
def test_a_restart_is_advised_only_if_it_is_faster_than_the_stun(tmp_path, lasts_s, sort):
    file = lab(on_guest_fault="leave")
    faults = [fault("guest_hang", 2, "db", lasts=lasts_s)]
    evidence = simulate(tmp_path, file, faults, 45, expectations=["service_lost_s <= 5s"])
    (account,) = (each for each in evidence.run.accounts if each.name == "records")
    (phase,) = account.phases
    assert (phase.wait.detail, phase.wait.key) == ("stunned", "faults.lasts")
    (tmp_path / "dc.yaml").write_text(str(file))
    datacenter = datacenter_file.load(str(tmp_path / "dc.yaml"))
    assert reason_of(phase.wait, [FaultKind.GUEST_HANG], datacenter).sort is sort


def test_its_end_clears_the_alarm_and_loses_no_entry():
    with Datacenter.simulate(lab(on_guest_fault="leave")) as dc:
        stun = dc.fault("guest_hang", "db", duration="1h")
        dc.run(40)
        assert "vm.guest-fault" in dc.alarms
        assert dc.vms["db"].show().guest_fault == "hang"
        stun.heal()
        dc.run(5)
        assert "vm.guest-fault" not in dc.alarms
        assert dc.services["records"].state == "up"
        assert {client.lost for client in dc.clients.verify()} == {0}


@pytest.mark.parametrize("way", ["migration", "takeover"])
def test_it_ends_on_the_host_that_has_the_vm_by_then(way):
    file = lab(on_guest_fault="leave", memory="256MiB", fault_tolerance=way == "takeover")
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        with dc.fault("guest_hang", "db", duration="1h"):
            dc.run(2)
            if way == "migration":
                dc.vms["db"].migrate()
            else:
                dc.fault("host_crash", "h1")
            dc.run(10)
            assert (dc.vms["db"].host != "h1", dc.services["records"].state) == (True, "down")
        dc.run(5)
        assert dc.services["records"].state == "up"


def test_a_forecast_knows_the_end_of_a_detected_stun():
    with Datacenter.simulate(lab(on_guest_fault="leave")) as dc:
        dc.fault("guest_hang", "db", duration=50)
        dc.run(40)
        (service,) = dc.forecast("host_crash", "h3").services
    assert service.lost_s == pytest.approx(10, abs=2)


def test_overlapping_stuns_end_with_the_last():
    with Datacenter.simulate(lab()) as dc:
        dc.fault("guest_hang", "db", duration=10)
        dc.run(5)
        dc.fault("guest_hang", "db", duration=15)
        dc.run(25)
        assert dc.services["records"].lost_s == pytest.approx(20, abs=1.1)


def test_its_end_does_not_heal_a_later_hang():
    with Datacenter.simulate(lab(on_guest_fault="leave")) as dc:
        dc.fault("guest_hang", "db", duration=10)
        dc.run(5)
        dc.fault("guest_hang", "db")
        dc.run(20)
        assert dc.services["records"].state == "down"


def test_an_image_does_not_keep_it(tmp_path):
    with Datacenter.simulate(lab(on_guest_fault="leave", memory="256MiB")) as dc:
        with dc.fault("guest_hang", "db", duration="1h"):
            dc.vms["db"].hibernate()
        state = dc.save_state(tmp_path / "state")
    with pytest.warns(RuntimeWarning, match="services not responding"):  # its VM is hibernated
        resumed = Datacenter.simulate(state)
    with resumed as dc:
        dc.vms["db"].wake()
        dc.run(5)
        assert dc.services["records"].state == "up"


@pytest.mark.parametrize(("lasts", "lost_s"), [({"lasts": "8s"}, 8), ({}, 30 + 5)])
def test_random_hangs_can_have_a_duration(tmp_path, lasts, lost_s):
    plan = {"faults": {"heal": "60s", "guest_hang": {"after": "50s", **lasts}}}
    (tmp_path / "dc.yaml").write_text(str(lab() | plan))
    outcome = run(RunRequest(datacenter_file.load(str(tmp_path / "dc.yaml")), 130.0))
    assert [each.lost_s for each in outcome.services] == [pytest.approx(lost_s, abs=1.1)]


@pytest.mark.parametrize("is_timed", [False, True])
def test_a_record_says_whether_the_length_of_a_hang_ends_it(is_timed):
    schedule = (Fault(FaultKind.GUEST_HANG, 1.0, 10.0, ("db",), is_timed=is_timed),)
    records = to_records(schedule)
    assert ("is_timed" in records[0]) == is_timed
    assert from_records(records) == schedule
