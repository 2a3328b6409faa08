"""A switch whose links come up before it forwards."""

import pytest

from cluster import Datacenter, Refused
from cluster.tools.chaos.file import load
from cluster.tools.chaos.report.answer import answer_of
from fusion.errors import InvalidInput
from tests.support.availability.splits import lab
from tests.support.experiments.lab_experiments import fault, simulate, write_experiment

SWITCHES = [
    {"name": "a", "racks": ["room"]},
    {"name": "b", "racks": ["room"], "connected_to": ["a"]},
]


def redundant(*planes):
    nics = [{"name": name, **({"planes": planes} if planes else {})} for name in ("eth0", "eth1")]
    return lab({"networks": {"physical_switches": SWITCHES}}, 2, [1], rack="room", nics=nics)


@pytest.mark.parametrize(
    ("switch", "delay", "lost_s"),
    [("a", "0s", 0), ("a", "12s", 12), ("a", "30s", 30), ("b", "12s", 0)],
)
def test_hosts_fail_back_to_their_first_switch_too_early(switch, delay, lost_s):
    with Datacenter.simulate(redundant()) as dc:
        dc.fault("switch_down", switch, duration="30s", delay=delay)
        dc.run(40)
        assert dc.services["s1"].lost_s == pytest.approx(lost_s, abs=1.5)


def test_other_planes_on_the_nics_are_lost_at_the_end_too():
    with Datacenter.simulate(redundant("management")) as dc:
        dc.fault("switch_down", "a", duration="30s", delay="10s")
        dc.run(19)
        assert dc.hosts["h1"].state == "normal"
        dc.run(10)
        assert dc.hosts["h1"].state != "normal"


def test_a_forecast_has_the_outage():
    with Datacenter.simulate(redundant()) as dc:
        [service] = dc.forecast("switch_down", "a", duration="10m", delay="40s").services
    assert service.lost_s == pytest.approx(40, abs=2)


def test_a_delay_needs_a_duration():
    with Datacenter.simulate(redundant()) as dc, pytest.raises(Refused, match="needs a duration"):
        dc.fault("switch_down", "a", delay="10s")


@pytest.mark.parametrize("lasts", [{}, {"lasts": 5}])
def test_an_experiment_refuses_a_delay_that_does_not_fit(tmp_path, lasts):
    faults = [fault("switch_down", 2, "a", delay=10, **lasts)]
    with pytest.raises(InvalidInput, match="needs a duration of at least 10s"):
        load(write_experiment(tmp_path, redundant(), faults, 30))


def test_an_outage_that_ends_with_the_experiment_needs_no_operator(tmp_path):
    faults = [fault("switch_down", 2, "a", delay=6, lasts=10)]
    evidence = simulate(tmp_path, redundant(), faults, 12, expectations=["downtime_s <= 20s"])
    assert evidence.verdict.judgement == "inconclusive"
    assert "recover automatically" not in answer_of(evidence).text()
