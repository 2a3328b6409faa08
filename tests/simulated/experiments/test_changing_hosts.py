"""Experiments whose orders add and remove hosts."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from cluster.tools.chaos import report
from cluster.tools.chaos.file import ExperimentFileError, Loaded
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from tests.support.experiments.every_order import SMALL, experiment_in

ORDERS = [
    {"at": 2, "do": "host add --rack far h4"},
    {"at": 6, "do": "vm migrate web --to h4"},
    {"at": 10, "enter_maintenance": "h1"},
    {"at": 12, "do": "host remove h1"},
]


def loaded(folder: Path, **keys: Any) -> Loaded:
    return experiment_in(
        folder, SMALL | {"networks": {}}, **{"orders": ORDERS, "duration": 22} | keys
    )


def test_figures_and_states_are_those_of_the_present_hosts(tmp_path: Path) -> None:
    evidence = carry_out(loaded(tmp_path))
    run = evidence.run
    assert [run.samples[at].values["hosts_on"] for at in (0, 9, 20)] == [3, 4, 3]
    assert [run.samples[at].values["hosts_normal"] for at in (0, 9, 20)] == [3, 4, 3]
    assert 12 < max(span.to_s for span in run.states if span.entity == "h1") < 16
    assert evidence.blast.actual == ()
    unchanged = carry_out(loaded(tmp_path, orders=[{"migrate": "web"}])).run
    host_s = sum(look.values["hosts_on"] for look in run.samples[:-1])
    share = run.outcomes["energy_kwh"] / unchanged.outcomes["energy_kwh"]
    assert share == pytest.approx(host_s / (3 * 22), rel=0.01)


@pytest.mark.parametrize(
    ("kind", "targets", "struck", "peers"),
    [
        ("host_crash", "h4", {"h4"}, set()),
        ("host_hang", {"host_of": "web"}, {"h4"}, set()),
        ("host_hang", "h*", {"h2", "h3", "h4"}, set()),
        ("uplink_down", {"rack": "far"}, {"h4.eth0", "h4.eth1"}, set()),
        ("partition", "h2", {"h2"}, {"h3", "h4"}),
    ],
)
def test_faults_select_among_the_present_hosts(
    kind: str, targets: object, struck: set[str], peers: set[str], tmp_path: Path
) -> None:
    faults = [{"kind": kind, "targets": targets, "at": 17, "lasts": 2}]
    evidence = carry_out(loaded(tmp_path, faults=faults))
    [fault] = evidence.run.faults
    assert (set(fault.targets), fault.observed, fault.missed) == (struck, True, ())
    assert {peer for peer in fault.peers if peer.startswith("h")} == peers
    assert struck <= set(evidence.blast.planned)
    assert "h4" in report.write(evidence, tmp_path).read_text("utf-8")


def test_a_fault_of_a_removed_host_is_inconclusive(tmp_path: Path) -> None:
    faults = [{"kind": "host_crash", "targets": "h1", "at": 17, "lasts": 2}]
    assert carry_out(loaded(tmp_path, faults=faults)).verdict.judgement == "inconclusive"


@pytest.mark.parametrize(
    ("peers", "is_named"), [({}, False), ({"peers": "vrm"}, False), ({"peers": "h*"}, True)]
)
def test_a_host_that_escapes_a_fault_between_all_hosts_is_named(peers, is_named, tmp_path):
    fault = {"kind": "slow_link", "targets": "h2", "at": 1, "lasts": 6, "latency": "1ms"} | peers
    keys = {"orders": ORDERS[:1], "duration": 8, "expectations": ["violations == 0"]}
    evidence = carry_out(loaded(tmp_path, faults=[fault], **keys))
    assert ("h4" in evidence.run.faults[0].spared_links) == is_named
    assert evidence.verdict.judgement == "pass"


def test_a_fault_cannot_precede_its_host(tmp_path: Path) -> None:
    fault = {"kind": "host_crash", "targets": "h4", "lasts": 2}
    loaded(tmp_path, faults=[fault | {"at": 3}])
    with pytest.raises(ExperimentFileError, match="host 'h4' not found"):
        loaded(tmp_path, faults=[fault | {"at": 2}])


def test_hypotheses_count_the_hosts_and_vms_that_orders_create(tmp_path: Path) -> None:
    def expecting(that: str, *orders: dict[str, Any]) -> Loaded:
        hypotheses = [{"name": "grown", "that": that, "when": "end"}]
        return loaded(tmp_path, orders=orders, hypotheses=hypotheses, duration=8)

    assert carry_out(expecting("hosts_normal == 4", ORDERS[0])).verdict.judgement == "pass"
    with pytest.raises(ExperimentFileError, match="there are 4 hosts"):
        expecting("hosts_normal == 5", *ORDERS, {"at": 15, "do": "host add h1"})
    create = {"do": "vm create extra --boot 1s --start"}
    assert carry_out(expecting("vms_running == 3", create)).verdict.judgement == "pass"
    with pytest.raises(ExperimentFileError, match="there are 2 VMs"):
        expecting("vms_running == 3", ORDERS[0])
