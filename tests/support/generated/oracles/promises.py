"""Return times that a status has promised, against the real returns."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from tests.support.generated.bounds import DELAYING, disturbed, notice_s, retry_s
from tests.support.generated.findings import Findings
from tests.support.generated.periods import within
from tests.support.generated.truth import Truth

#: Faults under which any message can be late or lost.
BY_CHANCE = ("slow_link", "lossy_link", "bandwidth", "flapping", "mtu_mismatch")


#: Heartbeats before the VRM misses a host. Until then, a status can't know of room and queues.
_UNNOTICED = 3


class _Promise(NamedTuple):
    made_s: float
    account: OutageAccount


class Promises:
    """Collects the promises of one world. Only the truth says when a guest has worked again."""

    def __init__(self, findings: Findings, truth: Truth) -> None:
        self._findings, self._truth = findings, truth
        self._made: list[_Promise] = []
        #: Instants at which an operator has given an order.
        self.orders_s: list[float] = []

    def note(self, accounts: Sequence[OutageAccount], now_s: float) -> None:
        of_vms = (it for it in accounts if it.kind is AccountKind.VM and it.name in self._truth.vms)
        self._made += (_Promise(now_s, it) for it in of_vms if it.returns_s < math.inf)

    def check(self) -> None:
        truth, now_s = self._truth, self._truth.world.loop.now_s
        # Each step of a return can be seen a renewal and some heartbeats late.
        error_s = 2 * truth.world.datacenter.renewal_s + 4 * truth.error_s + retry_s(truth)
        for made_s, account in self._made:
            stops = [it for it in truth.stops(account.name) if it[1] > made_s]
            if not stops or stops[0][0] > made_s:
                continue  # its guest works, and only has to answer
            if made_s < stops[0][0] + _UNNOTICED * truth.world.datacenter.heartbeat_interval_s:
                continue
            real_s, promised_s = stops[0][1], account.returns_s
            is_overdue = min(real_s, now_s) > promised_s + error_s
            judged_s = promised_s + error_s if is_overdue else real_s
            if judged_s > now_s or self._is_disturbed(account, made_s, judged_s):
                continue
            steps = ", ".join(wait.cause for wait in account.awaited[0].expected())
            text = f"at {made_s} s, {account.name} was to return at {promised_s} s ({steps})"
            holds = abs(real_s - promised_s) <= error_s
            self._findings.expect("accounts.promise", holds, f"{text}, and did at {real_s} s")

    def _is_disturbed(self, account: OutageAccount, made_s: float, judged_s: float) -> bool:
        """Return whether a fault or an order has intervened, of which the status could not know."""
        truth = self._truth
        edges_s = {at_s for period in truth.faults() for at_s in period}.union(self.orders_s)
        edges_s.update(to_s for _, to_s in truth.wanted_periods(account.name))  # as by a schedule
        # The VRM needs time to notice a change, but the one that began the outage is no excuse.
        unnoticed_s = made_s - notice_s(truth) - truth.world.datacenter.renewal_s
        began_s = account.outages()[-1].phases[0].from_s
        changes_s = sorted(at_s for at_s in edges_s if unnoticed_s <= at_s <= judged_s)
        if changes_s and abs(changes_s[0] - began_s) <= truth.error_s and changes_s[0] <= made_s:
            del changes_s[0]
        unforeseeable = disturbed(truth, DELAYING, self._is_unforeseeable)
        return bool(changes_s or within(unforeseeable, (made_s, judged_s)))

    def _is_unforeseeable(self, fault: Fault) -> bool:
        """Return whether chance decides, or the VRM's own view of the arrays is split."""
        hosts = {host.name for host in self._truth.world.datacenter.hosts}
        splits_rooms = fault.kind.value == "partition" and not hosts.issuperset(fault.targets)
        return fault.kind.value in BY_CHANCE or splits_rooms
