"""Comparison of branches: figures, last states of VMs, and what a terminal shows of them."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import pytest

from cluster.cli.sim.branch_text import comparison_lines
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.outcome import RunFinding
from cluster.tools.branches.comparison import ComparedFigure, compared, to_json
from cluster.tools.branches.differences import Difference
from cluster.tools.branches.result import BranchResult
from cluster.tools.branches.words import highlights, sentence
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.chaos.experiment.formatting import FigureKey
from tests.cluster.tools.branches.results import branch, fault, outcome, vm_state

ORIGINAL = branch(
    "original",
    fault(5.0, "cna-03"),  # before the branches begin
    fault(20.0, "cna-01"),
    vm_state(32.0, "web-01", "cna-02"),
    found=outcome([12.0], {"shop": 12.0, "mail": 0.0}),
    vms={"web-01": ("running", "cna-02"), "web-02": ("running", "cna-02"), "old": ("stopped", "")},
)
CALM = branch(
    "calm",
    found=outcome([], {"shop": 0.0, "mail": 0.0}),
    vms={"web-01": ("running", "cna-01"), "web-02": ("stopped", ""), "new": ("running", "cna-02")},
)


def lines(*branches: BranchResult, width: int = 80, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.setenv("COLUMNS", str(width))
    return list(comparison_lines([compared(ORIGINAL, each) for each in branches]))


def test_one_branch_beside_its_original(monkeypatch: pytest.MonkeyPatch) -> None:
    assert lines(CALM, monkeypatch=monkeypatch) == [
        "calm, from 10s",
        "  20s, only in the original: fault host_crash on cna-01 begins",
        "  32s, only in the original: VM web-01 on cna-02 is running",
        "  3 VMs in a different state at the end: web-02 (running on cna-02 → stopped),",
        "    old (stopped → does not exist), new (does not exist → running on cna-02)",
        "  1 VM on a different host at the end: web-01 (cna-02 → cna-01)",
        "",
        "MEASUREMENT                 ORIGINAL       BRANCH   DIFFERENCE",
        "Service downtime of shop         12s           0s         −12s",
        "Failovers                 1 failover  0 failovers  −1 failover",
        "RTO                              12s           0s         −12s",
        "little or no difference in VMs running, service downtime of mail, unfinished",
        "  failovers, errors, longest gap, lost entries, migrations moved, moves",
    ]


def test_a_branch_without_a_difference_takes_two_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    same = replace(ORIGINAL, name="same", events=ORIGINAL.events[1:])
    assert lines(same, monkeypatch=monkeypatch) == [
        "same, from 10s",
        "  nothing differs from the original",
    ]


def test_equal_events_of_many_hosts_share_a_line() -> None:
    crashes = [fault(20.0, f"cna-{number:02d}") for number in range(1, 60)]
    healed = [fault(30.0, f"cna-{number:02d}", "ends") for number in range(1, 60)]
    comparison = compared(branch("original"), branch("rack", *crashes, fault(40.0, "vrm"), *healed))
    assert highlights(comparison.events, 4) == (
        [
            "20s, only in the branch: fault host_crash on cna-01 begins (58 more like it)",
            "40s, only in the branch: fault host_crash on vrm begins",
        ],
        59,
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "VM a-1 (i-00000001) moved from b-1 to b-2 in 0.5 s, 2 rounds",
            "VM a-1 moved from b-1 to b-2",
        ),
        ("VM a-1 (i-00000001) is fenced: array s-1 accepts nothing", "VM a-1 is fenced"),
        (
            "cluster one: settings changed (drs.automation)",
            "cluster one: settings changed (drs.automation)",
        ),
        ("host b-1 is silent for 3.5 s, longer than usual; it is unknown", None),
    ],
)
def test_sentences_are_short(text: str, expected: str | None) -> None:
    found = sentence(Difference(text, "a-1", None, 20.0))
    assert found == f"20s, only in the branch: {expected or text.partition(';')[0]}"


@pytest.mark.parametrize("width", [20, 40, 80, 200])
def test_ten_branches_of_a_large_datacenter_stay_readable(
    width: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [f"vm-{number:04d}" for number in range(1000)]
    here = dict.fromkeys(names, ("running", "cna-001"))
    there = dict.fromkeys(names, ("running", "cna-800"))
    events = [vm_state(20.0 + row, name, "cna-800") for row, name in enumerate(names)]
    original = replace(ORIGINAL, vms=branch("", vms=here).vms)
    branches = [
        branch(f"branch-{number}", *events, found=outcome([1.0] * number), vms=there)
        for number in range(10)
    ]
    monkeypatch.setenv("COLUMNS", str(width))
    found = list(comparison_lines([compared(original, each) for each in branches]))
    assert len(found) < (130 if width >= 80 else 450)
    assert sum("1,000 VMs" in line for line in found) == 10
    if width > 20:
        assert max(map(len, found)) <= width
    numbers = " ".join(line for line in found if line.startswith("MEASUREMENT")).split()
    assert [each for each in numbers if each.isdecimal()] == [str(n) for n in range(1, 11)]


def test_problems_of_a_branch_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    refused = OperatorRequest(
        10.0, "migrate", "db-01", "no host has room", "", OrderOutcome.REFUSED
    )
    violated = replace(
        outcome(),
        requests=(refused,),
        violations=(RunFinding("exclusive", 30.0, (), "web-01 runs twice"),),
    )
    text = "\n".join(lines(branch("bad", found=violated), width=200, monkeypatch=monkeypatch))
    assert "migrate db-01 " in text
    assert "no host has room" in text
    assert "ended at 30s: invariant 'exclusive' was violated: web-01 runs twice" in text


@pytest.mark.parametrize(
    ("figure", "original", "changed", "differs"),
    [
        ("energy_kwh", 439.51, 439.49, False),
        ("energy_kwh", 439.51, 438.9, True),
        ("energy_kwh", 0.0, 0.001, True),
        ("ready_share", 0.00001, 0.00002, False),
        ("ready_share", 0.1, 0.101, True),
        ("failovers", 1000.0, 1001.0, True),
        ("failovers", 0.0, 0.0, False),
        ("rto_s", None, None, False),
        ("rto_s", 0.0, None, False),
    ],
)
def test_small_differences_do_not_count(
    figure: str, original: float | None, changed: float | None, differs: bool
) -> None:
    assert ComparedFigure(FigureKey(figure), original, changed).differs is differs


@pytest.mark.parametrize(
    ("early", "problem"),
    [
        ({"failure": RunFailure(25.0, "KeyError: 'web-01'")}, "failed at 25s: KeyError: 'web-01'"),
        ({"interrupted": True}, "interrupted at 25s"),
        (
            {"violations": (RunFinding("exclusive", 25.0, (), "web-01 runs twice"),)},
            "ended at 25s: invariant 'exclusive' was violated: web-01 runs twice",
        ),
    ],
)
def test_a_branch_that_ended_early_is_compared_until_then(
    early: dict[str, Any], problem: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    found = branch(
        "short", fault(20.0, "cna-01"), found=replace(outcome(), simulated_s=25.0, **early)
    )
    assert lines(found, monkeypatch=monkeypatch) == [
        "short, from 10s",
        f"  {problem}",
        "  no events differ before the shorter run ends",
    ]
    both = lines(found, CALM, monkeypatch=monkeypatch)
    assert "Service downtime of shop         12s  –         −12s" in both


def test_a_vrm_that_is_starting_at_the_end_has_lost_no_vms() -> None:
    comparison = compared(ORIGINAL, branch("starting", found=ORIGINAL.outcome))
    assert comparison.vms == ()
    (running,) = (each for each in comparison.figures if each.key.figure == "vms_running")
    assert (running.original, running.branch, running.differs) == (2.0, None, False)


def test_an_original_that_failed_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    failed = replace(outcome(), simulated_s=0.0, failure=RunFailure(0.0, "out of memory"))
    monkeypatch.setenv("COLUMNS", "80")
    found = "\n".join(comparison_lines([compared(branch("original", found=failed), CALM)]))
    assert "original failed at 0s: out of memory" in found
    assert "nothing differs" not in found


def test_the_document_has_everything() -> None:
    document = json.loads(json.dumps(to_json(compared(ORIGINAL, CALM))))
    assert document["events"][0] == {
        "text": "fault host_crash on cna-01 begins",
        "about": "cna-01",
        "original_s": 20.0,
        "branch_s": None,
    }
    assert document["figures"]["failovers"] == {"original": 1.0, "branch": 0.0, "difference": -1.0}
    assert document["vms"][-1] == {
        "name": "new",
        "original": None,
        "branch": {"state": "running", "host": "cna-02"},
    }
