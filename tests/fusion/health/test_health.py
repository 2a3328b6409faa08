"""Levels of health, and the faults that outages name."""

from __future__ import annotations

import pytest

from fusion.health.faults import InjectedFault, likeliest_fault
from fusion.health.troubles import HostTrouble
from fusion.health.verdict import ActiveAlarm, Level, Observations, VmCounts, assess

RESTARTED = ActiveAlarm("vrm.restarted", "major", "", "the VRM was restarted", 9.0)
TAKEOVER = ActiveAlarm("vrm.takeover", "minor", "", "the standby has taken over", 9.1)


@pytest.mark.parametrize(
    ("seen", "level", "summary"),
    [
        (Observations(services={"shop": "up"}), Level.OK, "All is well"),
        (Observations(vms=VmCounts(starting=3)), Level.OK, "3 VMs are starting"),
        (Observations(services={"a": "down"}, vrm_answers=False), Level.OUTAGE, "a is down"),
        (Observations(unanswered=["db"]), Level.OUTAGE, "db is not responding to clients"),
        (Observations(vms=VmCounts(frozen=1)), Level.OUTAGE, "1 VM is frozen"),
        (
            Observations(lost_site="a", vms=VmCounts(silent=2)),
            Level.OUTAGE,
            "Site a has lost power",
        ),
        (Observations(services={"a": "unknown"}), Level.UNKNOWN, "a is not being measured"),
        (
            Observations(hosts_down=dict.fromkeys("abc", HostTrouble.DEAD)),
            Level.DEGRADED,
            "3 hosts are dead",
        ),
        (Observations(hosts_down={"a": HostTrouble.CUT_OFF}), Level.DEGRADED, "a is cut off"),
        (
            Observations(alarms=[RESTARTED, TAKEOVER]),
            Level.DEGRADED,
            "2 active alarms; one of them: the standby has taken over",
        ),
        (
            Observations(alarms=[TAKEOVER, ActiveAlarm("host.clock", "major", "", "wrong clock")]),
            Level.DEGRADED,
            "2 active alarms; most urgent: wrong clock",
        ),
    ],
)
def test_the_worst_problem_decides(seen: Observations, level: Level, summary: str) -> None:
    health = assess(seen)
    assert (health.level, health.summary) == (level, summary)


def test_overlapping_outages_keep_their_own_faults() -> None:
    first, second = (InjectedFault("host_crash", (h,), s, 90.0) for h, s in (("a", 10), ("b", 17)))
    burst = InjectedFault("load_burst", ("db",), 9.9, 12.0)
    faults = [burst, second, first]
    assert likeliest_fault(faults, {"db", "a"}, 9.8, 25.0) == first
    assert likeliest_fault(faults, {"web", "b"}, 16.5, 30.0) == second


def test_an_outage_needs_no_fault() -> None:
    old = InjectedFault("array_crash", ("san",), 1.0, 5.0)
    assert likeliest_fault([old], {"shop"}, 60.0, 100.0) is None


def test_a_dead_host_explains_an_outage_better_than_a_dead_vrm() -> None:
    vrm = InjectedFault("vrm_crash", ("vrm",), 10.0, 60.0)
    host = InjectedFault("host_crash", ("h1",), 10.1, 60.0)
    assert likeliest_fault([vrm, host], {"db"}, 9.9, 50.0) == host
