"""Under each kind of fault, all views have the same lost time."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from fusion.chaos.faults.kinds import FaultKind
from tests.support.generated.capabilities import Selection, capabilities
from tests.support.generated.checking import check
from tests.support.generated.files import draw_file
from tests.support.generated.plans import Check, Plan, Step
from tests.support.generated.scripts import fault_step
from tests.support.plugins.seeded_tests import rest_at_night


def _plan_of(kind: FaultKind) -> Plan:
    """Return an experiment with a service that needs all VMs, so that every target matters."""
    capability, entry = next(
        (it, entry)
        for it in capabilities().values()
        for entry in it.faults
        if entry["fault"] == kind
    )
    selection, random = Selection(), Random(1)
    selection.add(capability)
    file = draw_file(selection.capabilities, random)
    file["hosts"] = [host | {"boot": "0s"} for host in file["hosts"]]
    for array in file.get("storage", {}).get("arrays", ()):
        array.pop("boot", None)  # the run has to outlast the restarts
    file["vms"] = [
        vm | {"boot": "4s", "initial_host": f"h{row % 3 + 1}"} for row, vm in enumerate(file["vms"])
    ]
    file["services"] = [
        {"name": "everything", "needs": [{"all": "*"}]},
        {"name": "records", "needs": [{"primary": "db-*", "takeover": "3s"}]},
    ]
    fault = replace(fault_step(entry, random), after_s=2, lasts_s=12 * kind.spec.has_duration)
    # Many faults cost no time, and equal zeros would prove little. So an outage is under way.
    return Plan(file, (Step(1, order="vm reboot db-1 --mode force"), fault), Check.EXPERIMENT)


@pytest.mark.parametrize("kind", FaultKind)
def test_status_library_report_console_and_metrics_have_the_same_lost_time(kind: FaultKind) -> None:
    findings = check(_plan_of(kind))
    assert not findings.failures
    assert not {kind, "views.services", "report.lost", "console.lost"} - findings.reached


@pytest.mark.parametrize("kind", rest_at_night([it for it in FaultKind if "gateway" not in it]))
def test_a_fault_has_the_same_effect_without_clients(kind: FaultKind) -> None:
    plan = _plan_of(kind)
    if kind is FaultKind.SLOW_LINK:  # after a boot, only a guest with clients has entries to read
        plan = replace(plan, script=plan.script[1:])
    findings = check(replace(plan, check=Check.WATCHERS))
    assert not findings.failures
    assert "watchers.outages" in findings.reached
