"""A run whose process has died, or that violates an invariant, is no evidence."""

import json
from dataclasses import replace

import pytest

from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.simulation.trials import Trials
from tests.cluster.tools.survey.few_failures import only_failures
from tests.released.interfaces import fusion

SOURCE = {
    "datacenter": "small",
    "hosts": [{"name": "h{}", "count": 2, "cores": 8, "mhz": 2600, "memory": "64GiB"}],
    "vms": [{"name": "db", "vcpus": 1, "mhz": 2000, "memory": "2GiB", "boot": "2s"}],
    "services": [{"name": "records", "needs": [{"any": "db"}], "objective": "90%"}],
    "clients": [{"vms": "db", "every": "1s"}],
}


def test_the_survey_is_unfinished_and_names_the_cause(monkeypatch, tmp_path):
    usual = Trials._results

    def results(self, orders, interrupted):
        yield from usual(self, orders[:1], interrupted)
        yield from (TrialResult(it.case, problem="signal 9", method=it.method) for it in orders[1:])

    monkeypatch.setattr(Trials, "_results", results)
    file, junit = tmp_path / "small.yaml", tmp_path / "junit.xml"
    file.write_text(json.dumps(SOURCE))
    code, output = fusion("chaos", "survey", str(file), "--jobs", "1", "--junit", str(junit))
    assert code == 3, output
    assert "Some runs failed" in output and "signal 9" in output
    assert "<error" in junit.read_text()


@pytest.mark.parametrize(("problem", "verdict"), [("", "met"), ("db ran twice", "uncertain")])
@only_failures("host h1 dies|VM db hangs")
def test_no_objective_is_met_after_a_violation(monkeypatch, tmp_path, problem, verdict):
    usual = Trials._results

    def results(self, orders, interrupted):
        for each in usual(self, orders, interrupted):
            yield replace(each, problem=problem) if "hangs" in str(each.case) else each

    monkeypatch.setattr(Trials, "_results", results)
    file = tmp_path / "small.yaml"
    file.write_text(json.dumps(SOURCE))
    out = str(tmp_path / "out")
    code, output = fusion("chaos", "survey", str(file), "--jobs", "1", "--report", out)
    assert code == 0, output
    (service,) = json.loads((tmp_path / "out" / "survey.json").read_text())["services"]
    assert service["verdict"] == verdict
    assert problem in service["at_least"]
