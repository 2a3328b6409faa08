"""Volumes of the VMs here that their pools do not serve."""

from __future__ import annotations

from collections.abc import Sequence


class WaitingVolumes:
    """Unserved volumes by the last lease renewal at each pool, so up to one interval late."""

    def __init__(self) -> None:
        #: Number of the VM and index of each such volume, by pool.
        self._of_pool: dict[str, set[tuple[int, int]]] = {}
        #: Numbers of the VMs that wait for any volume.
        self.vms: set[int] = set()
        #: VMs that wait for a volume other than their first. Writes to the first do not show that.
        self.beyond_first: set[int] = set()

    def note(self, pool: str, vm_numbers: Sequence[int], indexes: Sequence[int]) -> None:
        self._of_pool[pool] = set(zip(vm_numbers, indexes, strict=True))
        volumes = [volume for each in self._of_pool.values() for volume in each]
        self.vms = {vm for vm, _ in volumes}
        self.beyond_first = {vm for vm, index in volumes if index}
