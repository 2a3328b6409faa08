"""Branches differ from their original by the consequences of their changes, and by nothing else."""

from __future__ import annotations

import pickle
from collections.abc import Mapping
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs.changes import LeftOutFault, SentRequest
from cluster.simulated.runs.disturbances import schedule_of
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.tools.branches.branching import UNCHANGED, Branch, follow
from cluster.tools.branches.comparison import BranchComparison, compared
from cluster.tools.branches.past import repeated
from tests.support.commands.single_role import alone

FILE = """
datacenter: small
hosts: [{name: "cna-{}", count: 4, cores: 4, mhz: 2000, memory: 16GiB, dom0: none}]
storage: {arrays: [{name: san-1, datastores: [{name: gold, capacity: 1TiB}]}]}
vms:
  - {name: "web-{}", count: 8, vcpus: 1, mhz: 1000, memory: 1GiB, boot: 5s,
     volumes: [{size: 1GiB, datastore: gold}]}
clients: [{name: visits, vms: [web-1, web-2], every: 2s}]
faults: {host_crash: {after: {kind: uniform, low: 35s, high: 3m}, lasts: 10s}}
"""

ORIGIN = Provenance("", True, {}, ())
BRANCHED_S = 30.0


def write_branches(folder: Path) -> None:
    """Write a run with crashes, and the results of its branches: without a change, with a question,
    with a migration, and without the next crash.
    """
    file = folder / "small.yaml"
    file.write_text(FILE, encoding="utf-8")
    record(RunRequest(load(str(file)), 200.0), folder / "run", ORIGIN)
    manifest = read_manifest(folder / "run")
    crash = next(each for each in schedule_of(manifest.request) if each.at_s > BRANCHED_S)
    asked = SentRequest(BRANCHED_S, "/fusion.v1.Vrm/GetStatus", vrm_pb2.GetStatusRequest())
    order = vrm_pb2.MigrateVmOrder(request_id="branch", vm="web-1")
    moved = SentRequest(BRANCHED_S, "/fusion.v1.Vrm/MigrateVm", order)
    branches = [
        UNCHANGED,
        Branch("same"),
        Branch("asked", (asked,)),
        Branch("moved", (moved,)),
        Branch("without", (LeftOutFault(BRANCHED_S, crash),)),
    ]
    with repeated(manifest, BRANCHED_S) as past:
        found = {each.name: each for each in follow(past, branches, ORIGIN, jobs=1)}
    assert found[UNCHANGED.name].outcome.digest == manifest.digest
    (folder / "branches").write_bytes(pickle.dumps(found))


@pytest.fixture(scope="module")
def branches(tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, BranchComparison]:
    """Return the branches by their names, compared with the unchanged one."""
    folder = tmp_path_factory.mktemp("runs")
    alone(write_branches, folder)
    found = pickle.loads((folder / "branches").read_bytes())
    return {name: compared(found[UNCHANGED.name], branch) for name, branch in found.items()}


@pytest.mark.parametrize("name", ["same", "asked"])
def test_neither_nothing_nor_a_question_makes_a_difference(
    name: str, branches: Mapping[str, BranchComparison]
) -> None:
    found = branches[name]
    assert not found.differs
    assert found.original.events, "there was something that could differ"


def test_a_crash_that_is_left_out_is_the_first_difference(
    branches: Mapping[str, BranchComparison],
) -> None:
    found = branches["without"]
    (change,) = found.branch.changes
    assert isinstance(change, LeftOutFault)
    [host] = change.fault.targets
    first, *others = found.events
    assert (first.at_s, first.where) == (change.fault.at_s, "only in the original")
    assert first.text == f"fault host_crash on {host} begins"
    assert any(f"the loss of {host}" in each.text for each in others)
    failovers = next(each for each in found.figures if each.key.figure == "failovers")
    assert failovers.difference is not None
    assert failovers.difference < 0


def test_a_migration_is_the_first_difference(branches: Mapping[str, BranchComparison]) -> None:
    first, *_ = branches["moved"].events
    assert (first.about, first.where) == ("web-1", "only in the branch")
    assert first.at_s == pytest.approx(BRANCHED_S, abs=0.01)
    assert "is migrating" in first.text
