"""Placement forgets the rules that keep VMs together."""

from contextlib import AbstractContextManager
from typing import Any

from fusion.policy.rules import Tenancy
from fusion.settings.balancing import RuleKind
from tests.simulated.bugs.replacing import replaced
from tests.support.placement.ruled_datacenter import ruled_datacenter
from tests.support.worlds.trial import STORED_PLAN

SEEDS = 5
FIRST = 5
DATACENTER = ruled_datacenter
PLAN = STORED_PLAN


def _without_company(true: Any) -> Any:
    def broken(tenancy: Tenancy, rule: int, own: int) -> Any:
        found = true(tenancy, rule, own)
        return found & (tenancy.rules[rule].kind is not RuleKind.TOGETHER)

    return broken


def planted() -> AbstractContextManager[None]:
    return replaced(Tenancy, "_broken", _without_company)
