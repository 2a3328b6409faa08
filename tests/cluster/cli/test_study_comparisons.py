"""``study``: comparisons of policies, parameters, and sizes."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion, fusion_alone

#: Two equal clusters with a line for each VM, as ``fusion import`` writes them.
GROWN = """
datacenter: grown
clusters: [{name: a}, {name: b}]
hosts:
  - {name: "a-{}", cluster: a, count: 2, cores: 16, mhz: 2000, memory: 256GiB, dom0: none}
  - {name: "b-{}", cluster: b, count: 2, cores: 16, mhz: 2000, memory: 256GiB, dom0: none}
vms:
""" + "".join(
    f"  - {{name: {cluster}-vm-{place}, cluster: {cluster}, vcpus: 2, mhz: 2000, "
    f"memory: {8 + place}GiB, workload: {{kind: constant, percent: 50}}}}\n"
    for cluster in "ab"
    for place in range(4)
)


@pytest.fixture
def fusion() -> Fusion:
    """Give the command line where a study can fork its workers."""
    return fusion_alone


@pytest.fixture
def grown(tmp_path: Path) -> str:
    file = tmp_path / "grown.yaml"
    file.write_text(GROWN)
    return str(file)


def test_all_clusters_grow(grown: str, fusion: Fusion) -> None:
    found = fusion("study", grown, "--for=1h", "--vary=vms=8,12", "--repeats=0", "--json").document
    used = [
        [each["cpu_utilisation"] for each in policy["clusters"].values()]
        for policy in found["policies"]
    ]
    assert used == [pytest.approx([0.125, 0.125]), pytest.approx([0.1875, 0.1875])]


BROKEN = """
def place(request, hosts):
    raise RuntimeError("not today")
"""


def test_a_policy_that_fails_leaves_the_results_of_others(
    grown: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    (tmp_path / "own.py").write_text(BROKEN)
    monkeypatch.chdir(tmp_path)
    policies = "--policy=own.py:place", "--policy=static", "--policy=thr-mmt"
    ended = fusion("study", grown, "--for=1h", "--repeats=2", *policies, "--json")
    assert ended.code == 2
    assert [each["name"] for each in ended.document["policies"]] == ["static", "thr-mmt"]
    (failed,) = ended.document["failed"]
    assert failed["name"] == "own.py:place"
    assert "not today" in failed["why"]
    assert ended.document["policies"][1]["differences"]  # from the first one that has a result
    ended = fusion("study", grown, "--for=1h", "--repeats=0", *policies)
    assert "own.py:place" not in ended.out
    assert "not today" in ended.err


def test_imported_vms_have_confidence_intervals(grown: str, fusion: Fusion) -> None:
    """VMs with a line each are drawn from those of their cluster with as many vCPUs."""
    options = "--for=1h", "--repeats=8", "--json"
    found = fusion("study", grown, *options).document
    assert found["repeats"] == 0
    assert found["notes"] == [
        "no confidence intervals: VMs of the same size have the same load, so repetitions with "
        "similar "
        "VMs would give the same result"
    ]
    text = Path(grown).read_text().replace("percent: 50", "percent: 10", 1)
    Path(grown).write_text(text.replace("percent: 50", "percent: 90", 1))
    found = fusion("study", grown, *options).document
    low, high = found["policies"][0]["intervals"]["cpu_utilisation"]
    assert low < found["policies"][0]["cpu_utilisation"] < high
    assert (found["repeats"], found["notes"]) == (8, [])


LIMITED = """
import numpy as np

class Limited:
    def limits(self, hosts):
        return np.full(len(hosts.names), 0.8)

class Chosen:
    def place(self, request, hosts):
        raise NotImplementedError
"""


def test_own_policies_follow_the_rules_of_published_studies(
    grown: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    (tmp_path / "own.py").write_text(LIMITED)
    monkeypatch.chdir(tmp_path)
    watts = ", ".join(map(str, range(100, 211, 11)))
    Path(grown).write_text(GROWN.replace("dom0: none", f"dom0: none, power: [{watts}]"))
    options = "--for=1h", "--repeats=0", "--json"
    both = "--policy=thr-mmt", "--policy=own.py:Limited"
    published, own = fusion("study", grown, "--rules=cloudsim", *both, *options).document[
        "policies"
    ]
    assert own["energy_kwh"] == published["energy_kwh"] > 0
    ended = fusion("study", grown, "--rules=cloudsim", "--policy=own.py:Chosen")
    assert (ended.code, ended.out) == (2, "")
    assert "give it a limits(hosts) method" in " ".join(ended.err.split())


def test_energy_is_compared_with_the_same_power_management(
    grown: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    (tmp_path / "own.py").write_text(LIMITED)
    monkeypatch.chdir(tmp_path)
    options = "--for=2h", "--repeats=0", "--json"
    both = "--policy=thr-mmt", "--policy=own.py:Limited"

    def studied(*more: str) -> tuple[list[float], list[str]]:
        found = fusion("study", grown, *both, *options, *more).document
        return [each["hosts_on"] for each in found["policies"]], found["notes"]

    (switching, balancing), (note,) = studied()
    assert switching < balancing
    assert note.startswith("thr-mmt powers hosts off, but own.py:Limited leaves them on; for ")
    (switching, balancing), notes = studied("--power-management=ON")
    assert (max(switching, balancing) < 4, notes) == (True, [])
    assert studied("--power-management=off") == ([4, 4], [])
    (*_, still), (note,) = studied("--power-management=on", "--policy=static")
    assert (still, "static leaves them on, which" in note) == (4, True)
    text = Path(grown).read_text().replace("{name: a}", "{name: a, power_management: true}")
    Path(grown).write_text(text.replace("{name: b}", "{name: b, power_management: true}"))
    assert studied()[1] == []
    for mistake in ("--power-management=maybe", "--power-management=on --rules=cloudsim"):
        ended = fusion("study", grown, *both, *mistake.split())
        assert (ended.code, "--power-management: " in ended.err) == (2, True)


def test_standbys_are_named_as_left_out(grown: str, fusion: Fusion) -> None:
    protected = GROWN.replace("memory: 8GiB", "memory: 8GiB, fault_tolerance: true")
    Path(grown).write_text(protected)
    (note,) = fusion("study", grown, "--for=1h", "--json").document["notes"]
    assert note.startswith("standbys for 2 protected VMs: left out")
