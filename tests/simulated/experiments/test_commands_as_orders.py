"""Commands as the orders of experiments and as the changes of branches."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.record import record
from cluster.simulated.runs.replay import repeat
from cluster.simulated.runs.run import RunRequest
from cluster.tools.branches.plan import planned
from cluster.tools.chaos.file import ExperimentFileError, Loaded, load
from cluster.tools.chaos.report.timeline import axis_of, timeline
from cluster.tools.chaos.simulated.repetition import read_repetition, write_repetition
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import OrderOutcome
from tests.simulated.experiments.test_branches import ORIGIN, followed
from tests.support.library_tour import FILE
from tests.support.sites.paired_sites import GROUP, small_shop

VMS = ("web-1", "web-2", "web-3")

ORDERS = (
    "vm snapshot create web-* before --memory",
    "vm create extra --memory 1GiB --boot 1s --start",
    "vm set extra --cpu-limit 500MHz --memory-reservation 50%",
    "vm clone web-3 copy --from-snapshot before",
    "volume create data 1GiB",
    "volume attach data extra",
    "volume limit data --total-iops 100",
    "datastore create silver --device lun-2",
    "datastore expand silver --device lun-3",
    "volume migrate data silver",
    "drs rule add apart --keep-apart web-1 --keep-apart web-2 --should",
    "net subnet add lab --vlan 7 --network 10.7.0.0/24",
    "alarm threshold host.cpu-usage --warning 60",
    "array switch",
    "vrm switch",
    "vm stop extra --mode force",
    "host maintenance enter cna-1",
)


def loaded(folder: Path, *orders: dict[str, Any], duration_s: float = 30.0) -> Loaded:
    datacenter = {**FILE, "vrm": {"standby": True}, "networks": {}}
    (folder / "tour.yaml").write_text(yaml.safe_dump(datacenter))
    experiment = {
        "question": "Is every order carried out?",
        "datacenter": "tour.yaml",
        "settle": 0,
        "look": 10,
        "duration": duration_s,
        "orders": list(orders),
        "expectations": ["violations == 0"],
    }
    (folder / "orders.yaml").write_text(yaml.safe_dump(experiment))
    return load(str(folder / "orders.yaml"))


def test_an_experiment_gives_commands_shows_them_and_records_them(tmp_path: Path) -> None:
    orders = [{"at": 20 * number, "do": text} for number, text in enumerate(ORDERS)]
    drawn = {"at": 340, "do": "vm pause", "targets": {"names": "web-*", "count": 2}}
    wrong = {"at": 341, "do": "template delete none", "may_fail": True}
    experiment = loaded(tmp_path, *orders, drawn, wrong, duration_s=360)
    evidence = carry_out(experiment)
    *done, refused = evidence.run.orders
    assert [f"{each} {each.problem}" for each in done if each.problem] == []
    assert [str(each) for each in done[:3]] == [
        f"vm snapshot create {vm} before --memory" for vm in VMS
    ]
    assert [each.action for each in done[-3:]] == ["host maintenance enter", *["vm pause"] * 2]
    assert (refused.outcome, "none" in refused.refused) == (OrderOutcome.REFUSED, True)
    assert {each.source for each in evidence.run.migrations} == {"cna-1"}
    assert "volume attach data extra: done" in str(timeline(evidence, axis_of(evidence)))
    write_repetition(experiment, evidence, tmp_path)
    assert read_repetition(tmp_path).loaded.experiment == experiment.experiment


@pytest.mark.parametrize(
    ("order", "sentence"),
    [
        (
            {"do": "vm stpo web-1"},
            "orders[0].do: 'vm stpo' is not a command; did you mean vm stop?",
        ),
        ({"do": "vm set web-1 --memory 3s"}, "orders[0].do: --memory: '3s' is not a size"),
        ({"do": "vm stop web-9"}, "orders[0].do: VM 'web-9' not found"),
        (
            {"do": "vm stop", "targets": {"count": 9}},
            "orders[0].targets.count: 9 requested, but only 3 match",
        ),
        ({"do": "vm stop web-1", "targets": "web-2"}, "unexpected argument 'web-1'"),
        ({"do": "drs run", "targets": "web-2"}, "drs run has no targets to select"),
        (
            {"do": "vm migrate web-1", "to": "gold"},
            "orders[0].to: pass this as an option to the command",
        ),
        ({"do": "drs run", "start": "web-1"}, "do and start are separate operations"),
        ({"start": "web-1", "targets": "web-2"}, "orders[0].targets: start has its own"),
    ],
)
def test_mistakes_have_their_place(tmp_path: Path, order: dict[str, Any], sentence: str) -> None:
    with pytest.raises(ExperimentFileError) as mistake:
        loaded(tmp_path, order)
    assert sentence in str(mistake.value)


def branch_with(folder: Path, request: RunRequest, at_s: float, text: str) -> list[str]:
    """Return the orders of a branch with their problems; its record has to repeat it."""
    record(request, folder / "run", ORIGIN)
    manifest = read_manifest(folder / "run")
    vms = [each.spec.name for each in request.datacenter.vms]
    branches = planned(manifest, at_s, [text], []).branches(
        request.datacenter, vms, folder / "branch"
    )
    (result,) = followed(manifest, at_s, branches, folder)
    assert result.outcome.digest != manifest.digest
    assert repeat(read_manifest(folder / "branch")).outcome.digest == result.outcome.digest
    return [f"{each} {each.problem}".strip() for each in result.outcome.requests]


def test_a_branch_gives_commands_and_its_record_repeats_them(tmp_path: Path) -> None:
    datacenter = loaded(tmp_path, {"start": "web-1"}).datacenter
    request = RunRequest(datacenter, for_s=60.0)
    text = "vm snapshot create WEB-1,web-2 a; vm create extra --start; volume delete x"
    *done, refused = branch_with(tmp_path / "vms", request, 20.0, text)
    assert done == [
        *("vm snapshot create web-1 a", "vm snapshot create web-2 a"),
        "vm create extra --start",
    ]
    assert refused.startswith("volume delete x was refused")
    # In a branch of its own, since a start fails if the switch interrupts the opening of volumes.
    assert branch_with(tmp_path / "array", request, 20.0, "array switch") == ["array switch"]


def test_a_branch_follows_the_task_of_the_other_site(tmp_path: Path) -> None:
    request = RunRequest(small_shop(), for_s=150.0)
    text = f"site fail-over {GROUP}"
    assert branch_with(tmp_path, request, 60.0, text) == [text]


def test_a_branch_rolls_all_hosts_of_a_pattern_in_one_order(tmp_path: Path) -> None:
    request = RunRequest(loaded(tmp_path, {"start": "web-1"}).datacenter, for_s=60.0)
    text = "host maintenance roll 'cna-*' --work 1s"
    assert branch_with(tmp_path, request, 15.0, text) == ["host maintenance roll cna-* --work=1s"]
