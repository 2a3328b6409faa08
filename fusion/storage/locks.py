"""Locks of an array: the epoch of each VM that may use its volumes, and the leases of older ones.

An array grants leases to hosts that open or renew at the current epoch. It never revokes a lease:
it raises the epoch, which bars older ones from then on, and returns the time for which their
holders may still rely on their leases.
"""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, every
from fusion.errors import InvalidInput, Refused
from fusion.vms.states import vm_id

_NEVER = -math.inf


class EpochRaise(NamedTuple):
    """Epochs raised by an operation. They must be durable before the answer is sent. Shapes [R]."""

    vm_number: Ints
    epoch: Ints


class LockClaim(NamedTuple):
    """Rows granted by a renewal. Until a lock changes, the same renewal is granted the same
    rows.
    """

    rows: Ints
    revision: int


class LockTransfer(NamedTuple):
    """Outcome of an opening or a renewal. ``barred`` are the VMs that another host owns, by
    number.
    """

    barred: Ints
    raised: EpochRaise
    claim: LockClaim


class Fenced(NamedTuple):
    """Outcome of a fence: the time that leases of older epochs may last, in the order of the
    request.
    """

    remaining_s: Floats
    raised: EpochRaise


class HandOver(NamedTuple):
    """Outcome of a hand-over. ``epoch`` is the VM's present one: the new one if it was granted."""

    granted: bool
    epoch: int
    raised: EpochRaise


