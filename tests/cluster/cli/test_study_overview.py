"""Overview with which studies of an estate begin."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

ESTATE = """
datacenter: two
clusters: [{name: roomy}, {name: tight}]
hosts:
  - {name: "a-{}", count: 2, cluster: roomy, cores: 8, mhz: 1000, memory: 16GiB, dom0: none}
  - {name: "b-{}", count: 2, cluster: tight, cores: 8, mhz: 1000, memory: 16GiB, dom0: none}
vms:
  - {name: "x-{}", count: 2, cluster: roomy, vcpus: 1, mhz: 1000, memory: 2GiB}
  - {name: "y-{}", count: 2, cluster: tight, vcpus: 2, mhz: 1000, memory: 12GiB}
"""


@pytest.fixture
def estate(tmp_path: Path) -> str:
    file = tmp_path / "two.yaml"
    file.write_text(ESTATE)
    return str(file)


def test_the_fullest_cluster_comes_first_with_the_reason(estate: str, fusion: Fusion) -> None:
    text = fusion("study", estate, "--for", "1h").out
    lines = text.splitlines()
    assert lines[0].startswith("CLUSTER")
    assert [line.split()[0] for line in lines[1:3]] == ["tight", "roomy"]
    assert "too full" in lines[1]
    assert (
        "tight fills up first: its VMs need 75 % of the memory; its fullest host is b-1, at 75 %"
        in " ".join(text.split())  # the terminal may be narrow
    )
    assert any(line.startswith("two: 4 hosts, 4 VMs") for line in lines)


def test_comparisons_of_policies_stay_short(estate: str, fusion: Fusion) -> None:
    ended = fusion("study", estate, "--for", "1h", "--policy", "static")
    assert ended.out.startswith("two: 4 hosts, 4 VMs")


def test_the_page_begins_with_it(estate: str, tmp_path: Path, fusion: Fusion) -> None:
    folder = tmp_path / "out"
    fusion("study", estate, "--for", "1h", "--policy", "static", f"--report={folder}")
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert page.index("tight fills up first") < page.index("Results")
    assert (folder / "datastores.csv").exists()


def test_packaged_scenarios_have_it_in_json_alone(fusion: Fusion) -> None:
    assert fusion("study", "consolidation", "--for", "1h").out.startswith("consolidation: ")
    found = fusion("study", "consolidation", "--for", "1h", "--json").document["overview"]
    assert [each["hosts"] for each in found["clusters"]] == [60]


def test_a_loss_without_any_host_left_is_valid_json(tmp_path: Path, fusion: Fusion) -> None:
    file = tmp_path / "one.yaml"
    file.write_text(
        "hosts: [{name: h, cores: 8, mhz: 1000, memory: 16GiB}]\n"
        "vms: [{name: v, vcpus: 1, mhz: 1000, memory: 1GiB}]\n"
    )
    ended = fusion("study", str(file), "--for", "1h", "--json")
    (cluster,) = ended.document["overview"]["clusters"]
    assert (cluster["survives"], cluster["loss"]["share"]) == (False, None)


def test_each_of_many_clusters_has_a_line(tmp_path: Path, fusion: Fusion) -> None:
    host = "{{name: h-{0}, cluster: c-{0}, cores: 8, mhz: 1000, memory: 16GiB}}"
    file = tmp_path / "many.yaml"
    clusters = ", ".join(f"{{name: c-{number}}}" for number in range(200))
    hosts = ", ".join(host.format(number) for number in range(200))
    file.write_text(f"clusters: [{clusters}]\nhosts: [{hosts}]\n")
    out = fusion("study", str(file), "--for", "1h").out
    assert sum(line.startswith("c-") for line in out.splitlines()) == 200
    assert len(out.splitlines()) < 220


def test_very_large_estates_have_none(
    estate: str, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    monkeypatch.setattr("cluster.cli.study.overview.MOST_VMS", 3)
    ended = fusion("study", estate, "--for", "1h")
    assert "overview skipped because there are more than 3 VMs" in ended.err
    assert ended.out.startswith("two: 4 hosts, 4 VMs")
