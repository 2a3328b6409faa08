"""Order of the writes of a volume, of which late duplicates are refused."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple, cast

from cluster.roles.storage.store import Write
from fusion.errors import FusionError, Refused, ReservationConflict
from fusion.vms.states import vm_id


class Sender(NamedTuple):
    """Origin of a request for a shared volume: a VM, and the index that the volume has there."""

    vm_number: int
    volume: int
    epoch: int
    attachment: int
    order: int = 0  # 0: the request has none


class WriteOrder:
    """Last write that was applied to each volume.

    A write that its host repeated after a time limit may arrive twice, the second time after later
    writes of the same blocks. Such a message does not outlive this process, so nothing is stored.
    """

    def __init__(self) -> None:
        self._applied: dict[tuple[int, int], tuple[int, int]] = {}  # epoch and order

    def apply(self, write: Write, order: int, act: Callable[[Write], None]) -> None:
        """Call ``act`` with ``write``, unless one with a higher ``order`` was applied at its epoch.

        Those with 0 have no order. Raises ``Refused``, and the errors of ``act``.
        """
        volume = write.vm_number, write.volume
        epoch, last = self._applied.get(volume, (0, 0))
        if order and epoch == write.epoch and order < last:
            raise Refused(
                f"write {last} to volume {write.volume} of VM {vm_id(write.vm_number)} was "
                f"already applied, and write {order} would undo it"
            )
        act(write)
        if order:
            self._applied[volume] = write.epoch, order


@dataclass(slots=True)
class _Answered:
    """Last order of a VM, with the requests that had it and their answers."""

    epoch: int
    order: int
    answers: list[tuple[object, object]] = field(default_factory=list)


class MemberOrder:
    """Last write or reservation command of each VM for each shared volume, with its answer.

    Another VM may write between a request and its duplicate, so that is never carried out again.
    Nothing is stored, as in ``WriteOrder``.
    """

    def __init__(self) -> None:
        self._last: dict[tuple[int, int], _Answered] = {}  # by VM and index

    def once[Answer](self, sender: Sender, request: object, act: Callable[[], Answer]) -> Answer:
        """Return the result of ``act``, or the one that an equal ``request`` of this order had.

        Raises ``FusionError`` for a lower order, which voids no copy, and the errors of ``act``.
        """
        vm_number, index, epoch, _, order = sender
        if not order:
            return act()
        last = self._last.get((vm_number, index))
        if last is None or last.epoch != epoch or last.order < order:
            last = self._last[vm_number, index] = _Answered(epoch, order)
        if order < last.order:
            raise FusionError(
                f"request {order} from VM {vm_id(vm_number)} for volume {index} was ignored "
                f"because request {last.order} has already run"
            )
        # Two parts of a guest may send different requests within the same microsecond.
        for earlier, answer in last.answers:
            if earlier == request:
                if isinstance(answer, ReservationConflict):
                    raise ReservationConflict(str(answer))
                return cast("Answer", answer)
        try:
            result = act()
        except ReservationConflict as conflict:
            last.answers.append((request, ReservationConflict(str(conflict))))
            raise
        last.answers.append((request, result))
        return result

    def forget(self, vm_number: int, index: int) -> None:
        self._last.pop((vm_number, index), None)
