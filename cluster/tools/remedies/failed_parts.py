"""The failed part behind an outage, for advice that the wait of a VM alone would get wrong.

Most advice needs a host that the faults spare: to restart a VM there, to keep a second VM there, or
to count its vote. If there is none, the same faults would affect the same need under that advice.
It is then replaced by advice on the part that all hosts depend on.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property

from cluster.tools.remedies.fault_reach import FaultReach
from cluster.tools.remedies.sorts import Reason, Sort, of_wiring
from fusion.chaos.splits.ends import VRM
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.lost_votes import without_quorum
from fusion.policy.availability.quorum import majority
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.spec import ClusterSpec, Datacenter, VmSpec

#: Sorts whose advice and edits can't help unless a host is unaffected.
_NEED_A_HOST = (
    Sort.TOGETHER,
    Sort.ALONE,
    Sort.SLOW,
    Sort.STORAGE_FAULT,
    Sort.ISOLATION,
    Sort.NO_QUORUM,
)

#: Sorts whose advice or edits may add a host that the faults spare.
_MAY_ADD_A_HOST = (Sort.COPIES, Sort.STALL, Sort.NO_HOST, Sort.LOCAL)

#: Waits that a setting shortens, whichever hosts are left.
_OF_OWN_TIMERS = (
    WaitCause.TAKEOVER,
    WaitCause.MEMBER_TAKEOVER,
    WaitCause.ARRAY_TAKEOVER,
    WaitCause.ARRAY_BOOT,
    WaitCause.CONTROLLER_BOOT,
    WaitCause.START_DELAY,
    WaitCause.START_TURN,
)

_ON_NEW_HOST = "add a host with a second VM that can take over"

_OF_STORAGE = (
    WaitCause.NO_STORAGE,
    WaitCause.STORAGE_DELAY,
    WaitCause.POOL_BLOCKED,
    WaitCause.POOL_STALL,
)
_OF_ISOLATION = (WaitCause.ISOLATED, WaitCause.ISOLATION_DELAY)
_OF_CUTS = (WaitCause.ISOLATED, WaitCause.NO_NETWORK)


class FailedParts:
    """Judges advice for ``vms``, which replace each other, by the ``reach`` of the faults."""

    def __init__(self, reach: FaultReach, vms: Sequence[VmSpec], datacenter: Datacenter) -> None:
        self._reach = reach
        self._vms = vms
        self._datacenter = datacenter
        names = {vm.cluster for vm in vms}
        self._clusters = [cluster for cluster in datacenter.clusters if cluster.name in names]
        self._hosts = [host.name for host in datacenter.hosts if host.cluster in names]
        self._causes = {phase.cause for phase in reach.outage.phases}

    @cached_property
    def unaffected_hosts(self) -> set[str]:
        """The hosts on which the VMs would have gone on working."""
        return self._present.difference(self._without_quorum, *self._cut_off.values())

    def helpful_reasons(self, reason: Reason, wait: Wait) -> list[Reason]:
        """Return ``reason`` if its advice can help, and the failed part before it or instead."""
        if witness := self._missing_witness(wait):
            return [witness]
        if reason.sort is Sort.NO_QUORUM and self._present:
            cluster = next(it for it in self._datacenter.clusters if it.name == reason.about)
            return [self._of_quorum(cluster)]
        is_specific = bool(reason.remedy) or reason.cause in _OF_OWN_TIMERS
        if self.unaffected_hosts or is_specific or not self._hosts:
            return [reason]
        part = self._common_part()
        is_by_order = not self._reach.kinds and reason.cause is not WaitCause.HOST_DOWN
        if is_by_order and part.sort is Sort.NONE_LEFT and reason.sort in _NEED_A_HOST:
            return [replace(reason, remedy=_ON_NEW_HOST)]
        is_unnamed_cut = reason.sort is Sort.OTHER and reason.cause in _OF_CUTS
        if reason.sort in _NEED_A_HOST or is_unnamed_cut:
            return [part]
        if reason.sort not in _MAY_ADD_A_HOST or part.sort in (Sort.NONE_LEFT, Sort.NO_QUORUM):
            return [reason]
        would_cut_new_host = part.sort not in (Sort.ALL_HOSTS, Sort.WITNESS)
        return [part] if would_cut_new_host else [part, reason]

    @cached_property
    def _present(self) -> set[str]:
        return set(self._hosts) - self._reach.absent

    @cached_property
    def _without_quorum(self) -> set[str]:
        """The hosts that their watchdogs have reset, or would have with one of the VMs."""
        losses = self._reach.quorum
        phases = self._reach.outage.phases
        waited_s = sum(it.to_s - it.from_s for it in phases if it.cause is WaitCause.NO_QUORUM)
        found = set(losses.reset)
        for cluster in self._clusters:
            if cluster.quorum is None:
                continue
            has_ha = all(ha_restarts(vm, cluster) for vm in self._vms if vm.cluster == cluster.name)
            hosts = self._hosts_of(cluster)
            is_long = waited_s >= cluster.quorum.watchdog_s or not losses.reset.isdisjoint(hosts)
            if has_ha and is_long:
                found |= losses.without_quorum.intersection(hosts)
        return found

    @cached_property
    def _cut_off(self) -> dict[Sort, set[str]]:
        """The hosts behind each failed network. A cut counts only if the outage shows it."""
        reach, hosts = self._reach, self._hosts
        is_isolated = reach.has_halted_vms or not self._causes.isdisjoint(_OF_ISOLATION)
        found = {}
        if not self._causes.isdisjoint(_OF_STORAGE):
            local = {array.name for array in self._datacenter.arrays if array.local}
            shared = ([it for it in vm.arrays if it not in local] for vm in self._vms)
            cut_off = [reach.without_storage(hosts, arrays) for arrays in shared]
            found[Sort.STORAGE_PATH] = set(hosts).intersection(*cut_off)
        if is_isolated or WaitCause.NO_NETWORK in self._causes:
            found[Sort.USER_PATH] = reach.without_users(hosts)
        if is_isolated and reach.are_all_apart(hosts):
            found[Sort.NETWORK] = set(hosts)
        return found

    def _common_part(self) -> Reason:
        """Return the part whose failure has left no host."""
        if not self._present:
            fail_together = len(self._hosts) > 1 and self._reach.stopped.issuperset(self._hosts)
            return Reason(Sort.ALL_HOSTS if fail_together else Sort.NONE_LEFT, "")
        for cluster in self._clusters:
            present = self._present.intersection(self._hosts_of(cluster))
            if present and present <= self._without_quorum:
                return self._of_quorum(cluster)
        return self._of_network(max(self._cut_off, key=lambda sort: len(self._cut_off[sort])))

    def _of_quorum(self, cluster: ClusterSpec) -> Reason:
        """Return what the hosts that are left lack: links, the arbiter, or votes."""
        reach = self._reach
        hosts = self._hosts_of(cluster)
        side = reach.largest_side(hosts)
        lost = frozenset(hosts).difference(side)
        reaches_arbiter = reach.reaches_witness(side)
        arbiter_decides = len(hosts) == 2 and reaches_arbiter
        if reach.are_all_apart(hosts) and not arbiter_decides:
            return self._of_network(Sort.NETWORK)
        lacks_votes = cluster.name in without_quorum(self._datacenter, lost)
        if cluster.quorum is None or lacks_votes or not reach.management:
            return Reason(Sort.NO_QUORUM, cluster.name, lost=lost)
        needs_arbiter = len(side) < majority(cluster.quorum, len(hosts))
        if needs_arbiter and not reaches_arbiter:
            return Reason(Sort.WITNESS, cluster.name)
        return self._of_network(Sort.NETWORK)  # there are enough votes, but they don't arrive

    def _of_network(self, sort: Sort) -> Reason:
        return of_wiring(self._reach.kinds) or Reason(sort, "")

    def _missing_witness(self, wait: Wait) -> Reason | None:
        pair = {WaitCause.NO_STORAGE: wait.subject, WaitCause.VRM_DOWN: VRM}.get(wait.cause)
        return Reason(Sort.WITNESS, pair) if pair and self._reach.lacks_witness(pair) else None

    def _hosts_of(self, cluster: ClusterSpec) -> list[str]:
        return [host.name for host in self._datacenter.hosts if host.cluster == cluster.name]
