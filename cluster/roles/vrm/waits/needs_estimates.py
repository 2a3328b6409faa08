"""The waits of guests for other VMs: when the present ones end, and which will follow a boot."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.vms.boot_needs import NeedMatcher, cycles_among, format_cycle, format_needs, needs_in


def with_needs(waits: Sequence[Wait], inventory: Inventory, now_s: float) -> list[Wait]:
    """Return ``waits``, by which no guest returns before the VMs that it needs.

    A wait for needs has no end if no timer brings one back, or if the guest gives up before that.
    """
    for_needs = _NeedsEstimator(waits, inventory, now_s).waits_for_needs()

    def completed(wait: Wait) -> Wait:
        expected = for_needs.get(wait.vm)
        if expected is None:
            return wait
        if wait.cause is WaitCause.BOOT_NEEDS:
            return replace(wait, due_s=max(expected.due_s, now_s))
        is_coming = wait.leads_to_boot and bool(expected.subject)
        return wait.followed_by(expected.as_step()) if is_coming else wait

    return [completed(wait) for wait in waits]


class _NeedsEstimator:
    """Estimates the returns of the guests that wait for needs, or will after their boot."""

    def __init__(self, waits: Sequence[Wait], inventory: Inventory, now_s: float) -> None:
        self._now_s = now_s
        self._vms = inventory.catalog.by_name
        self._waits: dict[str, list[Wait]] = {}
        for wait in waits:
            if wait.cause is not WaitCause.NO_NETWORK:  # behind a closed port, a guest meets needs
                self._waits.setdefault(wait.vm, []).append(wait)
        self._returns_s = {vm: expected_return_s(own) for vm, own in self._waits.items()}
        self._vms_of = NeedMatcher(self._vms).vms_of

    def waits_for_needs(self) -> dict[str, Wait]:
        """Return the present or coming wait of each guest with needs. It may have no length."""
        specs = [self._vms[vm].spec for vm in self._waits]
        begins_s = {spec.name: self._begins_s(spec.name) for spec in specs if spec.boot_needs}
        begins_s = {vm: at_s for vm, at_s in begins_s.items() if at_s < math.inf}
        # Each round gives ends to one more link of a chain. VMs in a cycle never get one.
        returns_s = dict.fromkeys(begins_s, math.inf)
        while True:
            self._returns_s |= returns_s
            met_s = {
                need: self._met_s(need)
                for need in {need for vm in begins_s for need in self._needs_of(vm)}
            }
            found = {vm: self._wait_of(vm, at_s, met_s) for vm, at_s in begins_s.items()}
            returns_s = {vm: wait.due_s for vm, wait in found.items()}
            if all(at_s == self._returns_s[vm] for vm, at_s in returns_s.items()):
                return self._with_cycles(found)

    def _present_wait(self, vm: str) -> Wait | None:
        return next((wait for wait in self._waits[vm] if wait.cause is WaitCause.BOOT_NEEDS), None)

    def _begins_s(self, vm: str) -> float:
        """Return the end of its boot; infinite if it has none that a timer brings about."""
        if present := self._present_wait(vm):
            return present.from_s
        will_boot = any(wait.leads_to_boot for wait in self._waits[vm])
        return expected_return_s(self._waits[vm]) if will_boot else math.inf

    def _needs_of(self, vm: str) -> Sequence[str]:
        present = self._present_wait(vm)
        return needs_in(present.subject) if present else self._vms[vm].spec.boot_needs

    def _met_s(self, need: str) -> float:
        return min(map(self._works_from_s, self._vms_of(need)), default=math.inf)

    def _works_from_s(self, name: str) -> float:
        if name in self._returns_s:
            return self._returns_s[name]
        vm = self._vms[name]
        if vm.desired is not Desired.RUNNING or vm.paused or vm.abandoned:
            return math.inf
        # Nothing declares a wait for a first start, or for a failed guest that will be restarted.
        return -math.inf if vm.serves else self._now_s + vm.spec.limited_boot_s

    def _wait_of(self, vm: str, from_s: float, met_s: dict[str, float]) -> Wait:
        """Return its wait after a boot that ends at ``from_s``; without a subject if none lacks."""
        lacking = [need for need in self._needs_of(vm) if met_s[need] > from_s]
        due_s = max((met_s[need] for need in lacking), default=from_s)
        wait = Wait(vm, WaitCause.BOOT_NEEDS, format_needs(lacking), from_s)
        timeout_s = self._vms[vm].spec.boot_needs_timeout_s
        if timeout_s and due_s >= from_s + timeout_s:
            return replace(wait, detail=f"it will give up after {format_span(timeout_s)}")
        return replace(wait, due_s=due_s)

    def _with_cycles(self, waits: dict[str, Wait]) -> dict[str, Wait]:
        endless = [self._vms[vm].spec for vm in waits if not waits[vm].has_timer]
        cycles = cycles_among(endless, self._vms)
        clauses = {vm: format_cycle(cycle) for cycle in cycles for vm in cycle.vms}
        return {vm: replace(it, detail=clauses.get(vm, it.detail)) for vm, it in waits.items()}
