"""Processor time of ten branches at half of a run, in multiples of the whole run."""

from __future__ import annotations

import resource
from pathlib import Path

from cluster.files.datacenter import load
from cluster.simulated.runs.manifest import Manifest, read_manifest
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.tools.branches.branching import UNCHANGED, Branch, follow
from cluster.tools.branches.past import repeated
from tests.support.commands.single_role import alone

RUN_S = 360.0
BRANCHES = 10
TIMES_ALLOWED = 6.0


def processor_s() -> float:
    """Return the processor time of this process and of those that it has started."""
    uses = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return sum(use.ru_utime + use.ru_stime for use in uses)


def branched(manifest: Manifest, folder: Path | None) -> None:
    """Run ten branches, the unchanged one among them; the others are recorded in ``folder``."""
    if folder is not None:
        folder.mkdir()
    places = [None if folder is None else folder / str(number) for number in range(1, BRANCHES)]
    branches = [UNCHANGED, *(Branch(f"{n}", (), place) for n, place in enumerate(places))]
    with repeated(manifest, RUN_S / 2, folder=folder) as past:
        for result in follow(past, branches, current_origin(), jobs=2):
            assert result.outcome.digest == manifest.digest


def measure(folder: Path) -> None:
    began_s = processor_s()
    record(RunRequest(load("demo"), RUN_S), folder / "run", current_origin())
    one_s, manifest = processor_s() - began_s, read_manifest(folder / "run")
    for out in (None, folder / "out"):
        began_s = processor_s()
        branched(manifest, out)
        times = (processor_s() - began_s) / one_s
        print(f"\n{BRANCHES} branches {'recorded ' if out else ''}take {times:.1f} times one run")
        assert times <= TIMES_ALLOWED


def test_ten_branches_cost_less_than_six_runs(tmp_path: Path) -> None:
    alone(measure, tmp_path, patience_s=900.0)
