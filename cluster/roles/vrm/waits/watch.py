"""Collection of the waits that the parts of the VRM declare."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping

from cluster.roles.vrm.availability.pending_losses import restarts_from_copy
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.waits.restart_estimates import RestartEstimator
from cluster.runtime.log import Logger
from cluster.runtime.quiet import Skip
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.host_vms import unwatched_vms

log = Logger(__name__)

#: Durable counter: the last instant at which the VRM worked while a VM waited.
#: Stored counter with the instant of the last check.
_CHECKED_MS = "waits_looked_ms"

#: Heartbeat intervals without an update after which the VRM itself was suspended.
_SUSPENDED = 3.0

#: Causes that the VRM does not see, or only afterwards.
_NEVER_OPEN = (
    WaitCause.TAKEOVER,
    WaitCause.MEMBER_TAKEOVER,
    WaitCause.ARRAY_TAKEOVER,
    WaitCause.SITE_RECOVERY,
    WaitCause.SITE_DOWN,
    WaitCause.VRM_DOWN,
    WaitCause.NO_MAJORITY,
    WaitCause.NO_ANSWER,
)

#: Causes that have nothing to do with the host of a VM.
_OF_THE_VM = (
    WaitCause.GUEST_FAULT,
    WaitCause.DATASTORE_FULL,
    WaitCause.MISSED_NEEDS,
    WaitCause.ORDER,
)


class WaitWatch:
    """Updates the log of waits, and records the absences of the VRM itself as waits."""

    def __init__(
        self, core: Core, estimator: RestartEstimator, lost_vms: Callable[[], Mapping[Vm, float]]
    ) -> None:
        self._lost_vms = lost_vms
        self._core = core
        self._estimator = estimator
        self._is_restarted = core.generation > 1
        self._checked_s = core.clock.now()
        if self._is_restarted:
            ((event_s,),) = core.store.read("SELECT ifnull(max(time_s), 0) FROM events")
            self._checked_s = max(core.store.counter(_CHECKED_MS) / 1e3, event_s)
        self._is_update_due = False
        datacenter = core.inventory.datacenter
        self._unwatched = unwatched_vms(datacenter).difference(datacenter.manager.vms)
        core.hooks.skip.follow(self._skip)

    def _skip(self, skip: Skip) -> None:
        self._checked_s = skip.moved(self._checked_s)

    def update_soon(self) -> None:
        """Update once for all changes of this step."""
        if not self._is_update_due:
            self._is_update_due = True
            self._core.spawn(self._update_later())

    async def _update_later(self) -> None:
        self._is_update_due = False
        self.update()

    def _collect(self) -> list[Wait]:
        declared: list[Wait] = []
        try:
            self._core.hooks.declare_waits(declared)
            lost_s = {vm: at_s for vm, at_s in self._lost_vms().items() if self._is_awaited(vm)}
            return self._estimator.complete(list(filter(self._is_outage, declared)), lost_s)
        except Exception:  # a defect here must cost explanations, and not the failovers
            log.exception("failed to determine what VMs are waiting for")
            return []

    def _is_awaited(self, vm: Vm) -> bool:
        """Return whether a start of ``vm`` could still succeed here, and anybody waits for it."""
        is_beyond_help = vm.has_lost_volume and not restarts_from_copy(self._core.inventory, vm)
        is_left_off = vm.given_up_for or vm.holds.barred or vm.awaits_resume or is_beyond_help
        return not is_left_off and vm.name not in self._unwatched

    def _is_outage(self, wait: Wait) -> bool:
        """Return False for a VM that nobody asks, and that only follows its host."""
        return wait.vm not in self._unwatched or wait.cause in _OF_THE_VM

    def outdated_since_s(self) -> float | None:
        """Return the beginning of an absence of the VRM that no update has recorded yet."""
        idle_s = self._core.clock.now() - self._checked_s
        was_suspended = idle_s > _SUSPENDED * self._core.interval_s
        return self._checked_s if self._is_restarted or was_suspended else None

    def update(self) -> None:
        core = self._core
        now_s = core.clock.now()
        declared = self._collect()
        was_away = self.outdated_since_s() is not None
        with core.store.transaction():
            if was_away:
                core.waits.add(Wait("", WaitCause.VRM_DOWN, "", self._checked_s, now_s))
            known_until_s = self._checked_s if was_away else now_s
            core.waits.update(declared, now_s, known_until_s)
            if was_away or any(wait.cause is not WaitCause.ORDER for wait in declared):
                core.store.set_counter(_CHECKED_MS, math.floor(now_s * 1e3))
        self._is_restarted = False
        self._checked_s = now_s

    def count_open(self) -> dict[tuple[str], int]:
        """Return the number of open waits of each cause. Zeros let a graph return to its base."""
        counts = {(cause.value,): 0 for cause in WaitCause if cause not in _NEVER_OPEN}
        for _, wait in self._core.waits.open():
            counts[wait.cause.value,] += 1
        return counts
