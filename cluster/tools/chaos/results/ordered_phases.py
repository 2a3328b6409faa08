"""The orders behind the downtime of guests that were shut down, rebooted or left without space."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.chaos.experiment.ordered_snapshots import growing_snapshots
from fusion.chaos.experiment.spec import ROLL_HOSTS
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.policy.availability.restart_plan import stops_with_host
from fusion.policy.rules import matches

_REBOOT = "vm reboot"

#: Commands that take guests down, by their kind of target.
_OF_VMS = (_REBOOT, "vm stop", "vm pause", "vm hibernate", "vm snapshot restore")
_OF_HOSTS = ("host off", "host reboot", "host maintenance enter")
_OF_GROUPS = ("site fail-over", "site fail-back")


class OrderedPhases:
    """Names in accounts the order that was under way for a VM when its guest went down."""

    def __init__(self, orders: Sequence[OperatorRequest], facts: Facts) -> None:
        self._facts = facts
        self._all_orders = orders
        self._specs = {vm.spec.name: vm.spec for vm in facts.datacenter.vms}
        #: Accepted orders by the VM that they name, which is empty for most kinds.
        self._orders: dict[str, list[OperatorRequest]] = {}
        for order in orders:
            if order.outcome is not OrderOutcome.REFUSED:
                self._orders.setdefault(order.vm, []).append(order)

    def name_orders(self, account: OutageAccount) -> OutageAccount:
        phases = tuple(map(self._with_order, account.phases))
        awaited = tuple(_with_detail(wait, self._order_of(wait)) for wait in account.awaited)
        return replace(account, phases=phases, awaited=awaited)

    def _with_order(self, phase: Phase) -> Phase:
        if phase.cause is WaitCause.DATASTORE_FULL:
            return replace(phase, wait=_with_detail(phase.wait, self._snapshots_behind(phase.wait)))
        order = self._order_of(phase.wait)
        return replace(phase, order=order, wait=_with_detail(phase.wait, order))

    def _snapshots_behind(self, wait: Wait) -> str:
        """Return a clause on the ordered snapshots that grew on the datastores of a frozen VM."""
        growing = growing_snapshots(self._all_orders, wait, self._facts.datacenter)
        return f"growing snapshot of {some_of(growing)}" if growing else ""

    def _order_of(self, wait: Wait) -> str:
        if wait.cause not in (
            WaitCause.ORDER,
            WaitCause.HOST_BOOT,
            WaitCause.GUEST_BOOT,
            WaitCause.SITE_RECOVERY,
        ):
            return ""
        slack_s = self._facts.slack_s
        for order in (*self._orders.get(wait.vm, ()), *self._orders.get("", ())):
            ended_s = math.inf if order.ended_s is None else order.ended_s
            is_under_way = order.at_s - slack_s <= wait.from_s <= ended_s + slack_s
            if is_under_way and self._can_cause(order, wait):
                return f"{order} at {format_span(order.at_s)}"
        return ""

    def _can_cause(self, order: OperatorRequest, wait: Wait) -> bool:
        command = order.command.name
        if wait.cause is WaitCause.GUEST_BOOT:
            return command == _REBOOT and order.outcome is not OrderOutcome.FAILED
        if wait.cause is WaitCause.HOST_BOOT:
            return command == "host reboot" and order.host == wait.subject
        if wait.cause is WaitCause.SITE_RECOVERY and command not in _OF_GROUPS:
            return False
        if command in _OF_HOSTS:
            return order.host == self._host_during(wait)
        if command == ROLL_HOSTS:
            spec = self._specs.get(wait.vm)
            return spec is not None and stops_with_host(spec, self._facts.datacenter.manager)
        if command in _OF_GROUPS:
            others = (
                it for it in self._facts.datacenter.site_groups if not matches(it.vms, wait.vm)
            )
            return all(group.name != order.group for group in others)
        return command in _OF_VMS

    def _host_during(self, wait: Wait) -> str:
        outages = (self._facts.guests or {}).get(wait.vm, ())
        periods = (period for outage in outages for period in outage.periods())
        return next((step.host for step, to_s in periods if to_s > wait.from_s), "")


def _with_detail(wait: Wait, order: str) -> Wait:
    if not order:
        return wait
    remark = wait.detail or wait.key
    return replace(wait, detail=f"{remark}; {order}" if remark else order)
