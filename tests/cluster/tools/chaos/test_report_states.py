"""The timeline shows no host as healthy without evidence."""

import pytest

from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.host_states import host_states
from fusion.chaos.experiment.evidence import Measurement, ObservedFault, Run, Span
from tests.support.experiments.lab_experiments import fault, simulate

CRASH = ObservedFault("crash", "host_crash", ("h1",), (), 4.0, 20.0, True, vms=("db",))


def without_vrm(**values):
    """Return a run of 10 s in which ``vrm_up`` is 0 from the second 2."""
    looks = tuple(Measurement(at_s, {"vrm_up": at_s < 2, **values}) for at_s in range(11))
    states = tuple(Span(host, "normal", 0, 10) for host in ("h1", "h2"))
    return Run(
        looks=looks,
        outcomes={},
        states=states,
        faults=(CRASH,),
    )


def test_a_host_stops_although_no_vrm_reports_it():
    assert host_states(without_vrm()) == [
        Span("h1", "normal", 0, 2),
        Span("h1", "not measured", 2, 4),
        Span("h1", "dead", 4, 10),
        Span("h2", "normal", 0, 2),
        Span("h2", "not measured", 2, 10),
    ]


def test_hosts_are_measured_while_only_management_is_down():
    assert Span("h2", "normal", 0, 10) in host_states(without_vrm(hosts_normal=2))


@pytest.mark.parametrize("order", [{"power_on": "h1"}, {"do": "host on h1"}])
def test_a_crashed_host_is_dead_until_an_order_switches_it_on(tmp_path, order):
    keys = {"orders": [order | {"at": 22}], "expectations": ["rto_s <= 1s"]}
    evidence = simulate(tmp_path, {}, [fault("host_crash", 2)], 30, **keys)
    spans = [each for each in host_states(evidence.run) if each.entity == "h1"]
    assert [each.state for each in spans if 2 <= each.from_s < 22] == ["dead"]
    assert spans[-1].state == "normal"
    assert "host_crash on h1 at 2s for 20s" in answer_of(evidence).text()
