"""Gate before the channels of an array, where operations on unserved volumes end."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from cluster.rpc.errors import Silent
from fusion.base.volume_id import VolumeId
from fusion.errors import Refused
from fusion.storage.pool_spec import Condition
from fusion.storage.volumes import Volume, Volumes

if TYPE_CHECKING:  # few datacenters have pools
    from cluster.roles.storage.pools.keeper import PoolKeeper

type Work[Result] = Callable[[], Result]


class VolumeGate:
    """Each method checks some work at once, and returns it with a second check for its turn.

    Work on a volume that waits raises ``Silent``, so that it is repeated: after a refusal, hosts
    would discard the VM. Only copies of lost volumes are refused. Without a ``keeper``, as on an
    array, all work passes.
    """

    def __init__(self, volumes: Volumes, keeper: PoolKeeper | None = None) -> None:
        self._volumes = volumes
        self.keeper = keeper

    def for_guest[Result](self, vm_number: int, index: int, work: Work[Result]) -> Work[Result]:
        if self.keeper is None:
            return work
        return self._guarded([self._volumes.get(vm_number, index)], work, is_copy=False)

    def for_vm[Result](
        self, vm_number: int, indexes: Sequence[int], work: Work[Result], to: str = ""
    ) -> Work[Result]:
        """Guard a copy of volumes of a VM, by default of all, perhaps ``to`` another datastore."""
        named = [self._volumes.get(vm_number, index) for index in indexes]
        return self._guarded(named or self._volumes.of_vm(vm_number), work, to)

    def for_image[Result](self, vm_number: int, work: Work[Result]) -> Work[Result]:
        """Guard a transfer of a memory image, which lies with the first volume of its VM."""
        return self._guarded(self._volumes.of_vm(vm_number)[:1], work)

    def for_volume[Result](
        self, volume_id: VolumeId, work: Work[Result], to: str = ""
    ) -> Work[Result]:
        return self._guarded([self._volumes.known(volume_id)], work, to)

    def waits(self, vm_number: int, index: int) -> bool:
        """Return whether a volume of a VM was not served at the last update of the keeper."""
        volume = self._volumes.get(vm_number, index)
        return volume is not None and self.keeper is not None and volume.id in self.keeper.unserved

    def unserved_indexes(self, vm_number: int) -> list[int]:
        return [it for it in self._volumes.attached_to(vm_number) if self.waits(vm_number, it)]

    def stall_left_s(self, vm_number: int) -> float:
        assert self.keeper is not None
        pools, volumes = self.keeper.pools, self._volumes.attached_to(vm_number).values()
        stalled = (it for it in volumes if self.keeper.unserved.get(it.id) is Condition.STALLED)
        return max((pools[it.disk.datastore].stall_left_s(str(it.id)) for it in stalled), default=0)

    def _guarded[Result](
        self,
        volumes: Sequence[Volume | None],
        work: Work[Result],
        to: str = "",
        is_copy: bool = True,
    ) -> Work[Result]:
        keeper = self.keeper
        if keeper is None:
            return work

        def check() -> None:
            for volume in filter(None, volumes) if keeper.unserved else ():
                if condition := keeper.unserved.get(volume.id):
                    error = Refused if is_copy and condition is Condition.LOST else Silent
                    raise error(f"{volume.id} on datastore {volume.disk.datastore} is {condition}")
            target = keeper.pools.get(to)
            if target is not None and target.spec.striped and not target.living_condition.served:
                raise Silent(f"datastore {to} is {target.living_condition}")

        def checked() -> Result:
            check()
            return work()

        keeper.update()
        check()
        return checked
