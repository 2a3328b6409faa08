"""``fusion observe`` for simulated runs, with a real Prometheus and a stand-in for Grafana."""

from __future__ import annotations

import shutil
import signal
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.live.launch.prometheus_api import PrometheusServer
from cluster.live.run.observer_record import recorded_observers
from cluster.live.run.process_table import send
from cluster.simulated.runs import provenance
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.telemetry.observe import programs
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.cli_output import Fusion
from tests.support.launches.live_launch import becomes, eventually, ports_of
from tests.support.monitoring.observe_command import (
    Observing,
    observing,
    path_with_grafana,
    programs_in,
)
from tests.support.monitoring.replays import replayed
from tests.support.worlds.small_worlds import small_request

needs_prometheus = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")

RELEASED = Path(__file__).parents[3] / "released" / "data"

DATACENTER = """\
datacenter: shop
speed: 10
vrm: {standby: true}
hosts: [{name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: web, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s, initial_host: cna-02}]
services: [{name: front, needs: [{any: web}]}]
second_site: {name: spare}
"""

FAULTS = (
    Fault(FaultKind.HOST_CRASH, 17.0, 60.0, ("cna-02",)),
    Fault(FaultKind.VRM_NODE_CRASH, 47.0, 60.0, ("vrm-1",)),
)


@dataclass(frozen=True, slots=True)
class Observed:
    """Two commands that were started at once for a read-only ``record``; ``owner`` has won."""

    record: Path
    digest: str
    home: Path
    owner: Observing
    other: Observing

    def seconds(self, expression: str, label: str) -> dict[str, list[int]]:
        """Return the seconds of the run at which ``expression`` has a series, by a label."""
        told = self.owner.document
        server = PrometheusServer(told["prometheus_url"])
        found = server.query_range(expression, told["from_ms"], told["to_ms"] + 60_000, 5000)
        return {
            each["metric"][label]: [at_s - told["from_ms"] // 1000 for at_s, _ in each["values"]]
            for each in found
        }


@pytest.fixture(scope="module")
def observed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Observed]:
    folder = tmp_path_factory.mktemp("observed")
    (folder / "shop.yaml").write_text(DATACENTER)
    request = RunRequest(load(str(folder / "shop.yaml")), 70.0)
    run, home, path = folder / "run", folder / "home", path_with_grafana(folder)
    outcome = record(
        request.with_changes(list(map(AddedFault, FAULTS))), run, provenance.current_origin()
    )
    run.chmod(0o500)
    with observing(home, str(run), PATH=path) as one, observing(home, str(run), PATH=path) as two:
        owner, other = (one, two) if one.document["started"] else (two, one)
        yield Observed(run, outcome.digest, home, owner, other)
    run.chmod(0o700)


@needs_prometheus
def test_the_address_has_the_time_of_the_recorded_run(observed: Observed) -> None:
    told = observed.owner.document
    times = "from=1704067200000&to=1704067265000&timezone=utc"
    assert told["url"] == f"{told['grafana_url']}/d/fusion-datacenter?var-datacenter=shop&{times}"
    replay = told["replay"]
    assert (replay["digest"], replay["the_same"]) == (observed.digest, True)
    assert (replay["scrapes"], replay["cached"], replay["failed_rules"]) == (14, False, {})


@needs_prometheus
def test_series_end_with_their_host_and_with_the_run(observed: Observed) -> None:
    found = observed.seconds('fusion_host_cpu_used_mhz{datacenter="shop"}', "host")
    assert (found["cna-01"][-1], found["cna-02"][-1]) == (65, 15)


@needs_prometheus
def test_alerts_fire_and_faults_are_marked(observed: Observed) -> None:
    firing = 'max by (alertname) (ALERTS{alertstate="firing",datacenter="shop"})'
    fired = observed.seconds(firing, "alertname")
    wanted = "HostDown ProcessDown ServiceDown VmRestarted Takeover NoStandby"
    assert {f"Fusion{name}" for name in wanted.split()} <= set(fired)
    assert sorted(fired) == observed.owner.document["replay"]["alerts"]
    # The first scrape without the host is at 20 s, and the alert waits for another one.
    assert fired["FusionProcessDown"][0] == 25
    marks = observed.seconds("fusion_fault_active == 1", "target")
    assert {target: seconds[0] for target, seconds in marks.items()} == {"cna-02": 20, "vrm-1": 50}


