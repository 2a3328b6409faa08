"""A forecast for a large estate simulates only some clusters, and gives the same answers."""

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast import forecast as forecasting
from fusion.chaos.experiment.estate_part import WHOLE
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.exports import present_of

VM = {"vcpus": 1, "memory": "2GiB", "boot": "2s"}
ESTATE = {
    "clusters": [{"name": it} for it in "abc"],
    "hosts": [
        {"name": it + "{}", "count": 2, "cluster": it, "cores": 8, "memory": "32GiB"}
        for it in "abc"
    ],
    "vms": [VM | {"name": f"vm-{it}", "cluster": it, "initial_host": f"{it}1"} for it in "abc"],
    "services": [{"name": f"shop-{it}", "needs": [{"any": f"vm-{it}"}]} for it in "abc"],
}


@pytest.fixture
def parts(monkeypatch):
    """The clusters of each simulation, in an estate that counts as large."""
    monkeypatch.setattr("fusion.cells.size.LARGE_ESTATE_VMS", 1)
    simulated, tries = [], forecasting._tries

    def noting(attempt):
        simulated.append("".join(attempt.part.clusters) or "all")
        return tries(attempt)

    monkeypatch.setattr(forecasting, "_tries", noting)
    return simulated


def answers(found):
    vms = [(it.vm, it.to_host, it.why, it.already) for it in found.vms]
    services = [(it.service, it.reason, it.already) for it in found.services]
    return vms, services, found.notes, found.causes


def times_s(found):
    return [it.runs_after_s for it in found.vms] + [it.lost_s for it in found.services]


@pytest.mark.parametrize(
    ("kind", "before", "expected"),
    [
        ("host_crash", lambda dc: None, "a"),
        ("partition", lambda dc: None, "a"),
        ("host_crash", lambda dc: dc.vms["vm-b"].stop(), "ab"),
        ("host_crash", lambda dc: dc.fault("host_crash", "c1"), "ac"),
    ],
    ids=["crash", "partition", "stopped service", "earlier fault"],
)
def test_the_answers_are_those_of_the_whole(parts, monkeypatch, kind, before, expected):
    with Datacenter.simulate(ESTATE) as dc:
        before(dc)
        dc.run(5)
        now = present_of(dc)
        fault = dc._driver.do(lambda it: it.faults.plan(Fault(FaultKind(kind), 0.0, 0.0, ("a1",))))
    split = forecasting.forecast(now, fault)
    monkeypatch.setattr(forecasting, "needed_part", lambda *_: WHOLE)
    whole = forecasting.forecast(now, fault)
    assert parts == [expected, "all"]
    assert split.vms
    assert answers(split) == answers(whole)
    assert times_s(split) == pytest.approx(times_s(whole), abs=whole.spread_s)


def test_a_fault_that_spreads_is_simulated_again_with_all_clusters(parts, monkeypatch):
    monkeypatch.setattr("fusion.cells.experiments._is_sure_to_hit_manager", lambda *_: False)
    with Datacenter.simulate({**ESTATE, "vrm": {"vms": ["vm-a"]}}) as dc:
        now = present_of(dc)
    found = forecasting.forecast(now, Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("a1",)))
    assert parts == ["a", "all"]
    assert [it.vm for it in found.vms] == ["vm-a"]
