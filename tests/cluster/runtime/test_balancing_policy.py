"""Custom policies for balancing in datacenter files and records of runs."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.runtime.policies import loading as policy
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.provenance import current_origin, inputs_of
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from fusion.errors import InvalidInput
from fusion.policy.balancing.planner import plan
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import Datacenter
from tests.support.placement.balancing_states import Host, Scene, Vm
from tests.support.placement.balancing_world import CROWDED, INTERVAL_S, balanced, crowded

PEAKS = Path(__file__).parents[3] / "examples" / "policies" / "peaks.py"

FILE = """
datacenter: study
clusters: [{{name: c, drs: {{{drs}}}}}]
hosts: [{{name: "h-{{}}", count: 2, cores: 8, mhz: 2000, memory: 64GiB}}]
vms: [{{name: "vm-{{}}", count: 2, vcpus: 1, mhz: 1000, memory: 1GiB, boot: 1s}}]
"""


def written(tmp_path: Path, drs: str) -> str:
    path = tmp_path / "study.yaml"
    path.write_text(FILE.format(drs=drs))
    return str(path)


def balancing_of(datacenter: Datacenter) -> dict[str, str]:
    settings = datacenter.clusters[0].balancing
    return {"overload": settings.overload, "destination": settings.destination}


def test_the_example_balances() -> None:
    reference = f"{PEAKS}:Peaks"
    source = policy.read(reference)
    vms = [Vm(0, 1.0, deviation=0.05 * row) for row in range(14)]
    settings = BalancingSettings(
        Automation.AUTOMATIC, overload=reference, selection=reference, destination=reference
    )
    scene = Scene([Host()] * 3, vms, settings={"packs": True, "balancing": settings})
    found = plan(scene.state(), {reference: source.make_for_planner()})
    assert [move.vm for move in found.moves] == [13]


def test_a_record_has_the_models_beside_policies(tmp_path: Path) -> None:
    (tmp_path / "models").mkdir()
    (tmp_path / "models" / "peak.txt").write_text("0.5")
    (tmp_path / "mine.py").write_text(
        "from pathlib import Path\n"
        "share = float((Path(__file__).parent / 'models/peak.txt').read_text())\n"
        "def limits(hosts): return [share] * len(hosts.names)\n"
    )
    file = written(tmp_path, "overload: 'mine.py:limits'")
    datacenter = load(file)
    inputs = inputs_of(file, datacenter, None)
    assert [Path(each["path"]).name for each in inputs] == ["study.yaml", "mine.py", "peak.txt"]
    first = record(RunRequest(datacenter, 5.0), tmp_path / "out", current_origin(inputs))
    for moved in ("mine.py", "models/peak.txt"):
        (tmp_path / moved).unlink()
    again = read_manifest(tmp_path / "out").request
    assert record(again, tmp_path / "again", current_origin([])).digest == first.digest


def test_a_record_has_copies_of_the_policies(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(PEAKS.read_text())
    file = written(tmp_path, "overload: 'mine.py:Peaks', destination: pack")
    datacenter = load(file)
    assert balancing_of(datacenter) == {
        "overload": f"{tmp_path / 'mine.py'}:Peaks",
        "destination": "pack",
    }
    inputs = inputs_of(file, datacenter, None)
    assert [Path(each["path"]).name for each in inputs] == ["study.yaml", "mine.py"]
    record(RunRequest(datacenter, 5.0), tmp_path / "out", current_origin(inputs))
    (tmp_path / "mine.py").unlink()
    again = read_manifest(tmp_path / "out").request.datacenter
    copy = balancing_of(again)["overload"]
    assert copy.startswith(str(tmp_path / "out" / "inputs"))
    assert policy.made_for_planner(again, policy.all_sources(again))[copy].title == "mine.py:Peaks"


@pytest.mark.parametrize(
    ("drs", "mistake"),
    [
        (
            "overload: treshold",
            r"drs.overload: unknown policy 'treshold'; did you mean th",
        ),
        ("selection: pack", r"drs.selection: unknown policy 'pack'; available: minimum-"),
        ("destination: 'mine.py:Mine'", r"drs.destination: no file mine.py in "),
        ("destination: 'mine.py'", r"drs.destination: 'mine.py' doesn't name a policy"),
    ],
)
def test_unknown_policies_are_mistakes_of_the_file(tmp_path: Path, drs: str, mistake: str) -> None:
    with pytest.raises(DatacenterFileError, match=rf"clusters\[0\]\.{mistake}"):
        load(written(tmp_path, drs))


def test_a_policy_needs_the_method_for_its_setting(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text("class Mine:\n    def limits(self, hosts): ...\n")
    datacenter = load(written(tmp_path, "selection: 'mine.py:Mine'"))
    with pytest.raises(InvalidInput, match=r"Mine has no ranks\(vms, hosts\) method"):
        policy.made_for_planner(datacenter, policy.all_sources(datacenter))


def test_a_policy_that_raises_stops_no_vrm(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text("def mine(vms, hosts, rows):\n    return 1 / 0\n")
    reference = f"{tmp_path / 'mine.py'}:mine"
    with balanced(crowded(destination=reference)) as cluster:
        cluster.place.wait(2 * INTERVAL_S)
        why = "policy mine.py:mine failed: ZeroDivisionError: division by zero (line 2)"
        assert cluster.state().result == why
        assert set(cluster.hosts().values()) == {CROWDED}


def test_the_vrm_balances_by_a_custom_policy() -> None:
    reference = f"{PEAKS}:Peaks"
    names = {"overload": reference, "selection": reference, "destination": reference}
    with balanced(crowded(**names)) as cluster:
        cluster.place.wait(4 * INTERVAL_S)
        assert len(set(cluster.hosts().values())) > 1
