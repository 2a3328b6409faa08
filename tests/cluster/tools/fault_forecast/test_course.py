"""A forecast says where it has extrapolated, and where it did not come to rest."""

from unittest.mock import patch

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast import course
from cluster.tools.fault_forecast.forecast import forecast
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.exports import present_of
from tests.support.commands.single_role import alone, result_alone
from tests.support.experiments.forecasts import forecast_of
from tests.support.experiments.lab_experiments import CLIENT, DB, HOSTS, LAB

SHOP = LAB | {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}
ONE_HOST = SHOP | {"hosts": [HOSTS | {"count": 1}]}
GUEST_CLUSTER = {
    "hosts": [HOSTS],
    "vms": [DB, {"name": "node-{}", "count": 2, "vcpus": 1, "memory": "1GiB"}],
    "guest_clusters": [{"name": "orders", "vms": "node-*"}],
}


@pytest.mark.parametrize("keys", [{}, GUEST_CLUSTER], ids=["skips", "cannot-skip"])
def test_a_steady_world_that_cannot_skip_is_extrapolated(keys):
    with Datacenter.simulate(ONE_HOST | keys) as dc:
        found = forecast_of(dc, "array_crash", "san-1", duration="4h")
    [shop] = found.services
    assert shop.lost_s == pytest.approx(4 * 3600, abs=10)
    assert found.unfinished is None
    assert any("extrapolated" in note for note in found.notes) is bool(keys)


def forecast_of_a_dead_array(keys):
    with Datacenter.simulate(ONE_HOST | keys) as dc:
        now = present_of(dc)
    return forecast(now, Fault(FaultKind.ARRAY_CRASH, 0.0, 4 * 3600.0, ("san-1",)))


def clients_every(*intervals):
    return {"clients": [{"name": f"c{it}", "vms": "db", "every": it} for it in intervals]}


@pytest.mark.parametrize(
    ("intervals", "is_extrapolated"),
    [((7, 11, 13), True), pytest.param((3,), False, marks=pytest.mark.nightly)],
)
def test_requests_without_a_short_common_period_are_extrapolated(intervals, is_extrapolated):
    found = result_alone(forecast_of_a_dead_array, clients_every(*intervals))
    [shop] = found.services
    assert shop.lost_s == pytest.approx(4 * 3600, abs=10)
    assert any("repeats only every" in note for note in found.notes) is is_extrapolated


RARE_TRAFFIC = {
    "hosts": [HOSTS],
    "vms": [DB, DB | {"name": "app", "initial_host": "h2"}],
    "networks": {},
    "traffic": [{"name": "report", "from": "app", "to": "db", "port": 80, "every": "1h"}],
}


@pytest.mark.parametrize(
    "keys",
    [clients_every(3600), pytest.param(RARE_TRAFFIC, marks=pytest.mark.nightly)],
    ids=["client", "traffic"],
)
def test_a_sender_of_one_request_an_hour_does_not_cut_a_forecast_short(keys):
    found = result_alone(forecast_of_a_dead_array, keys)
    [shop] = found.services
    assert found.unfinished == ""
    assert shop.lost_s == pytest.approx(4 * 3600, abs=10)


@pytest.mark.parametrize(
    ("kind", "keys", "share"),
    [
        pytest.param("lossy_link", {"loss": "80%"}, 0.9, marks=pytest.mark.nightly),
        ("flapping", {"down": "20s", "up": "80s"}, 0.2),
    ],
)
def test_a_long_fault_by_chance_costs_its_share_of_the_whole_time(kind, keys, share):
    with Datacenter.simulate(ONE_HOST | CLIENT) as dc:
        found = forecast_of(dc, kind, "h1", duration="4h", planes=["service"], **keys)
    [shop] = found.services
    assert shop.lost_s / (4 * 3600) == pytest.approx(share, rel=0.3)
    assert any("fault is random" in note for note in found.notes)


def forecast_with_a_short_guard():
    with Datacenter.simulate(SHOP) as dc:
        now = present_of(dc)
    with patch.object(course, "GUARD_S", 9.0):
        found = forecast(now, Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("h1",)))
    [shop] = found.services
    assert "hadn't settled" in found.unfinished
    assert shop.lost_s == pytest.approx(9.0, abs=2.0)


def test_a_guard_that_is_reached_is_reported_and_is_no_outage_for_good():
    alone(forecast_with_a_short_guard)  # its copies of the process have the short guard too
