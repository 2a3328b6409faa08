"""``chaos run --remedies``."""

import json
import signal

import pytest

from cluster.cli.chaos import remedies, single_run
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.chaos.runner import ExperimentProgress
from cluster.tools.remedies.trial import Trial, TrialOutcome
from tests.cluster.tools.remedies.experiments import PAIR_WITHOUT_HA, vm, written
from tests.support.commands.cli_output import fusion_alone

LINE = "ha: true  # in vms: db"
RUN = ("chaos", "run", "test.yaml")


@pytest.fixture(autouse=True)
def loaded(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return written(tmp_path, {"vms": [vm("db", "h1", ha=False)]})


def test_a_remedy_changes_neither_files_nor_the_exit_code(tmp_path):
    files = {path: path.read_text() for path in tmp_path.glob("*.yaml")}
    done = fusion_alone(*RUN, "--remedies", "--report", "out")
    assert done.code == 1
    assert "\n  passes with HA (tested: " in done.out
    assert f"\n      {LINE}\n" in done.out
    assert LINE in (tmp_path / "out" / "report.html").read_text()
    assert files == {path: path.read_text() for path in files}


def test_a_change_that_helps_much_has_its_lines(tmp_path):
    written(tmp_path, {"vms": [vm("db", "h1", ha=False)]}, "4s")
    out = fusion_alone(*RUN, "--remedies").out
    assert LINE in out.partition("helps, but still fails with HA: ")[2]


def test_json_has_the_trials():
    [trial] = json.loads(fusion_alone(*RUN, "--remedies", "--json").out)["remedies"]
    assert (trial["lines"], trial["outcome"], trial["runs"]) == ([LINE], "passed", 1)


@pytest.mark.parametrize(("option", "jobs"), [((), 7), (("--jobs", "2"), 2)])
def test_trials_use_all_cores_unless_jobs_are_given(fusion, monkeypatch, option, jobs):
    given = []

    def try_none(*_, jobs, **__):
        given.append(jobs)
        yield from ()

    monkeypatch.setattr(remedies, "cores", lambda: 7)
    monkeypatch.setattr(remedies, "try_candidates", try_none)
    assert fusion(*RUN, "--remedies", *option).code == 1
    assert given == [jobs]


def test_trials_keep_their_order_however_they_end(fusion, tmp_path, monkeypatch):
    written(tmp_path, PAIR_WITHOUT_HA, "3s")
    titles, lines = [], []

    def end_last_first(candidates, *_, watcher, **__):
        titles.extend(candidate.title for candidate in candidates)
        yield len(candidates) - 1, Trial(candidates[-1], TrialOutcome.FAILED)
        watcher({0: ExperimentProgress("faults", 12.0, 30.0)})
        raise KeyboardInterrupt

    monkeypatch.setattr(remedies, "try_candidates", end_last_first)
    monkeypatch.setattr(remedies.StatusLine, "write", lambda _, text: lines.append(text))
    trials = json.loads(fusion(*RUN, "--remedies", "--json").out)["remedies"]
    assert [trial["title"] for trial in trials] == titles
    assert [trial["outcome"] for trial in trials] == ["interrupted", "failed"]
    assert lines[-2:] == [f"1 of 2 changes tested; {titles[0]}: faults 12 of 30 s", ""]


def test_a_failure_names_the_option_or_marks_its_advice(fusion, tmp_path):
    assert "add --remedies to test 1 change\n" in fusion(*RUN).out
    written(tmp_path, {"platform": "proxmox"})
    assert "may help (not tested): add a second VM to cover the outage" in fusion(*RUN).out


@pytest.mark.parametrize("presses", [1, 2])
def test_the_verdict_comes_first_and_outlasts_an_interrupt(fusion, monkeypatch, presses):
    try_candidates = remedies.try_candidates

    def interrupted(*arguments, **options):
        print("trial")
        for _ in range(presses):
            signal.raise_signal(signal.SIGINT if presses > 1 else signal.SIGTERM)
        return try_candidates(*arguments, **options)

    monkeypatch.setattr(remedies, "try_candidates", interrupted)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # background jobs ignore it
    try:
        done = fusion(*RUN, "--remedies")
    finally:
        signal.signal(signal.SIGINT, before)
    assert done.code == 1
    assert done.out.index("why:") < done.out.index("trial\n  interrupted, so not tested: HA")


@pytest.mark.parametrize(
    "option", ["--world=live", "--seeds=1..2", "--dry-run", "--run-programs", "--seed=1"]
)
def test_it_is_refused_before_any_run(fusion, tmp_path, monkeypatch, loaded, option):
    monkeypatch.delattr(single_run, "run_one")
    if option == "--run-programs":
        written(tmp_path, {"vms": [vm("db", program={"run": ["true"]})]})
    if option == "--seed=1":
        written(tmp_path, resolved_text(loaded.datacenter))
    done = fusion(*RUN, "--remedies", option)
    assert done.code == 2
    assert "--remedies" in done.err
