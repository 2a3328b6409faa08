"""Volumes of VMs: created on the arrays before the VM, and deleted after it."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayClient, repeat_while_silent
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.placement.local_places import LocalPlaces
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.roles.vrm.tasks.joint_calls import JointCalls
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import DEFAULT_VOLUME_BYTES, VmSpec, VolumeSpec
from fusion.vms.rules import volume_violations
from fusion.vms.states import VmState

#: VMs whose volumes one request creates or deletes.
AT_ONCE = 2_000

#: Attempts to create volumes on an array, one renewal interval apart.
ATTEMPTS = 10


@dataclass(eq=False)
class VmVolumes:
    """Creates and deletes volumes. Deletions are stored until the arrays have confirmed them."""

    core: Core
    _: KW_ONLY
    arrays: ArrayClient
    places: LocalPlaces
    retry_s: float

    def __post_init__(self) -> None:
        self._creation = JointCalls(
            self.arrays.create_volumes, at_most=AT_ONCE, spawn=self.core.spawn
        )
        self._to_delete: dict[str, dict[int, None]] = {name: {} for name in self.arrays.specs}
        for array, number in self.core.store.read("SELECT array, vm_number FROM doomed_volumes"):
            self._to_delete.setdefault(array, {})[number] = None
        self._deletion_added = Broadcast()

    def with_volumes(self, spec: VmSpec, *, is_empty: bool = False) -> VmSpec:
        """Return ``spec`` with the place of each volume, and with a default volume if it has none.

        Raises ``InvalidInput`` if the datastore of a volume does not exist, or if a volume has no
        size or is thick and larger than its datastore; ``Refused`` if that admits no volumes.
        """
        requested = spec.volumes
        if not requested and self.arrays.array_of:
            requested = (VolumeSpec("", "", DEFAULT_VOLUME_BYTES),)
        requested = self.places.placed(replace(spec, volumes=requested), is_empty=is_empty).volumes
        volumes = tuple(self._with_array(place, volume) for place, volume in enumerate(requested))
        return replace(spec, volumes=volumes)

    def on_open_datastores(self, spec: VmSpec) -> VmSpec:
        """Return a VM of the datacenter file, with substitutes for datastores that were closed or
        deleted since the launch. Raises ``Refused`` if there is none.
        """
        volumes = tuple(map(self.arrays.catalog.on_open_datastore, spec.volumes))
        return spec if volumes == spec.volumes else replace(spec, volumes=volumes)

    def check_any(self, spec: VmSpec) -> None:
        """Raise ``Refused`` if a VM has no volume, although there are arrays to decide on it."""
        if not spec.volumes and self.arrays.array_of:
            raise Refused(f"VM {spec.name} has no volume to boot from; attach one first")

    def _with_array(self, place: int, volume: VolumeSpec) -> VolumeSpec:
        where = f"vm.volumes[{place}]"
        if volume.shared:
            raise InvalidInput(f"{where}.shared: create a shared volume separately, then attach it")
        array = self.arrays.array_of.get(volume.datastore)
        if array is None:
            known = ", ".join(self.arrays.array_of) or "none"
            raise InvalidInput(
                f"{where}.datastore: {volume.datastore!r} not found; available: {known}"
            )
        self.arrays.catalog.check_admits(volume.datastore)
        for violation in volume_violations(volume, self.arrays.capacity_bytes[volume.datastore]):
            raise InvalidInput(
                caused_by(f"{violation.place(where)}: {violation.sentence}", violation.problem)
            )
        volume = replace(volume, partition_offset=0, partition_bytes=0).with_data_of(None)
        return replace(volume, array=array, index=0, name="", attachment=0, id=None)

    # Creating

    async def create(self, vms: Sequence[Vm]) -> dict[int, str]:
        """Create the volumes of ``vms`` in state creating, which become stopped.

        Deletes a VM whose volumes cannot all be created, and returns the reasons by number.
        """
        creating = [vm for vm in vms if vm.state is VmState.CREATING]
        refused: dict[int, str] = {}
        async with asyncio.TaskGroup() as calls:
            for array in dict.fromkeys(array for vm in creating for array in vm.spec.arrays):
                there = [vm for vm in creating if array in vm.spec.arrays]
                calls.create_task(self._create_on(array, there, refused))
        with self.core.store.transaction():
            for vm in creating:
                if vm.number in refused:
                    self.delete(vm)
            self.core.inventory.catalog.created([vm for vm in creating if vm.number not in refused])
        return refused

    async def _create_on(self, array: str, vms: Sequence[Vm], refused: dict[int, str]) -> None:
        for first in range(0, len(vms), AT_ONCE):
            batch = vms[first : first + AT_ONCE]
            create = partial(self._creation.ask, array, batch)
            try:
                refused.update(
                    await repeat_while_silent(
                        create, ATTEMPTS, clock=self.core.clock, gap_s=self.retry_s
                    )
                )
            except FusionError as error:
                refused.update({vm.number: str(error) for vm in batch})

    # Deleting

    def delete(self, vm: Vm) -> None:
        """Delete ``vm`` from the inventory, and its volumes as soon as their arrays answer."""
        with self.core.store.transaction():
            self.core.inventory.catalog.delete(vm)
            for array in vm.spec.arrays:
                self._to_delete.setdefault(array, {})[vm.number] = None
                self.core.store.write(
                    "INSERT OR IGNORE INTO doomed_volumes VALUES (?, ?)", (array, vm.number)
                )
        self._deletion_added.notify()

    async def keep_deleting(self) -> None:
        """Delete the stored volumes on all arrays, until cancelled."""
        async with asyncio.TaskGroup() as arrays:
            for array in self._to_delete:
                arrays.create_task(self._keep_deleting(array))

    async def _keep_deleting(self, array: str) -> None:
        silent = array in active_objects(self.core.store, "volume.delete")
        while True:
            if not self._to_delete[array]:
                await self._deletion_added.wait()
                continue
            is_detaching = self.core.volumes.is_detaching
            doomed = [each for each in self._to_delete[array] if not is_detaching(array, each)]
            numbers = doomed[:AT_ONCE]
            if not numbers:
                await self.core.clock.sleep(self.retry_s)
                continue
            try:
                await self.arrays.delete_volumes(array, numbers)
            except FusionError as error:
                if not silent:
                    self.core.events.emit(
                        Severity.WARNING,
                        "volume.delete",
                        f"the volumes of {len(numbers)} deleted VMs haven't been deleted yet: "
                        f"{error}",
                        about=array,
                    )
                silent = True
                await self.core.clock.sleep(self.retry_s)
                continue
            with self.core.store.transaction():
                if silent:
                    text = f"array {array} is deleting the volumes of deleted VMs again"
                    self.core.events.emit(Severity.INFO, "volume.delete", text, about=array)
                silent = False
                for number in numbers:
                    del self._to_delete[array][number]
                    self.core.store.write(
                        "DELETE FROM doomed_volumes WHERE array = ? AND vm_number = ?",
                        (array, number),
                    )
                self.core.hooks.volumes_gone(numbers)
