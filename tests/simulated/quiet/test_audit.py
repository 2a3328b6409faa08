"""The audit of quiet time finds waits that no role declares, and nothing else."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from cluster import Datacenter
from cluster.roles.agent.isolation.isolation import IsolationMonitor
from cluster.roles.gateway.services.measurement import ServiceMeasurement
from cluster.roles.storage.pools.keeper import PoolKeeper
from cluster.roles.vrm.availability.delays import FailoverDelays
from cluster.roles.vrm.availability.liveness import Liveness
from cluster.roles.vrm.management.manager_vms import ManagerVms
from cluster.simulated.runs.run import run
from tests.support.generated.checking import check
from tests.support.generated.plans import Check, Plan, Step
from tests.support.worlds.quiet_audit import AuditResult, auditing
from tests.support.worlds.quiet_runs import BALANCED, BARE, described, request_with

CRASH = Step(1, "host_crash", "h1", lasts_s=75)
CUT = Step(1, "partition", "h1", options={"planes": ["management"]})
SLOW = {"heartbeat": {"misses": 45}}
POOL = {"name": "tank", "like": "ceph", "hosts": "*", "disks": "1TiB", "used": "1GiB"}

#: By the class that declares a wait: keys of the file that make it long, and faults that begin it.
WAITS = {
    Liveness: (SLOW, [CRASH]),
    IsolationMonitor: (SLOW, [Step(fault="vrm_crash"), CUT]),
    FailoverDelays: (
        {"clusters": [{"name": "main", "isolation_response": "stop", "isolation_delay": "45s"}]},
        [CUT],
    ),
    ManagerVms: ({"vrm": {"vms": ["db-1", "db-2"], "takeover": "60s"}}, [CRASH]),
    PoolKeeper: (
        {
            "hosts": [BARE["hosts"][0] | {"count": 4}],
            "storage": {"pools": [POOL | {"rebuild_after": "70s"}]},
        },
        [CRASH],
    ),
    ServiceMeasurement: (
        {
            "clusters": [{"name": "main", "ha": False}],
            "services": [{"name": "records", "needs": [{"primary": "db-*", "takeover": "80s"}]}],
        },
        [CRASH],
    ),
}


def forget_wait(owner: type, monkeypatch: pytest.MonkeyPatch) -> None:
    method = (
        "add_skip_conditions" if hasattr(owner, "add_skip_conditions") else "_add_skip_conditions"
    )
    monkeypatch.setattr(owner, method, lambda *_: None)


def audit_wait(owner: type) -> AuditResult:
    keys, faults = WAITS[owner]
    with auditing() as audit, Datacenter.simulate(BARE | keys) as dc:
        dc.run("4s")
        for step in faults:
            dc.fault(step.fault, *step.target.split(), **step.options)
        dc.run("130s")
    return audit


@pytest.mark.planted
@pytest.mark.parametrize("owner", WAITS)
def test_a_forgotten_wait_is_found(owner, monkeypatch):
    forget_wait(owner, monkeypatch)
    assert audit_wait(owner).broken


@pytest.mark.parametrize("owner", WAITS)
def test_a_declared_wait_breaks_no_promise(owner):
    audit = audit_wait(owner)
    assert audit.promises
    assert audit.broken == []


@pytest.mark.planted
@pytest.mark.parametrize("kind", [Check.NONE, Check.EXPERIMENT])
def test_generated_runs_are_audited(kind, monkeypatch):
    forget_wait(Liveness, monkeypatch)
    services = [{"name": "records", "needs": [{"any": "db-*"}]}]
    findings = check(Plan(BARE | SLOW | {"services": services}, (CRASH,), kind))
    assert list(findings.failures) == ["skip.audit"]


@pytest.mark.planted
def test_a_world_that_runs_in_short_steps_is_audited(launched, monkeypatch):
    forget_wait(Liveness, monkeypatch)
    with auditing() as audit:
        world = launched(described(BARE | SLOW))
        world.supply.crash("h1")
        for _ in range(120):
            world.run_until(world.loop.now_s + 0.5)
    (sentence,) = audit.broken
    assert "host.disconnected" in sentence


def test_orders_and_faults_end_a_promise_and_reading_does_not():
    with auditing() as audit, Datacenter.simulate(BARE) as dc:
        dc.run("40s")
        dc.vms.to_dicts()
        dc.run("40s")
        assert audit.promises == 1
        dc.vms["db-1"].stop()
        dc.run("40s")
        dc.fault("host_hang", "h2")
        dc.run("60s")
    assert audit == AuditResult(promises=3)


def test_the_audit_does_not_change_a_run():
    request = request_with(BALANCED, 150.0, {110.0: "fault HOST_CRASH h1"})
    digests = set()
    for context in (nullcontext(), auditing()):
        with context as audit:
            digests.add(run(request).digest)
    assert audit.promises
    assert len(digests) == 1
