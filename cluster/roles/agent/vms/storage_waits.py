"""Guests that cannot use their storage, for the guest record and for disk timeouts."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Sequence

from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1.storage_pb2 import RenewReply
from cluster.runtime.hooks import Event
from fusion.availability.guest_record.entries import DownCause

#: Time without an answer from which a guest waits for its storage, and is not just slow.
LEAST_WAIT_S = 1.0


class StorageWaits:
    """Finds silent arrays and unserved volumes from the lease renewals of a process.

    A wait counts from the last answer, so it can begin up to one renewal too early, and never late.
    """

    def __init__(self) -> None:
        self._answered_s: dict[str, float] = {}  # last answer, by array
        self._asked_s: dict[str, float] = {}  # first request after that answer
        self._silent: set[str] = set()
        #: Beginning of each wait for a volume, by pool.
        self._unserved_s: dict[str, dict[VmCopy, float]] = {}
        #: Called when ``wait_of`` may return something else.
        self.changed = Event[[]]()
        #: Called whenever a renewal shows that waits begin, last or end.
        self.checked = Event[[]]()
        #: Called with a copy, and the beginning and the end of a wait that is over already.
        self.stalled = Event[[VmCopy, float, float]]()
        self._short_stall_ids: dict[str, float] = {}  # of the last one, by pool

    def note_request(self, array: str, now_s: float) -> None:
        self._check_silence(array, now_s)
        self._asked_s.setdefault(array, now_s)
        if array in self._silent:
            self.checked()

    def note_answer(
        self, array: str, now_s: float, asked: Sequence[VmCopy], unserved: Collection[int]
    ) -> None:
        """Note an answer about the copies ``asked``; ``unserved`` has numbers of their VMs."""
        self._check_silence(array, now_s)
        is_change = array in self._silent
        if unserved or self._unserved_s.get(array):
            is_change |= self._note_unserved(array, asked, set(unserved))
        self._silent.discard(array)
        self._asked_s.pop(array, None)
        self._answered_s[array] = now_s
        if is_change:
            self.changed()
        if is_change or unserved:
            self.checked()

    def note_short_stall(
        self, pool: str, now_s: float, asked: Sequence[VmCopy], stall: RenewReply.ShortStall
    ) -> None:
        if self._short_stall_ids.get(pool) != stall.id:
            self._short_stall_ids[pool], to_s = stall.id, now_s - stall.age_s
            for copy in asked:
                self.stalled(copy, to_s - stall.lasted_s, to_s)

    def silent_arrays(self) -> set[str]:
        """Return the arrays that do not answer; callable from any thread."""
        return self._silent.copy()

    def has_verdicts_on(self, arrays: Iterable[str]) -> bool:
        """Return whether each of ``arrays`` has answered or is silent; callable from any thread."""
        return all(array in self._answered_s or array in self._silent for array in arrays)

    def wait_of(self, copy: VmCopy) -> tuple[DownCause, float] | None:
        """Return what the guest of ``copy`` waits for and since when; None if it does not wait."""
        for array in copy.until_s:
            if array in self._silent:
                return DownCause.STORAGE_WAIT, self._last_served_s(copy, array)
            if copy in self._unserved_s.get(array, ()):
                return DownCause.VOLUME_UNSERVED, self._unserved_s[array][copy]
        return None

    def forget(self, copy: VmCopy) -> None:
        for waiting in self._unserved_s.values():
            waiting.pop(copy, None)

    def _check_silence(self, array: str, now_s: float) -> None:
        is_overdue = now_s - self._asked_s.get(array, now_s) >= LEAST_WAIT_S
        if is_overdue and array not in self._silent:
            self._silent.add(array)
            self.changed()

    def _note_unserved(self, pool: str, asked: Sequence[VmCopy], unserved: set[int]) -> bool:
        """Return whether other copies wait for ``pool`` than before."""
        waiting = self._unserved_s.setdefault(pool, {})
        before = set(waiting)
        for copy in asked:
            if copy.vm in unserved:
                waiting.setdefault(copy, self._last_served_s(copy, pool))
            else:
                waiting.pop(copy, None)
        return waiting.keys() != before

    def _last_served_s(self, copy: VmCopy, array: str) -> float:
        answered_s = self._answered_s.get(array, -math.inf)
        # A write shows nothing about the other volumes of its guest.
        return max(answered_s, copy.written_s) if len(copy.volumes) == 1 else answered_s
