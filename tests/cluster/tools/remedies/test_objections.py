"""Thresholds of the objections to a pass."""

from dataclasses import replace

import pytest

from cluster.tools.remedies.objections import harm_to_others, lasting_downtime, weaker_faults
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.waits import Wait

CRASH = ObservedFault("crash", "host_crash", ("h1", "h2"), (), 10.0, 60.0, observed=True)


def run(lost_s, kind=AccountKind.SERVICE, /, **of_fault):
    phase = Phase(
        wait=Wait("db", WaitCause.QUEUE, "db", 0.0), from_s=0.0, to_s=lost_s, lost_s=lost_s
    )
    accounts = (OutageAccount(kind, "db", (phase,)),) if lost_s else ()
    return Run((), {}, faults=(replace(CRASH, **of_fault),), accounts=accounts)


@pytest.mark.parametrize("kind", AccountKind)
@pytest.mark.parametrize(
    ("old_s", "new_s", "objects"),
    [(0, 2.4, False), (0, 2.6, True), (100, 112, False), (100, 113, True)],
)
def test_others_may_lose_only_a_little_more(kind, old_s, new_s, objects):
    assert any(harm_to_others(run(old_s, kind), run(new_s, kind), is_redirected=False)) == objects


@pytest.mark.parametrize("is_redirected", [False, True])
@pytest.mark.parametrize("struck", [(), ("db",)])
def test_a_vm_may_need_a_restart_only_if_it_is_new_on_a_target(struck, is_redirected):
    after = run(30, AccountKind.VM, vms=struck)
    assert any(harm_to_others(run(0), after, is_redirected=is_redirected)) == (not struck)


def test_no_data_may_be_lost_for_less_downtime():
    assert any(harm_to_others(run(30), Run((), {"lost_durable_entries": 1}), is_redirected=False))


@pytest.mark.parametrize(
    ("old_s", "new_s", "objects"),
    [(60, 57, False), (60, 58, True), (2, 0.9, False), (2, 1.1, True)],
)
def test_the_account_has_to_become_shorter(old_s, new_s, objects):
    assert any(lasting_downtime(run(old_s), run(new_s), run(old_s).accounts)) == objects


@pytest.mark.parametrize(
    "keys", [{}, {"name": "other"}, {"kind": "reboot"}, {"targets": ("h1",)}, {"began_s": 50.0}]
)
def test_the_faults_have_to_stay(keys):
    assert any(weaker_faults(run(0), run(0, **keys))) == bool(keys)
