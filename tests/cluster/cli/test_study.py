"""``study``: comparisons, losses, and questions of planners."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

#: Four hosts with 13 GiB and 6 cores for VMs; each has one VM of 8 GiB and one of 2 GiB.
ESTATE = """
datacenter: small
clusters: [{name: c}]
hosts:
  - {name: "h-{}", count: 2, sockets: 1, cores: 8, mhz: 1000, memory: 16GiB, rack: r1}
  - {name: "h-{}", first: 3, count: 2, sockets: 1, cores: 8, mhz: 1000, memory: 16GiB, rack: r2}
vms:
  - name: "large-{}"
    count: 4
    vcpus: 4
    mhz: 1000
    memory: 8GiB
    workload: {kind: constant, percent: 25}
  - {name: "small-{}", count: 4, vcpus: 1, mhz: 1000, memory: 2GiB}
"""


@pytest.fixture
def estate(tmp_path: Path) -> str:
    file = tmp_path / "small.yaml"
    file.write_text(ESTATE)
    return str(file)


def test_a_lost_host_leaves_a_large_vm_without_room(estate: str, fusion: Fusion) -> None:
    found = fusion("study", estate, "--lose", "host:any", "--json").document
    assert [loss["what"] for loss in found["losses"]] == [f"host h-{n}" for n in range(1, 5)]
    for loss in found["losses"]:
        (reason,) = loss["left_out"]
        assert (loss["vms"], loss["without_host"], len(reason["vms"])) == (2, 1, 1)
        assert reason["vms"][0].startswith("large-")
        assert "3 lack memory (at most 3 GiB free, 8 GiB needed)" in reason["why"]


def test_vms_without_availability_are_started_by_hand(estate: str, fusion: Fusion) -> None:
    Path(estate).write_text(ESTATE.replace("{name: c}", "{name: c, ha: false}"))
    found = fusion("study", estate, "--lose", "host:h-1", "--json").document["losses"]
    assert [(loss["vms"], loss["without_host"], loss["by_hand"]) for loss in found] == [(2, 1, 1)]


@pytest.mark.parametrize("drs", ["true", "false"])
def test_a_study_says_where_drs_may_make_room(estate: str, fusion: Fusion, drs: str) -> None:
    Path(estate).write_text(ESTATE.replace("{name: c}", f"{{name: c, drs: {drs}}}"))
    [loss] = fusion("study", estate, "--lose", "host:h-1", "--json").document["losses"]
    [reason] = loss["left_out"]
    assert loss["drs_may_make_room"] == (reason["vms"] if drs == "true" else [])
    assert ("DRS may free up capacity" in fusion("study", estate, "--lose", "host:h-1").out) is (
        drs == "true"
    )


def test_losses_at_the_same_time(estate: str, fusion: Fusion) -> None:
    found = fusion("study", estate, "--lose", "rack:r1 + host:any", "--json").document["losses"]
    assert [loss["hosts"] for loss in found] == [
        ["h-1", "h-2"],
        ["h-1", "h-2"],
        ["h-1", "h-2", "h-3"],
        ["h-1", "h-2", "h-4"],
    ]
    pairs = fusion("study", estate, "--lose", "host:any+host:any", "--json").document["losses"]
    assert len(pairs) == 6


def test_questions(estate: str, fusion: Fusion) -> None:
    questions = [f"--question={each}" for each in ("fewest-hosts", "headroom", "oversized")]
    found = fusion("study", estate, *questions, "--json").document
    (fewest,) = found["fewest_hosts"]
    assert (fewest["enough"], fewest["if_any_host_may_fail"]) == (4, None)
    assert fewest["limit"] == "memory"
    assert [(each["like"], each["more"]) for each in found["headroom"]] == [
        ("large-1", 0),
        ("small-1", 4),
    ]
    assert found["oversized"]["vcpus_freed"] == 8
    assert {each["enough"] for each in found["oversized"]["vms"]} == {2}


def test_questions_about_a_datacenter_without_vms(tmp_path: Path, fusion: Fusion) -> None:
    file = tmp_path / "empty.yaml"
    file.write_text("hosts: [{name: h, cores: 16, mhz: 2000, memory: 64GiB}]\n")
    both = "--question=headroom", "--question=oversized"
    ended = fusion("study", str(file), *both, f"--report={tmp_path / 'out'}")
    assert ended.code == 0
    assert ended.out.count("the file doesn't start any VMs") == 2


def test_the_report_has_all_answers(estate: str, tmp_path: Path, fusion: Fusion) -> None:
    questions = [f"--question={each}" for each in ("fewest-hosts", "headroom", "oversized")]
    folder = tmp_path / "out"
    said = fusion("study", estate, "--lose=host:any", *questions, f"--report={folder}").out
    assert f"report: {folder / 'report.html'}" in said
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "4 of 4 failures (host:any) would leave VMs down" in page
    assert "3 lack memory (at most 3 GiB free, 8 GiB needed)" in page
    assert "8 vCPUs could be reclaimed" in page
    lines = {file.stem: file.read_text("utf-8").count("\n") for file in folder.glob("*.csv")}
    assert lines == {
        **{"losses": 5, "cluster-losses": 5, "left-out": 5},
        **{"fewest-hosts": 2, "placement": 9, "headroom": 3, "oversized": 5},
    }


@pytest.mark.parametrize(
    ("options", "why"),
    [
        (["--lose", "host"], "'host' is not a valid part"),
        (["--lose", "host:h-9"], "host 'h-9' not found; try h-1, h-2, h-3, for example"),
        (["--lose", "rack:any+rack:any+rack:any"], "doesn't have that many"),
        (["--lose", "rack:r1", "--policy", "static"], "can't be used with --lose"),
        (["--question", "cost"], "'cost' is unknown; use one of fewest-hosts"),
        (["--policy", "thr"], "unknown policy 'thr'"),
        (["--faults", "random"], "a study doesn't simulate faults; use 'fusion sim'"),
        (["--for", "0s"], "0s is too short"),
        (["--vary", "threshold"], "doesn't specify any values"),
    ],
)
def test_mistakes(options: list[str], why: str, estate: str, fusion: Fusion) -> None:
    ended = fusion("study", estate, *options)
    assert (ended.code, ended.out) == (2, "")
    assert why in ended.err.replace("\n  ", " ")


CLOSED = """
from fusion.policy.placement import Decision