class Locks:
    """One lock per VM, as columns in the order of their numbers.

    Instants are on the array's own clock. Leases are not durable: after a restart of the array,
    those of the VMs of ``recall`` may last for a full lease.
    """

    def __init__(self, lease_s: float, up_s: float) -> None:
        self._lease_s = lease_s
        self._up_s = up_s
        # The first row belongs to no VM, so that every search ends at a row.
        self._number: Ints = np.array([-1], dtype=np.int64)
        self._epoch: Ints = np.zeros(1, dtype=np.int64)
        self._epoch_of: dict[int, int] = {}  # the same by number, read at every write
        self._usable: Bools = np.zeros(1, dtype=np.bool_)  # true if the VM has volumes here
        self._granted_s: Floats = np.full(1, _NEVER)  # start of the last lease, at any epoch
        self._older_end_s: Floats = np.full(1, _NEVER)  # end of the leases of older epochs
        self._revision = 0  # rises with every change that may bar a host with a claim

    # --- VMs

    def recall(self, vm_number: Ints, epoch: Ints) -> None:
        """Restore the epochs that were raised before a restart of the array."""
        self._revision += 1
        rows = self._rows_for(vm_number)
        self._epoch[rows] = epoch
        self._epoch_of.update(zip(vm_number.tolist(), epoch.tolist(), strict=True))
        self._granted_s[rows] = self._up_s
        self._older_end_s[rows] = self._up_s + self._lease_s

    def allow(self, vm_number: Ints) -> None:
        """Enable VMs whose volumes were created here."""
        self._revision += 1
        rows = self._rows_for(vm_number)
        self._usable[rows] = True

    def forbid(self, vm_number: Ints) -> None:
        """Disable VMs whose volumes were deleted. No host can open them; their epochs are kept."""
        self._revision += 1
        rows, known = self._find(vm_number)
        self._usable[rows[known]] = False

    # --- epochs and leases

    def take(self, vm_number: Ints, epoch: Ints, now_s: float) -> LockTransfer:
        """Open or renew: grant a lease from ``now_s`` to all that are not barred.

        Barred are VMs with a higher epoch, or without volumes here. Shapes [N].
        """
        rows, known = self._find(vm_number)
        usable = known & self._usable[rows]
        raised = self._raise(rows[usable], epoch[usable], now_s)
        granted = usable & (epoch == self._epoch[rows])
        held = rows[granted]
        self._granted_s[held] = now_s
        return LockTransfer(vm_number[~granted], raised, LockClaim(held, self._revision))

    def renew(self, claim: LockClaim, now_s: float) -> bool:
        """Repeat the grant of ``claim``; return False if it must be requested with ``take``."""
        if claim.revision != self._revision:
            return False
        self._granted_s[claim.rows] = now_s
        return True

    def fence(self, vm_number: Ints, epoch: Ints, now_s: float) -> Fenced:
        """Bar all epochs below ``epoch``, also of VMs that have no volumes here. Shapes [N]."""
        rows = self._rows_for(vm_number)
        raised = self._raise(rows, epoch, now_s)
        return Fenced(np.maximum(self._older_end_s[rows] - now_s, 0.0), raised)

    def age(self, before_s: float, by_s: float) -> None:
        """Let skipped time count for the leases that nobody has renewed since ``before_s``."""
        self._granted_s[self._granted_s < before_s] -= by_s
        self._older_end_s -= by_s

    def hand_over(self, vm_number: int, from_epoch: int, to_epoch: int, now_s: float) -> HandOver:
        """Transfer a VM from ``from_epoch`` to ``to_epoch``, if the former is current.

        A lease at ``to_epoch`` begins at ``now_s``. A repeated request is granted again while
        ``to_epoch`` is current. VMs without volumes here are refused. Raises ``InvalidInput``
        unless ``to_epoch`` is above ``from_epoch``.
        """
        if to_epoch <= from_epoch:
            raise InvalidInput(
                f"VM {vm_id(vm_number)} can't be handed over from epoch {from_epoch} to "
                f"{to_epoch}; epochs must increase"
            )
        rows, known = self._find(np.array([vm_number]))
        current = int(self._epoch[rows[0]]) if known[0] else 0
        usable = bool(known[0] and self._usable[rows[0]])
        if not usable or current not in (from_epoch, to_epoch):
            return HandOver(False, current, EpochRaise(rows[:0], rows[:0]))
        raised = self._raise(rows, np.array([to_epoch]), now_s)
        self._granted_s[rows] = now_s
        return HandOver(True, to_epoch, raised)

    def epochs_of(self, vm_number: Ints) -> Ints:
        """Return the current epochs of VMs; 0 for those that have none. Shapes [N]."""
        rows, known = self._find(vm_number)
        return np.where(known, self._epoch[rows], 0)

    def epoch(self, vm_number: int) -> int:
        """Return the only epoch at which the VM's volumes can be used; 0 if there was none yet."""
        return self._epoch_of.get(vm_number, 0)

    def epochs(self) -> tuple[Ints, Ints]:
        """Return the numbers and epochs of all VMs that ever had volumes or a fence here."""
        return self._number[1:].copy(), self._epoch[1:].copy()

    def check(self, vm_number: int, epoch: int) -> None:
        """Raise ``Refused`` unless ``epoch`` is the VM's current one."""
        current = self._epoch_of.get(vm_number, 0)
        if epoch < current:
            raise Refused(
                f"VM {vm_id(vm_number)} is at epoch {current} here, so epoch {epoch} is fenced: "
                "its volumes belong to another instance, and this copy is stale"
            )
        if epoch > current:
            raise Refused(
                f"VM {vm_id(vm_number)} is still at epoch {current} here, not {epoch}; open its "
                "volumes first"
            )

    def _raise(self, rows: Ints, epoch: Ints, now_s: float) -> EpochRaise:
        """Raise the epochs of ``rows`` that are lower. Their leases then belong to older epochs."""
        higher = rows[epoch > self._epoch[rows]]
        if not len(higher):
            return EpochRaise(higher, higher)
        self._revision += 1
        np.maximum.at(self._epoch, rows, epoch)
        self._older_end_s[higher] = self._granted_s[higher] + self._lease_s
        raised = EpochRaise(self._number[higher], self._epoch[higher])
        self._epoch_of.update(zip(raised.vm_number.tolist(), raised.epoch.tolist(), strict=True))
        return raised

    # --- rows

    def _find(self, vm_number: Ints) -> tuple[Ints, Bools]:
        """Return the rows of VMs, and whether these VMs have a row."""
        rows = np.minimum(self._number.searchsorted(vm_number), len(self._number) - 1)
        return rows, self._number[rows] == vm_number

    def _rows_for(self, vm_number: Ints) -> Ints:
        """Return the rows of VMs, adding missing ones."""
        rows, known = self._find(vm_number)
        if every(known):
            return rows
        fresh = np.unique(vm_number[~known])
        self._revision += 1  # rows shift
        at = self._number.searchsorted(fresh)
        self._number = np.insert(self._number, at, fresh)
        self._epoch = np.insert(self._epoch, at, 0)
        self._usable = np.insert(self._usable, at, False)
        self._granted_s = np.insert(self._granted_s, at, _NEVER)
        self._older_end_s = np.insert(self._older_end_s, at, _NEVER)
        return self._number.searchsorted(vm_number)
