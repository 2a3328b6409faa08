"""Ledgers as a part of the guest memory that migrates, hibernates or goes to a standby."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.ledgers.memories import LedgerMemories, ledger_end
from cluster.roles.agent.vms.ledgers.memory import LedgerMemory
from cluster.roles.agent.vms.ledgers.writer import (
    LedgerWriter,
)
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event, Question
from fusion.errors import NotFound, Refused
from fusion.spec import indexed
from fusion.vms.guest.ledger import MEMBER_MARK, pack, unpack
from fusion.vms.states import vm_id


@dataclass(eq=False, kw_only=True)
class LedgerTransfer:
    """Packs the ledgers of a guest and continues them elsewhere, with their unwritten entries."""

    host_group: HostGroup
    copies: VmCopies
    memories: LedgerMemories
    writer: LedgerWriter
    clock: Clock

    def __post_init__(self) -> None:
        #: Memory of a member of a guest cluster, which goes with the ledgers; empty for others.
        self.pack_member = Question[[VmCopy], bytes](lambda copy: b"")
        self.member_arrived = Event[[VmCopy, bytes]]()

    def export_ledger(self, host: str, vm: int) -> bytes:
        """Return the ledgers of a guest during its hand-over, for ``import_ledger``.

        It is empty if none was read back yet. A write under way may still take effect or
        not; the destination repeats it. Raises ``Refused`` if there is no hand-over.
        """
        copy = self.copies.get(host, vm)
        if copy is None or FreezeCause.HAND_OVER not in copy.causes:
            raise Refused(f"VM {vm_id(vm)} hasn't been handed over; its guest may still be writing")
        ledgers, member = self.pack_ledgers(host, vm), self.pack_member(copy)
        return ledgers + MEMBER_MARK + member if member else ledgers

    def pack_ledgers(self, host: str, vm: int) -> bytes:
        """Return the ledgers of a guest as they are at this instant, for ``import_ledger``."""
        return pack(
            {
                memory.index: memory.ledger
                for memory in self.memories.of_guest(host, vm)
                if memory.complete and self.memories.state_of(memory) is not None
            }
        )

    def import_ledger(self, host: str, vm: int, data: bytes) -> None:
        """Continue the ledgers of a guest that arrived; pending entries are written at once.

        Raises ``InvalidInput`` if ``data`` did not come from ``export_ledger``, and ``NotFound`` if
        the VM is not on ``host``.
        """
        copy = self.copies.get(host, vm)
        if copy is None:
            raise NotFound(f"received a ledger for VM {vm_id(vm)}, which is not on host {host}")
        _, _, member = data.partition(MEMBER_MARK)
        if member:
            self.member_arrived(copy, member)
        volumes = dict(indexed(copy.volumes))
        sizes = {index: ledger_end(volume) for index, volume in volumes.items()}
        for index, ledger in unpack(data, sizes).items():
            _, boot = self.host_group.guest(host, vm)
            self.memories.wake_writers([self.memories.get(host, vm, index)])
            memory = self.memories.add(
                LedgerMemory(copy, boot, ledger, volumes[index], index, complete=True)
            )
            self.writer.write_by(memory, self.clock.now())
