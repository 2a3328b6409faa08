"""VMs by their plans of hibernation, and those that their plans wake soon."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Vm
from fusion.settings.hibernation import NO_PLAN, HibernationPlan, Turn, next_turn
from fusion.vms.states import VmState


class PlannedVms:
    """VMs that have a plan, gathered again only after VMs were added or changed."""

    def __init__(self, inventory: Inventory, starts_at: datetime) -> None:
        self._inventory = inventory
        self._starts_at = starts_at
        self._groups: dict[HibernationPlan, list[Vm]] | None = None

    @property
    def known(self) -> bool:
        """Return whether they are gathered."""
        return self._groups is not None

    def forget(self) -> None:
        """Gather all VMs again when they are needed next."""
        self._groups = None

    @property
    def groups(self) -> Mapping[HibernationPlan, list[Vm]]:
        """VMs by plan. Some may have lost theirs since; see ``followers``."""
        if self._groups is None:
            self._groups = {}
            for vm in self._inventory.vms.values():
                if vm.spec.hibernation != NO_PLAN:
                    self._groups.setdefault(vm.spec.hibernation, []).append(vm)
        return self._groups

    def next_wake(self, plan: HibernationPlan, after_s: float) -> Turn | None:
        """Return the next turn after ``after_s`` at which ``plan`` wakes VMs."""
        return next_turn(replace(plan, at=()), self._starts_at, after_s) if plan.wake_at else None

    def waking_until(self, cluster: str, now_s: float, until_s: float) -> list[Vm]:
        """Return the hibernated VMs of ``cluster`` that their plans wake until then."""
        found = []
        for plan, vms in self.groups.items():
            turn = self.next_wake(plan, now_s)
            if turn is not None and turn.at_s <= until_s:
                found += [vm for vm in hibernated(plan, vms) if vm.spec.cluster == cluster]
        return found


def followers(plan: HibernationPlan, vms: Iterable[Vm]) -> list[Vm]:
    """Return the ``vms`` that still follow ``plan``."""
    return [vm for vm in vms if not vm.deleted and vm.spec.hibernation == plan]


def hibernated(plan: HibernationPlan, vms: Iterable[Vm]) -> list[Vm]:
    """Return the hibernated ones of the ``followers``."""
    return [vm for vm in followers(plan, vms) if vm.state is VmState.HIBERNATED]
