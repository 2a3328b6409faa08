"""Pictures of simulated runs leave no trace in them."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest, run
from cluster.tools.chaos.file import load as load_experiment
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from cluster.tools.console.catalog import read


@pytest.mark.parametrize(
    ("scenario", "for_s"),
    [("demo", 20.0), ("seeds", 60.0), ("images", 30.0), ("migration", 30.0), ("pairs", 30.0)],
)
def test_a_recorded_run_has_the_digest_of_one_that_is_not(
    scenario: str, for_s: float, tmp_path: Path
) -> None:
    request = RunRequest(load(scenario), for_s, orders_every_s=3.0)
    recorded = record(request, tmp_path / "run", Provenance("", True, {}, ()))
    assert not recorded.unwritten
    assert recorded.digest == run(request).digest
    assert read(tmp_path / "run").document["counts"][-1][0] == pytest.approx(for_s, abs=1.0)


def test_an_experiment_with_pictures_is_the_same(tmp_path: Path) -> None:
    loaded = load_experiment("one-host-of-eight-dies")
    with_pictures = run_in_new_world(loaded, faulted=True, history_file=tmp_path / "album")
    assert with_pictures.digest == run_in_new_world(loaded, faulted=True).digest
    found = read(tmp_path / "album").document
    assert any(row[2] for row in found["counts"])  # VMs were silent
    assert [fault["kind"] for fault in found["tables"]["faults"].values()] == ["host_crash"]
