"""``fusion observe --exit``: the times of alerts, and an exit code for CI."""

from __future__ import annotations

import json
import shutil

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.tools.observe.scrapes import Scraper
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.experiments.lab_experiments import LAB, fault, write_experiment
from tests.support.monitoring.observe_command import programs_in
from tests.support.monitoring.replays import replayed

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Give the folder ``run``: one minute, in which h2 dies at 17 s."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    (tmp_path / "lab.yaml").write_text(json.dumps(LAB), "utf-8")
    crash = AddedFault(Fault(FaultKind.HOST_CRASH, 17.0, 60.0, ("h2",)))
    request = RunRequest(load("lab.yaml"), 60.0, is_cut_off=True).with_changes([crash])
    record(request, tmp_path / "run", current_origin())
    return tmp_path / "run"


def test_it_says_when_alerts_first_fired_and_leaves_no_process(fusion, run):
    said = fusion("observe", "run", "--exit", "--json")
    told, replay = said.document, said.document["replay"]
    assert (said.code, replay["missing_scrapes"], replay["experiment_began_s"]) == (0, 0, None)
    assert (told["url"], told["prometheus_url"], told["started"]) == (None, None, False)
    fired_s = {each["alert"]: each["at_s"] for each in replay["first_fired"]}
    # The first scrape without the host is at 20.5 s, and the alert waits for another one.
    assert fired_s["FusionProcessDown"] == 25.5
    assert list(fired_s.values()) == sorted(fired_s.values())
    assert sorted(fired_s) == replay["alerts"]
    assert "grafana" not in said.err
    assert programs_in(run.parent / "home") == []
    again = fusion("observe", "run", "--exit")
    assert again.code == 0
    assert "25.5s  FusionProcessDown\n" in again.out
    assert "replaying" not in again.err


def test_it_works_beside_a_command_that_shows_the_run(fusion, run):
    with replayed(run.parent, "run") as other:
        shown = other.document["replay"]
        said = fusion("observe", "run", "--exit", "--json")
    assert (said.code, said.document["url"]) == (0, None)
    assert said.document["replay"] == shown | {"cached": True}


def test_missing_scrapes_are_reported_and_are_no_success(fusion, run, monkeypatch):
    observe = Scraper.observe

    def miss_the_end(scraper, world):
        if world.loop.now_s < 55:
            observe(scraper, world)

    monkeypatch.setattr(Scraper, "observe", miss_the_end)
    for is_cached in (False, True):
        said = fusion("observe", "run", "--exit", "--json")
        replay = said.document["replay"]
        assert (said.code, replay["missing_scrapes"], replay["cached"]) == (3, 1, is_cached)
        assert "warning: the replay is missing the last 1 of 12 scrapes" in said.err


def test_a_replay_that_differs_is_a_failure(fusion, run):
    manifest = json.loads((run / "manifest.json").read_bytes())
    (run / "manifest.json").write_text(json.dumps(manifest | {"digest": "0" * 64}))
    said = fusion("observe", "run", "--exit", "--json")
    assert (said.code, said.document["replay"]["the_same"]) == (1, False)


def test_times_of_an_experiment_count_from_its_launch(fusion, tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    file = write_experiment(tmp_path, {}, [fault("host_crash", 5, "h2")], 30)
    fusion("chaos", "run", file, "--report", str(tmp_path / "out"))
    said = fusion("observe", str(tmp_path / "out"), "--exit", "--json")
    replay = said.document["replay"]
    (down,) = (each for each in replay["first_fired"] if each["alert"] == "FusionProcessDown")
    crashed_s = replay["experiment_began_s"] + 5
    assert said.code == 0
    assert crashed_s + 5 <= down["at_s"] <= crashed_s + 10


ALERTS = """\
groups:
  - name: alerts
    rules:
      - {alert: Gone, expr: "dead:count > 0", for: 10s, annotations: {summary: "{{ $value }}"}}
      - {alert: Quiet, expr: "up > 1 or fusion_vrm_migration_round > 0"}
      - {alert: FusionProcessDown, expr: up == 0, labels: {severity: critical}}
  - name: meta
    rules: [{alert: Both, expr: 'count(ALERTS{alertname="Gone",datacenter="lab"})'}]
"""
RECORDINGS = "groups: [{name: r, rules: [{record: 'dead:count', expr: count(up == 0)}]}]"


def test_own_rules_fire_beside_the_built_in_ones(fusion, run):
    (run.parent / "a.yaml").write_text(ALERTS)
    (run.parent / "r.yaml").write_text(RECORDINGS)
    words = ["observe", "run", "--exit", "--json", "--rules", "a.yaml", "--rules", "r.yaml"]
    said = fusion(*words)
    replay = said.document["replay"]
    fired_s = {(each["alert"], each["file"]): each["at_s"] for each in replay["first_fired"]}
    assert (said.code, replay["never_fired"]) == (0, ["Quiet"])
    assert fired_s.items() >= {
        (("FusionProcessDown", None), 25.5),
        (("FusionProcessDown", "a.yaml"), 20.5),
        (("Both", "a.yaml"), 20.5),
        (("Gone", "a.yaml"), 30.5),
    }
    (run.parent / "r.yaml").write_text(RECORDINGS.replace("count(up == 0)", "up + on () up"))
    changed = fusion(*words)
    assert (changed.code, list(changed.document["replay"]["failed_rules"])) == (3, ["dead:count"])


UNTESTED = """\
groups:
  - name: mine
    rules:
      - {alert: Typo, expr: no_such_metric}
      - {alert: Everything, expr: 'count({__name__=~".+"}) > 0'}
      - {alert: Quiet, expr: up > 1}
"""


def test_rules_that_cannot_fire_are_told_from_those_that_did_not(fusion, run):
    (run.parent / "a.yaml").write_text(UNTESTED)
    for is_cached in (False, True):
        said = fusion("observe", "run", "--exit", "--json", "--rules", "a.yaml")
        replay = said.document["replay"]
        assert (said.code, replay["never_fired"], replay["cached"]) == (3, ["Quiet"], is_cached)
        missing = {each["rule"]: each["missing_metrics"] for each in replay["untested_rules"]}
        assert missing == {"Typo": ["no_such_metric"], "Everything": []}
        assert "Everything" not in replay["alerts"]
        assert "doesn't serve no_such_metric" in " ".join(said.err.split())


def test_a_bad_rule_is_refused_before_the_replay(fusion, run):
    (run.parent / "r.yaml").write_text(RECORDINGS.replace("count(up == 0)", "up =="))
    said = fusion("observe", "run", "--exit", "--rules", "r.yaml")
    assert (said.code, said.err.startswith("error: --rules r.yaml: ")) == (2, True)
    assert not (run.parent / "home" / ".observe").exists()
