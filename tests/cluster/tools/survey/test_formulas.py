"""Forecasts agree with closed formulas, and have the properties that these have."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.tools.survey.result import Verdict
from tests.cluster.tools.survey.designs import YEAR_H, Design, Service, generated
from tests.cluster.tools.survey.short_surveys import deaths, expected_s

HOSTS = ("host",)
TIED = Service("tied", (("h1",), ("h2",)))

#: Time in a year for which two given hosts are down, each for 12 h in 30.5 days.
BOTH_S = 8_481.0


def in_one_rack(hosts: int, *services: Service) -> Design:
    return Design({f"h{number + 1}": "r1" for number in range(hosts)}, services)


@pytest.mark.seeds(0)
def test_generated_designs(tmp_path: Path, seed: int) -> None:
    design = generated(seed)
    result = deaths(tmp_path, design.tree())
    formulas_s = {service.name: design.downtime_s(service) for service in design.services}
    assert expected_s(result) == pytest.approx(formulas_s, rel=0.1)
    for service in result.services:
        assert sum(cause.seconds for cause in service.causes) == pytest.approx(service.expected_s)


def test_both_hosts_of_two_fail_together(tmp_path: Path) -> None:
    tree = in_one_rack(2, Service("db", (("h1", "h2"),) * 2)).tree()
    tree["services"][0]["objective"] = "99.99%"
    result = deaths(tmp_path, tree, roles=HOSTS)
    [db] = result.services
    assert db.expected_s == pytest.approx(BOTH_S, rel=0.1)
    assert db.verdict is not Verdict.MET
    assert [spot.services[0].why for spot in result.weak_spots] == [
        "host h2 down (no other host is responding)"
    ]


@pytest.mark.parametrize(
    "racks",
    [
        pytest.param("ab", id="two racks"),
        pytest.param("aab", id="a rack and the last host", marks=pytest.mark.nightly),
    ],
)
def test_racks_fail_together_with_all_that_is_left(tmp_path: Path, racks: str) -> None:
    hosts = {f"h{number + 1}": rack for number, rack in enumerate(racks)}
    db = Service("db", (tuple(hosts),))
    design = Design(hosts, (db,), up_h=2_160.0, down_h=36.0, rack_share=0.5)
    found = expected_s(deaths(tmp_path, design.tree()))
    assert found["db"] == pytest.approx(design.downtime_s(db), rel=0.1)


@pytest.mark.parametrize("own_rates", [True, False])
def test_a_useless_host_changes_nothing(tmp_path: Path, own_rates: bool) -> None:
    db = Service("db", (("h1", "h2"),) * 2)
    trees = [in_one_rack(hosts, db).tree() for hosts in (2, 3)]
    if not own_rates:  # by default, some deaths take another host along
        trees = [{**tree, "failure_rates": {}} for tree in trees]
    without, with_it = (expected_s(deaths(tmp_path, tree, roles=HOSTS)) for tree in trees)
    assert with_it == pytest.approx(without, rel=0.02)


def test_a_pair_costs_only_the_service_that_it_breaks(tmp_path: Path) -> None:
    safe = Service("safe", (("h1", "h2", "h3"),) * 2)
    both = expected_s(deaths(tmp_path, in_one_rack(3, safe, TIED).tree(), roles=HOSTS))
    alone = expected_s(deaths(tmp_path, in_one_rack(3, safe).tree(), roles=HOSTS))
    assert both["tied"] == pytest.approx(BOTH_S, rel=0.1)
    assert both["safe"] < 200.0  # some restarts of 12 s
    assert both["safe"] == pytest.approx(alone["safe"], abs=30.0)


def test_equal_services_each_pay_for_their_own_pairs(tmp_path: Path) -> None:
    left = Service("left", (("h1",), ("h2",)), ha=False)
    right = replace(left, name="right", vms=(("h3",), ("h4",)))
    result = deaths(tmp_path, in_one_rack(4, left, right).tree(), roles=HOSTS)
    assert result.different == 1
    assert expected_s(result) == pytest.approx({"left": BOTH_S, "right": BOTH_S}, rel=0.1)
    assert {each.name: [cause.failure for cause in each.causes] for each in result.services} == {
        "left": ["host h1 dies, then host h2 dies"],
        "right": ["host h3 dies, then host h4 dies"],
    }


def test_services_that_move_do_not_change_each_other(tmp_path: Path) -> None:
    hosts = ("h1", "h2", "h3")
    services = [Service(name, (hosts[n:] + hosts[:n],)) for n, name in enumerate("abc")]
    found = deaths(tmp_path, in_one_rack(3, *services).tree(), roles=HOSTS, pairs=False)
    # Wherever a VM is, its host dies 12 times a year.
    [[restart]] = (single.effects for single in found.singles)
    assert expected_s(found) == pytest.approx(dict.fromkeys("abc", 12 * restart.lost_s), rel=0.1)


def test_the_causes_add_up_even_if_a_service_never_runs(tmp_path: Path) -> None:
    design = replace(in_one_rack(2, replace(TIED, least=2)), up_h=1.0, down_h=100.0)
    [tied] = deaths(tmp_path, design.tree(), roles=HOSTS, pairs=False).services
    assert sum(cause.seconds for cause in tied.causes) == pytest.approx(tied.expected_s)


def test_a_full_host_is_not_equal_to_the_one_that_has_room(tmp_path: Path) -> None:
    tree = in_one_rack(3, Service("db", (("h1", "h2", "h3"),), memory_gib=32)).tree()
    tree["vms"].append(
        {"name": "batch", "vcpus": 1, "mhz": 2000, "memory": "40GiB", "pinned_to": "h2"}
    )
    tree["vms"].append(
        {"name": "cron", "vcpus": 1, "mhz": 2000, "memory": "1GiB", "pinned_to": "h3"}
    )
    assert expected_s(deaths(tmp_path, tree, roles=HOSTS))["db"] == pytest.approx(BOTH_S, rel=0.1)


@pytest.mark.parametrize(
    ("boots_s", "ha", "away_s"),
    [
        ((60, 60), (True, True), (72, 72)),
        ((60, 20), (True, True), (72, 32)),
        ((0, 0), (False, False), (1_850, 1_850)),
        ((0, 30), (False, True), (1_880, 42)),
    ],
)
def test_hosts_also_fail_together_after_the_first_repair(
    tmp_path: Path, boots_s: tuple[int, int], ha: tuple[bool, bool], away_s: tuple[int, int]
) -> None:
    tree = replace(in_one_rack(2, TIED), down_h=10 / 3_600).tree()
    for host, vm, boot_s, has_ha in zip(tree["hosts"], tree["vms"], boots_s, ha, strict=True):
        host["boot"], vm["ha"] = f"{boot_s}s", has_ha
    formula_s = YEAR_H * away_s[0] * away_s[1] / 720**2 / 3_600
    [early] = deaths(tmp_path, tree, roles=HOSTS, pairs=False).services
    [tied] = deaths(tmp_path, tree, roles=HOSTS).services
    assert tied.expected_s == pytest.approx(formula_s, rel=0.1)
    assert tied.expected_s <= early.expected_s + early.untried_pairs_s
