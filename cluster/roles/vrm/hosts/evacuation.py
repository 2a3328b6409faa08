"""Evacuation of hosts by live migration, and the return of their VMs."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.clearing import HostClearing
from cluster.roles.vrm.hosts.actions import VmsOfHost
from cluster.roles.vrm.hosts.cancellation import GroupAborted, GroupCancellation, GroupCancelled
from cluster.roles.vrm.inventory.migration_log import CANCELLED, MOVED, STAYED, Migration
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1.common_pb2 import NO_CONVERGENCE_GIVE_UP, MigrationSettings
from fusion.base.reasons import caused_by, explain_room_once, is_lack_of_room
from fusion.errors import FusionError, Refused
from fusion.hosts.states import HostState
from fusion.policy.obstacles import why_not_empty
from fusion.unknowns.scope import unknowns_of_refusal
from fusion.unknowns.sentences import unknown_sentences
from fusion.vms.states import TRANSIENT, VmState

#: Attempts to move the VMs of a host; each uses the present state of the other hosts.
ATTEMPTS = 3

#: VMs that a message names at most, each with the reason for which it stays.
NAMED = 5

#: Reason for which a VM stays after its migration was cancelled.
KEPT = "an operator cancelled its migration"


@dataclass(eq=False)
class Evacuation:
    """Moves all VMs of a host to others, and back.

    All migrations are requested at once, in the planned sequence; the migration queue limits their
    number at a time. Obstacles that are known in advance are reported before any VM moves. VMs
    without room on the hosts in use wait for hosts on standby.
    """

    core: Core
    _: KW_ONLY
    migration: MigrationService
    planner: MigrationPlanner
    standby: StandbyDestinations
    pairs: HostClearing
    resync: HostResync
    host_power: HostPower
    cancellation: GroupCancellation

    def check(self, host: Host, *, wakes: bool, with_disks: bool = False) -> None:
        """Raise ``Refused`` with names and reasons if VMs of ``host`` cannot be moved, not even to
        hosts on standby if it ``wakes`` these.
        """
        vms = [vm for vm in self._vms_to_move(host) if not self.pairs.can_switch(vm)]
        with self.planner.taking_disks(vm for vm in vms if with_disks and vm.spec.local_host):
            _, stay = self._plan(host, vms) if wakes else self.planner.evacuation(host, vms)
        if stay:
            why = why_not_empty(stay)
            site = self.core.inventory.datacenter
            unknowns = unknowns_of_refusal({host.name}, site, lacks_room=is_lack_of_room(why))
            text = "; ".join((why, *unknown_sentences(unknowns)))
            raise Refused(caused_by(f"host {host.name} can't be evacuated: {text}", why))

    def _plan(
        self, host: Host, vms: Sequence[Vm], failed: Collection[str] = ()
    ) -> tuple[list[tuple[Vm, Host]], dict[str, str]]:
        """Return a destination for each of ``vms``, and the reasons of those without one, by name.

        Those without room on hosts in use get hosts on standby, for which their migrations wait.
        """
        moves, stay = self.planner.evacuation(host, vms, failed)
        wanted: list[Host] = []
        while stay:
            stuck = [vm for vm in vms if vm.name in stay]
            found = self.standby.choose_all(stuck, [*failed, *(each.name for each in wanted)])
            if not found:
                break
            wanted += found
            more, left = self.planner.evacuation_once_on(host, stuck, found)
            moves += more
            stay = {name: why if is_lack_of_room(why) else stay[name] for name, why in left.items()}
        return moves, stay

    def incoming(self, host: Host) -> list[Vm]:
        """Return the VMs that migrate to ``host``."""
        return [each.vm for each in self._migrations_to(host)]

    async def evacuate(self, host: Host, task: Task) -> None:
        """Move all VMs away from ``host`` for ``task``, including those that migrate to it.

        Raises ``FusionError`` if some stay, and ``GroupCancelled`` after a cancellation.
        VMs that have moved by then stay at their destinations.
        """
        try:
            with self.cancellation.cancellable(task):
                await self._move_all(host, task)
        except GroupCancelled:
            requested = self._requested(host, task)
            await self.cancellation.end_migrations([each for each in requested if not each.ended])
            raise GroupCancelled(self._progress(host, task)) from None
        except GroupAborted as reason:  # the host is needed before its migrations have ended
            for migration in self._requested(host, task):
                self.migration.give_way(migration)
            progress = self._progress(host, task)
            raise FusionError(f"host {host.name} stays in service: {reason}; {progress}") from None

    async def bring_back(self, host: Host, task: Task) -> tuple[str, bool]:
        """Move the VMs that had to leave ``host`` back; return a summary, and whether all are back.

        Raises ``GroupCancelled`` if the operator cancels the task: the other VMs stay elsewhere.
        """
        had_left = self.core.evacuated.of(host)
        try:
            with self.cancellation.cancellable(task):
                result = await self._return_vms(host, task, had_left)
        except GroupAborted as reason:
            for migration in self._returning(host, had_left):
                self.migration.give_way(migration)
            result = f"moving its VMs back was stopped: {reason}", False
        except GroupCancelled:
            await self.cancellation.end_migrations(self._returning(host, had_left))
            back = sum(vm.number in had_left for vm in self.core.inventory.workloads_on(host))
            self.core.evacuated.forget(host)
            raise GroupCancelled(f"{back} of the {len(had_left)} evacuated VMs are back") from None
        self.core.evacuated.forget(host)
        return result

    def _returning(self, host: Host, had_left: Sequence[int]) -> list[Migration]:
        incoming = [each for each in self.core.migrations.open() if each.destination is host]
        return [each for each in incoming if each.vm.number in had_left]

    async def _return_vms(
        self, host: Host, task: Task, had_left: Sequence[int]
    ) -> tuple[str, bool]:
        await self.resync.wait()
        await self._read_space()
        known = [self.core.inventory.vms.get(number) for number in had_left]
        away = [vm for vm in known if vm is not None and vm.host not in (None, host)]
        stay = await self._move([(vm, host) for vm in away], task, evacuates=False)
        ours = (it for it in self.core.migrations.all() if it.queued_s >= task.started_s)
        again = [(it.vm, host) for it in ours if it.vm.name in stay and _may_have_given_up(it)]
        stay |= await self._move(list(dict(again).items()), task, evacuates=False, singly=True)
        stay = {vm.name: stay[vm.name] for vm in away if vm.name in stay and vm.host is not host}
        back = len(away) - len(stay)
        summary = (
            f"{back} of the {len(away)} evacuated VMs are back"
            if away
            else "no VMs had been moved off it"
        )
        if stay:
            summary += f"; still on other hosts: {_with_reasons(stay)}"
        return summary, not stay

    async def _move_all(self, host: Host, task: Task) -> None:
        await self.resync.wait()  # after a restart of the VRM
        await self.host_power.wait_until_ready(host)
        for vm in [it for it in self.core.inventory.workloads_on(host) if it.spec.local_host]:
            await self.core.resume.wait_for(vm)  # it boots here, and moves only then
        attempts = 0
        while True:
            stay, missing = await self._attempt(host, task)
            if not (self.core.inventory.workloads_on(host) or self._migrations_to(host)):
                return
            if not missing:  # else the next host on standby has its turn
                attempts += 1
            if attempts == ATTEMPTS:
                why = why_not_empty(stay)
                raise FusionError(caused_by(f"host {host.name} still has VMs: {why}", why))
            await self._settle(host)

    async def _attempt(self, host: Host, task: Task) -> tuple[dict[str, str], bool]:
        """Move the VMs that can move now; return the others with reasons, by name.

        The second value is whether a host on standby did not come on for them.

        Destinations of failed migrations come last: they may be dead, though undetected yet.
        """
        requested = self._requested(host, task)
        kept = {each.vm for each in requested if each.state == CANCELLED}
        failed = {name_of(each.destination) for each in requested if each.state == STAYED}
        await self.pairs.switch_over(vm for vm in self._vms_to_move(host) if vm not in kept)
        if with_disks := task.mode == VmsOfHost.MIGRATE_WITH_DISKS:
            await self._read_space()
        to_move = self._vms_to_move(host)
        with self.planner.taking_disks(vm for vm in to_move if with_disks and vm.spec.local_host):
            destinations, stay = self._plan(host, [vm for vm in to_move if vm not in kept], failed)
        stay |= {vm.name: KEPT for vm in to_move if vm in kept}
        off = {each for _, each in destinations if each.state is not HostState.NORMAL}
        singly = any(map(_may_have_given_up, requested))
        stay |= await self._move(destinations, task, evacuates=True, singly=singly)
        for migration in self.core.migrations.under_way():  # earlier ones, from and to the host
            if host in (migration.source, migration.destination):
                await self.core.tasks.wait_until_ended(migration.task)
        return stay, any(not each.reachable for each in off)

    async def _read_space(self) -> None:
        with suppress(FusionError):  # each migration reports that
            await self.planner.disks.read_space()

    def _requested(self, host: Host, task: Task) -> list[Migration]:
        """Return the migrations from ``host`` for ``task``, also those from before a restart."""
        return [
            each
            for each in self.core.migrations.all()
            if each.evacuates and each.source is host and each.queued_s >= task.started_s
        ]

    def _progress(self, host: Host, task: Task) -> str:
        moved = [each for each in self._requested(host, task) if each.state == MOVED]
        stay = len(self.core.inventory.workloads_on(host))
        if not moved:
            return f"none of its VMs had moved, {stay} still on it"
        left = _with_reasons({each.vm.name: f"to {each.target.name}" for each in moved})
        return f"{len(moved)} of its VMs had already moved, {stay} still on it; moved: {left}"

    async def _settle(self, host: Host) -> None:
        """Wait until temporary obstacles to migrations are over."""
        await self.core.clock.sleep(self.core.interval_s)
        for vm in self._vms_to_move(host):
            while vm.host is host and vm.state in TRANSIENT:
                await asyncio.shield(vm.next_settled())

    def _vms_to_move(self, host: Host) -> list[Vm]:
        return [
            vm
            for vm in self.core.inventory.workloads_on(host)
            if self.core.migrations.active(vm) is None
        ]

    def _migrations_to(self, host: Host) -> list[Migration]:
        return [each for each in self.core.migrations.under_way() if each.destination is host]

    async def _move(
        self,
        destinations: Sequence[tuple[Vm, Host]],
        task: Task,
        *,
        evacuates: bool,
        singly: bool = False,
    ) -> dict[str, str]:
        """Migrate VMs to their ``destinations``; return those that stayed with reasons, by name."""
        stay: dict[str, str] = {}
        migrations, moving = [], dict(destinations)
        sources = {vm: vm.host for vm in moving}
        for vm, destination in destinations:
            if vm.host is not sources[vm]:  # it has left while others moved
                del moving[vm]
                continue
            if self.core.migrations.open_for(vm) is None:
                # A VM with local volumes is only planned, or away, if they were to go with it.
                how = MigrationSettings(with_disks=bool(vm.spec.local_host))
                try:
                    self.migration.migrate(vm, destination, how, evacuates=evacuates, moving=moving)
                except FusionError as error:
                    stay[vm.name] = str(error)
                    continue
            migration = self.core.migrations.open_for(vm)
            assert migration is not None
            migrations.append(migration)
            if singly:
                with self.core.tasks.awaiting_others(task):
                    await self.core.tasks.wait_until_ended(migration.task)
                del moving[vm]
                self.core.tasks.progress(task, len(migrations) / len(destinations))
        ended = 0

        async def follow(migration: Migration) -> None:
            nonlocal ended
            with self.core.tasks.awaiting_others(task):
                await self.core.tasks.wait_until_ended(migration.task)
            ended += 1
            self.core.tasks.progress(task, ended / len(destinations))
            if migration.task.reason:
                stay[migration.vm.name] = migration.task.reason

        await asyncio.gather(*map(follow, migrations))
        for vm in (each.vm for each in migrations if each.vm.spec.container):
            if vm.state is VmState.REBOOTING:  # the next host can't be evacuated before it runs
                with self.core.tasks.awaiting_others(task):
                    await asyncio.shield(vm.next_settled())
        return stay


def _may_have_given_up(migration: Migration) -> bool:
    """Return whether a migration may have failed only because it shared its link."""
    gives_up = migration.settings.no_convergence == NO_CONVERGENCE_GIVE_UP
    return gives_up and migration.state == STAYED and migration.progress.round > 0


def _with_reasons(why: Mapping[str, str]) -> str:
    """Return names of VMs with reasons; of many, the first ones and their number."""
    named = [f"{name} ({reason})" for name, reason in explain_room_once(why.items())[:NAMED]]
    more = [f"{len(why) - NAMED} more"] if len(why) > NAMED else []
    return ", ".join(named + more)
