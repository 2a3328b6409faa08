"""Recommendations are carried out although their VMs are on other hosts since."""

from contextlib import AbstractContextManager
from dataclasses import replace

from cluster.roles.vrm.balancing.execution import Execution
from fusion.settings.balancing import Automation
from fusion.spec import Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.placement.balanced_datacenter import balanced_datacenter
from tests.support.worlds.trial import STORED_PLAN

SEEDS = 30
FIRST = 24
PLAN = STORED_PLAN
#: VMs move between the plan and the order to carry it out.
KINDS = {"migrate": 20, "apply": 1}


def manually_balanced() -> Datacenter:
    """Return a cluster whose recommendations wait for an operator."""
    plain = balanced_datacenter()
    manual = replace(plain.clusters[0].balancing, automation=Automation.MANUAL, exceptions=())
    return replace(plain, clusters=(replace(plain.clusters[0], balancing=manual),))


DATACENTER = manually_balanced


def planted() -> AbstractContextManager[None]:
    return replaced(Execution, "outdated", lambda _: lambda *_: "")
