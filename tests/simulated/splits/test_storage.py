"""Splits between hosts and the machines that serve their storage."""

import pytest

from cluster import Datacenter
from tests.support.availability.splits import ARRAY_PAIR, between, downtimes, lab, pool, start
from tests.support.experiments.lab_experiments import simulate

CEPH = lab(pool())


def on_storage(sides, kind="partition", **keys):
    return between(sides, kind, planes=["storage"], **keys)


def about(seconds):
    return [pytest.approx(each, abs=3) if each else 0 for each in seconds]


SPLITS = {
    "two rooms": (lab(ARRAY_PAIR), between("h2 san-1-b / h1 h3 san-1-a"), [0, 40, 0]),
    "the witness decides": (
        lab(ARRAY_PAIR),
        between("h2 san-1-b arbiter / h1 h3 san-1-a"),
        [40, 15, 40],
    ),
    "the same without peers": (
        lab(ARRAY_PAIR),
        between("h2 san-1-b arbiter", planes=["management", "storage"]),
        [40, 15, 40],
    ),
    "the standby node": (lab(ARRAY_PAIR), between("h2 / san-1-b"), [0, 0, 0]),
    "no takeover for hosts": (lab(ARRAY_PAIR), between("h* / san-1-a"), [40, 40, 40]),
    "a Ceph node": (CEPH, on_storage("h2 / h1 h3"), [25, 40, 25]),
    "one link": (CEPH, on_storage("h1 / h2"), [25, 40, 25]),
    "one direction": (CEPH, on_storage("h2 / h1 h3", direction="in"), [25, 40, 25]),
    "another plane": (CEPH, between("h2 / h1 h3", planes=["management"]), [0, 0, 0]),
    "each for itself": (CEPH, on_storage("h* / h*"), [39] * 3),
    "Ceph in halves": (lab(pool(), 4), on_storage("h1 h2 / h3 h4"), [39] * 4),
    "two monitors": (lab(pool("fusionstorage"), 4), on_storage("h1 h4 / h2 h3"), [40, 6, 6, 40]),
    "vSAN in halves": (lab(pool("vsan"), 4), on_storage("h1 h2 / h3 h4"), [6, 6, 40, 40]),
    "vSAN with a witness": (lab(pool("vsan"), 2), on_storage("h1 / h2"), [6, 35]),  # HA restarts
    "a host without disks": (lab(pool(hosts="h[123]"), 4), on_storage("h4 / h1"), [0, 0, 0, 40]),
    "a slight delay": (CEPH, on_storage("h2 / h1 h3", "slow_link", latency="20ms"), [0, 0, 0]),
    "nearly all lost": (CEPH, on_storage("h2 / h1 h3", "lossy_link", loss="95%"), [25, 40, 25]),
    "thirty hosts": (lab(pool(), 30, vms=[1, 2, 30]), on_storage("h2 / h*"), [25, 40, 25]),
}


@pytest.mark.parametrize(("file", "fault", "lost_s"), SPLITS.values(), ids=SPLITS)
def test_the_downtime_of_each_vm(file, fault, lost_s):
    with Datacenter.simulate(file) as dc:
        dc.run(2)  # a pool would notice a fault just after a storage heartbeat 4 s late
        assert downtimes(dc, [fault]) == about(lost_s)


@pytest.mark.parametrize(("keys", "lasts_s"), [({"latency": "1s"}, 40), ({"loss": "49%"}, 160)])
def test_poor_links_of_one_host_slow_the_whole_pool(keys, lasts_s):
    with Datacenter.simulate(CEPH) as dc:
        assert min(downtimes(dc, [on_storage("h2 / h1 h3", "slow_link", **keys)], lasts_s)) > 20


def test_lost_entries_are_counted_while_the_clients_are_in_the_room_without_the_array(tmp_path):
    faults = [between("h2 san-1-b gateway / h1 h3 san-1-a", at=1)]
    file = lab({"storage": {"standby": True}})
    evidence = simulate(tmp_path, file, faults, 10, expectations=["lost_durable_entries == 0"])
    assert evidence.verdict.judgement == "pass"


@pytest.mark.parametrize(("down", "is_said"), [("300ms", False), ("1800ms", True)])
def test_a_pass_names_the_waits_under_flapping_links(tmp_path, down, is_said):
    faults = [on_storage("h1", "flapping", at=1, lasts=12, down=down, up="1s")]
    file = lab({"platform": "vsphere"}, vms=[1])
    evidence = simulate(tmp_path, file, faults, 15, expectations=["service_lost_s <= 0s"])
    assert evidence.verdict.judgement == "pass"
    assert any("clients.time_limit" in each.text for each in evidence.caveats) == is_said


def test_a_cut_follows_a_switchover():
    with Datacenter.simulate(lab(ARRAY_PAIR)) as dc:
        start(dc, between("h1 / san-1-a"))
        start(dc, between("h2 / san-1-b"))
        dc.run(10)
        assert [each.state for each in dc.services] == ["down", "up", "up"]
        dc.arrays["san-1"].switch()
        dc.run(10)
        assert [each.state for each in dc.services] == ["up", "down", "up"]


ABSENCES = {
    "dead": lambda dc: dc.fault("host_crash", "h1"),
    "dead without a fault": lambda dc: dc.hosts["h1"].crash(),
    "hung": lambda dc: dc.fault("host_hang", "h1"),
    "in maintenance": lambda dc: dc.hosts["h1"].enter_maintenance(),
}
WITHOUT_WATCHDOG = lab({"storage": pool(stall="4s")["storage"]}, vms=[2, 3])


@pytest.mark.parametrize("leave", ABSENCES.values(), ids=ABSENCES)
def test_an_absent_host_is_on_no_side(leave):
    with Datacenter.simulate(WITHOUT_WATCHDOG) as dc:
        leave(dc)
        dc.run(20)
        assert downtimes(dc, [on_storage("h1 / h2")], 15, 5) == [0, 0]


@pytest.mark.parametrize("death_s", [12, 13, 14])
def test_a_death_during_a_split_does_not_part_an_outage(tmp_path, death_s):
    faults = [on_storage("h1 / h2", at=1), {"kind": "host_crash", "targets": "h1", "at": death_s}]
    run = simulate(tmp_path, lab(pool(stall="6s"), vms=[2]), faults, 30).run
    [(_, answered_s)] = run.clients[0].gaps
    assert answered_s == pytest.approx(death_s + 6, abs=1.5)


@pytest.mark.parametrize("kind", ["host_crash", "host_hang"])
def test_the_sides_change_when_a_host_leaves_and_returns(kind):
    def missing_after_a_while():
        dc.run(30)
        assert dc.services["s3"].state == "up"
        [keeper] = dc._driver.world.storage.living_pools()
        return keeper.pools["tank"].missing

    with Datacenter.simulate(WITHOUT_WATCHDOG) as dc:
        with start(dc, on_storage("h1 / h2")):
            assert missing_after_a_while() == ("h2",)
            with dc.fault(kind, "h1"):
                assert missing_after_a_while() == ("h1",)
            assert missing_after_a_while() == ("h2",)
        assert missing_after_a_while() == ()
        assert {client.lost_durable for client in dc.clients.verify()} == {0}
