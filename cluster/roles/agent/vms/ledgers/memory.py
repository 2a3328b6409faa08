"""Ledger of a guest in its memory, with the callers that wait for its entries."""

from __future__ import annotations

import asyncio
import math
from dataclasses import dataclass, field

from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.errors import Silent
from fusion.errors import Refused
from fusion.spec import VolumeSpec, indexed
from fusion.storage.attached_volumes import id_of
from fusion.vms.guest.ledger import Ledger, LedgerEntry


class GuestSilent(Silent):
    """The guest does not answer, or must not answer now."""


@dataclass(slots=True, eq=False)
class LedgerMemory:
    """Ledger in the memory of one boot of a guest, for its volume ``index``."""

    copy: VmCopy
    boot: int
    ledger: Ledger
    volume: VolumeSpec
    index: int = 0
    reading: asyncio.Task[bool | None] | None = None
    complete: bool = False  # the volume has been read back
    writing: bool = False  # a write is under way
    ended: bool = False  # it is no longer written
    closing: bool = False  # the volume is about to be detached
    full: bool = False  # the last write found no room
    io_error: str = ""  # with which it has ended
    used_s: float = -math.inf  # instant of the last new entry
    sent_s: float = math.inf  # first attempt of the write that is under way
    write_by_s: float = math.inf  # when the pending entries are written
    late: int = 0  # writes in a row that exceeded their time limit
    logged: object = None  # status of the last failure since a write succeeded
    changed: Signal = field(default_factory=Signal)  # set when the writer has to check again
    #: Set when the storage of its guest is back, which ends the pause after a failed write.
    storage_back: Signal = field(default_factory=Signal)
    waiters: dict[tuple[str, int], list[asyncio.Future[bool]]] = field(default_factory=dict)

    def check_no_error(self) -> None:
        """Raise ``GuestSilent`` if this memory has ended with an I/O error."""
        if self.io_error:
            what = f"an I/O error on volume {self.index}"
            raise GuestSilent(f"{self.copy} had {what}: {self.io_error}")

    def check_attached(self) -> None:
        """Raise ``GuestSilent`` if the guest is about to lose the volume, or has lost it."""
        if self.closing:
            raise GuestSilent(f"volume {self.index} of {self.copy} is being detached")

    def settle(self, client: str, number: int, *, written: bool) -> None:
        """Notify the callers that wait for an entry whether it was written."""
        for future in self.waiters.pop((client, number), ()):
            if not future.done():  # its caller no longer waits
                future.set_result(written)

    def settle_written(self, entry: LedgerEntry) -> None:
        """Notify the callers that wait for an entry, or for one that it has overwritten."""
        self.settle(entry.client, entry.number, written=True)
        if entry.overwrites:
            for client, number in list(self.waiters):
                if client == entry.client and number < entry.number:
                    self.settle(client, number, written=True)

    def end(self) -> None:
        """Notify all waiting callers that their entries will not be written."""
        self.ended = True
        for entry in list(self.waiters):
            self.settle(*entry, written=False)


def volume_named(copy: VmCopy, name: str) -> tuple[int, VolumeSpec]:
    """Return the index and the volume that ``name`` denotes. Raises ``Refused``."""
    for index, volume in indexed(copy.volumes):
        if name in (str(index), volume.name, str(id_of(copy.vm, index, volume))):
            return index, volume
    raise Refused(f"volume {name!r} not found on {copy}; attach it, or specify another one")
