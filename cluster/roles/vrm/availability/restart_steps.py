"""Restarts in steps: a VM starts only once those of a higher priority have booted."""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import chain

from cluster.roles.vrm.availability.pending_losses import PendingLosses, why_given_up
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import PRIORITY_TIMEOUT_S
from fusion.policy.availability.restarts import rank

_KEY = "clusters.restart_in_steps"


@dataclass(eq=False)
class RestartSteps:
    """Holds restarts back in clusters with ``restart_in_steps``, for a limited time."""

    core: Core
    pending: PendingLosses

    def __post_init__(self) -> None:
        #: Instant since which a VM could have started but for an earlier step, by VM and loss.
        self._since_s: dict[tuple[Vm, int], float] = {}
        #: Instant at which all VMs before a rank have booted, by cluster and rank, in this round.
        self._step_ends_s: dict[tuple[str, int], float] = {}
        #: VMs that are being restarted and have yet to boot, by cluster, as of this round.
        self._unbooted: dict[str, list[Vm]] = {}

    def begin_round(self) -> None:
        self._unbooted.clear()
        self._step_ends_s.clear()
        self._since_s = {key: at_s for key, at_s in self._since_s.items() if key[0].failing_over}

    def wait_of(self, vm: Vm) -> Wait | None:
        """Return the wait of ``vm`` for an earlier step; None if it may start."""
        if not self.core.inventory.cluster(vm.spec.cluster).restart_in_steps or vm.started_by_hand:
            return None
        unbooted = self._unbooted_in(vm.spec.cluster)
        if not unbooted or _rank(unbooted[0]) >= _rank(vm):
            return None
        now_s = self.core.clock.now()
        latest_s = self._since_s.setdefault((vm, vm.loss_count), now_s) + PRIORITY_TIMEOUT_S
        if now_s >= latest_s:
            return None
        step = vm.spec.cluster, _rank(vm)
        if step not in self._step_ends_s:
            earlier = (other for other in unbooted if _rank(other) < _rank(vm))
            self._step_ends_s[step] = max(map(self._booted_s, earlier))
        due_s = min(self._step_ends_s[step], latest_s)
        return Wait(vm.name, WaitCause.QUEUE, vm.name, FIRST_SEEN, due_s=due_s, other_key=_KEY)

    def latest_s(self, vm: Vm) -> float:
        """Return when ``vm`` stops waiting for higher priorities; infinity before it has begun."""
        return self._since_s.get((vm, vm.loss_count), math.inf) + PRIORITY_TIMEOUT_S

    def _unbooted_in(self, cluster: str) -> list[Vm]:
        """Return the VMs that others wait for, by priority; none while no host could start any."""
        if cluster not in self._unbooted:
            has_host = any(host.in_use for host in self.core.inventory.hosts_of(cluster))
            lost = (failover.vm for failover in self.core.failovers.under_way())
            unbooted = (vm for vm in lost if vm.spec.cluster == cluster and not vm.works)
            vms = chain(unbooted, self.pending.vms(cluster, self.pending.late()))
            found = sorted(filter(self._is_restarted, vms), key=_rank) if has_host else []
            self._unbooted[cluster] = found
        return self._unbooted[cluster]

    def _is_restarted(self, vm: Vm) -> bool:
        """Return False also for a VM that waits for management, whose own VM may come later."""
        management = self.core.management
        awaits_management = management.blocks_restart(vm) and not management.runs_vrm(vm)
        return not (why_given_up(self.core.inventory, vm) or awaits_management)

    def _booted_s(self, vm: Vm) -> float:
        boot = self.core.waits.find(vm.name, WaitCause.GUEST_BOOT, vm.name)
        return boot.due_s if boot else self.core.clock.now() + vm.spec.limited_boot_s


def _rank(vm: Vm) -> int:
    return rank(vm.spec.restart_priority)
