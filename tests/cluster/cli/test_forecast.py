"""Forecasts of faults, as the terminal and JSON show them."""

from __future__ import annotations

import json

import pytest

from cluster.cli.chaos.forecast import show
from cluster.tools.fault_forecast.document import document_of
from cluster.tools.fault_forecast.effects import ServiceEffect, VmEffect
from cluster.tools.fault_forecast.forecast import FaultForecast
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.waits import Wait

INFINITE = float("inf")
BOOT = Phase(
    wait=Wait("web-03", WaitCause.GUEST_BOOT, "web-03", 0, 12), from_s=0, to_s=12, lost_s=12
)
NO_ROOM = Phase(wait=Wait("db-03", WaitCause.NO_ROOM, "db-03", 0), from_s=0, to_s=60, lost_s=60)
FOUND = FaultForecast(
    Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("cna-03",)),
    (
        VmEffect("web-03", "cna-03", "cna-05", 12.34, 12.4),
        VmEffect("db-03", "cna-03", silent_s=INFINITE, waits=(NO_ROOM.wait,), already=True),
    ),
    (ServiceEffect("shop", INFINITE, 0.0, "all db-*"), ServiceEffect("site", 1.5, 0.0, "any web")),
    spread_s=1.0,
    accounts=(
        OutageAccount(AccountKind.SERVICE, "shop", (NO_ROOM,), (NO_ROOM.wait,)),
        OutageAccount(AccountKind.VM, "web-03", (BOOT,)),
    ),
)


def test_each_vm_and_service_has_a_line(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    show(FOUND)
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines == [
        "host_crash on cna-03, until healed, simulated from the current state:",
        "VM ON RESTARTS ON RUNNING AFTER DOWNTIME",
        "web-03 cna-03 cna-05 12.3 s 12.4 s",
        "db-03 cna-03 - - until healed",
        "db-03: already down: no host has room for db-03",
        "web-03 takes the longest: 12s booting web-03",
        "restart times can vary by ±1.0 s",
        "service shop: down until the fault is healed (all db-*)",
        "why: no host has room for db-03",
        "service site: down for 1.5 s (web)",
    ]


def test_times_without_an_end_are_null_in_json() -> None:
    document = json.loads(json.dumps(document_of(FOUND), allow_nan=False))
    web, db = document["vms"]
    assert (web["restarts_on"], web["silent_s"], web["silent_until_healed"]) == (
        *("cna-05", 12.4),
        False,
    )
    assert (db["restarts_on"], db["silent_s"], db["silent_until_healed"]) == (None, None, True)
    assert [each["down_until_healed"] for each in document["services"]] == [True, False]


def test_vms_that_stay_down_for_one_cause_share_a_line(capsys: pytest.CaptureFixture[str]) -> None:
    waits = [Wait(vm, WaitCause.HA_OFF, vm, 0) for vm in "abcdefghij"] + [NO_ROOM.wait]
    vms = tuple(VmEffect(it.vm, "h1", silent_s=INFINITE, waits=(it,)) for it in waits)
    show(FaultForecast(Fault(FaultKind.HOST_CRASH, 0.0, 3.0, ("h1",)), vms, FOUND.services[:1]))
    *_, row, shared, own, service = capsys.readouterr().out.splitlines()
    assert "stays down" in row
    assert shared == "a, b, c, d, e and 5 more: no HA for these VMs (vms.ha)"
    assert own == "db-03: no host has room for db-03"
    assert service == "service shop: down even after the fault is healed (all db-*)"
