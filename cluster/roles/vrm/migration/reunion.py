"""VMs that "must" share a host come together on one that has room for all.

Migrations that failed may have separated them, or some wait for a start or restart on a host that
only has room for the others.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.image_orders import image_task
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from fusion.arrays import places
from fusion.errors import FusionError
from fusion.policy.availability.restarts import back_off_s
from fusion.policy.reunion import hosts_for_all
from fusion.policy.rules import NOWHERE

#: Kind of the tasks, one for each group of VMs.
KIND = "vm.reunite"

#: Kind of events about VMs that move for one that waits for a host.
ROOM = "vm.makes-room"

WAITS_FOR = "waiting for a host that can take all the VMs that must run together"


#: VMs that an event names at most.
NAMED = 5


@dataclass(eq=False)
class Reunion:
    """Moves VMs that "must" share a host to one with room for all of them.

    VMs that break a rule because it was added later are left to balancing.
    """

    core: Core
    _: KW_ONLY
    migration: MigrationService
    planner: MigrationPlanner
    placer: Placer
    standby: StandbyDestinations
    resync: HostResync

    def __post_init__(self) -> None:
        self._open: dict[Vm, Task] = {}  # by the VM for which the task was opened
        self.core.kinds.register(KIND, self._resume)

    def check(self, vms: Iterable[Vm]) -> None:
        """Open a task for each group of VMs that migrations of ``vms`` have separated.

        While further migrations or an operation on a host are under way, the last of them decides.
        """
        for vm in vms if self.placer.rules.unites else ():
            united = self.placer.rules.united_with(vm)
            if not _separated(united) or any(each in self._open for each in united):
                continue
            if all(self._is_settled(each) for each in united):
                with self.core.store.transaction():
                    task = self.core.tasks.open(KIND, vm.id, vm.name, waits_for=WAITS_FOR)
                    text = f"VMs that must share a host have been separated: {_places(united)}"
                    self.core.events.emit_about(vm, Severity.WARNING, KIND, text, task=task)
                self._begin(vm, task)

    def make_room(self, vms: Sequence[Vm]) -> dict[int, Task]:
        """Have the companions of ``vms``, which no host can take, move to one with room for all.

        If that is on standby, it is switched on first. Returns the tasks that do so, by the numbers
        of the VMs; those without such a host are left out.
        """
        found: dict[int, Task] = {}
        stuck: dict[Vm, None] = {}
        waiting = self._waiting(vms) if self.placer.rules.unites else {}
        for vm in vms if waiting else ():
            if vm in stuck:
                continue
            united = self.placer.rules.united_with(vm)
            if not any(each.host for each in united):
                stuck |= dict.fromkeys(united)  # they have no place that binds the VM
                continue
            task = next((self._open[each] for each in united if each in self._open), None)
            if task is None and not self._moves(united, waiting):
                task = self.standby.request_for_all(_members(united, waiting))
            elif task is None:
                with self.core.store.transaction():
                    task = self.core.tasks.open(KIND, vm.id, vm.name)
                    text = (
                        f"{_places(united)}, where there is no room for VM {vm.title}, so they "
                        "will move together"
                    )
                    self.core.events.emit_about(vm, Severity.INFO, ROOM, text, task=task)
                self._begin(vm, task)
            if task is not None:
                found[vm.number] = task
            else:
                stuck |= dict.fromkeys(united)
        return found

    def check_host(self, host: Host, since_s: float) -> None:
        """Call ``check`` for the VMs of all migrations from or to ``host`` since ``since_s``."""
        if self.placer.rules.unites:
            self.check(
                each.vm
                for each in self.core.migrations.all()
                if host in (each.source, each.destination) and each.queued_s >= since_s
            )

    def _is_settled(self, vm: Vm) -> bool:
        withdrawn = vm.host is not None and vm.host.withdrawn
        return not withdrawn and self.core.migrations.open_for(vm) is None

    def _resume(self, task: Task) -> None:
        vm = self.core.inventory.known_vm(task.entity)
        if vm is None:
            self.core.tasks.succeed(task)
        else:
            self._begin(vm, task)

    def _begin(self, vm: Vm, task: Task) -> None:
        self._open[vm] = task
        self.core.spawn(self._reunite(vm, task))

    async def _reunite(self, vm: Vm, task: Task) -> None:
        """Migrate VMs until those that have to be with ``vm`` are, or ``task`` is cancelled."""
        await self.resync.wait()  # before, the hosts of VMs are not certain
        attempts = 0
        while not task.ended:
            united = self.placer.rules.united_with(vm)
            waiting = self._waiting()
            moves = self._moves(united, waiting)
            await asyncio.gather(*(self._move(each, moves) for each in moves))
            if not _separated(united):
                break  # those that wait have room now, or have to go on waiting
            if not moves:
                self.standby.request_for_all(_members(united, waiting))
            attempts += 1
            await self.core.clock.sleep(back_off_s(attempts))
        del self._open[vm]
        self.core.hooks.room_made()
        if not task.ended:
            with self.core.store.transaction():
                self.core.tasks.succeed(task)
                text = f"VM {vm.title} is back on the same host as the VMs it must run with"
                self.core.events.emit_about(vm, Severity.INFO, KIND, text, task=task)

    def _waiting(self, lacking: Iterable[Vm] = ()) -> dict[Vm, None]:
        """Return the VMs that wait for a host, with those that are ``lacking`` one."""
        return dict.fromkeys([*self.placer.rules.awaited(), *lacking])

    def _moves(self, united: Sequence[Vm], waiting: Collection[Vm]) -> Mapping[Vm, Host]:
        """Return the moves that bring ``united`` to one host with room for all that run or are to
        run; empty if there is none, or all are there.

        Of several hosts, the one that has the most of their memory comes first, then the one with
        the most free memory.
        """
        vms = _members(united, waiting)
        requests = [self.placer.request_of(vm.spec) for vm in vms]
        held_by = {vm: None if vm.being_fenced else vm.host for vm in vms}
        rows = [NOWHERE if host is None else host.row for host in held_by.values()]
        hosts = replace(
            self.placer.snapshot(self.placer.kept_back()),
            tenancy=self.placer.rules.tenancy(without=united),
        )
        held = Counter[int]()
        for row, vm in zip(rows, vms, strict=True):
            held[row] += vm.spec.counted_bytes
        free_bytes = hosts.memory_free_bytes
        roomy = places(hosts_for_all(requests, rows, hosts)).tolist()
        for row in sorted(roomy, key=lambda row: (-held[row], -free_bytes[row], row)):
            target = self.core.inventory.hosts[row]
            moves = {vm: target for vm in vms if held_by[vm] is not target}
            running = [vm for vm in moves if held_by[vm] is not None]
            if all(self._can_move(vm, moves) for vm in running):
                return moves if running else {}
        return {}

    def _can_move(self, vm: Vm, moves: Mapping[Vm, Host]) -> bool:
        checks = self.planner.checks(vm, moves[vm], moves)
        return self.core.migrations.open_for(vm) is None and all(check.passed for check in checks)

    async def _move(self, vm: Vm, moves: Mapping[Vm, Host]) -> None:
        if vm.host is None or vm.being_fenced:
            return  # it follows once it starts
        try:
            task = self.migration.migrate(vm, moves[vm], moving=moves)
        except FusionError:  # another VM has taken the room
            return
        await self.core.tasks.wait_until_ended(task)


def _places(vms: Sequence[Vm]) -> str:
    """Return the hosts of ``vms``, of many the first ones."""
    named = [f"{vm.name} is on {vm.host.name}" for vm in vms if vm.host is not None]
    return ", ".join([*named[:NAMED], *(["…"] if len(named) > NAMED else [])])


def _members(united: Sequence[Vm], waiting: Collection[Vm]) -> list[Vm]:
    """Return the VMs in ``united`` that are on hosts, wake, or are ``waiting``."""
    return [vm for vm in united if vm.host or image_task(vm) or vm in waiting]


def _separated(united: Sequence[Vm]) -> bool:
    """Return whether several hosts have VMs of ``united``."""
    return len({vm.host for vm in united if vm.host is not None}) > 1
