"""A weak spot says each thing once."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.report.page import page
from cluster.tools.survey.result import Effect, WeakSpot
from cluster.tools.survey.terminal.spot_words import other_vms, outages, reasons
from cluster.tools.survey.terminal.text import lines
from fusion.health.vm_fates.fates import FateKind, VmFate
from tests.cluster.tools.survey.results import effect, result, spot

RACK = "all hosts in cluster main are in rack r1"
POOL = "pool tank blocked (h1, h2 are missing; there is no spare host for a rebuild)"


def breaking(**whys: str) -> WeakSpot:
    return replace(spot(1, []), services=tuple(effect(*each) for each in whys.items()))


def down(*vms: str) -> tuple[VmFate, ...]:
    return tuple(VmFate(vm, FateKind.STILL_DOWN, 60.0, 60.0, "no HA") for vm in vms)


def test_shared_and_similar_clauses_are_said_once() -> None:
    found = breaking(
        web=f"host h1 down; {RACK}",
        db=f"host h2 down; {RACK}",
        wiki=f"no HA for wiki; {POOL}; {RACK}",
        mail=f"{POOL}; no HA for imap",
    )
    assert reasons(replace(found, vms=down("imap")), 5) == [
        f"host h1 down, likewise for h2; {RACK}",
        f"no HA for wiki, likewise for imap; {POOL}",
    ]


@pytest.mark.parametrize(
    ("vms", "whom"),
    [
        ("abc", "b-vm, c-vm"),
        ("abcd", "b-vm, c-vm and 1 more"),
    ],
)
def test_many_similar_clauses_are_counted(vms: str, whom: str) -> None:
    found = breaking(**{f"{vm}-vm": f"no HA for {vm}-vm" for vm in vms})
    assert reasons(found, 5) == [f"no HA for a-vm, likewise for {whom}"]


def test_times_count_only_outside_breakdowns() -> None:
    found = breaking(
        web="29s fencing of h1, 1m10s booting web; a reboot is also needed if the repair takes "
        "over 3m",
        db="28s fencing of h2, 10s booting db; a reboot is also needed if the repair takes over "
        "30s",
    )
    assert reasons(found, 2) == [
        "29s fencing of h1, 1m10s booting web, likewise for db; a reboot is also needed if the "
        "repair takes over 3m",
        "a reboot is also needed if the repair takes over 30s",
    ]
    assert reasons(found, 1)[1:] == ["and 1 other reason"]


@pytest.mark.parametrize(
    ("times_s", "expected"),
    [
        ((50, 40), ["vm-50 down for 50 s", "vm-40 down for 40 s"]),
        ((50, 40, 30), ["vm-50, vm-40, vm-30 down for up to 50 s"]),
    ],
)
def test_many_durations_are_one(times_s: tuple[int, ...], expected: list[str]) -> None:
    effects = (effect("db"), *(Effect(f"vm-{each}", each, False) for each in times_s))
    found = outages(replace(spot(1, []), services=effects), 5)
    assert found == ["db down until repaired", *expected]


@pytest.mark.parametrize("basis", [Basis.FILE, Basis.VMS])
def test_vms_are_counted_unless_they_are_the_services(basis: Basis) -> None:
    found = breaking(db="no HA for db")
    assert other_vms(replace(found, vms=down("db")), basis) == ""
    with_wiki = replace(found, vms=down("db", "wiki"))
    assert other_vms(with_wiki, basis) == "in total, 2 VMs are still down"


@pytest.mark.parametrize("basis", [Basis.FILE, Basis.VMS])
def test_terminal_and_page_have_the_reason_once(basis: Basis) -> None:
    vms = [f"vm-{number}" for number in range(300)]
    shown = replace(breaking(**{vm: f"no HA for {vm}; {RACK}" for vm in vms}), vms=down(*vms))
    found = replace(result(["shop"]), weak_spots=(shown,), services_from=basis)
    for output in ("".join(text for _, text in lines(found, "")), page(found, "", "", {})):
        assert (output.count("no HA"), output.count(RACK)) == (1, 1)
