"""The test of Prometheus and Grafana at their start, and what a launch does if they fail it."""

from __future__ import annotations

import asyncio
import shlex
import socket
import subprocess
from pathlib import Path

import pytest

from cluster.cli.observe import observing
from cluster.files.datacenter import load
from cluster.live.console.place import LOCAL
from cluster.live.launch import observer_check
from cluster.live.launch.run_record import RunRecord
from cluster.live.launch.side_programs import ProgramPorts, SidePrograms
from cluster.live.network.loopback_http import request
from cluster.live.run.observer_record import observers_of, why_absent
from cluster.live.run.port_registry import choosing_ports
from cluster.live.run.ports import choose
from cluster.live.run.process_table import myself, stop
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.telemetry.observe import grafana_plugin, programs
from cluster.tools.observe.children import started
from cluster.tools.observe.workspace import Workspace
from fusion.errors import FusionError
from tests.live import planted_grafana
from tests.support.systems import stand_in_programs


class Launch:
    """The part of a launcher that starts the observers, with stand-ins for them."""

    def __init__(self, folder: Path):
        self.bin = folder / "bin"
        for name in programs.NAMES:
            stand_in_programs.install(self.bin, name)
        run = folder / "home" / "demo" / "run-1"
        (run / "logs").mkdir(parents=True)
        self.record = RunRecord(RunState("demo", str(run), myself("launcher"), "up"))
        with choosing_ports() as self.registry:
            self.ports = choose(programs.NAMES, None, self.registry.reserved())
            self.registry.reserve(list(self.ports.values()))

    @property
    def running(self):
        """The observers that are announced. No other one may have been left running."""
        names = list(observers_of(self.record.state))
        assert [process.what for process in self.record.state.processes] == names
        return names

    def start(self):
        ports = ProgramPorts(self.ports, None, 0, LOCAL)
        asyncio.run(SidePrograms(load("demo"), self.record, ports).start_observers())

    def problem(self, name):
        return why_absent(self.record.state, name)

    def end(self):
        for process in self.record.state.processes:
            stop(process, 5.0)
        self.record.update(processes=(), observers={})


