"""Under every kind of fault, a recorded run has the outages of the experiment's report."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.tools.chaos.report.user_outages import outages_of
from cluster.tools.console.catalog import read
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.health.accounts.documents import account_to_json
from tests.support.availability.three_outages import of_json, of_rows
from tests.support.experiments.one_fault import recorded_under


@pytest.mark.parametrize("kind", FaultKind)
def test_outages_are_those_of_the_report(kind: FaultKind, tmp_path: Path) -> None:
    run = recorded_under(kind, tmp_path)
    document = read(tmp_path / "run").document
    tables, (shop,), (fault,) = document["tables"], run.services, run.faults

    def levels(from_s: float, to_s: float) -> set[str]:
        """Return the levels of health of all samples within a period of the report."""
        instants_s = [at_s for at_s, *_ in document["counts"] if from_s < at_s - run.began_s < to_s]
        return {
            row["level"]
            for row in tables["health"].values()
            for at_s in instants_s
            if row["began"] <= at_s < (row["ended"] or float("inf"))
        }

    if shop.unknown:  # the clients have not asked, so nobody knows what users lost
        assert kind.spec.only_target is PartyRole.GATEWAY
        assert "ok" not in levels(fault.began_s + 5.0, fault.ended_s)
        return
    listed = [
        (row, each)
        for row in tables["outages"].values()
        for each in map(tables["accounts"].get, row["accounts"])
        if each["kind"] == "service"
    ]
    assert len(listed) == len(shop.outages)
    for (row, period), step in zip(listed, shop.outages, strict=True):
        assert levels(step.from_s + 0.01, step.to_s - 0.01) <= {"outage"}
        assert period["began"] - run.began_s == pytest.approx(step.from_s, abs=0.01)
        if step.to_s < run.samples[-1].at_s - 1.0:
            assert period["ended"] - run.began_s == pytest.approx(step.to_s, abs=0.01)
        assert row["faults"] == [{"kind": kind.value, "targets": list(fault.targets)}]
    assert all(outage.phases[0].fault.kind == kind for outage in outages_of(run))
    shown = of_rows(tables.get("accounts", {}).values(), run.began_s + run.lasted_s)
    assert shown == pytest.approx(of_json(map(account_to_json, run.accounts)), abs=0.05)
    assert bool(shop.outages) or not kind.spec.stops_vms
