"""Capacity that a datacenter has as a whole for VMs that start: that which admission control leaves
of its clusters, and the space for thick volumes, swap files and copies.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Collection, Mapping

from fusion.policy.availability.admission import (
    AdmissionVerdict,
    ClusterLoad,
    Member,
    judge,
    keeps_room,
)
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import ClusterSpec, Datacenter, VmSpec
from fusion.storage.swap_files import swap_file
from fusion.storage.used_data import densities
from fusion.studies.capacity.local_hosts import datastores_on
from fusion.units import distinct_sizes, format_size


class Reserves:
    """Admission control and datastores of a datacenter at its launch.

    VMs that are ``left_out`` of it, as no host can take them, need no capacity. Volumes may have a
    share ``storage`` of each datastore.
    """

    def __init__(
        self, datacenter: Datacenter, left_out: Collection[str] = (), storage: float = 1.0
    ) -> None:
        self._hosts = [(host, Member.of(host)) for host in datacenter.hosts]
        self._clusters = {cluster.name: cluster for cluster in datacenter.clusters}
        self._swapping: set[str] = set()  # datastores with swap files
        self._loads: dict[str, list[ClusterLoad]] = {}
        self._stores: dict[str, set[str]] = {}
        self._free_bytes = {
            store.name: store.capacity_bytes
            if storage == 1
            else int(store.capacity_bytes * storage)
            for array in datacenter.arrays
            for store in array.datastores
        }
        most_bytes = dict(self._free_bytes)
        stores = [store for array in datacenter.arrays for store in array.datastores]
        self._pools = {store.name for store in stores if store.pool and not store.host}
        self._with_data = {store.name for store in stores if store.other_bytes}
        self._density = densities(datacenter) if self._with_data else {}
        copy_bytes = PlannedCopies(datacenter).taken_bytes
        for store in stores:
            self._free_bytes[store.name] -= store.other_bytes + copy_bytes[store.name]
        for volume in (each.volume for each in datacenter.guest_clusters if not each.volume.thin):
            self._free_bytes[volume.datastore] -= volume.size_bytes
        for planned in datacenter.vms:
            if planned.at_launch and planned.spec.name not in left_out:
                load = ClusterLoad.of(planned.spec)
                self._loads.setdefault(planned.spec.cluster, []).append(load)
                for name, size_bytes in self._swap(planned.spec).items():
                    self._free_bytes[name] -= size_bytes
                    self._stores.setdefault(planned.spec.cluster, set()).add(name)
                    self._swapping.add(name)
            if not planned.created_s:  # also VMs that are not to start have volumes
                for volume in planned.spec.volumes if self._with_data else ():
                    if volume.datastore in self._with_data:
                        self._stores.setdefault(planned.spec.cluster, set()).add(volume.datastore)
                for name, size_bytes in _thick(planned.spec).items():
                    self._free_bytes[name] -= size_bytes
                    self._stores.setdefault(planned.spec.cluster, set()).add(name)
        self._used = {
            name: 1 - self._free_bytes[name] / max(most, 1) for name, most in most_bytes.items()
        }

    @property
    def free_bytes(self) -> Mapping[str, int]:
        """Space of each datastore for further thick volumes; below 0 where there are too many."""
        return self._free_bytes

    def verdict(
        self,
        cluster: ClusterSpec,
        hosts: Collection[str] | None = None,
        more: ClusterLoad | None = None,
        count: int = 0,
    ) -> AdmissionVerdict | None:
        """Return the decision of admission control about the VMs of ``cluster``, and ``count`` that
        need ``more``; None if it decides nothing there.

        ``hosts`` are those that are on, by default those of the launch.
        """
        if not keeps_room(cluster):
            return None
        members = [
            member
            for spec, member in self._hosts
            if spec.cluster == cluster.name
            and (spec.start if hosts is None else spec.name in hosts)
        ]
        loads = [*self._loads.get(cluster.name, ()), *([more] * count if more else ())]
        return judge(cluster.admission, members, loads)

    def admitted(self, cluster: ClusterSpec, load: ClusterLoad, most: int) -> tuple[int, str]:
        """Return how many more VMs with ``load``, up to ``most``, admission control lets start, and
        its reason to refuse the next.
        """

        def refusal(count: int) -> str:
            verdict = self.verdict(cluster, None, load, count)
            return "" if verdict is None or verdict.admitted else verdict.why

        if not refusal(most):
            return most, ""
        count = bisect_right(range(1, most), False, key=lambda count: bool(refusal(count)))
        return count, f"cluster {cluster.name} {refusal(count + 1)}"

    def typical(self, cluster: str) -> ClusterLoad | None:
        """Return the mean needs of the VMs of ``cluster``, ``None`` if it has none."""
        loads = self._loads.get(cluster)
        if not loads:
            return None
        return ClusterLoad(
            cpu_mhz=sum(load.cpu_mhz for load in loads) / len(loads),
            memory_bytes=sum(load.memory_bytes for load in loads) // len(loads),
            reserved_bytes=sum(load.reserved_bytes for load in loads) // len(loads),
            stated_reservation_bytes=sum(it.stated_reservation_bytes for it in loads) // len(loads),
        )

    def fullest(self, cluster: str, *, with_data: bool) -> float:
        """Return the largest share in use of the datastores of ``cluster`` that have data beside
        thick volumes and swap files, or of those that have none.
        """
        names = (it for it in self._stores.get(cluster, ()) if (it in self._with_data) == with_data)
        return max((self._used[name] for name in names), default=0.0)

    def overfull(self, cluster: str) -> str:
        """Return a clause on the datastores that have too little for the thick volumes of
        ``cluster``, empty if none has. Pools are left out, since they grow with their hosts.
        """
        lacking = {
            name: -self._free_bytes[name]
            for name in sorted(self._stores.get(cluster, ()))
            if self._free_bytes[name] < 0 and name not in self._pools
        }
        stores = [f"{format_size(bytes_)} on {name}" for name, bytes_ in lacking.items()]
        if self._with_data & lacking.keys():
            return f"the data in use needs another {', '.join(stores)}"
        swap = " and swap files" if self._swapping & lacking.keys() else ""
        return f"thick volumes{swap} need another {', '.join(stores)}" if stores else ""

    def stored(
        self, vm: VmSpec, most: int, in_pools: Mapping[str, int] | None = None, host: str = ""
    ) -> tuple[int, str]:
        """Return for how many more VMs like ``vm``, up to ``most``, datastores have room, and the
        reason why not for another. Pools have the free space ``in_pools``.

        New thin volumes have as much data for their size as those that are there. With a ``host``,
        only its local datastores count, and otherwise only shared ones.
        """
        why, thick, swap, data = "", _thick(vm), self._swap(vm), self._data(vm)
        needed, local = thick + swap + data, datastores_on(vm, host)
        names = (*(volume.datastore for volume in vm.volumes), *needed)
        place_of = local if host else {name: name for name in names if name not in local}
        for name in (place_of[it.datastore] for it in vm.volumes if it.datastore in place_of):
            if name in self._with_data and self._free_bytes[name] <= 0:
                return 0, f"datastore {name} has no space left"
        for name, size_bytes in needed.items():
            if (place := place_of.get(name)) is None:
                continue
            free_bytes = max((in_pools or {}).get(place, self._free_bytes[place]), 0)
            if free_bytes // size_bytes < most:
                most = free_bytes // size_bytes
                left, wanted = distinct_sizes(free_bytes - most * size_bytes, size_bytes)
                needs = "thick volumes and swap file need" if thick[name] else "swap file needs"
                needs = needs if swap[name] else "thick volumes need"
                needs = "share of the data in use needs" if data[name] else needs
                why = f"datastore {place} has {left} free, but the VM's {needs} {wanted}"
        return most, why

    def _data(self, vm: VmSpec) -> Counter[str]:
        """Return the data in the thin volumes of a VM, by their datastores."""
        data = Counter[str]()
        for it in (volume for volume in vm.volumes if volume.thin):
            data[it.datastore] += int(it.size_bytes * self._density.get((it.datastore, True), 0))
        return data

    def _swap(self, vm: VmSpec) -> Counter[str]:
        """Return the space that the swap file of a VM takes, by its datastore."""
        file = swap_file(vm, self._clusters[vm.cluster])
        return Counter() if file is None else Counter({file.datastore: file.size_bytes})


def _thick(vm: VmSpec) -> Counter[str]:
    """Return the space that the thick volumes of a VM take of each datastore."""
    taken = Counter[str]()
    for volume in vm.volumes:
        if not volume.thin:
            taken[volume.datastore] += volume.size_bytes
    return taken