@pytest.fixture
def launch(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setattr(programs, "_MORE_FOLDERS", ())
    monkeypatch.setattr(programs, "_MOVED_PLUGINS", tmp_path / "none")
    monkeypatch.setattr(grafana_plugin, "_USUAL_PREFIXES", ())
    monkeypatch.setattr(observer_check, "_ASK_GRAFANA_EVERY_S", 0.01)
    launch = Launch(tmp_path)
    yield launch
    launch.end()
    launch.registry.release()


def test_a_slow_start_is_no_failure(launch, monkeypatch):
    monkeypatch.setenv("PLANTED_GRAFANA", "slow")
    launch.start()
    assert launch.running == ["prometheus", "grafana"]
    asked = request(launch.record.state.observers["grafana"], timeout_s=30).document()["requests"]
    assert [asked[path] for path in planted_grafana.FAILURES] == [3, 3, 3]


def test_a_grafana_without_the_health_check_may_stay(launch, monkeypatch):
    monkeypatch.setenv("PLANTED_GRAFANA", "old")
    launch.start()
    assert launch.running == ["prometheus", "grafana"], launch.problem("grafana")


@pytest.mark.parametrize(
    ("defects", "named", "not_named"),
    [
        ("source", ["cannot query Prometheus (HTTP 400: connection refused)"], "not loaded"),
        ("old,source", ["cannot query Prometheus (HTTP 502"], "not loaded"),
        ("dashboard", ["not loaded the dashboard fusion-datacenter"], "data source"),
        ("plugin,dashboard", ["plugin is missing", "not loaded the dashboard"], "cannot query"),
        ("stuck", ["doesn't respond to data source requests"], "plugin is missing"),
    ],
)
def test_a_grafana_that_cannot_show_dashboards_is_ended(
    launch, monkeypatch, defects, named, not_named
):
    monkeypatch.setenv("PLANTED_GRAFANA", defects)
    monkeypatch.setattr(observer_check, "_PROVISIONED_WITHIN_S", 0.0)
    if defects == "stuck":
        monkeypatch.setattr(observer_check, "_FIRST_ANSWERS_WITHIN_S", 0.0)
    monkeypatch.setattr(observer_check, "_PLUGIN_WITHIN_S", 0.0)
    launch.start()
    assert launch.running == ["prometheus"]
    problem = launch.problem("grafana")
    assert [words for words in named if words not in problem] == []
    assert not_named not in problem


def test_the_command_for_a_missing_plugin_mends_the_next_start(launch, monkeypatch):
    monkeypatch.setenv("PLANTED_GRAFANA", "plugin")
    monkeypatch.setattr(observer_check, "_PLUGIN_WITHIN_S", 0.0)
    launch.start()
    assert launch.running == ["prometheus"]
    subprocess.run(shlex.split(launch.problem("grafana").splitlines()[-1]), check=True)
    launch.end()
    launch.start()
    assert launch.running == ["prometheus", "grafana"]


@pytest.mark.parametrize("defect", ["silent", "database"])
def test_a_program_that_never_becomes_ready_is_given_up(launch, monkeypatch, tmp_path, defect):
    monkeypatch.setenv("PLANTED_GRAFANA", defect)
    monkeypatch.setattr(observer_check, "_READY_WITHIN_S", 0.5)
    workspace = Workspace("any")
    workspace.folder = tmp_path
    with (
        started(programs.grafana(tmp_path, launch.ports["grafana"], tmp_path), workspace) as child,
        pytest.raises(FusionError, match="grafana is not working: it"),
    ):
        child.wait_until_ready(lambda: None)


@pytest.mark.parametrize(
    ("script", "mode", "words"),
    [
        (
            "#!/bin/sh\necho 'Error: no database'; echo bye; exit 1",
            0o755,
            "says: Error: no database",
        ),
        ("no program", 0o755, "grafana failed to start: "),
        ("#!/bin/sh\n", 0o644, "you don't have permission to execute"),
    ],
)
def test_a_broken_program_is_explained(launch, script, mode, words):
    (launch.bin / "grafana").write_text(script)
    (launch.bin / "grafana").chmod(mode)
    launch.start()
    assert launch.running == ["prometheus"]
    assert words in launch.problem("grafana")


def test_any_error_in_the_search_for_a_program_spares_the_launch(launch, monkeypatch):
    def fail(*_):
        raise RuntimeError("a loop of links")

    monkeypatch.setattr(programs, "_grafana_home", fail)
    launch.start()
    assert launch.running == ["prometheus"]
    assert launch.problem("grafana") == "grafana failed to start: a loop of links"


def test_a_server_on_the_port_is_not_taken_for_prometheus(launch):
    with socket.create_server(("127.0.0.1", launch.ports["prometheus"])):
        launch.start()
    assert launch.running == []
    assert f"port {launch.ports['prometheus']} is in use" in launch.problem("prometheus")
    assert "grafana was not started" in launch.problem("grafana")


def test_only_a_program_that_was_requested_has_a_reason_for_its_absence(launch):
    assert launch.problem("prometheus") == ""
    launch.start()
    stop(launch.record.state.processes[0], 5.0)
    assert "prometheus exited unexpectedly" in launch.problem("prometheus")


def test_an_experiment_goes_on_without_a_prometheus_that_fails(launch, capsys):
    (launch.bin / "prometheus").write_text("#!/bin/sh\nexit 1\n")
    folder = launch.record.folder
    save_datacenter(load("demo"), folder)
    (folder / "prometheus.yml").write_text("{global: {}, scrape_configs: []}")
    launch.record.update()

    async def experiment():
        async with observing(launch.record.state):
            return launch.problem("prometheus")

    assert "prometheus exited unexpectedly" in asyncio.run(experiment())
    assert "warning: prometheus exited unexpectedly" in capsys.readouterr().err
