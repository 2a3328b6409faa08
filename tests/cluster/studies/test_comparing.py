"""Comparison of decisions that are written in Python."""

import pytest

from cluster.studies.comparing import compare
from fusion.errors import InvalidInput
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import Static
from tests.fusion.studies.estates import HOUR_S, estate, host, vm


def small():
    return estate([host()] * 2, [vm()] * 4, [[10, 20, 30, 40], [90, 80, 90, 80]])


def test_own_decisions_are_compared_with_policies(tmp_path):
    decisions = {"stay": InitialPlacement, "consolidate": "thr-mmt"}
    stay, consolidate = compare(small(), 2 * HOUR_S, decisions, repeats=3, report=tmp_path / "out")
    assert [stay.variant.name, consolidate.variant.name] == list(decisions)
    assert stay.measures["energy_kwh"].low < stay.measures["energy_kwh"].high
    saved = consolidate.differences["energy_kwh"]
    assert saved.value == pytest.approx(
        consolidate.measures["energy_kwh"].value - stay.measures["energy_kwh"].value
    )
    files = sorted(file.name for file in (tmp_path / "out").iterdir())
    assert files == [".fusion-checksums", "course.csv", "policies.csv", "report.html"]


def test_the_first_failure_ends_the_comparison():
    class Lost(Static):
        def place(self, state, vms):
            return vms + 100

    with pytest.raises(InvalidInput):
        compare(small(), HOUR_S, {"stay": InitialPlacement, "lost": lambda _: Lost()}, repeats=0)