def place(request, hosts):
    return Decision(None, "closed today")

def broken(request, hosts):
    return hosts.names[0]
"""


def test_placement_policies_of_files(
    estate: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    (tmp_path / "own.py").write_text(CLOSED)
    monkeypatch.chdir(tmp_path)
    options = ("--repeats=0", "--for=1h", "--json")
    found = fusion("study", estate, "--policy=vrm", "--policy=own.py:place", *options).document
    usual, own = found["policies"]
    assert usual["without_room"] == []
    assert [(len(each["vms"]), each["why"]) for each in own["without_room"]] == [
        (8, "closed today")
    ]
    ended = fusion("study", estate, "--policy=own.py:broken", *options)
    assert ended.code == 2
    assert "policy own.py:broken returned 'h-1'; expected a Decision" in ended.out
    Path(estate).write_text(ESTATE.replace("{name: c}", "{name: c, policy: own.py:place}"))
    (in_file,) = fusion("study", estate, *options).document["policies"]
    assert in_file["without_room"] == own["without_room"]


WRONG = """
class Wrong:
    def limits(self, hosts):
        return [1.0]
"""


def test_balancing_policies_of_files(
    estate: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    """Balancing is off in the file; the policy is asked all the same."""
    (tmp_path / "own.py").write_text(WRONG)
    monkeypatch.chdir(tmp_path)
    ended = fusion("study", estate, "--policy=own.py:Wrong", "--repeats=0", "--for=1h")
    assert (ended.code, ended.out) == (2, "")
    assert "policy own.py:Wrong returned" in ended.err.replace("\n  ", " ")
