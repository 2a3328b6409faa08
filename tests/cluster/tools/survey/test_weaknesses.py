"""Weaknesses that were put into datacenters are among the first ten weak spots, with the reason."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.findings.weak_spots import explain, weak_spots
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from tests.support.commands.single_role import alone
from tests.support.plugins.seeded_tests import at_night

FILES = Path(__file__).parent / "weaknesses"

#: Pairs that are tried at most; those that could cost most come first.
PAIRS = 25

#: By file: a service, what breaks it, and words of the reason.
PLANNED = {
    "bank": [
        ("ledger", "rack r1 loses power", "2 of the 3 VMs"),
        ("payments", "host b2 dies", "all VMs in pay-* are on host b2"),
        ("fraud", "host big dies", "no other host is large enough"),
        ("core", "host a3 dies", "4m booting core"),
        ("fraud", "host big is isolated", "its VMs left running"),
    ],
    "clinic": [
        ("images", "host n1 dies", "it needs GPU model t4"),
        ("login", "host n2 dies", "no HA for login"),
        ("records", "array old dies", "all VMs in records-*"),
        ("records", "rack r1 loses power", "all VMs in records-*"),
        ("labs", "uplink n6.eth0 fails", "affecting labs"),
    ],
    "practice": [
        ("images", "host n1 dies", "it needs GPU model t4"),
        ("login", "host n2 dies", "no HA for login"),
    ],
    "factory": [
        ("scada", "host h1 dies", "it needs field"),
        ("gate", "dies", "(clusters.ha)"),
        ("erp", "host h5 dies", "queued behind other restarts"),
        ("shop", "", "has different switches or uplinks"),
        ("mes", "host h4 dies", "rule licensed"),
    ],
}


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("name", "pairs"),
    [
        ("practice", 0),
        *at_night(("clinic", 0), ("bank", PAIRS), ("clinic", PAIRS), ("factory", PAIRS)),
    ],
)
def test_planned_weaknesses_are_among_the_first_ten(name: str, pairs: int) -> None:
    alone(find_planned_weaknesses, name, pairs, patience_s=500.0)


def find_planned_weaknesses(name: str, pairs: int) -> None:
    file = str(FILES / f"{name}.yaml")
    with trials(datacenter_file.load(file), file, 2) as run:
        survey = Survey(run)
        survey.try_singles()
        enough = len(run.known) + pairs
        survey.try_pairs(lambda: len(run.known) >= enough)
        found = weak_spots(survey)
        first = list(dict.fromkeys(finding.result.case for finding in found))[:10]
        spots = [
            (finding.service, str(finding.result.case), explain(survey, finding))
            for finding in found
            if finding.result.case in first
        ]
    for service, failure, why in PLANNED[name]:
        assert any(
            service == spot[0] and failure in spot[1] and why in spot[2] for spot in spots
        ), (service, failure, why, spots)
