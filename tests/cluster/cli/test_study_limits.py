"""``study --limit`` and ``--tolerated-hosts``: limits of planners, as they write them."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.cli.study.conditions import parse_limits
from fusion.studies.capacity.limits import Limits
from tests.support.commands.cli_output import Fusion

#: Hosts with memory for 8 VMs, or 6 if a fifth stays free, and storage for 10 more disks.
ESTATE = """
datacenter: small
clusters: [{name: a}, {name: b}]
storage: {arrays: [{name: san, datastores: [{name: gold, capacity: 1000GiB}]}]}
hosts:
  - {name: "a-{}", cluster: a, count: 8, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}
  - {name: "b-{}", cluster: b, count: 4, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}
vms:
  - {name: "x-{}", cluster: a, count: 30, vcpus: 4, mhz: 2000, memory: 8GiB}
  - name: "y-{}"
    cluster: b
    count: 10
    vcpus: 4
    mhz: 2000
    memory: 8GiB
    volumes: [{size: 50GiB, thin: false}]
"""


@pytest.fixture
def estate(tmp_path: Path) -> str:
    file = tmp_path / "small.yaml"
    file.write_text(ESTATE)
    return str(file)


@pytest.mark.parametrize("written", ["memory=80%", "Memory = 80 %", "MEM=80", "ram=0.8"])
def test_shares_as_people_write_them(written: str) -> None:
    assert parse_limits([written]) == Limits(memory=0.8)


@pytest.mark.parametrize("written", ["vcpus-per-core=4", "vCPUs_per_core=4:1", "vCPU:core = 4.0"])
def test_vcpus_per_core_as_people_write_them(written: str) -> None:
    assert parse_limits([written]) == Limits(vcpus_per_core=4)


def test_the_answer_has_its_reason(estate: str, fusion: Fusion) -> None:
    limits = "--limit=memory=80%", "--limit=vcpus-per-core=4"
    told = fusion("study", estate, *limits, "--tolerated-hosts=1").out
    assert told.partition("\n\nperiod: 1d\n")[0].splitlines() == [
        "a: 6 of 8 hosts are enough, allowing for the failure of any one host; limited by memory",
        "  with 5, cluster a could not tolerate the loss of a host",
        "",
        "b: 3 of 4 hosts are enough, allowing for the failure of any one host; limited by memory",
        "  with 2, cluster b could not tolerate the loss of a host",
    ]
    told = fusion("study", estate, "--limit=vcpus-per-core=1", "--tolerated-hosts=0").out
    assert told.splitlines()[:2] == [
        "a: 8 of 8 hosts are enough; limited by vCPUs per core",
        "  with 7, not all VMs in cluster a would fit",
    ]


@pytest.mark.parametrize(
    ("limit", "more", "why"),
    [
        (
            "memory=80%",
            [(18, 12), (10, 8)],
            "the 8 hosts with room would exceed the limit on memory",
        ),
        ("vcpus-per-core=1", [(2, 0), (6, 2)], "would exceed the limit on vCPUs per core"),
        ("storage=75%", [(34, 26), (5, 5)], "lack memory"),
    ],
)
def test_room_below_limits(
    limit: str, more: list[tuple[int, int]], why: str, estate: str, fusion: Fusion
) -> None:
    found = fusion("study", estate, "--limit", limit, "--question=headroom", "--json").document
    told = [(each["more"], each["if_any_host_may_fail"]) for each in found["headroom"]]
    assert told == more
    assert why in found["headroom"][0]["why"]
    assert len(found["limits"]) == 1


def test_several_hosts_may_fail(estate: str, fusion: Fusion) -> None:
    told = fusion("study", estate, "--tolerated-hosts=2").out
    assert told.splitlines()[:2] == [
        "a: 6 of 8 hosts are enough, allowing for the failure of any 2 hosts; limited by memory",
        "  with 5, cluster a could not tolerate the loss of 2 hosts",
    ]
    found = fusion("study", estate, "--tolerated-hosts=3", "--json").document["fewest_hosts"]
    assert [each["if_tolerated_hosts_fail"] for each in found] == [7, None]
    refused = fusion("study", estate, "--tolerated-hosts=2", "--question=headroom")
    assert refused.code == 2
    assert "must be between 0 and 1" in refused.err.replace("\n  ", " ")


def test_fewer_hosts_do_not_need_less_storage(estate: str, fusion: Fusion) -> None:
    told = fusion(
        *("study", estate, "--limit=storage=40%", "--question=fewest-hosts", "--tolerated-hosts=0")
    ).out
    assert "regardless of the number of hosts, thick volumes need another 100 GiB on gold" in told


def test_the_page_has_the_limits(estate: str, fusion: Fusion, tmp_path: Path) -> None:
    folder = tmp_path / "page"
    assert not fusion("study", estate, "--limit=memory=80", "--report", str(folder)).code
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "at most 80 % of memory" in page
    assert "--limit=memory=80" in page


@pytest.mark.parametrize(
    ("options", "why"),
    [
        (["--limit=memory"], "'' is not a number; for example, memory=80%"),
        (["--limit=memory=80,5"], "contains a comma; use 80.5"),
        (["--limit=memory=120"], "not a valid percentage of capacity"),
        (["--limit=memory=4:1"], "not a valid percentage of capacity"),
        (["--limit=vcpus-per-core=80%"], "not a valid number of vCPUs"),
        (["--limit=watts=4"], "unknown limit 'watts'; choose from memory, processors"),
        (["--limit=cpu=80", "--limit=processors=70"], "processors is specified twice"),
        (["--tolerated-hosts=5"], "between 0 and 4"),
        (["--limit=memory=80", "--lose=host:any"], "can't be used with --lose"),
    ],
)
def test_mistakes(options: list[str], why: str, estate: str, fusion: Fusion) -> None:
    ended = fusion("study", estate, *options)
    assert (ended.code, ended.out) == (2, "")
    assert why in ended.err.replace("\n  ", " ")


def test_a_single_host(tmp_path: Path, fusion: Fusion) -> None:
    file = tmp_path / "one.yaml"
    host = "{name: h, cores: 16, mhz: 2000, memory: 64GiB}"
    file.write_text(f"hosts: [{host}]\nvms: [{{name: x, vcpus: 4, mhz: 2000, memory: 8GiB}}]")
    told = fusion("study", str(file), "--tolerated-hosts=1").out
    assert told.startswith(
        "default: only has one host, so it can't tolerate a host failure\n\nperiod: 1d\n"
    )
    told = fusion("study", str(file), "--tolerated-hosts=1", "--grow=3%/month").out
    assert "default is already full; " in told
