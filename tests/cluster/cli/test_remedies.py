"""``chaos run --remedies``."""

import json
import signal

import pytest

from cluster.cli.chaos import remedies, single_run
from cluster.files.datacenter.resolved import resolved_text
from tests.cluster.tools.remedies.experiments import vm, written

LINE = "ha: true  # in vms: db"
RUN = ("chaos", "run", "test.yaml")


@pytest.fixture(autouse=True)
def loaded(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return written(tmp_path, {"vms": [vm("db", "h1", ha=False)]})


def test_a_remedy_changes_neither_files_nor_the_exit_code(fusion, tmp_path):
    files = {path: path.read_text() for path in tmp_path.glob("*.yaml")}
    done = fusion(*RUN, "--remedies", "--report", "out")
    assert done.code == 1
    assert "\n  passes with HA (tested: " in done.out
    assert f"\n      {LINE}\n" in done.out
    assert LINE in (tmp_path / "out" / "report.html").read_text()
    assert files == {path: path.read_text() for path in files}


def test_a_change_that_helps_much_has_its_lines(fusion, tmp_path):
    written(tmp_path, {"vms": [vm("db", "h1", ha=False)]}, "4s")
    out = fusion(*RUN, "--remedies").out
    assert LINE in out.partition("helps, but still fails with HA: ")[2]


def test_json_has_the_trials(fusion):
    [trial] = json.loads(fusion(*RUN, "--remedies", "--json").out)["remedies"]
    assert (trial["lines"], trial["outcome"], trial["runs"]) == ([LINE], "passed", 1)


def test_a_failure_names_the_option_or_marks_its_advice(fusion, tmp_path):
    assert "--remedies tests 1 change\n" in fusion(*RUN).out
    written(tmp_path, {"platform": "proxmox"})
    assert "may help (not tested): add a second VM that answers meanwhile" in fusion(*RUN).out


@pytest.mark.parametrize("presses", [1, 2])
def test_the_verdict_comes_first_and_outlasts_an_interrupt(fusion, monkeypatch, presses):
    try_candidate = remedies.try_candidate

    def interrupted(*arguments, **options):
        print("trial")
        for _ in range(presses):
            signal.raise_signal(signal.SIGINT if presses > 1 else signal.SIGTERM)
        return try_candidate(*arguments, **options)

    monkeypatch.setattr(remedies, "try_candidate", interrupted)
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
