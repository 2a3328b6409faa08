"""``study --buy``: the fewest hosts of another kind."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

#: Cluster a needs 240 GiB and 120 vCPUs; b has a pin and a rule for hosts that go.
ESTATE = """
datacenter: small
clusters:
  - {name: a}
  - name: b
    rules:
      - {name: there, kind: vms-to-hosts, vms: ["y-1"], hosts: ["b-1"]}
      - {name: apart, kind: keep-apart, vms: ["y-*"]}
  - {name: empty}
hosts:
  - {name: "a-{}", cluster: a, count: 8, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}
  - {name: "b-{}", cluster: b, count: 6, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}
  - {name: e, cluster: empty, cores: 16, mhz: 2000, memory: 64GiB}
vms:
  - {name: "x-{}", cluster: a, count: 30, vcpus: 4, mhz: 2000, memory: 8GiB, initial_host: a-1}
  - {name: "y-{}", cluster: b, count: 5, vcpus: 1, mhz: 2000, memory: 1GiB}
  - {name: pinned, cluster: b, vcpus: 1, mhz: 2000, memory: 1GiB, pinned_to: b-2}
"""

KIND = "sockets: 2, cores: 16, mhz: 2600, memory: 128GiB, dom0: none"


@pytest.fixture
def ask(tmp_path: Path, fusion: Fusion):
    file = tmp_path / "small.yaml"
    file.write_text(ESTATE)
    return lambda *options: fusion("study", str(file), *options)


@pytest.mark.parametrize("kind", [f"{{{KIND}}}", KIND, f" {{ {KIND.replace('cores', 'Cores')} }}"])
def test_new_hosts_replace_the_present_ones(kind: str, ask) -> None:
    found = ask("--buy", kind, "--question=fewest-hosts", "--json").document["fewest_hosts"]
    numbers = [(each["hosts"], each["enough"], each["if_any_host_may_fail"]) for each in found]
    assert numbers == [(8, 2, 3), (6, 5, 6), (1, 0, 0)]


def test_limits_hold_on_new_hosts(ask) -> None:
    told = ask("--buy", KIND, "--limit=vcpus-per-core=1", "--tolerated-hosts=1").out.splitlines()
    assert told[:2] == [
        "a: 5 new hosts instead of the current 8 are enough, allowing for the failure of any one "
        "host; limited by vCPUs per core",
        "  with 4, cluster a could not tolerate the loss of a host",
    ]


def test_vms_that_are_too_large_for_new_hosts(ask) -> None:
    told = ask("--buy", "cores: 2, mhz: 2600, memory: 64GiB, dom0: none").out
    assert "a: its VMs don't fit on hosts of this type, however many you add" in told
    assert "b: 5 new hosts instead of the current 6 are enough" in told


@pytest.mark.parametrize(
    ("options", "why"),
    [
        (["--buy=10 of them"], "doesn't describe a host; for example,"),
        (["--buy={cores: 2"], "a comma is missing, or the bracket"),
        (["--buy={cores: 2, mhz: 2600}"], "memory: missing"),
        (["--buy={cores: 2, mhz: 2600, memory: lots}"], "memory: "),
        ([f"--buy={KIND}, count: 3"], "cluster: missing; specify one of a, b, empty"),
        ([f"--buy={KIND}, count: 3, cluster: c"], "cluster 'c' not found in this file"),
        ([f"--buy={KIND}, cluster: a"], "remove cluster"),
        ([f"--buy={KIND}, start: false"], "remove start"),
        ([f"--buy={KIND}", "--question=headroom"], "it only works with --question fewest-hosts"),
        ([f"--buy={KIND}", "--lose=host:any"], "can't be used with --lose"),
    ],
)
def test_mistakes(options: list[str], why: str, ask) -> None:
    ended = ask(*options)
    assert (ended.code, ended.out) == (2, "")
    assert why in ended.err.replace("\n  ", " ")


def test_new_hosts_join_the_present_ones(ask) -> None:
    """Cluster a gets 256 GiB for VMs of 8 GiB, beside the 272 GiB that are free."""
    more = "--buy", f"{KIND}, count: 2, cluster: a"
    found = ask(*more, "--json").document
    assert [each["hosts"] for each in found["fewest_hosts"]] == [10, 6, 1]
    before = ask("--question=headroom", "--json").document["headroom"][0]["more"]
    assert found["headroom"][0]["more"] == before + 32


def test_growth_on_new_hosts(ask) -> None:
    """Without new hosts, 30 VMs become 64 in 26 months at 3 %, and 96 in 40."""
    grown = "--grow=3%/month", "--json", "--limit=memory=100%"
    months = [
        ask(*options, *grown).document["full_when"][0]["resources"]["memory"]
        for options in ((), ("--buy", f"{KIND}, count: 2, cluster: a"))
    ]
    assert months == [27, 40]


def test_later_numbers_of_new_hosts(ask) -> None:
    """The VMs of cluster a are 42, 60 and 86 after 1, 2 and 3 years; a host takes 16."""
    found = ask("--buy", KIND, "--grow=3%/month", "--json").document["fewest_hosts"][0]
    assert [each["months"] for each in found["later"]] == [12, 24, 36]
    assert [each["enough"] for each in found["later"]] == [3, 4, 6]
    assert [each["if_hosts_fail"] for each in found["later"]] == [4, 5, 7]


def test_the_page_names_new_hosts(ask, tmp_path: Path) -> None:
    folder = tmp_path / "page"
    assert not ask("--buy", KIND, "--limit=memory=80", f"--report={folder}").code
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "new hosts replace the existing ones; at most 80 % of memory" in page


def test_more_failures_than_vms_get_their_number(tmp_path: Path, fusion: Fusion) -> None:
    file = tmp_path / "one.yaml"
    file.write_text(
        "hosts: [{name: a, cores: 16, memory: 64GiB}]\nvms: [{name: x, vcpus: 1, memory: 1GiB}]"
    )
    options = ("--buy", KIND, "--question=fewest-hosts", "--tolerated-hosts=4", "--json")
    [answer] = fusion("study", str(file), *options).document["fewest_hosts"]
    assert answer["if_tolerated_hosts_fail"] == 1 + 4