@needs_prometheus
def test_both_sites_and_both_nodes_are_scraped(observed: Observed) -> None:
    assert set(observed.seconds("fusion_time_speed == 1", "datacenter")) == {"shop", "spare"}
    active = observed.seconds(
        'fusion_vrm_clock_seconds{datacenter="shop",process="vrm"}', "instance"
    )
    assert active["vrm-1"][-1] == 45 < active["vrm-2"][0]
    assert observed.seconds('fusion_vrm_node_role{exported_role="paired"} == 1', "datacenter")


@needs_prometheus
def test_a_second_command_prints_the_address_of_the_first(observed: Observed) -> None:
    assert observed.other.document["url"] == observed.owner.document["url"]
    code, messages = observed.other.end()
    assert (code, messages.count("already started by")) == (0, 1)
    assert "replaying" not in messages


@needs_prometheus
def test_programs_listen_on_loopback_and_end_with_the_command(observed: Observed) -> None:
    told, home = observed.owner.document, observed.home
    listening = {f"http://{address}" for address in ports_of(programs_in(home))}
    assert listening == {told["prometheus_url"], told["grafana_url"]}
    assert all(url.startswith("http://127.0.0.1:") for url in listening)
    code, messages = observed.owner.end(signal.SIGINT)
    assert (code, messages.splitlines()[-1]) == (0, "stopped Prometheus and Grafana")
    assert programs_in(home) == []
    with observing(home, str(observed.record)) as again:
        assert again.document["replay"] == told["replay"] | {"cached": True}
        assert again.end(signal.SIGKILL)[0] == -signal.SIGKILL
        becomes(lambda: programs_in(home), [])


@needs_prometheus
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_replay_that_is_cut_off_leaves_no_process_and_no_result(
    tmp_path: Path, number: signal.Signals
) -> None:
    run, home = tmp_path / "run", tmp_path / "home"
    record(small_request(for_s=2.0), run, provenance.current_origin())
    manifest = run / "manifest.json"
    manifest.write_text(manifest.read_text().replace('_s": 2.0,', '_s": 1e6,', 3))
    with observing(home, str(run)) as command:
        eventually("Prometheus runs", lambda: programs_in(home))
        code, messages = command.end(number)
    becomes(lambda: programs_in(home), [])
    assert not list(home.rglob("replay.json"))
    if number == signal.SIGTERM:
        assert (code, messages.count("interrupted")) == (130, 1)


@needs_prometheus
@pytest.mark.skipif(programs.is_here(programs.GRAFANA), reason="needs a machine without Grafana")
def test_a_released_record_is_shown_without_grafana_and_promtool(tmp_path: Path) -> None:
    (tmp_path / "prometheus").symlink_to(programs.require(programs.PROMETHEUS))
    with observing(tmp_path / "home", str(RELEASED / "record"), PATH=str(tmp_path)) as command:
        told: dict[str, Any] = command.document
        code, messages = command.end(signal.SIGTERM)
    assert (code, told["grafana_url"]) == (0, None)
    assert told["url"].startswith(f"{told['prometheus_url']}/graph?g0.expr=ALERTS")
    assert told["replay"]["samples"]
    assert messages.count("grafana is not installed") == 1
    assert ("has a different digest" in messages) != told["replay"]["the_same"]


@needs_prometheus
def test_the_end_of_grafana_leaves_prometheus_running(tmp_path: Path) -> None:
    run, home = tmp_path / "run", tmp_path / "home"
    record(small_request(for_s=0.1), run, provenance.current_origin())
    with observing(home, str(run), PATH=path_with_grafana(tmp_path)) as command:
        server = PrometheusServer(command.document["prometheus_url"])
        (folder,) = (home / ".observe").iterdir()
        send(recorded_observers(folder)["grafana"].process, signal.SIGKILL)
        assert any("grafana exited unexpectedly" in line for line in command.process.stderr)
        assert server.query("vector(1)")
        assert command.end(signal.SIGTERM)[0] == 0


