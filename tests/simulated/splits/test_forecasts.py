"""Forecasts of splits, and during them, agree with what then happens."""

import pytest

from cluster import Datacenter
from tests.support.availability.splits import (
    ARRAY_PAIR,
    MAJORITY,
    VRM_PAIR,
    between,
    downtimes,
    lab,
    pool,
    start,
)
from tests.support.experiments.forecasts import forecast_of

CEPH = {"storage": pool(stall="6s")["storage"]}


def forecast(dc, written):
    keys = dict(written)
    return forecast_of(dc, keys.pop("kind"), *keys.pop("targets"), duration=20, **keys)


CASES = {
    "a majority": (MAJORITY, lambda _: None, "h* / h*"),
    "a pool": (CEPH, lambda _: None, "h1 / h2"),
    "after a switchover": (ARRAY_PAIR, lambda dc: dc.arrays["san-1"].switch(), "h2 / san-1-b"),
    "beside a dead host": (CEPH, lambda dc: dc.hosts["h1"].crash(), "h1 / h2"),
    "beside a cut from the VRM": (
        CEPH | VRM_PAIR,
        lambda dc: start(dc, between("vrm-1 / h1")),
        "h1 / h2",
    ),
}


@pytest.mark.parametrize(("keys", "prepare", "sides"), CASES.values(), ids=CASES)
def test_the_forecast_of_a_split(keys, prepare, sides):
    with Datacenter.simulate(lab(keys)) as dc:
        prepare(dc)
        dc.run(40)
        lost_s = {each.service: each.lost_s for each in forecast(dc, between(sides)).services}
        predicted_s = [lost_s.get(service.name, 0) for service in dc.services]
        assert predicted_s == pytest.approx(downtimes(dc, [between(sides)], 20), abs=3)


def test_an_added_host_stays_a_peer_in_a_forecast():
    with Datacenter.simulate(lab({}, vms=[1])) as dc:
        start(dc, between("gateway", planes=["service"]))
        dc.hosts.add("h4", like="h1")
        dc.vms["v1"].migrate(to="h4")
        dc.run(10)
        [service] = forecast(dc, between("h2 / h3")).services
        assert service.down_already


def test_a_forecast_says_that_a_quorum_over_poor_links_is_unknown():
    with Datacenter.simulate(lab(MAJORITY)) as dc:
        [note] = forecast(dc, between("h1 / h2 h3", "lossy_link", loss="30%")).notes
    assert "is unknown" in note


def test_a_forecast_names_the_links_that_the_fault_spares():
    with Datacenter.simulate(lab(MAJORITY | {"hosts_per_process": 2})) as dc:
        [note] = forecast(dc, between("h* / h*")).notes
    assert "hosts_per_process: 1" in note
