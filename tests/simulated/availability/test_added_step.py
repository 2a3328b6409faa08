"""A step that is added to the restart plan shows in all answers, without code in any of them."""

import json
import sys

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast.forecast import forecast
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.causes import WaitCause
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
from tests.support.commands.single_role import result_alone

ORIGINAL = restart_plan
LAB = estate("none", vm("app", boot=20))
DELAY_S = 40
#: Fencing, the delay and the boot.
LOST_S = pytest.approx(8 + DELAY_S + 20, abs=3)


def with_delay(spec, *others, **options):
    plan = ORIGINAL(spec, *others, **options)
    step = Step(WaitCause.START_DELAY, spec.name, DELAY_S)
    return plan.with_delay(step) if plan.starter is Starter.HA else plan


def replace_everywhere(old, new):
    for name, module in list(sys.modules.items()):
        if name.startswith(("fusion", "cluster")) and vars(module).get("restart_plan") is old:
            module.restart_plan = new


@pytest.fixture(autouse=True)
def delay_after_fencing():
    replace_everywhere(ORIGINAL, with_delay)
    yield
    replace_everywhere(with_delay, ORIGINAL)


def delayed(work, *arguments):
    """Do ``work`` in a new process. Workers that an earlier test has started lack the delay."""
    replace_everywhere(ORIGINAL, with_delay)
    return work(*arguments)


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
    assert result_alone(delayed, forecast_lost_s) == LOST_S


def test_an_experiment_has_the_step(tmp_path):
    account = account_of(simulate(tmp_path, LAB, [H1_DIES], duration=120).run)
    assert causes_in(account) == "fencing start-delay guest-boot"
    assert account.lost_s == LOST_S


def test_a_survey_has_the_step(tmp_path):
    file = tmp_path / "lab.yaml"
    file.write_text(json.dumps(LAB))
    assert result_alone(delayed, surveyed_harm, str(file), "host h1 dies").lost_s == LOST_S


def forecast_lost_s():
    with Datacenter.simulate(LAB) as dc:
        now = present_of(dc)
    [shop] = forecast(now, Fault(FaultKind.HOST_CRASH, 0.0, 600.0, ("h1",))).services
    return shop.lost_s
