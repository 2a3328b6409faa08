"""Orders about volumes: each is checked and stored, and then carried out as a task."""

from __future__ import annotations

from collections import Counter
from dataclasses import KW_ONLY, dataclass, field, replace

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.placement.local_places import LocalPlaces
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.copies import COPY, VolumeCopies
from cluster.roles.vrm.volumes.moves import MIGRATE, VolumeMoves
from cluster.roles.vrm.volumes.procedure import (
    ATTACH,
    CREATE,
    DETACH,
    REMOVE,
    RESIZE,
    VolumeProcedure,
)
from cluster.roles.vrm.volumes.sharing_checks import SharingChecks
from cluster.roles.vrm.volumes.sources import CopySource, CopySources
from cluster.roles.vrm.volumes.volume_log import FoundVolume, Volume, VolumeLog, VolumeState
from fusion.base import plausible
from fusion.base.names import suggestion
from fusion.base.reasons import is_lack_of_room
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import DEFAULT_VOLUME_BYTES, VmSpec, VolumeSpec
from fusion.storage.attached_volumes import free_index, with_volume, without_volume
from fusion.storage.shared_volumes import MAX_MEMBERS, free_partition
from fusion.units import format_size
from fusion.vms.rules import name_violations, volume_violations


@dataclass(slots=True)
class CheckedMoves:
    """Effects of moves that were checked together, and have not begun."""

    taken_bytes: Counter[str] = field(default_factory=Counter)  # by datastore
    specs: dict[Vm, VmSpec] = field(default_factory=dict)  # of the VMs of their volumes