@needs_prometheus
def test_a_grafana_that_fails_is_named_and_the_end_of_prometheus_is_an_error(
    tmp_path: Path,
) -> None:
    run, home, path = tmp_path / "run", tmp_path / "home", path_with_grafana(tmp_path)
    record(small_request(for_s=0.1), run, provenance.current_origin())
    (tmp_path / "bin" / "grafana").write_text("#!/bin/sh\nexit 1\n")
    with observing(home, str(run), PATH=path) as command:
        assert command.document["grafana_url"] is None
        (folder,) = (home / ".observe").iterdir()
        send(recorded_observers(folder)["prometheus"].process, signal.SIGKILL)
        code, messages = command.end()
    assert code == 1
    assert "warning: grafana exited unexpectedly; see " in messages
    assert "error: prometheus exited unexpectedly; see " in messages
    becomes(lambda: programs_in(home), [])


@pytest.fixture
def empty(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Give the current folder of a machine without runs and programs."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setattr(programs, "_MORE_FOLDERS", ())
    return tmp_path


@pytest.mark.parametrize(
    ("file", "words", "message"),
    [
        ("", "observe", "no runs found in"),
        ("", "observe shop", "there is no folder shop either"),
        ("", "observe ./shop", "shop: no such folder"),
        ("shop.yaml", "observe shop.yaml", "a file, not a run folder"),
        ("out/seed-1/manifest.json", "observe out", "such as 'fusion observe out/seed-1'"),
        ("out/summary.csv", "observe out", "studies have no metrics"),
        ("out/report.json", "observe out", "a report, not a recorded run"),
        ("out/picture.bin", "observe out", "this run is still in progress, or was interrupted"),
        ("out/manifest.json", "observe out", "prometheus is not installed: install the package"),
        ("", "chaos run a-site-dies --observe", "--observe: requires --world live"),
        ("", "chaos run a-site-dies --rules r.yaml", "--rules: requires --world live"),
        ("", "chaos run a-site-dies --world live --observe", "prometheus is not installed"),
    ],
)
def test_refusals_name_the_remedy_and_change_nothing(
    fusion: Fusion, empty: Path, file: str, words: str, message: str
) -> None:
    if file:
        (empty / file).parent.mkdir(parents=True, exist_ok=True)
        (empty / file).touch()
    said = fusion(*words.split(), "--json")
    assert (said.code, said.err.count("error:")) == (2, 1)
    assert message in said.document["error"]["message"]
    assert not (empty / "home").exists()


EXPERIMENT = """\
datacenter: lab.yaml
question: Which alerts fire?
expectations: [violations == 0]
settle: 2s
duration: 50s
faults: [{kind: host_crash, at: 5s, lasts: 40s, targets: cna-02}]
orders: [{at: 1s, power_off: cna-03}]
"""

LAB = """\
datacenter: lab
hosts: [{name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 32GiB}]
vms:
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 500, memory: 512MiB, boot: 20s, initial_host: cna-01}
guest_clusters: [{name: orders, vms: "db-{}", volume: {size: 1GiB}}]
"""


@needs_prometheus
def test_the_report_of_an_experiment_is_repeated_without_its_files(
    fusion: Fusion, tmp_path: Path
) -> None:
    files = {tmp_path / "lab.yaml": LAB, tmp_path / "crash.yaml": EXPERIMENT}
    for file, text in files.items():
        file.write_text(text)
    out = tmp_path / "out"
    report = fusion("chaos", "run", str(tmp_path / "crash.yaml"), "--report", str(out), "--json")
    for file in files:
        file.unlink()
    with replayed(tmp_path, "out") as replay:
        told = replay.document
        server = PrometheusServer(told["prometheus_url"])
        silent = 'ALERTS{alertname="FusionProcessDown"}'
        found = server.query_range(silent, told["from_ms"], told["to_ms"], 5000)
    assert (told["replay"]["digest"], told["replay"]["the_same"]) == (
        report.document["digest"],
        True,
    )
    # Neither the host that was switched off nor the first boot of a guest cluster is a failure.
    assert {each["metric"]["process"] for each in found} == {"cna-02"}
    wanted = ["FusionExperimentRunning", "FusionHostDown", "FusionProcessDown"]
    assert told["replay"]["alerts"] == wanted
