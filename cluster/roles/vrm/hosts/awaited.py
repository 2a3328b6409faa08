"""VMs that wait for hosts on standby."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.tasks import Task

#: Heartbeat intervals in which VMs have to reach a host that has come for them; until then power
#: management leaves it on.
ARRIVAL_INTERVALS = 30


@dataclass(frozen=True, slots=True)
class _Wait:
    """Host for which a VM waits, and the task that brings it. The VM was on ``source`` then, if on
    any host.
    """

    vm: Vm
    source: Host | None
    host: Host
    task: Task


@dataclass(eq=False)
class AwaitedHosts:
    """The last request of each VM for a host, until the VM had time to reach it.

    A migration that waits for its turn, or is under way, takes as long as it takes.
    """

    core: Core

    def __post_init__(self) -> None:
        self._waits: dict[int, _Wait] = {}  # by the number of the VM

    def add(self, vm: Vm, host: Host, task: Task) -> None:
        """Record that ``vm`` waits for ``host``, which ``task`` brings."""
        self._waits[vm.number] = _Wait(vm, vm.host, host, task)

    def vms(self, but: Collection[Vm]) -> list[tuple[int, Vm]]:
        """Return the VMs that wait, with the rows of their hosts, without ``but`` some."""
        left_out = {vm.number for vm in but}
        return [
            (wait.host.row, wait.vm)
            for wait in self._current()
            if not wait.task.ended and wait.vm.number not in left_out
        ]

    def hosts(self) -> list[Host]:
        """Return the hosts that VMs wait for, or have yet to reach."""
        return [wait.host for wait in self._current()]

    def _current(self) -> list[_Wait]:
        self._waits = {
            number: wait for number, wait in self._waits.items() if not self._is_over(wait)
        }
        return list(self._waits.values())

    def _is_over(self, wait: _Wait) -> bool:
        if wait.vm.deleted or wait.vm.host is not wait.source:
            return True  # it has a place
        if not wait.task.ended or self.core.migrations.open_for(wait.vm) is not None:
            return False
        late_s = wait.task.ended_s + ARRIVAL_INTERVALS * self.core.interval_s
        return self.core.clock.now() > late_s
