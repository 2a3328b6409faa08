"""Freezes of guests whose volumes cannot grow, because their datastore has filled up."""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import dataclass

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.ledgers.memories import ANSWERING
from cluster.roles.agent.vms.ledgers.refusals import ArrayRefusals
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.v1 import storage_pb2
from fusion.spec import indexed


@dataclass(eq=False)
class FullDatastores:
    """Follows the answers to renewals, each of which names all volumes without room."""

    host_group: HostGroup
    copies: VmCopies
    refusals: ArrayRefusals

    def apply(self, array: str, reply: storage_pb2.RenewReply, _sent_s: float) -> None:
        index_of = dict(zip(reply.no_room_vm, reply.no_room_index, strict=True))
        for copy in list(self.copies.frozen()):
            if copy.full_arrays and copy.host in reply.host and copy.vm not in index_of:
                still_used = {volume.array for volume in copy.volumes}
                copy.full_arrays = (copy.full_arrays & still_used) - {array}
                self.refusals.unfreeze_unless_full(copy)
        if index_of:
            self._freeze(array, index_of, frozenset(reply.host))

    def _freeze(self, array: str, index_of: Mapping[int, int], hosts: Set[str]) -> None:
        datastore_of: dict[VmCopy, str] = {}
        for copy in self.copies.active():
            is_new = copy.vm in index_of and array not in copy.full_arrays
            if is_new and copy.host in hosts and self._would_write(copy):
                volume = dict(indexed(copy.volumes)).get(index_of[copy.vm])
                if volume is not None and volume.array == array:  # or else it has just left
                    copy.full_arrays |= {array}
                    datastore_of[copy] = volume.datastore

        def why(copy: VmCopy) -> str:
            return f"datastore {datastore_of[copy]} on storage {array} is full"

        self.copies.freeze(datastore_of, FreezeCause.SPACE, why)

    def _would_write(self, copy: VmCopy) -> bool:
        """Return whether a guest runs, or would do so if its storage let it."""
        if copy.causes:
            return FreezeCause.HAND_OVER not in copy.causes
        state, _ = self.host_group.guest(copy.host, copy.vm)
        return state in ANSWERING
