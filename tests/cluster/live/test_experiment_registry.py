"""Scrapes list the experiments whose runner is alive."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

from cluster.live.run.experiment_registry import ExperimentRegistry
from cluster.live.run.fault_registry import FaultRegistry, Mark, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.process_table import myself
from cluster.live.run.processes import identify
from cluster.telemetry.metrics.experiments import ExperimentMetrics
from cluster.telemetry.metrics.exposition import page
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault

RUNNER = """
import sys
from pathlib import Path
from cluster.live.run.experiment_registry import ExperimentRegistry
with ExperimentRegistry(Path(sys.argv[1])).running("lossy"):
    print("runs", flush=True)
    sys.stdin.read()
"""


def shown(folder: Path) -> list[str]:
    text = page(ExperimentMetrics("lab", lambda: ExperimentRegistry(folder).names(1.0))).decode()
    return [line for line in text.splitlines() if not line.startswith("#")]


def sample(name: str) -> str:
    return f'fusion_experiment_running{{datacenter="lab",experiment="{name}"}} 1.0'


def test_an_experiment_is_shown_until_it_ends(tmp_path: Path) -> None:
    assert shown(tmp_path) == []
    with ExperimentRegistry(tmp_path).running("calm"):
        assert shown(tmp_path) == [sample("calm")]
    assert shown(tmp_path) == []


def test_one_whose_runner_is_killed_runs_no_more(tmp_path: Path) -> None:
    with subprocess.Popen(
        [sys.executable, "-c", RUNNER, str(tmp_path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        cwd=Path(__file__).parents[3],
        text=True,
    ) as runner:
        assert runner.stdout is not None
        assert runner.stdout.readline() == "runs\n"
        with ExperimentRegistry(tmp_path).running("calm"):
            assert sorted(shown(tmp_path)) == [sample("calm"), sample("lossy")]
            runner.send_signal(signal.SIGKILL)
            runner.wait()
            assert shown(tmp_path) == [sample("calm")]


def test_faults_are_shown_by_hand_but_those_of_experiments(tmp_path: Path) -> None:
    faults = FaultRegistry(tmp_path)
    hang = Fault(FaultKind.HOST_HANG, 0.0, 0.0, ("cna-01",))
    crash = Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("cna-02",))
    with ExperimentRegistry(tmp_path).running("calm"):
        faults.add(WrittenFault("", crash, myself("fusion chaos"), ()))
        faults.add(WrittenFault("", hang, None, ()))
        by_hand = faults.add(WrittenFault("", hang, identify(os.getppid(), "fusion chaos"), ()))
        twice = sample("host_hang by hand").replace("1.0", "2.0")
        assert shown(tmp_path) == [sample("calm"), twice]
        faults.remove(by_hand.name)
        assert shown(tmp_path) == [sample("calm"), sample("host_hang by hand")]
        (tmp_path / "faults" / "fault-9.json").write_text("{")
        assert shown(tmp_path) == [sample("calm")]


def test_what_cannot_be_read_is_no_experiment(tmp_path: Path) -> None:
    (tmp_path / "experiments").mkdir()
    (tmp_path / "experiments" / "1.json").write_text("{")
    assert shown(tmp_path) == []


HANG = Fault(FaultKind.HOST_HANG, 1.0, 0.0, ("h1",))


def ends_s(registry: ExperimentRegistry, now_s: float) -> list[float | None]:
    return [span.ended_s for span in registry.spans(now_s, 10)]


def test_a_fault_has_one_span_at_each_step_of_its_healing(tmp_path: Path) -> None:
    book, registry = FaultRegistry(tmp_path), ExperimentRegistry(tmp_path)
    name = book.add(WrittenFault("", HANG, None)).name
    assert ends_s(registry, 2.0) == [None]
    book.mark(name, Mark.HEALED, "3.0")  # only on several machines
    assert ends_s(registry, 4.0) == [3.0]
    HealedFaults(tmp_path).keep(name, HANG, 3.0, ())
    assert ends_s(registry, 5.0) == [3.0]
    book.remove(name)
    assert ends_s(registry, 6.0) == [3.0]


def test_the_end_of_a_fault_that_nobody_has_healed_does_not_move(tmp_path: Path) -> None:
    book, registry = FaultRegistry(tmp_path), ExperimentRegistry(tmp_path)
    expired = book.add(WrittenFault("", HANG, None, until_s=3.0))
    book.end(book.add(WrittenFault("", HANG, None)))
    assert ends_s(registry, 4.0) == [3.0, 4.0]
    HealedFaults(tmp_path).keep(expired.name, HANG, 8.0, ())
    assert ends_s(registry, 9.0) == [3.0, 4.0]
