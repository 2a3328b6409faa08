"""Waits of stopped VMs for a host, or for the operator who has to start them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache

from cluster.roles.vrm.availability.pending_losses import overdue_before_s, restarts_from_copy
from cluster.roles.vrm.availability.restart_plans import is_shut_down_with_host
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, name_of
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.waits.host_boots import Boot, HostBoots
from fusion.base.names import format_names
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.hosts.states import HostState
from fusion.policy.availability.quorum import least_hosts
from fusion.policy.availability.restart_plan import RestartPlan, Starter, controller_boot, why_no_ha


@dataclass(frozen=True, slots=True, eq=False)
class Candidates:
    """Hosts on which a VM could start."""

    up: list[Host]
    #: Those of ``up`` that take VMs.
    usable: list[Host]
    #: The boot that each of them awaits, the first to end first.
    booting: list[Boot]
    without_quorum: list[Host]
    #: Those that power management could switch on.
    standby: list[Host]
    #: Whether one has power, and may report again at any moment.
    may_report: bool
    are_up_or_booting: bool
    last_report_s: float


class HostWaits:
    """Finds these waits in the states of hosts at one instant."""

    def __init__(self, core: Core, boots: HostBoots) -> None:
        self._core = core
        self._boots = boots
        self._after_resets = cache(boots.boot_after_resets)
        self._controller_boot = cache(lambda it: controller_boot([it], core.inventory.datacenter))
        self._named = cache(self._survey_named)
        self._of_cluster = cache(lambda name: self._survey(core.inventory.hosts_of(name)))

    def of_cluster(self, name: str) -> Candidates:
        return self._of_cluster(name)

    def own(self, vm: Vm) -> Candidates:
        return self._named(_own_host(vm))

    def candidates(self, vm: Vm, plan: RestartPlan) -> Candidates:
        """Return the hosts on which the starter of ``plan`` may start ``vm``."""
        if plan.starter is Starter.HOST or self.is_bound(vm):
            return self.own(vm)
        if restarts_from_copy(self._core.inventory, vm):
            own = () if vm.has_lost_volume else (_own_host(vm),)
            return self._named(*own, *vm.disk_copies)
        return self._of_cluster(vm.spec.cluster)

    def is_bound(self, vm: Vm) -> bool:
        """Return whether no other host could run ``vm``, even with HA."""
        return bool(vm.spec.pinned_to or (vm.spec.local_host and not vm.disk_copies))

    def wait_of(
        self, vm: Vm, plan: RestartPlan, lost_s: float, *, fits_nowhere: bool
    ) -> Wait | None:
        """Return the wait of ``vm``, which is down since ``lost_s``, for a host or an operator.

        If it ``fits_nowhere`` on the hosts that are up, it waits for one that boots.
        """
        absence = None
        if plan.starter is not Starter.OPERATOR or self.is_bound(vm):
            hosts = self.candidates(vm, plan)
            if fits_nowhere and hosts.booting:
                hosts = replace(hosts, usable=[])
            absence = self._absence(vm, hosts)
        is_being_started = plan.starter is Starter.HA or self._core.autostarts.is_pending(vm)
        if is_being_started or vm.desired is not Desired.RUNNING:
            return absence
        no_ha = self._without_ha(vm, lost_s)
        if absence is None or no_ha is None:
            return absence or no_ha
        if plan.starter is Starter.OPERATOR:
            return absence.followed_by(no_ha.as_step())
        # HA would have started it on another host by now, unless there is none.
        if absence.cause is WaitCause.HOST_DOWN and not self.is_bound(vm):
            return no_ha.followed_by(*plan.delays, *plan.start)
        return absence

    def has_own_host(self, vm: Vm) -> bool:
        """Return whether the last host of ``vm`` can start it, now or after a boot under way."""
        own = self.own(vm)
        return bool(own.booting) or any(not host.misses(vm.spec.arrays) for host in own.usable)

    def for_own_host(self, vm: Vm) -> list[Wait]:
        """Return the wait of ``vm`` for the boot of its last host, if that is under way."""
        return [_for_boot(vm.name, boot) for boot in self.own(vm).booting]

    def with_boot_of_pool(self, wait: Wait) -> Wait:
        """Return the block of a pool as a wait for the boot of its hosts, if it lacks no others."""
        if wait.cause is not WaitCause.POOL_BLOCKED:
            return wait
        datacenter = self._core.inventory.datacenter
        names = datacenter.pools[wait.subject].hosts
        hosts = self._named(*names)
        if not hosts.are_up_or_booting:
            return wait
        if hosts.booting:
            steps = self._controller_boot(wait.subject)
            return _for_boot(wait.vm, hosts.booting[-1]).followed_by(*steps)
        # The pool notices the return of a host at its next renewal.
        recent_s = self._core.clock.now() - 2 * datacenter.renewal_s
        boots = (self._core.waits.find(wait.vm, WaitCause.HOST_BOOT, name) for name in names)
        return next((replace(it, then=()) for it in boots if it and it.due_s >= recent_s), wait)

    def _without_ha(self, vm: Vm, lost_s: float) -> Wait | None:
        no_ha = why_no_ha(vm.spec, self._core.inventory.cluster(vm.spec.cluster))
        if no_ha is None:
            return None
        return Wait(vm.name, WaitCause.HA_OFF, vm.name, lost_s, other_key=no_ha.key)

    def _absence(self, vm: Vm, hosts: Candidates) -> Wait | None:
        """Return the wait of ``vm`` for one of ``hosts``; None if they are there."""
        since_s = hosts.last_report_s if hosts.last_report_s >= 0 else FIRST_SEEN
        if hosts.without_quorum and not hosts.usable:
            names = format_names([host.name for host in hosts.without_quorum], 3)
            return Wait(vm.name, WaitCause.NO_QUORUM, names, since_s)
        if hosts.booting and not hosts.usable:
            return _for_boot(vm.name, hosts.booting[0]).followed_by(
                *self._after_resets(vm.spec.cluster)
            )
        is_down = not (hosts.up or hosts.standby)
        awaits_host = vm.awaits_host
        if self._core.autostarts.is_pending(vm):
            awaits_host = any(host.maintenance for host in self.own(vm).up)
        if awaits_host:
            is_down = True
        elif not self.is_bound(vm) and hosts.may_report:
            is_down = False
        if not is_down:
            return None
        waits_for_own = awaits_host or vm.awaits_host or is_shut_down_with_host(self._core, vm)
        why = _why_no_other(vm, waits_for_own=waits_for_own)
        return Wait(vm.name, WaitCause.HOST_DOWN, _own_host(vm), since_s, detail=why)

    def _survey_named(self, *names: str) -> Candidates:
        return self._survey([*filter(None, map(self._core.inventory.known_host, names))])

    def _survey(self, hosts: Sequence[Host]) -> Candidates:
        reported_s = {host: self._core.inventory.last_report_s(host) for host in hosts}
        overdue_s = overdue_before_s(self._core)
        up = [host for host in hosts if host.reachable and reported_s[host] >= overdue_s]
        awaited = self._boots.awaited_by(hosts)
        booting = [boot for host, boot in awaited.items() if not host.withdrawn]
        may_report = (HostState.INITIALISING, HostState.ISOLATED)
        return Candidates(
            up=up,
            usable=[host for host in up if host.state is HostState.NORMAL],
            booting=sorted(booting, key=lambda boot: boot.due_s),
            without_quorum=self._without_quorum(hosts),
            standby=[host for host in hosts if host.standby],
            may_report=any(host.state in may_report for host in hosts),
            are_up_or_booting={*up, *awaited} == set(hosts),
            last_report_s=max(reported_s.values(), default=0.0),
        )

    def _without_quorum(self, hosts: Sequence[Host]) -> list[Host]:
        """Return the hosts that lack the quorum, or will after their boot."""
        inventory = self._core.inventory
        quorum = inventory.cluster(hosts[0].spec.cluster).quorum if hosts else None
        if quorum is None:
            return []
        voters = inventory.hosts_of(hosts[0].spec.cluster)
        off = {it for it in voters if it in self._boots.off or it.state is HostState.POWERED_OFF}
        if 2 * len(off) >= len(voters) + quorum.arbiter:
            return [host for host in hosts if host not in off]
        if any(map(self._boots.period_of, voters)):
            expected = set(filter(self._boots.may_vote, voters))
            is_majority = len(expected) >= least_hosts(quorum, len(voters))
            return [] if is_majority else [host for host in hosts if host in expected]
        return [host for host in hosts if host.lacks_quorum]


def _own_host(vm: Vm) -> str:
    return vm.spec.only_host or name_of(vm.host) or vm.last_host


def _for_boot(vm: str, boot: Boot) -> Wait:
    return Wait(vm, WaitCause.HOST_BOOT, boot.host.name, boot.from_s, due_s=boot.due_s)


def _why_no_other(vm: Vm, *, waits_for_own: bool) -> str:
    if vm.spec.belongs_to_host:
        return "the VM belongs to it"
    if vm.spec.pinned_to:
        return "the VM is pinned to it"
    if waits_for_own:
        return "the VM is waiting for it to come back"
    if vm.disk_copies:
        return "no host with a copy is up"
    return "it has the VM's disks" if vm.spec.local_host else "no other host is responding"
