"""Copies of local volumes on other hosts, and the change from a VM's volumes to one of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.pools.keeper import PoolKeeper
from cluster.roles.storage.store import ArrayStore
from cluster.rpc.v1.disk_moves_pb2 import CopiesOfVm
from fusion.storage.layers import FIRST_HIDDEN, chain
from fusion.storage.local_copies import LocalCopy, has_room_for_copy
from fusion.storage.local_volumes import entry_of
from fusion.storage.volumes import Volume


class Promotion(NamedTuple):
    """A VM has lost what it wrote after ``copied_s``, in the epochs before ``epoch``."""

    copied_s: float
    epoch: int


@dataclass(eq=False)
class LocalCopies:
    """Keeps the copies and their space. Methods that change them need a transaction.

    Only the snapshots are stored. Their space is booked anew at each start of the role.
    """

    controller: Controller
    keeper: PoolKeeper
    store: ArrayStore

    def __post_init__(self) -> None:
        self._snapshots = self.controller.history.snapshots
        self._volumes = self.controller.volumes
        pools = self.keeper.pools
        self._hosts = list(dict.fromkeys(pool.spec.hosts[0] for pool in pools.values()))
        self._place_of = {host: place for place, host in enumerate(self._hosts)}
        #: Space that the copy of a VM on a host takes, by datastore.
        self._booked: dict[int, dict[str, Counter[str]]] = {}
        #: Promotions in this run of the role by VM, for the checks of a simulation.
        self.promoted: dict[int, list[Promotion]] = {}
        for vm in list(self._volumes):
            for host in self._copies(vm):
                self._book(vm, host, self._space_on(vm, host))

    def host_of(self, vm: int) -> str:
        """Return the host that has the volumes of a VM; empty if it has none."""
        if vm not in self._volumes:
            return ""
        return self._host_with(self._volumes.first_datastore(vm))

    def usable(self, vm: int) -> dict[str, LocalCopy]:
        """Return the copies that have all present volumes of a VM, by host."""
        if vm not in self._volumes or self._shares_image(vm):
            return {}
        count = len(self._volumes.of_vm(vm))
        pieces = self._snapshots.of_vm(vm)
        copies = self._copies(vm).items()
        return {host: copy for host, copy in copies if len(pieces[copy.number]) == count}

    def booked_bytes(self, vm: int, host: str) -> Counter[str]:
        return self._booked.get(vm, {}).get(host, Counter())

    def message(self, vm: int) -> CopiesOfVm:
        copies = self.usable(vm)
        instants_s = [copy.at_s for copy in copies.values()]
        return CopiesOfVm(
            vm_number=vm, host=self.host_of(vm), copy_host=copies, copied_s=instants_s
        )

    def unseeded(self, vm: int, hosts: Iterable[str], *, has_assumed_data: bool) -> list[str]:
        """Return the ``hosts`` that could get a first copy, once the data has been sent."""
        copies = self._copies(vm)
        new = [host for host in hosts if host not in copies]
        if not new or vm not in self._volumes or not self._can_be_read(vm):
            return []
        if not (has_assumed_data or any(map(self._snapshots.data_in, self._volumes.of_vm(vm)))):
            return []
        return [host for host in new if self._can_take(vm, host) and self._has_room(vm, host)]

    def take(self, vm: int, hosts: Iterable[str], due_s: float, at_s: float) -> list[str]:
        """Give ``hosts`` a copy unless theirs is as new as ``due_s``; return those without room."""
        if vm not in self._volumes or not self._can_be_read(vm):
            return []
        usable = self.usable(vm)
        lacking = []
        for host in hosts:
            is_current = host in usable and usable[host].at_s >= round(due_s, 3)
            if not is_current and self._can_take(vm, host) and not self.renew(vm, host, at_s):
                lacking.append(host)
        return lacking

    def renew(self, vm: int, host: str, at_s: float) -> bool:
        """Replace the copy on ``host`` by the present volumes; return False without room."""
        if not self._has_room(vm, host):
            return False
        space = self._space_on(vm, host)
        self.discard(vm, host)
        copy = LocalCopy(at_s, self._place_of[host])
        self.store.layers.apply(self._snapshots.take(vm, copy.number))
        self._book(vm, host, space)
        return True

    def _has_room(self, vm: int, host: str) -> bool:
        booked = self.booked_bytes(vm, host)
        return all(
            has_room_for_copy(size_bytes - booked[name], self._volumes.datastore(name).free_bytes)
            for name, size_bytes in self._space_on(vm, host).items()
        )

    def discard(self, vm: int, host: str) -> None:
        if (copy := self._copies(vm).get(host)) is not None:
            self.store.layers.apply(self._snapshots.discard(vm, copy.number))
        self._book(vm, host, Counter())

    def discard_all(self, vm: int) -> None:
        for host in list(self._booked.get(vm, ())):
            self.discard(vm, host)

    def return_to(self, vm: int, copy: LocalCopy, epoch: int) -> None:
        """Discard all that a VM has written since ``copy``, also into snapshots."""
        self.store.layers.apply(self._snapshots.discard_later(vm, copy.number))
        self.store.layers.apply(self._snapshots.revert(vm, copy.number))
        self.promoted.setdefault(vm, []).append(Promotion(copy.at_s, epoch))

    def keep_on_former_host(self, vm: int, former: str, at_s: float) -> None:
        """Give the host that the volumes of a VM have just left their state as its copy."""
        if self._can_take(vm, former):
            self.renew(vm, former, at_s)

    def tidy(self) -> None:
        """Discard the copies on destroyed disks, and those of volumes that are gone."""
        for vm, hosts in list(self._booked.items()):
            copies = self._copies(vm)
            for host in list(hosts):
                if host not in copies or not self._can_take(vm, host):
                    self.discard(vm, host)

    def datastore_on(self, volume: Volume, host: str) -> str:
        name = volume.disk.datastore
        return f"{entry_of(name, self._host_with(name))}.{host}"

    def _can_be_read(self, vm: int) -> bool:
        is_served = not any(it.id in self.keeper.unserved for it in self._volumes.of_vm(vm))
        return is_served and not self._shares_image(vm)

    def _shares_image(self, vm: int) -> bool:
        """Return whether a VM is a linked clone, or has some: their image stays on their host."""
        for volume in self._volumes.of_vm(vm):
            is_linked = any(each.vm_number != volume.vm_number for each in chain(volume))
            if is_linked or any(layer.clones for layer in self._snapshots.of_volume(volume.id)):
                return True
        return False

    def _can_take(self, vm: int, host: str) -> bool:
        """Return whether ``host`` has intact disks that replicate those of a VM."""
        names = (self.datastore_on(volume, host) for volume in self._volumes.of_vm(vm))
        pools = (self.keeper.pools.get(name) for name in names)
        has_disks = all(pool and pool.spec.replication_s and not pool.destroyed for pool in pools)
        return has_disks and host != self.host_of(vm)

    def _space_on(self, vm: int, host: str) -> Counter[str]:
        space = Counter[str]()
        for volume in self._volumes.of_vm(vm):
            if (name := self.datastore_on(volume, host)) in self.keeper.pools:
                space[name] += self._snapshots.allocated_bytes(volume)
        return space

    def _book(self, vm: int, host: str, space: Counter[str]) -> None:
        of_vm = self._booked.setdefault(vm, {})
        for name, size_bytes in of_vm.pop(host, Counter()).items():
            self._volumes.datastore(name).book_copy(-size_bytes)
        for name, size_bytes in space.items():
            self._volumes.datastore(name).book_copy(size_bytes)
        if space:
            of_vm[host] = space
        if not of_vm:
            del self._booked[vm]

    def _copies(self, vm: int) -> dict[str, LocalCopy]:
        numbers = (number for number in self._snapshots.of_vm(vm) if number >= FIRST_HIDDEN)
        return {self._hosts[copy.place]: copy for copy in map(LocalCopy.of, numbers)}

    def _host_with(self, datastore: str) -> str:
        return self.keeper.pools[datastore].spec.hosts[0]
