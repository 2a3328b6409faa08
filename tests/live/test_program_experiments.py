"""Experiments with a real web server: probes of all kinds, services, checks, and the report."""

from __future__ import annotations

import asyncio
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster.live.time_control import TimeControl
from cluster.programs.client import SupervisorClient
from cluster.tools.chaos.file import load
from cluster.tools.chaos.report import page, to_json
from fusion.chaos.experiment.evidence import Evidence, Judgement
from tests.support.launches.live_launch import brought_up, eventually
from tests.support.programs.program_experiments import need_namespaces, run_once

pytestmark = pytest.mark.live

PYTHON = [sys.executable, "-I", "-S"]
SERVER = {"run": [*PYTHON, "-m", "http.server", "80"], "ready": {"http": "80/"}}
WEB = {"name": "web", "vcpus": 1, "mhz": 1000, "memory": "256MiB", "boot": "100ms"}
PACE = {"every": "200ms", "timeout": "1s"}
DATACENTER = {
    "datacenter": "probed",
    "heartbeat": {"interval": "500ms", "misses": 40},
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "vms": [WEB | {"program": SERVER}],
    "client_environment": {"GREETING": "<b>hello"},
    "probes": [
        {"name": "page", "http": "http://web/?<script>", **PACE},
        {"name": "port", "tcp": "web:80", **PACE},
        {"name": "name", "run": ["getent", "hosts", "web"], **PACE},
        {"name": "absent", "http": "http://web/absent", **PACE},
    ],
    "services": [{"name": "site", "needs": {"all": "page"}}],
}
EXPERIMENT = {
    "question": "What do users see of a hang?",
    "datacenter": "probed.yaml",
    "settle": "0s",
    "duration": "6s",
    "faults": [{"kind": "host_hang", "at": "1s", "lasts": "3s", "targets": {"host_of": "web"}}],
    "checks": [{"name": "greets", "run": ["sh", "-c", r'printf "$GREETING\033[2J"']}],
}


def written(folder: Path, datacenter: dict = DATACENTER, **keys: object) -> str:
    (folder / "probed.yaml").write_text(json.dumps(datacenter), encoding="utf-8")
    (folder / "hang.yaml").write_text(json.dumps(EXPERIMENT | keys), encoding="utf-8")
    return str(folder / "hang.yaml")


@pytest.fixture(scope="module")
def evidence(tmp_path_factory: pytest.TempPathFactory) -> Evidence:
    checks = [
        *EXPERIMENT["checks"],
        {"name": "fails", "run": ["sh", "-c", "exit 7"]},
        {"name": "hangs", "run": ["sleep", "60"], "timeout": "100ms"},
    ]
    return run_once(load(written(tmp_path_factory.mktemp("probed"), checks=checks)))


def test_probes_and_their_service_show_the_hang(evidence: Evidence) -> None:
    outcomes = evidence.run.outcomes
    for probe in ("page", "port"):
        assert outcomes[f"longest_gap_s@{probe}"] > 2.0
        assert 0.0 < outcomes[f"availability@{probe}"] < 1.0
    assert outcomes["availability@name"] > 0.0 == outcomes["availability@absent"]
    assert evidence.run.clients[0].unsent > 0
    assert outcomes["service_lost_s"] > 2.0
    assert "lost_entries" not in outcomes


def test_checks_are_expectations(evidence: Evidence) -> None:
    found = [(it.of.pattern, it.judgement.value, it.value) for it in evidence.verdict.findings]
    assert found == [("greets", "pass", 0), ("fails", "fail", 7), ("hangs", "inconclusive", None)]


def test_the_report_has_logs_and_output_as_text(evidence: Evidence) -> None:
    text = page(evidence)
    assert "GET /?&lt;script&gt;" in text
    assert r"&lt;b&gt;hello\x1b[2J" in text
    assert "web is paused, because its host is hung" in text
    assert "isn&#x27;t exactly repeatable" in text
    assert (evidence.digest, to_json(evidence)["run"]["programs"]["repeats_exactly"]) == ("", False)


def test_a_program_that_cannot_serve_aborts_the_experiment(tmp_path: Path) -> None:
    broken = SERVER | {"run": ["sh", "-c", "echo no disk; exit 3"], "restart": "never"}
    datacenter = DATACENTER | {"vms": [WEB | {"program": broken}]}
    verdict = run_once(load(written(tmp_path, datacenter))).verdict
    assert verdict.judgement is Judgement.ABORTED
    assert "web's program is not ready: its state is ended, its last exit code was 3" in verdict.why


@pytest.mark.timeout(300)
def test_a_pause_of_a_running_datacenter_makes_the_verdict_inconclusive(tmp_path: Path) -> None:
    need_namespaces()
    words = ("chaos", "run", written(tmp_path), "--world", "live", "--json")
    with (
        brought_up(tmp_path, str(tmp_path / "probed.yaml"), "--run-programs") as up,
        ThreadPoolExecutor() as threads,
    ):
        supervisor = SupervisorClient(Path(up.state.folder))
        running = threads.submit(up.fusion, *words, "--run-programs")

        def state() -> str:
            assert not running.done(), running.result().stderr
            return supervisor.ask("status")["guests"][0]["state"]

        eventually("the host hangs", lambda: state() == "paused", within_s=120)
        time = TimeControl(up.state)
        asyncio.run(time.pause())
        eventually("the programs know it", lambda: supervisor.ask("status")["paused"])
        asyncio.run(time.resume())
        done = running.result()
    found = json.loads(done.stdout)
    assert "using the running datacenter probed" in done.stderr
    assert (done.returncode, found["why"][:25]) == (3, "The datacenter was paused")
    assert found["findings"][0]["judgement"] == "pass"
    assert found["run"]["outcomes"]["availability@page"] < 1.0


@pytest.mark.parametrize(
    ("keys", "why"),
    [
        ({"kind": "full_datastore"}, "keep writing"),
        ({"kind": "slow_host", "percent": 50}, "aren't affected by"),
    ],
)
def test_a_fault_that_they_do_not_get_is_no_pass(keys: dict, why: str, tmp_path: Path) -> None:
    faults = [{"at": "200ms", "lasts": "500ms", "targets": "*", **keys}]
    evidence = run_once(load(written(tmp_path, faults=faults, duration="1s")))

    (fault,) = evidence.run.faults
    assert (fault.missed, evidence.verdict.judgement) == (("web",), Judgement.INCONCLUSIVE)
    assert why in fault.unseen


@pytest.mark.parametrize("intercepts", [True, False])
def test_a_fault_of_storage_counts_where_syncs_wait(intercepts, tmp_path) -> None:
    datacenter = DATACENTER | {"vms": [WEB | {"program": SERVER | {"intercept_syncs": intercepts}}]}
    faults = [{"kind": "array_crash", "at": "200ms", "lasts": "500ms", "targets": "*"}]
    run = run_once(load(written(tmp_path, datacenter, faults=faults, duration="1s"))).run

    assert run.faults[0].missed == (() if intercepts else ("web",))
    assert any("intercept_syncs" in clause for clause in run.programs.not_applied) != intercepts
