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
from tests.support.monitoring.observe_command import observing, programs_in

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
    assert "repeating" not in again.err


def test_it_works_beside_a_command_that_shows_the_run(fusion, run):
    with observing(run.parent / "home", "run") as other:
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