@dataclass(eq=False)
class VolumeOrders:
    """Stores orders about volumes, and begins them.

    Each request raises ``FusionError``, with nothing changed, if it is not possible.
    """

    core: Core
    _: KW_ONLY
    log: VolumeLog
    checks: VolumeChecks
    sharing: SharingChecks
    procedure: VolumeProcedure
    sources: CopySources
    copies: VolumeCopies
    moves: VolumeMoves
    places: LocalPlaces
    datastores: ArrayClient

    def create(
        self, name: str, wanted: VolumeSpec, request_id: str, source: str = "", vm: Vm | None = None
    ) -> Task:
        """Create a volume that no VM has, on its datastore or on the first one.

        With a ``source``, it gets the content, and unless others are wanted the size and datastore
        of that. If the host of a local datastore is open, it is that of its future ``vm``.
        """
        origin = self.sources.find(source) if source else None
        if origin is not None:
            wanted = replace(
                wanted,
                datastore=wanted.datastore or origin.spec.datastore,
                size_bytes=wanted.size_bytes or origin.size_bytes,
            )
            _check_fits(origin, wanted.size_bytes)
        spec = self._checked(name, wanted, vm)
        if spec.shared:
            spec = replace(spec, partition_bytes=spec.size_bytes // MAX_MEMBERS)
        with self.core.store.transaction():
            if origin is not None:
                spec = self.copies.numbered(spec.with_data_of(origin.spec))
            volume = self.log.put(self.log.new_id(), spec, VolumeState.CREATING)
            task = self._open(CREATE, volume, request_id)
            if origin is not None:
                self.copies.begin(volume, origin, task)
        if origin is None:
            self.core.spawn(self.procedure.create(volume, task))
        return task

    def copy(self, source: str, name: str, request_id: str) -> Task:
        """Replace the content of a volume that no VM has by that of ``source``."""
        found, origin = self.log.find(name), self.sources.find(source)
        self.checks.check_free(found)
        self.checks.check_without_snapshots(found)
        if origin.volume == found.id:
            raise Refused(f"volume {found.title} already contains a copy of {origin.title}")
        _check_fits(origin, found.spec.size_bytes)
        with self.core.store.transaction():
            spec = self.copies.numbered(found.spec.with_data_of(origin.spec))
            volume = self.log.put(found.id, spec, VolumeState.CREATING)
            task = self._open(COPY, found, request_id)
            self.copies.begin(volume, origin, task)
        return task

    def remove(self, name: str, request_id: str) -> Task:
        """Delete a volume that no VM has."""
        found = self.log.find(name)
        self.checks.check_free(found)
        self.checks.check_without_snapshots(found)
        with self.core.store.transaction():
            volume = self.log.put(found.id, found.spec, VolumeState.DELETING)
            task = self._open(REMOVE, found, request_id)
        self.core.spawn(self.procedure.delete(volume, task))
        return task

    def attach(
        self,
        name: str,
        vm: Vm,
        request_id: str,
        index: int | None = None,
        *,
        launching: bool = False,
    ) -> Task:
        """Attach a volume to a VM that runs or is stopped, at ``index`` or at the lowest free one.

        The first volume of a VM that has none is attached while that is stopped. A VM that is
        ``launching`` is kept for the caller, which starts it later.
        """
        found = self.log.find(name)
        spec, details = found.spec, ""
        if spec.shared:
            self.sharing.check_joinable(found, vm, launching=launching)
            spec, details = self._with_partition(found, vm), f" {vm.number}"
        else:
            self.checks.check_free(found)
            self.checks.check_attachable(vm, spec.array)
        index = free_index(vm.spec, self.log.leaving(vm), index)
        self.places.check_reaches(vm, index, spec)
        return self.begin_attaching(found, spec, vm, index, request_id, details=details)

    def begin_attaching(
        self,
        found: FoundVolume,
        spec: VolumeSpec,
        vm: Vm,
        index: int,
        request_id: str,
        *,
        details: str = "",
    ) -> Task:
        """Store an attachment that has been checked, and begin it."""
        with self.core.store.transaction():
            # The number is one of snapshots: each has what was attached before it.
            spec = replace(self.copies.numbered(spec), index=index)
            volume = self.log.put(found.id, spec, VolumeState.ATTACHING, vm.number)
            task = self._open(ATTACH, found, request_id, details)
        vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self.procedure.attach(volume, vm, task))
        return task

    def _with_partition(self, found: FoundVolume, vm: Vm) -> VolumeSpec:
        """Return the specification of a shared volume with a partition that no other VM has."""
        others = [self.log.member(found, each) for each in found.vms]
        size_bytes = max(1, found.spec.partition_bytes)
        taken = {
            each.spec.partition_offset // size_bytes
            for each in (*others, *self.log.moving_shares(found.id))
        }
        return replace(found.spec, partition_offset=free_partition(vm.number, taken) * size_bytes)

    def detach(
        self, name: str, request_id: str, *, drop_snapshots: bool = False, vm: Vm | None = None
    ) -> Task:
        """Detach a volume from its VM, which runs or is stopped; a shared one from ``vm``."""
        found = self.log.find(name)
        if found.spec.shared:
            return self._detach_shared(found, vm, request_id)
        if vm is not None:
            self.log.member(found, vm)
        vm = found.vm
        if vm is None or found.state is not VolumeState.ATTACHED:
            raise Refused(f"volume {found.title} is {found.state}, so there is nothing to detach")
        self.checks.check_detachable(found, vm, drop_snapshots=drop_snapshots)
        self.sharing.check_keeps_first(found, vm)
        return self.begin_detaching(found, vm, request_id)

    def begin_detaching(self, found: FoundVolume, vm: Vm, request_id: str) -> Task:
        """Store a detachment that has been checked, and begin it."""
        with self.core.store.transaction():
            spec = replace(found.spec, index=found.index)
            volume = self.log.put(found.id, spec, VolumeState.DETACHING, vm.number)
            self.procedure.configure(vm, without_volume(vm.spec, found.index))
            task = self._open(DETACH, found, request_id)
        vm.holds.take(task, Hold.CHANGE)
        self.procedure.hold(volume, vm, task)  # before another order can start the VM
        self.core.spawn(self.procedure.detach(volume, vm, task))
        return task

    def _detach_shared(self, found: FoundVolume, named: Vm | None, request_id: str) -> Task:
        vm = self.sharing.leaving_vm(found, named)
        with self.core.store.transaction():
            task = self._open(DETACH, found, request_id, f" {vm.number}")
        self.procedure.shared_detachment.begin(self.log.member(found, vm), vm, task)
        return task

    def resize(self, name: str, size_bytes: int, request_id: str) -> Task:
        """Enlarge a volume, also of a running VM."""
        found = self.log.find(name)
        before_bytes = found.spec.size_bytes
        if size_bytes <= before_bytes:
            raise Refused(
                f"volume {found.title} is {format_size(before_bytes)}, and volumes can only grow; "
                "specify a larger size"
            )
        self._check_size(replace(found.spec, size_bytes=size_bytes))
        self.checks.check_changeable(found)
        with self.core.store.transaction():
            task = self._open(RESIZE, found, request_id, f" {size_bytes}")
        for vm in found.vms:
            vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self.procedure.resize(found, size_bytes, task))
        return task

    def migrate(self, name: str, datastore: str, request_id: str) -> Task:
        """Move a volume to another datastore."""
        found = self.log.find(name)
        target = self._checked_target(found, datastore)
        with self.core.store.transaction():
            task = self._open(MIGRATE, found, request_id)
            self.moves.begin(found, target, task)
        return task

    async def check_move(self, name: str, datastore: str, earlier: CheckedMoves) -> None:
        """Make the checks of ``migrate`` and of its task, and add the move to ``earlier``."""
        if why := self.core.management.why_down():
            raise Refused(why)
        found = self.log.find(name)
        vm = found.vm
        vm_spec = earlier.specs.get(vm) if vm is not None else None
        target = self._checked_target(found, datastore, vm_spec)
        earlier.taken_bytes[target.datastore] += await self.moves.room.check(
            found, target.array, target.datastore, earlier.taken_bytes[target.datastore]
        )
        if vm is not None:
            earlier.specs[vm] = with_volume(vm_spec or vm.spec, found.index, target)

    def is_usable(self, datastore: str) -> bool:
        """Return whether ``create`` accepts a thin volume there, which would then be served."""
        try:
            self._checked("", VolumeSpec(datastore, "", DEFAULT_VOLUME_BYTES, thin=True), None)
        except FusionError:
            return False
        return self.core.pools.is_served(datastore)

    def _checked_target(
        self, found: FoundVolume, datastore: str, vm_spec: VmSpec | None = None
    ) -> VolumeSpec:
        """Return the specification of a volume after its move, when its VM has ``vm_spec``."""
        target = self._placed(replace(found.spec, datastore=datastore), found.vm)
        if not datastore or target.datastore == found.spec.datastore:
            raise InvalidInput(
                f"datastore: volume {found.title} is already on {found.spec.datastore}; specify "
                "another one"
            )
        self.moves.checks.check(found, target.array)
        self.places.check_usable(found.spec)
        if found.vm is not None and target.host != found.spec.host:
            self.places.check_reaches(found.vm, found.index, target, vm_spec)
            self.moves.checks.check_without_links(found.vm, found.spec, target)
        return target

    def _checked(self, name: str, wanted: VolumeSpec, vm: Vm | None) -> VolumeSpec:
        """Return the specification of a new volume, with its array."""
        if not self.datastores.array_of:
            raise Refused("this datacenter has no storage arrays, so it has no volumes")
        if name:
            for violation in name_violations(name):
                raise InvalidInput(str(violation))
            if self.log.known(name) or name.startswith("vol-"):
                raise InvalidInput(f"name: volume {name} already exists; choose another name")
        return self._placed(replace(wanted, name=name).with_data_of(None), vm)

    def _placed(self, wanted: VolumeSpec, vm: Vm | None = None) -> VolumeSpec:
        """Return a specification with the array of its datastore, by default of the first one."""
        array_of = self.datastores.array_of
        spec = self.places.place_volume(wanted, vm)
        datastore = spec.datastore
        if datastore not in array_of:
            hint = suggestion(datastore, array_of, f"available: {', '.join(array_of)}")
            raise InvalidInput(f"datastore: {datastore!r} not found; {hint}")
        self.datastores.catalog.check_admits(datastore)
        self._check_size(spec)
        return spec

    def _check_size(self, spec: VolumeSpec) -> None:
        for violation in volume_violations(spec, self.datastores.capacity_bytes[spec.datastore]):
            if is_lack_of_room(violation.problem):  # the usual remedy is one for files
                remedy = "expand the datastore, or choose another"
                raise InvalidInput(str(replace(violation, remedy=remedy)))
            raise InvalidInput(str(violation))
        try:
            plausible.VOLUME.check(spec.size_bytes)
        except InvalidInput as problem:
            raise InvalidInput(f"size: {problem}") from None

    def _open(self, kind: str, volume: Volume, request_id: str, details: str = "") -> Task:
        mode = f"{volume.id}{details}"
        return self.core.tasks.open(kind, *volume.entity, request_id, mode=mode)


def _check_fits(source: CopySource, size_bytes: int) -> None:
    if size_bytes < source.size_bytes:
        raise InvalidInput(
            f"size: {source.title} is {format_size(source.size_bytes)}, which doesn't fit in "
            f"{format_size(size_bytes)}"
        )
