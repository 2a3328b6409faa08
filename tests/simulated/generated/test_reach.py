"""Each oracle has something to decide in a small plan, so none passes by never being asked."""

from __future__ import annotations

from fnmatch import filter as matching

import pytest

from tests.support.generated.checking import check
from tests.support.generated.findings import ORACLES
from tests.support.generated.plans import Check, Plan, Step
from tests.support.plugins.seeded_tests import at_night

VM = {"vcpus": 1, "memory": "2GiB", "boot": "4s"}
FILE = {
    "platform": "none",
    "clusters": [{"name": "main"}],
    "hosts": [{"name": f"h{number}", "cores": 8, "memory": "32GiB"} for number in (1, 2)],
    "vms": [{**VM, "name": f"db-{number}", "initial_host": f"h{number}"} for number in (1, 2)],
    "services": [
        {"name": "everything", "needs": [{"all": "db-*"}]},
        {"name": "records", "needs": [{"primary": "db-*", "takeover": "30s"}]},
    ],
}
CRASH = Step(3, fault="host_crash", target="h1", lasts_s=20)
STOP = Step(3, order="vm stop db-1")

#: The check and the script of each plan.
PLANS = {
    "resume": (Check.NONE, STOP, Step(15, resume=True)),
    "outage": (Check.EXPERIMENT, CRASH),
    "still down": (Check.EXPERIMENT, Step(3, fault="guest_hang", target="db-1")),
    "no outage": (Check.EXPERIMENT, Step(3, fault="vrm_crash", lasts_s=2)),
    "longer": (Check.LONGER_RUN, Step(3, fault="gateway_crash")),
    "record": (Check.RECORD, CRASH),
    "export": (Check.EXPORT, Step(3, fault="vrm_crash", lasts_s=20)),
    "skip": (Check.EXACT_RUN, STOP, Step(15, skip_s=120)),
    "forecast": (Check.FORECAST, Step(3, order="vm reboot db-1")),
    "present": (Check.NONE, Step(3, order="vm reboot db-1"), Step(2, forecast=1)),
    "shortcuts": (Check.SHORTCUTS, Step(3, fault="vrm_crash", lasts_s=20)),
    "tools": (Check.TOOLS,),
    "watchers": (Check.WATCHERS, CRASH),
    "split": (Check.NONE, Step(3, "partition", "h1", lasts_s=3, options={"peers": "san-1-a"})),
}
#: Keys that the files of some plans have in addition.
FURTHER_KEYS = {
    "split": {"storage": {"standby": True}},
    "still down": {"vms": [{**it, "on_guest_fault": "leave"} for it in FILE["vms"]]},
}

#: Patterns of the oracles that each plan has to reach.
REACHED = {
    "resume": ("run", "launch", "resume.*", "healed.*", "metrics.*"),
    "outage": ("report.lost", "report.rto*", "lost.*", "clients.*", "state.*", "leader"),
    "still down": ("report.downtime.*", "report.fates.*"),
    "no outage": ("report.verdict", "report.gauges", "report.leaders", "unmeasured.*"),
    "longer": ("report.longer",),
    "record": ("record.*", "console.*", "read-back", "accounts.*"),
    "export": ("export", "views.*"),
    "skip": ("skip.*", "order"),
    "forecast": ("forecast.*",),
    "present": ("forecast.present",),
    "shortcuts": ("shortcuts.*",),
    "tools": ("tools.*",),
    "watchers": ("watchers.*",),
    "split": ("split.*",),
}


def _oracles_of(name: str) -> set[str]:
    return {oracle for pattern in REACHED[name] for oracle in matching(ORACLES, pattern)}


def test_each_oracle_has_a_plan() -> None:
    assert set().union(*map(_oracles_of, PLANS)) == set(ORACLES)


@pytest.mark.parametrize("name", [*(it for it in PLANS if it != "tools"), *at_night("tools")])
def test_a_plan_reaches_and_satisfies_its_oracles(name: str) -> None:
    kind, *script = PLANS[name]
    findings = check(Plan(FILE | FURTHER_KEYS.get(name, {}), tuple(script), kind))
    assert not findings.failures
    assert sorted(_oracles_of(name) - findings.reached) == [], findings.refused
