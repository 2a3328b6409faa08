"""``--platform``, and the line on timers in the answers of commands."""

from __future__ import annotations

import html
import json
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.cli.main import run
from cluster.files.datacenter import load
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.chaos import file as experiment_file
from cluster.tools.chaos.live.experiment import difference
from fusion.availability.timers import default_timers, timers_of
from fusion.settings.platforms import PLATFORMS

LAB = """\
platform: proxmox
hosts: [{name: "h{}", count: 3, cores: 8, memory: 64GiB}]
vms: [{name: web, vcpus: 1, memory: 1GiB}]
"""
EXPERIMENT = """\
question: Does it run?
datacenter: lab.yaml
platform: fusioncompute
duration: 5s
faults: [{kind: host_crash, at: 1s, lasts: 3s, targets: {names: [h3]}}]
expectations: [lost_durable_entries == 0]
clients: [{vms: [web]}]
"""


@pytest.fixture(autouse=True)
def _files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("lab.yaml").write_text(LAB)
    Path("try.yaml").write_text(EXPERIMENT)


@pytest.mark.parametrize("platform", [*PLATFORMS, "none"])
def test_defaults_are_no_exception(platform):
    assert timers_of(load("lab.yaml", replaced={"platform": platform})) == default_timers(platform)


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({}, "the HA master is lost); hosts boot in 2m (assumed), and guests boot in 1m (assumed)"),
        ({"storage": {"lease": "125s"}}, "the HA master is lost); hosts"),
        ({"storage": {"lease": "90s"}}, "except for storage.lease;"),
        ({"clusters": [{"name": "c", "quorum": False}]}, "except for quorum;"),
        ({"vrm": {"needed_for_ha": True}}, "except for vrm.needed_for_ha;"),
        ({"heartbeat": {"interval": "5m"}}, "except for heartbeat.interval, storage.lease"),
        ({"platform": "fusioncompute"}, "FusionCompute's (with an assumed lease of 60s);"),
        (
            {"platform": "none", "storage": {"lease": "30s"}},
            "demo timers, except for storage.lease;",
        ),
    ],
)
def test_the_line_names_what_differs_from_the_platform(keys, words):
    assert words in timers_of(load("lab.yaml", replaced=keys))


def test_a_record_keeps_the_platform_of_the_option(capsys):
    line = default_timers("vsphere")
    assert run(["sim", "lab.yaml", "--for", "20s", "--platform", "vSphere", "--out", "run"]) == 0
    assert line in " ".join(capsys.readouterr().out.split())
    assert run(["replay", "run", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["timers"] == line


def test_the_option_wins_over_both_files_and_is_in_every_report(capsys):
    assert run(["validate", "try.yaml"]) == 0
    assert default_timers("fusioncompute") in " ".join(capsys.readouterr().out.split())
    outputs = ["--verbose", "--report", "r", "--junit", "j.xml"]
    run(["chaos", "run", "try.yaml", "--platform", "vsphere", *outputs])
    files = [Path(name).read_text() for name in ("r/report.json", "j.xml")]
    files.append(html.unescape(Path("r/report.html").read_text()))
    for text in (" ".join(capsys.readouterr().out.split()), *files):
        assert default_timers("vsphere") in text
        assert "--platform vsphere" in text


def test_an_experiment_leaves_a_running_datacenter_of_another_platform_alone():
    running = load("lab.yaml")
    assert difference(experiment_file.load("try.yaml", platform="none"), running) == "platform"


def test_unknown_platforms_are_refused(capsys):
    assert run(["sim", "lab.yaml", "--platform", "xen"]) == 2
    assert "unknown platform 'xen'" in " ".join(capsys.readouterr().err.split())


def test_an_exported_state_takes_another_platform(capsys):
    Path("state.json").write_text(resolved_text(load("lab.yaml")))
    assert run(["sim", "state.json", "--for", "20s", "--platform", "none"]) == 0
    assert "timers are demo timers" in " ".join(capsys.readouterr().out.split())


def test_the_library_replaces_the_platform():
    with Datacenter.simulate("lab.yaml", platform="none") as dc:
        assert dc.vms["web"].on_guest_fault == "restart"
