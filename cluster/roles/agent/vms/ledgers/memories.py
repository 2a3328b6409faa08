"""Ledgers in the memory of all guests of a process."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.ledgers.memory import LedgerMemory, volume_named
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from fusion.errors import NotFound, Refused
from fusion.spec import VolumeSpec, indexed
from fusion.vms.guest.ledger import Ledger
from fusion.vms.states import VmState, vm_id

#: States in which a guest answers clients, except during a hand-over.
ANSWERING = frozenset({VmState.RUNNING, VmState.MIGRATING})

#: Host, number of the VM, and index of the volume.
_Key = tuple[str, int, int]


def ledger_end(volume: VolumeSpec) -> int:
    """Return the end of the part of a volume that has the ledger of one guest."""
    return volume.partition_offset + volume.partition_bytes if volume.shared else volume.size_bytes


@dataclass(eq=False, kw_only=True)
class LedgerMemories:
    """Finds the ledger of each volume of a guest, and replaces it after each boot.

    A ledger exists from the first request of a client on, so guests without clients cost nothing.
    """

    host_group: HostGroup
    copies: VmCopies
    clock: Clock

    def __post_init__(self) -> None:
        self._by_volume: dict[_Key, LedgerMemory] = {}
        self.added = Event[[LedgerMemory]]()

    def __iter__(self) -> Iterator[LedgerMemory]:
        return iter(self._by_volume.values())

    def get(self, host: str, vm: int, index: int) -> LedgerMemory | None:
        """Return the last memory for volume ``index`` of a VM; it may have ended."""
        return self._by_volume.get((host, vm, index))

    def of_guest(self, host: str, vm: int) -> list[LedgerMemory]:
        """Return the ledgers in the memory of a guest."""
        copy = self.copies.get(host, vm)
        if copy is None or len(copy.volumes) == 1:  # the usual case
            keys = [(host, vm, copy.volumes[0].index if copy is not None else 0)]
        else:
            keys = [(host, vm, index) for index, _ in indexed(copy.volumes)]
        return [self._by_volume[key] for key in keys if key in self._by_volume]

    def current(self, vm: int, name: str = "") -> tuple[LedgerMemory, VmState]:
        """Return the memory of the guest of a VM for a volume, and the VM's present state."""
        copy = self.copies.newest(vm)
        if copy is None:
            raise NotFound(f"no host here has VM {vm_id(vm)}")
        state, boot = self.host_group.guest(copy.host, vm)
        index, volume = copy.volumes[0].index if copy.volumes else 0, None
        if name not in ("", str(index)):
            index, volume = volume_named(copy, name)
        memory = self._by_volume.get((copy.host, vm, index))
        if memory is None or memory.copy is not copy or memory.boot != boot or memory.ended:
            if not copy.volumes:
                raise Refused(f"{copy} has no volumes, so its guest has no ledger; attach a volume")
            memory = self._renew(copy, boot, memory, volume or copy.volumes[0], index)
        memory.check_attached()
        return memory, state

    def _renew(
        self,
        copy: VmCopy,
        boot: int,
        before: LedgerMemory | None,
        volume: VolumeSpec,
        index: int,
    ) -> LedgerMemory:
        # Writes of the same epoch may still be under way, so new ones go behind them.
        same = (
            before is not None
            and before.copy.epoch == copy.epoch
            and before.volume.attachment == volume.attachment
        )
        floor = before.ledger.next_offset if before is not None and same else 0
        kept = {key: one for key, one in self._by_volume.items() if self.copies.has(one.copy)}
        self.wake_writers(
            [before, *(one for key, one in self._by_volume.items() if key not in kept)]
        )
        self._by_volume = kept
        ledger = Ledger(ledger_end(volume), max(floor, volume.partition_offset))
        ledger.read_to = volume.partition_offset
        return self.add(LedgerMemory(copy, boot, ledger, volume, index))

    def add(self, memory: LedgerMemory) -> LedgerMemory:
        copy = memory.copy
        self._by_volume[copy.host, copy.vm, memory.index] = memory
        self.added(memory)
        return memory

    def state_of(self, memory: LedgerMemory) -> VmState | None:
        """Return the state of the VM, while its guest still uses this memory."""
        copy = memory.copy
        if memory.ended or not self.copies.has(copy):
            return None
        try:
            state, boot = self.host_group.guest(copy.host, copy.vm)
        except NotFound:
            return None
        return state if boot == memory.boot and state is not VmState.STOPPED else None

    def wake_writers(self, memories: Iterable[LedgerMemory | None]) -> None:
        """Wake the writers of memories; those of memories that are no longer used then end."""
        for memory in memories:
            if memory is not None:
                memory.changed.set()

    def resize(self, host: str, vm: int, index: int, volume: VolumeSpec) -> None:
        """Let a guest see the new size, limits and datastore of a volume."""
        memory = self._by_volume.get((host, vm, index))
        if memory is not None:
            if memory.volume.qos != volume.qos:
                memory.changed.set()  # it may wait for its former limits
            memory.volume, memory.ledger.volume_bytes = volume, ledger_end(volume)

    def unwritten(self, host: str, vm: int) -> int:
        """Return the number of entries that a guest has in memory only."""
        return sum(len(memory.ledger.pending) for memory in self.of_guest(host, vm))

    def unused_for_s(self, vm: int) -> float:
        """Return the time since a client gave the guest of a VM an entry; -1 if none has here."""
        copy = self.copies.newest(vm)
        used_s = (
            [memory.used_s for memory in self.of_guest(copy.host, vm)] if copy is not None else []
        )
        last_s = max(used_s, default=-math.inf)
        return -1.0 if last_s == -math.inf else self.clock.now() - last_s
