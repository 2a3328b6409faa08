"""Records of the volumes that no VM has, or that are being attached or detached.

The VRM stores an attached volume as a part of the specification of its VM, in the inventory. Every
other volume is *loose*, and has a row in the table ``volumes``. A loose volume is *moving* while it
is being attached to a VM or detached from it. That has nothing to do with a move to another
datastore.

A *shared* volume can be attached to several VMs, its *members*. The specification of each member
has it, and it also keeps its row in ``volumes``, which never names a VM. While one VM is attaching
or detaching it, that attachment has a further row, a *moving share*, in ``moving_shares``.

A ``VolumeId`` never changes, and has two parts, which are the columns ``number`` and ``place``. For
a volume that was created with a VM, they are the number of that VM and the volume's index there at
the time. A volume that was created alone has a number that no VM gets, and place 0.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import chain

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.rpc.convert import volume_from_message, volume_to_message
from cluster.rpc.v1 import common_pb2
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.base.volume_id import VolumeId
from fusion.errors import NotFound, Refused
from fusion.spec import VolumeSpec
from fusion.storage.attached_volumes import id_of, with_volume


class VolumeState(StrEnum):
    """State of a volume. It is in the specification of a VM only while it is ``ATTACHED``.

    A volume that is created with its VM begins as ``ATTACHED``, and any other as ``CREATING``.
    Orders of operators cause these transitions::

        create    CREATING -> FREE                 if it fails: CREATING -> DELETING
        copy to   FREE -> CREATING -> FREE
        attach    FREE -> ATTACHING -> ATTACHED    if it fails: ATTACHING -> DETACHING -> FREE
        detach    ATTACHED -> DETACHING -> FREE    if it is refused: DETACHING -> ATTACHED
        remove    FREE -> DELETING -> no record

    The row of a shared volume stays ``FREE`` while VMs attach and detach it. Its moving shares are
    ``ATTACHING`` or ``DETACHING``.
    """

    CREATING = "creating"
    FREE = "free"
    ATTACHING = "attaching"
    ATTACHED = "attached"
    DETACHING = "detaching"
    DELETING = "deleting"


#: States in which the array may accept writes of a VM whose specification lacks the volume.
_MOVING = (VolumeState.ATTACHING, VolumeState.DETACHING)


class Volume:
    """Identity and specification of a volume, whether it is loose or attached."""

    __slots__ = ()

    id: VolumeId
    spec: VolumeSpec

    @property
    def title(self) -> str:
        """Name and identity, for sentences."""
        return f"{self.spec.name} ({self.id})" if self.spec.name else str(self.id)

    @property
    def entity(self) -> tuple[str, str]:
        """Identity and name, for tasks."""
        return str(self.id), self.spec.name or str(self.id)


@dataclass(slots=True, eq=False)
class LooseVolume(Volume):
    """Row of a volume that is not attached, of a shared volume, or of a moving share.

    While the state is ``ATTACHING`` or ``DETACHING``, ``vm_number`` is the number of the VM that
    gets or loses the volume. That VM may have been deleted meanwhile. In other states it is 0.
    """

    id: VolumeId
    spec: VolumeSpec
    state: VolumeState
    vm_number: int = 0

    @property
    def index(self) -> int:
        """Its index among the volumes of its VM."""
        return self.spec.index

    @property
    def moving(self) -> bool:
        """Whether it is being attached or detached."""
        return self.state in _MOVING


@dataclass(frozen=True, slots=True)
class FoundVolume(Volume):
    """Volume as operators see it, with its VM and the index there if it is attached or moving.

    A shared volume has ``members`` in place of ``vm``. Only ``VolumeLog.of_vm`` and
    ``VolumeLog.member`` return it as one member has it, with ``vm`` and ``index``.
    """

    id: VolumeId
    spec: VolumeSpec
    state: VolumeState
    vm: Vm | None = None
    index: int = 0
    members: tuple[Vm, ...] = ()

    @property
    def vms(self) -> tuple[Vm, ...]:
        """All VMs that have it."""
        return self.members or (() if self.vm is None else (self.vm,))


class VolumeLog:
    """Access to all volumes: attached ones in the inventory, and loose ones in their rows.

    The caller of a change opens the transaction. So the transaction that adds a volume to a VM also
    deletes its row, the one that removes it there also writes its row, and no crash of the VRM
    loses a volume. Outside a transaction, each write is committed by itself.
    """

    def __init__(self, core: Core) -> None:
        self._store = core.store
        self._inventory = core.inventory
        forms = {
            "id": ColumnCodec(columns=["number", "place"], write=tuple, read=VolumeId),
            "spec": ColumnCodec(columns=["volume"], write=_encode_spec, read=_decode_spec),
        }
        self._table = Table(core.store, "volumes", LooseVolume, forms=forms)
        self._loose = {each.id: each for each in self._table.read("ORDER BY number, place")}
        self._loose_by_name = KeyIndex[str, VolumeId]()
        for loose in self._loose.values():
            self._loose_by_name.put(loose.id, [loose.spec.name])
        self._share_table = Table(core.store, "moving_shares", LooseVolume, forms=forms)
        shares = self._share_table.read("ORDER BY number, place, vm_number")
        self._shares = {(each.id, each.vm_number): each for each in shares}
        for number in {loose.vm_number for loose in self.loose()}:
            self._update_moving_arrays(number)

    # Finding volumes

    def loose(self) -> Sequence[LooseVolume]:
        """Return all rows: of loose volumes, of shared ones, and of moving shares."""
        return [*self._loose.values(), *self._shares.values()]

    def totals(self) -> dict[tuple[str], int]:
        """Return the number of volumes that are not attached, by state."""
        found = [self._shown(loose).state for loose in self._loose.values()]
        states = (state for state in VolumeState if state is not VolumeState.ATTACHED)
        return {(state.value,): found.count(state) for state in states}

    def count_shared(self) -> int:
        return sum(loose.spec.shared for loose in self._loose.values())

    def get(self, volume_id: VolumeId, member: int = 0) -> LooseVolume | None:
        """Return the row of a volume, or its moving share for the VM number ``member``."""
        return self._shares.get((volume_id, member)) if member else self._loose.get(volume_id)

    def moving_shares(self, volume_id: VolumeId) -> list[LooseVolume]:
        """Return the attachments of a shared volume that are beginning or ending."""
        return [each for each in self._shares.values() if each.id == volume_id]

    def member(self, found: FoundVolume, vm: Vm) -> FoundVolume:
        """Return a volume as ``vm`` has it. Raises ``Refused`` if that does not."""
        for volume in self.of_vm(vm):
            if volume.id == found.id:
                return volume
        raise Refused(f"volume {found.title} is not attached to VM {vm.title}")

    def leaving(self, vm: Vm) -> list[int]:
        """Return the indexes of the moving volumes of ``vm``, which no other volume may get.

        Volumes that are being attached count too: a failed attachment ends with a detachment.
        """
        return [loose.index for loose in self._moving_volumes(vm.number)]

    def is_moving(self, array: str, vm_number: int) -> bool:
        """Return whether a volume on ``array`` is being attached to a VM, or detached from it.

        The array may count such a volume among those of the VM. So the deletion of the volumes of a
        deleted VM has to wait, or it would include this one.
        """
        return any(loose.spec.array == array for loose in self._moving_volumes(vm_number))

    def _moving_volumes(self, vm_number: int) -> Iterator[LooseVolume]:
        """Iterate over the volumes that are being attached to a VM or detached from it."""
        for loose in chain(self._loose.values(), self._shares.values()):
            if loose.moving and loose.vm_number == vm_number:
                yield loose

    def all(self) -> Iterator[FoundVolume]:
        """Iterate over all volumes, first those of VMs."""
        for vm in self._inventory.vms.values():
            yield from (volume for volume in self.of_vm(vm) if not volume.spec.shared)
        yield from map(self._shown, self._loose.values())

    def count(self) -> int:
        return len(self._inventory.catalog.by_own_volume) + len(self._loose)

    def titles_on(self, host: str) -> list[str]:
        """Return the local volumes of a host with their VMs, but for those of its own VMs."""
        local = (volume for volume in self.all() if volume.spec.host == host)
        found = (it for it in local if it.vm is None or not it.vm.spec.belongs_to_host)
        return [f"{it.title} of VM {it.vm.name}" if it.vm else it.title for it in found]

    def _shown(self, loose: LooseVolume) -> FoundVolume:
        """Return a loose or shared volume, in the state that operators see."""
        members = self._members(loose.id)
        states = [VolumeState.ATTACHED if members else loose.state]
        states += (share.state for share in self.moving_shares(loose.id))
        vm = self._inventory.vms.get(loose.vm_number)
        return FoundVolume(loose.id, loose.spec, states[-1], vm, loose.index, members)

    def _members(self, volume_id: VolumeId) -> tuple[Vm, ...]:
        """Return the VMs of a shared volume."""
        numbers = self._inventory.catalog.by_shared_volume.get(volume_id)
        return tuple(self._inventory.vms[number] for number in numbers)

    def of_vm(self, vm: Vm) -> Iterator[FoundVolume]:
        """Iterate over the volumes that are attached to ``vm``."""
        for index, volume in vm.spec.indexed_volumes():
            volume_id = id_of(vm.number, index, volume)
            yield FoundVolume(volume_id, volume, VolumeState.ATTACHED, vm=vm, index=index)

    def known(self, key: str | VolumeId) -> FoundVolume | None:
        """Return the volume with this name or identity, if there is one."""
        catalog = self._inventory.catalog
        if isinstance(key, str) and str(parsed := VolumeId.parse(key)) == key:
            key = parsed or key
        if isinstance(key, str):
            owners, rows = catalog.by_volume_name.get(key), self._loose_by_name.get(key)
        else:
            owners, rows = catalog.by_own_volume.get(key), [key]
        for number in owners:
            for volume in self.of_vm(self._inventory.vms[number]):
                if key in (volume.id, volume.spec.name) and not volume.spec.shared:
                    return volume
        return (
            self._shown(self._loose[rows[0]]) if key and rows and rows[0] in self._loose else None
        )

    def find(self, name: str) -> FoundVolume:
        """Return the volume with this name or identity. Raises ``NotFound``."""
        if volume := self.known(name):
            return volume
        names = filter(None, (volume.spec.name for volume in self.all()))
        hint = suggestion(name, names, "'fusion volume list' shows all volumes")
        raise NotFound(f"volume {name!r} not found; {hint}")

    # Changes, which are part of the caller's transaction

    def new_id(self) -> VolumeId:
        """Return the identity of a new volume, whose number no VM gets."""
        return VolumeId(self._store.number_objects())

    def put(
        self, volume_id: VolumeId, spec: VolumeSpec, state: VolumeState, vm_number: int = 0
    ) -> LooseVolume:
        """Create or update the row of a volume; of a shared one with a VM, its moving share."""
        spec_with_id = replace(spec, id=volume_id)
        new = LooseVolume(volume_id, spec_with_id, state, vm_number)
        if spec.shared and vm_number:
            return self._put_share(new)
        # An existing row is updated in place, since running procedures refer to it.
        loose = self._loose.setdefault(volume_id, new)
        former_vm_number = loose.vm_number
        loose.spec = spec_with_id
        loose.state = state
        loose.vm_number = vm_number
        self._table.put(loose)
        self._loose_by_name.put(volume_id, [spec.name])
        self._update_moving_arrays(former_vm_number)
        self._update_moving_arrays(vm_number)
        return loose

    def _put_share(self, new: LooseVolume) -> LooseVolume:
        share = self._shares.setdefault((new.id, new.vm_number), new)
        share.spec = new.spec
        share.state = new.state
        self._share_table.put(share)
        self._update_moving_arrays(share.vm_number)
        return share

    def configure(self, found: FoundVolume, spec: VolumeSpec) -> None:
        """Store another specification of a volume, unless that was deleted with its VM.

        All members of a shared volume get the new specification. Each keeps its own index,
        partition and attachment number.
        """
        vm = found.vm
        if spec.shared:
            self._configure_shared(found.id, spec)
        elif vm is None:
            self.put(found.id, spec, found.state)
        elif not vm.deleted:
            self._configure_in_vm(vm, found.index, spec)

    def _configure_shared(self, volume_id: VolumeId, spec: VolumeSpec) -> None:
        # The row and all members have to change at once, even if the caller has no transaction.
        with self._store.transaction():
            common_spec = replace(spec, id=volume_id, index=0, partition_offset=0)
            self.put(volume_id, common_spec, self._loose[volume_id].state)
            for vm in self._members(volume_id):
                for attached in self.of_vm(vm):
                    if attached.id == volume_id:
                        member_spec = replace(
                            common_spec,
                            attachment=attached.spec.attachment,
                            partition_offset=attached.spec.partition_offset,
                        )
                        self._configure_in_vm(vm, attached.index, member_spec)

    def _configure_in_vm(self, vm: Vm, index: int, spec: VolumeSpec) -> None:
        """Store ``spec`` as the volume at ``index`` in the specification of ``vm``."""
        vm_spec = with_volume(vm.spec, index, spec)
        # The catalog overwrites ``cpu_unsure``, which marks that the host may have other CPU
        # settings than the inventory. A change of a volume must neither set nor clear that mark.
        self._inventory.catalog.configure(vm, vm_spec, unsure=vm.cpu_unsure)

    def remove(self, loose: LooseVolume) -> None:
        """Delete the row of a volume that is now attached or gone, or a finished moving share."""
        if loose.spec.shared and loose.vm_number:
            del self._shares[loose.id, loose.vm_number]
            self._store.write(
                "DELETE FROM moving_shares WHERE number = ? AND place = ? AND vm_number = ?",
                (*loose.id, loose.vm_number),
            )
        else:
            del self._loose[loose.id]
            self._loose_by_name.remove(loose.id)
            self._store.write("DELETE FROM volumes WHERE number = ? AND place = ?", loose.id)
        self._update_moving_arrays(loose.vm_number)

    def _update_moving_arrays(self, number: int) -> None:
        """Record the arrays of a VM's moving volumes, since the VM has to be fenced there too."""
        vm = self._inventory.vms.get(number)
        if vm is not None:
            vm.moving_arrays = tuple(loose.spec.array for loose in self._moving_volumes(number))


def _encode_spec(spec: VolumeSpec) -> tuple[bytes]:
    return (volume_to_message(spec).SerializeToString(),)


def _decode_spec(volume: bytes) -> VolumeSpec:
    return volume_from_message(common_pb2.Volume.FromString(volume))
