"""Requests to hibernate VMs and to wake them: checks, the choice of a host, and cancellation."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.procedure import ImageProcedure
from cluster.roles.vrm.inventory.history import WAITING
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.image_orders import (
    CANCELLED,
    HIBERNATE,
    WAKE,
    ImageOrder,
    ImageOrderLog,
    OrderCause,
)
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.migration_check import check_not_migrating, check_unprotected
from cluster.roles.vrm.vms.starter import waits_for
from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by, caused_by
from fusion.errors import Refused
from fusion.hosts.cpu_models import has_all_of
from fusion.policy.placement import place_all
from fusion.vms.states import VmAction, next_state


class _NoRoom(Refused):
    """No host in use can take a VM that is to wake."""


@dataclass(eq=False)
class Hibernation:
    """Hibernates VMs, and wakes them on any host with room.

    A wake for which no host in use has room waits for one on standby.
    """

    core: Core
    _: KW_ONLY
    orders: ImageOrderLog
    procedure: ImageProcedure
    placer: Placer
    resync: HostResync

    def __post_init__(self) -> None:
        self._admission = AdmissionControl(self.core.inventory, self.resync)
        self._without_host: dict[int, Vm] = {}  # VMs that wait for a host on standby, by number
        for kind in (HIBERNATE, WAKE):
            self.core.kinds.register(kind, self._resume)

    def hibernate(self, vm: Vm, request_id: str, cause: OrderCause = OrderCause.COMMAND) -> Task:
        """Hibernate a running VM. Raises ``Refused`` if that is not possible now, or ever."""
        self._check(vm, VmAction.HIBERNATE)
        assert vm.host is not None, "it runs"
        check_unprotected(vm)
        if vm.spec.passthrough_gpu:
            raise Refused(
                blocked_by(
                    ObstacleKind.DEVICE,
                    f"VM {vm.title} uses its host's {vm.spec.gpu} GPU, and GPU memory can't be "
                    "saved; shut the VM down instead",
                )
            )
        if not vm.spec.volumes:
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} has no volumes, so there is no array to save its memory to; "
                    "stop it instead",
                )
            )
        vm.holds.check(vm.title, Hold.CHANGE)
        with self.core.store.transaction():
            task = self.core.tasks.open(HIBERNATE, vm.id, vm.name, request_id)
            order = self.orders.add(vm, task, wakes=False, cause=cause)
            self.procedure.begin(order, vm.host)
        return task

    def wake(
        self,
        vm: Vm,
        request_id: str,
        cause: OrderCause = OrderCause.COMMAND,
        only_on: Host | None = None,
    ) -> Task:
        """Wake a hibernated VM, on any host that can take it or ``only_on`` one.

        Raises ``Refused`` if it is not hibernated, or no host has room, not even one on standby.
        """
        self._check(vm, VmAction.WAKE)
        found = self._find_host(vm, only_on) if self.resync.over else None
        reason = ""
        if not isinstance(found, Host):
            reason = waits_for(found) if found else "waiting for all hosts to report"
        with self.core.store.transaction():
            task = self.core.tasks.open(
                WAKE, vm.id, vm.name, request_id, waits_for=reason, mode=name_of(only_on)
            )
            order = self.orders.add(vm, task, wakes=True, cause=cause)
            if isinstance(found, Host):
                self.procedure.begin(order, found)
        if not isinstance(found, Host):
            self.core.spawn(self._wake_later(order, found))
        return task

    def last_cause(self, vm: Vm) -> OrderCause:
        """Return the reason for which ``vm`` is hibernated: by command if no order is on record."""
        order = self.orders.last_hibernation(vm)
        return order.cause if order is not None else OrderCause.COMMAND

    async def cancel(self, task: Task) -> None:
        """Cancel ``task``. Raises ``Refused`` if the array decides already, or has decided."""
        order = self.orders.of_task(task)
        self.core.tasks.check_cancellable(task)
        if order is None or order.outcome == WAITING:
            with self.core.store.transaction():
                self.core.tasks.cancel(task)
                if order is not None:
                    self.orders.end(order, CANCELLED)
        else:
            await self.procedure.cancel(order)

    def _check(self, vm: Vm, action: VmAction) -> None:
        check_not_migrating(vm, self.core.migrations)
        next_state(vm.title, vm.state, action)
        migration = self.core.migrations.open_for(vm)
        if migration is not None:
            raise Refused(
                f"VM {vm.title} is about to migrate; cancel task {migration.task.id} first"
            )

    def _find_host(self, vm: Vm, only_on: Host | None) -> Host | Task:
        """Return a host for ``vm``, or the task that brings one. Raises ``Refused`` without any."""
        if only_on is not None:
            self._check_host(vm, only_on)
        try:
            host = only_on or self._choose_host(vm)
        except _NoRoom:
            coming = self._request_host(vm)
            if coming is None:
                raise
            return coming
        for _, reserve in self._admission.hosts_for_starts([vm]):
            self.core.hooks.reserve_needed(vm, reserve)
        return host

    def _check_host(self, vm: Vm, host: Host) -> None:
        """Raise ``Refused`` if ``vm`` cannot wake on ``host`` now."""
        why = self._admission.refuse([vm]).get(vm.number) or self.placer.why_not_on(vm, host)
        if not why and host.name in self._lacking(vm):
            why = f"{host.name}'s CPUs may not support instructions that the VM uses"
        if why:
            raise Refused(caused_by(f"VM {vm.title} stays hibernated: {why}", why))

    def _choose_host(self, vm: Vm) -> Host:
        """Return the host that the placement policy prefers.

        Raises ``_NoRoom`` if none has room, and ``Refused`` if admission control needs the room.
        """
        restores_vrm = self.core.management.restores_vrm(vm)
        if not restores_vrm and (refused := self._admission.refuse([vm])):
            lasting = self._admission.refuse([vm], with_standby=True)
            why = LackOfRoom(f"VM {vm.title} stays hibernated: {refused[vm.number]}")
            raise Refused(why) if lasting else _NoRoom(why)
        hosts = self.placer.snapshot(self.placer.kept_back(avoided=self._lacking(vm)))
        request = self.placer.request_of(vm.spec)
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        (decision,) = place_all([request], hosts, self.placer.policy_of(cluster))
        if decision.host is None and restores_vrm:
            decision = self.placer.place_as_failover(vm, self._lacking(vm))
        if decision.host is None:
            raise _NoRoom(
                caused_by(f"VM {vm.title} stays hibernated: {decision.why}", decision.why)
            )
        return self.core.inventory.host(decision.host)

    def _lacking(self, vm: Vm) -> list[str]:
        """Return the hosts that lack instructions which the guest may use.

        Without a baseline these are all instructions of the host that it was powered on at.
        """
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        order = self.orders.last_hibernation(vm)
        last = order.place.spec.cpu_generation if order is not None else ""  # of older images
        needed = "" if cluster.cpu_baseline else vm.image_cpu or last
        return [
            host.name
            for host in self.core.inventory.hosts_of(cluster.name)
            if needed and not has_all_of(host.spec.cpu_generation, needed)
        ]

    # Hosts on standby

    def request_room(self, vms: Sequence[Vm]) -> None:
        """Request hosts on standby for those of ``vms`` that no host in use could take."""
        if self.resync.over and (lacking := self.placer.without_host(vms)):
            self.core.standby_hosts.make_room([*lacking])

    def _request_host(self, vm: Vm) -> Task | None:
        """Request a host for ``vm``; return the task that brings it or its room, if there is one.

        Other VMs that wait are in the request too, so that each gets room.
        """
        lacking = self._lacking(vm)
        off = [host for host in self.core.inventory.hosts_of(vm.spec.cluster) if not host.reachable]
        if off and all(host.name in lacking for host in off):
            return None
        waiting = {**self._without_host, vm.number: vm}
        return self.core.standby_hosts.make_room([*waiting.values()]).get(vm.number)

    async def _wake_later(self, order: ImageOrder, coming: Task | None = None) -> None:
        """Wake a VM once the free resources of all hosts are known, and one of them has room."""
        vm = order.vm
        await self.resync.wait()
        try:
            while True:
                if coming is not None:
                    self._without_host[vm.number] = vm
                    await self.core.tasks.wait_until_ended(coming)
                if order.ended:
                    return  # it was cancelled
                try:
                    found = self._find_host(vm, self.core.inventory.known_host(order.task.mode))
                except Refused as refusal:
                    self.procedure.refuse(order, str(refusal))
                    return
                if isinstance(found, Host):
                    with self.core.store.transaction():
                        self.core.tasks.begin(order.task)
                        self.procedure.begin(order, found)
                    return
                coming = found
                self.core.tasks.set_wait_reason(order.task, waits_for(coming))
        finally:
            self._without_host.pop(vm.number, None)

    def _resume(self, task: Task) -> None:
        """Continue an order that a restart of the VRM interrupted."""
        order = self.orders.of_task(task)
        if order is None:
            self.core.tasks.fail(task, "the VRM was restarted before the task started")
            return
        order.vm.holds.take(task, Hold.PLACE)
        if order.outcome == WAITING:
            self.core.spawn(self._wake_later(order))
        else:
            self.procedure.resume(order)
