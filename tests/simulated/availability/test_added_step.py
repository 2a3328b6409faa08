"""A step that is added to the restart plan shows in all answers, without code in any of them."""

import json
import sys

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast.forecast import forecast
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.steps import Step
from fusion.policy.availability.restart_plan import Starter, restart_plan
from tests.support.availability.cold_starts import (
    H1_DIES,
    account_of,
    causes_in,
    estate,
    simulate,
    surveyed_harm,
    vm,
)
from tests.support.commands.exports import present_of

LAB = estate("none", vm("app", boot=20))
DELAY_S = 40
#: Fencing, the delay and the boot.
LOST_S = pytest.approx(8 + DELAY_S + 20, abs=3)


@pytest.fixture(autouse=True)
def delay_after_fencing(monkeypatch):
    def delayed(spec, *others, **options):
        plan = original(spec, *others, **options)
        step = Step(Cause.START_DELAY, spec.name, DELAY_S)
        return plan.with_delay(step) if plan.starter is Starter.HA else plan

    original = restart_plan
    importers = [it for name, it in sys.modules.items() if name.startswith(("fusion", "cluster"))]
    for module in (it for it in importers if vars(it).get("restart_plan") is original):
        monkeypatch.setattr(module, "restart_plan", delayed)
    # A role that a launch imports later takes the function from its module.
    yield
    for module in (it for it in list(sys.modules.values()) if hasattr(it, "__dict__")):
        if vars(module).get("restart_plan") is delayed:
            module.restart_plan = original


@pytest.mark.parametrize("after_s", [5, 20, 55])
def test_status_promises_the_real_return(after_s):
    with Datacenter.simulate(LAB) as dc:
        crashed_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run(after_s)
        assert dc.services["shop"].account().returns_s - crashed_s == LOST_S
        dc.run(90)
        assert dc.services["shop"].lost_s == LOST_S


def test_a_forecast_has_the_step():
    with Datacenter.simulate(LAB) as dc:
        now = present_of(dc)
    found = forecast(now, Fault(FaultKind.HOST_CRASH, 0.0, 600.0, ("h1",)))
    assert [service.lost_s for service in found.services] == [LOST_S]


def test_an_experiment_has_the_step(tmp_path):
    account = account_of(simulate(tmp_path, LAB, [H1_DIES], duration=120).run)
    assert causes_in(account) == "fencing start-delay guest-boot"
    assert account.lost_s == LOST_S


def test_a_survey_has_the_step(tmp_path):
    file = tmp_path / "lab.yaml"
    file.write_text(json.dumps(LAB))
    assert surveyed_harm(str(file), "host h1 dies").lost_s == LOST_S
