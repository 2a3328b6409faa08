"""Splits between the members of a majority, by the gateway's meter and by that of experiments."""

import pytest

from cluster import Datacenter
from fusion.chaos.experiment.evidence import Judgement
from tests.support.availability.splits import (
    MAJORITY,
    TWO_SITES,
    between,
    check_that_only_the_serving_site_splits_a_majority,
    downtimes,
    lab,
    start,
)
from tests.support.experiments.lab_experiments import simulate


def on_service(sides, kind="partition", **keys):
    return between(sides, kind, planes=["service"], **keys)


#: Hosts and the fault, with the lost and the unmeasured seconds of 40.
SPLITS = {
    "the leader": (3, on_service("h1 / h2 h3"), 2, 0),
    "a follower": (3, on_service("h2 / h1 h3"), 0, 0),
    "one link": (3, on_service("h1 / h2"), 0, 0),
    "each for itself": (3, on_service("h* / h*"), 40, 0),
    "halves": (4, on_service("h1 h2 / h3 h4"), 40, 0),
    "loss at the leader": (3, on_service("h1 / h2 h3", "lossy_link", loss="30%"), 0, 40),
    "loss at a follower": (3, on_service("h2 / h1 h3", "lossy_link", loss="30%"), 0, 0),
    "brief turns": (3, on_service("h* / h*", "flapping", down="300ms", up="700ms"), 12, 0),
    "another plane": (3, between("h* / h*", planes=["migration"]), 0, 0),
}
each_split = pytest.mark.parametrize(
    ("hosts", "fault", "lost_s", "unmeasured_s"), SPLITS.values(), ids=SPLITS
)


@each_split
def test_a_running_datacenter(hosts, fault, lost_s, unmeasured_s):
    with Datacenter.simulate(lab(MAJORITY, hosts)) as dc:
        assert downtimes(dc, [fault], after_s=5) == pytest.approx([lost_s] * 2, abs=0.1)
        assert dc.services["api"].unmeasured_s == pytest.approx(unmeasured_s, abs=0.1)


@each_split
def test_services_that_the_gateway_lacks(
    hosts, fault, lost_s, unmeasured_s, *, tmp_path, monkeypatch
):
    # With other checksums, the experiment takes the services of the gateway for different ones.
    unknown = {"etcd": -1, "api": -1}
    monkeypatch.setattr("cluster.tools.chaos.observation.services.checksums", lambda _: unknown)
    faults = [fault | {"at": 2, "lasts": 40}]
    limit = ["service_lost_s <= 10s"]
    evidence = simulate(tmp_path, lab(MAJORITY, hosts), faults, 46, expectations=limit)

    for service in evidence.run.services:
        measured_s = service.lost_s, service.unmeasured_s
        assert measured_s == pytest.approx((lost_s, unmeasured_s), abs=0.1)
    decided = Judgement.FAIL if lost_s > 10 else Judgement.PASS
    assert evidence.verdict.judgement is (Judgement.INCONCLUSIVE if unmeasured_s else decided)


def test_status_and_alarm_tell_silent_members_from_those_that_are_cut_off():
    with Datacenter.simulate(lab(MAJORITY)) as dc:
        start(dc, on_service("h1 / h2"))
        dc.vms["v3"].stop()
        dc.run(10)
        for service in dc.services:
            assert service.state == "down"
            assert [each.vm for each in service.silent_vms] == ["v3"]
            assert [(it.vm, it.host) for it in service.cut_off_vms] == [("v1", "h1"), ("v2", "h2")]
        messages = [alarm.message for alarm in dc.alarms if alarm.name == "service.down"]
        assert len(messages) == 2
        assert "v1 (h1), v2 (h2) cannot reach a majority" in messages[0]


def test_members_count_on_their_present_hosts():
    with Datacenter.simulate(lab(MAJORITY)) as dc:
        start(dc, on_service("h* / h*"))
        dc.vms["v3"].migrate(to="h2")
        dc.run(5)
        assert (dc.services["etcd"].state, dc.services["etcd"].leader) == ("up", "v2")


@pytest.mark.parametrize("kind", ["gateway_crash", "gateway_hang", "vrm_crash"])
def test_a_split_that_begins_while_a_role_is_away_counts_after_its_return(kind):
    with Datacenter.simulate(lab(MAJORITY)) as dc:
        with dc.fault(kind):
            start(dc, on_service("h* / h*"))
            dc.run(5)
        dc.run(10)
        assert dc.services["etcd"].state == "down"


def test_a_split_of_two_days_is_skipped():
    with Datacenter.simulate(lab(MAJORITY)) as dc:
        with start(dc, on_service("h* / h*")):
            assert dc.run("2d", skip_quiet=True).skipped_s > 47 * 3600
        dc.run(5)
        assert dc.services["etcd"].lost_s == pytest.approx(48 * 3600, abs=1)


def test_an_experiment_gives_the_hosts_of_members_links_of_their_own(tmp_path):
    packed = lab(MAJORITY | {"hosts_per_process": 3})
    faults = [on_service("h* / h*", at=1, lasts=5)]
    evidence = simulate(tmp_path, packed, faults, 8, expectations=["service_lost_s <= 1s"])
    assert evidence.run.outcomes["service_lost_s"] == pytest.approx(5, abs=0.1)


def test_members_count_at_the_site_that_serves_them():
    with Datacenter.simulate(TWO_SITES) as dc:
        check_that_only_the_serving_site_splits_a_majority(dc)


def test_a_doubted_majority_only_degrades_a_service_that_wants_it():
    shop = {"name": "shop", "needs": [{"all": "v1"}], "wants": [{"service": "etcd"}]}
    with Datacenter.simulate(lab({"services": [*MAJORITY["services"], shop]})) as dc:
        start(dc, on_service("h1 / h2 h3", "lossy_link", loss="30%"))
        dc.run(5)
        assert [each.state for each in dc.services] == ["unknown", "unknown", "degraded"]
