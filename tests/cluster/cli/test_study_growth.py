"""``study --grow``: months until clusters are full."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.cli.study.conditions import parse_growth
from fusion.errors import InvalidInput
from tests.support.commands.cli_output import Fusion

#: 8 hosts for 64 such VMs, or 56 if one may fail, and a datastore for the disks of 45.
ESTATE = """
datacenter: small
clusters: [{{name: a{cluster}}}, {{name: empty}}]
storage: {{arrays: [{{name: san, datastores: [{{name: gold, capacity: 450GiB}}]}}]}}
hosts:
  - {{name: "a-{{}}", cluster: a, count: 8, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}}
  - {{name: e, cluster: empty, cores: 16, mhz: 2000, memory: 64GiB}}
vms:
  - name: "x-{{}}"
    cluster: a
    count: {count}
    vcpus: 4
    mhz: 2000
    memory: 8GiB
    workload: {{kind: constant, percent: 10}}
    {vm}
"""


@pytest.fixture
def ask(tmp_path: Path, fusion: Fusion):
    def answer(*options: str, count: int = 30, vm: str = "", cluster: str = ""):
        file = tmp_path / "small.yaml"
        file.write_text(ESTATE.format(count=count, vm=vm, cluster=cluster))
        return fusion("study", str(file), *options)

    return answer


@pytest.mark.parametrize(
    "written", ["3%/month", "3 % per month", "+3% a Month", "42.576 % / year", "9.2727%/quarter"]
)
def test_growth_as_people_write_it(written: str) -> None:
    assert parse_growth(written) == pytest.approx(0.03, abs=1e-5)


@pytest.mark.parametrize("written", ["3%", "3/month", "0%/month", "3,5%/month", "5000%/year", ""])
def test_what_is_no_growth(written: str) -> None:
    with pytest.raises(InvalidInput, match=r"--grow: .*for example"):
        parse_growth(written)


def test_clusters_are_full_when_one_more_vm_does_not_fit(ask) -> None:
    full, empty = ask("--grow=3%/month", "--json").document["full_when"]
    later = full["if_any_host_may_fail"]
    assert (full["months"], later["months"]) == (27, 22)
    assert full["resources"]["memory"] == 27
    assert (full["limit"], later["limit"]) == ("memory", "memory")
    assert empty["months"] is None
    for months, key in ((27, "enough"), (22, "if_any_host_may_fail")):
        for month, fits in ((months - 1, True), (months, False)):
            count = int(30 * 1.03**month)
            found = ask("--question=fewest-hosts", "--json", count=count).document["fewest_hosts"]
            assert (found[0][key] is not None) == fits


@pytest.mark.parametrize(
    ("options", "file", "months", "limit"),
    [
        ([], {"vm": "volumes: [{size: 10GiB, thin: false}]"}, 15, "storage"),
        (["--limit=vcpus-per-core=1"], {}, 4, "vCPUs per core"),
        (["--limit=vcpus-per-core=0.5"], {}, 0, "vCPUs per core"),
        (
            [],
            {"cluster": ", admission: {policy: percentage, cpu: 0, memory: 50}"},
            4,
            "admission control",
        ),
    ],
)
def test_what_decides(options: list[str], file: dict, months: int, limit: str, ask) -> None:
    full = ask("--grow=3%/month", "--json", *options, **file).document["full_when"][0]
    assert (full["months"], full["limit"]) == (months, limit)


def test_text_and_page(ask, tmp_path: Path) -> None:
    folder = tmp_path / "page"
    told = ask("--grow=3%/month", "--tolerated-hosts=1", f"--report={folder}").out.splitlines()
    assert told[0] == "months until full, allowing for the failure of any host"
    assert told[4] == "a will be full first, in 22 months; limited by memory"
    assert "Months until full" in (folder / "report.html").read_text(encoding="utf-8")
    assert (folder / "full-when.csv").read_text(encoding="utf-8").count("\n") == 5
    assert ask("--question=full-when").code == 2
    assert ask("--question=headroom", "--grow=3%/month").code == 2


def test_the_table_begins_with_the_cluster_that_is_full_first(
    tmp_path: Path, fusion: Fusion
) -> None:
    """The file has them in the other order."""
    file = tmp_path / "two.yaml"
    host = "{{name: {0}, cluster: {0}, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}}"
    vms = "{{name: '{0}-{{}}', cluster: {0}, count: {1}, vcpus: 1, mhz: 2000, memory: 8GiB}}"
    file.write_text(
        f"clusters: [{{name: roomy}}, {{name: tight}}]\n"
        f"hosts: [{host.format('roomy')}, {host.format('tight')}]\n"
        f"vms: [{vms.format('roomy', 2)}, {vms.format('tight', 6)}]\n"
    )
    lines = fusion("study", str(file), "--grow=3%/month").out.splitlines()
    assert [line.split()[0] for line in lines[2:5]] == ["tight", "roomy", "tight"]
