"""Copies of VMs on hosts, each with an epoch and with a lease on every array of its volumes."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, Flag, auto

from cluster.roles.agent.vms.output_gate import OutputGate
from fusion.spec import VolumeSpec
from fusion.vms.guest_faults.disk_wait import DiskWait
from fusion.vms.states import vm_id


class FreezeCause(Flag):
    """Reason why a host froze a VM."""

    LEASE = auto()  # a lease has ended: frozen until all are renewed
    SPACE = auto()  # its datastore is full: frozen until the pending write succeeds
    HAND_OVER = auto()  # frozen until its home array has decided which host has it
    MEMORY = auto()  # its swapped pages cannot be read back: frozen until they can


NOT_FROZEN = FreezeCause(0)


class Beginning(Enum):
    """Way in which a VM came to its host."""

    BOOT = auto()
    ARRIVAL = auto()  # with its memory, from another host
    WAKE = auto()  # with its memory, from an image


@dataclass(slots=True, eq=False)
class VmCopy:
    """Copy of a VM on a host, from its start to its end there.

    A lease ends ``lease_s`` after the renewal was *sent*. The array counts from its receipt, so the
    lease never ends earlier there than here.
    """

    host: str
    vm: int
    name: str
    epoch: int
    volumes: tuple[VolumeSpec, ...]
    until_s: dict[str, float]  # end of the lease on each array; empty: it needs none
    causes: FreezeCause = NOT_FROZEN
    gate: OutputGate | None = None  # while its output waits for a standby
    beginning: Beginning = Beginning.BOOT
    written_s: float = -math.inf  # last write of its guest that an array has acknowledged
    disk_wait: DiskWait | None = None  # while a guest with a disk timeout waits for storage
    full_arrays: frozenset[str] = frozenset()  # on which one of its volumes has no room to grow
    lease_until_s: float = field(init=False)  # end of the first lease, or infinity

    def __post_init__(self) -> None:
        self.lease_until_s = min(self.until_s.values(), default=math.inf)

    def __str__(self) -> str:
        return f"VM {vm_id(self.vm)} ({self.name})"

    @property
    def disk_waited_s(self) -> float:
        """Time that counts towards the disk timeout of its guest."""
        return 0.0 if self.disk_wait is None else self.disk_wait.waited_s

    def leased(self, now_s: float) -> bool:
        """Return whether every lease is valid, so that the VM may run."""
        return now_s < self.lease_until_s

    def answers(self, now_s: float) -> bool:
        """Return whether its guest may send and answer: not frozen, with valid leases."""
        return self.causes is NOT_FROZEN and now_s < self.lease_until_s

    @property
    def changes_owner(self) -> bool:
        """Return whether its home array decides on its owner, and may bar its epoch meanwhile."""
        return FreezeCause.HAND_OVER in self.causes or (
            self.gate is not None and self.gate.changing
        )

    def may_be_elsewhere(self, now_s: float) -> bool:
        """Return whether another host may run the VM by now; until that is decided, nobody hears
        the guest here.
        """
        return FreezeCause.HAND_OVER in self.causes or (
            self.gate is not None and now_s >= self.gate.alone_until_s
        )

    def set_volumes(self, volumes: tuple[VolumeSpec, ...], until_s: Mapping[str, float]) -> None:
        """Give it these volumes; ``until_s`` has its leases on arrays that it did not use."""
        arrays = dict.fromkeys(volume.array for volume in volumes)
        self.volumes = volumes
        leases = {**self.until_s, **until_s}
        self.until_s = {array: leases[array] for array in arrays}
        self.lease_until_s = min(self.until_s.values())

    def ended(self, now_s: float) -> list[str]:
        """Return the arrays on which its lease has ended."""
        return [array for array, until_s in self.until_s.items() if until_s <= now_s]

    def extend_lease(self, array: str, until_s: float) -> None:
        """Note a renewal; a late answer never shortens a lease."""
        extend_leases((self,), array, until_s)


def extend_leases(copies: Iterable[VmCopy], array: str, until_s: float) -> None:
    """Note a renewal of all ``copies``."""
    for copy in copies:
        leases = copy.until_s
        if until_s > leases.get(array, math.inf):  # it may have lost its volumes there meanwhile
            leases[array] = until_s
            copy.lease_until_s = until_s if len(leases) == 1 else min(leases.values())


@dataclass(slots=True)
class CopyTable:
    """All copies of a process by host and VM number."""

    _table: dict[tuple[str, int], VmCopy] = field(default_factory=dict)

    def add(self, copy: VmCopy) -> None:
        """Add ``copy``; it replaces an earlier one of the same VM on the same host."""
        self._table[copy.host, copy.vm] = copy

    def get(self, host: str, vm: int) -> VmCopy | None:
        return self._table.get((host, vm))

    def has(self, copy: VmCopy) -> bool:
        """Return whether ``copy`` is still the current one."""
        return self._table.get((copy.host, copy.vm)) is copy

    def keep(self, there: Iterable[tuple[str, int]]) -> list[VmCopy | None]:
        """Remove all copies but those in ``there``, and return the copies there."""
        keys = list(there)
        found = [self._table.get(key) for key in keys]
        kept = zip(keys, found, strict=True)
        self._table = {key: copy for key, copy in kept if copy is not None}
        return found

    def drop(self, copy: VmCopy) -> None:
        if self.has(copy):
            del self._table[copy.host, copy.vm]


def apply_renewal(
    sent: Sequence[VmCopy],
    epochs: Sequence[int],
    array: str,
    *,
    hosts: Collection[str],
    barred: Collection[int],
    until_s: float,
) -> list[VmCopy]:
    """Apply the answer to a renewal on ``array``: extend leases, and return the void copies.

    The renewal named the copies ``sent`` at these ``epochs``. It arrived for ``hosts``, and
    ``barred`` has the numbers of VMs that belong to later epochs. If two hosts have copies of such
    a VM, only the older copy is certainly void; the next renewal decides about the other. A copy
    that received a later epoch in the meantime is left alone too.
    """
    newest: dict[int, int] = {}
    for copy, epoch in zip(sent, epochs, strict=True):
        if copy.vm in barred:
            newest[copy.vm] = max(newest.get(copy.vm, 0), epoch)
    named = [copy.vm for copy in sent if copy.vm in newest]
    void = []
    for copy, epoch in zip(sent, epochs, strict=True):
        if copy.host not in hosts or array not in copy.until_s:
            continue
        if copy.vm not in newest:
            copy.extend_lease(array, until_s)
        elif copy.epoch != epoch:
            continue
        elif epoch < newest[copy.vm] or named.count(copy.vm) == 1:
            void.append(copy)
    return void
