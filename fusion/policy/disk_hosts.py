"""Choice of the host that gets the local volumes of a new VM, and with them the VM for good."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Bools, Ints
from fusion.base.reasons import LackOfRoom
from fusion.policy.evacuation import BEST_FIT
from fusion.policy.launch import empty_hosts
from fusion.policy.placement import POLICIES, Decision, PlacementPolicy
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, companions, possible
from fusion.spec import ClusterSpec, Datacenter, PlannedVm, VmSpec, VolumeSpec
from fusion.storage.catalog import Catalog
from fusion.storage.local_volumes import local_space
from fusion.storage.swap_files import swap_bytes
from fusion.storage.used_data import data_of_no_volume


class DiskRoom:
    """Space that VMs leave on local datastores, now and once their thin volumes are filled.

    All snapshots that it is given have to have the same hosts. ``unowned_bytes`` is the data of no
    volume, by datastore.
    """

    def __init__(
        self, catalog: Catalog, clusters: Iterable[ClusterSpec], unowned_bytes: Counter[str]
    ) -> None:
        self._catalog = catalog
        self._clusters = {each.name: each for each in clusters}
        stores = [
            each
            for array in catalog.arrays.values()
            for each in array.datastores
            if each.host and each.name not in catalog.closed
        ]
        # The last place has no room, and stands for a datastore that is missing or closed.
        self._place_of = {each.name: place for place, each in enumerate(stores)}
        free = [*(each.capacity_bytes - unowned_bytes[each.name] for each in stores), 0]
        #: Free bytes of each datastore, by whether thin volumes count as filled.
        self._free = {filled: np.array(free, dtype=np.float64) for filled in (True, False)}
        #: For a datastore as volumes name it, its index in those arrays on each host.
        self._places: dict[str, Ints] = {}

    def take(self, vm: VmSpec) -> None:
        for filled, free in self._free.items():
            for name, size in local_space(vm, self._clusters[vm.cluster], filled=filled).items():
                free[self._place_of.get(name, -1)] -= size

    def choose(
        self, vm: VmSpec, request: PlacementRequest, hosts: HostsSnapshot, policy: PlacementPolicy
    ) -> Decision:
        """Return a host with room for ``vm`` and its volumes, if possible for filled ones."""
        runs = possible(request, hosts)
        if not runs.any():
            return policy.place(request, hosts)  # for the reason
        for filled in (True, False):
            if (allowed := runs & self._fitting(vm, hosts.names, filled=filled)).any():
                return policy.place(replace(request, allowed=allowed), hosts)
        return Decision(
            None,
            LackOfRoom("no host that could run it has a local datastore with enough free space"),
        )

    def _fitting(self, vm: VmSpec, hosts: Sequence[str], *, filled: bool) -> Bools:
        """Return the hosts ``[H]`` with room for the volumes of ``vm`` that have no host yet."""
        left, fits = self._free[filled].copy(), np.ones(len(hosts), dtype=np.bool_)
        for index, volume in enumerate(vm.volumes):
            if self._catalog.needs_host(volume.datastore):
                size = volume.size_bytes if filled or not volume.thin else volume.data_bytes
                size += 0 if index else swap_bytes(vm, self._clusters[vm.cluster])
                places = self._places_on(volume, hosts)
                fits &= left[places] >= max(size, 1)
                left[places] -= size
        return fits

    def _places_on(self, volume: VolumeSpec, hosts: Sequence[str]) -> Ints:
        if volume.datastore not in self._places:
            names = (self._catalog.on_host([volume], host)[0].datastore for host in hosts)
            self._places[volume.datastore] = np.array([self._place_of.get(it, -1) for it in names])
        return self._places[volume.datastore]


def spread(datacenter: Datacenter) -> dict[str, Decision]:
    """Return a host for each VM of a file with volumes that have none yet, by name.

    The order of the file is tried first, and then tighter packings, until all VMs fit.
    """
    largest = sorted(datacenter.vms, key=lambda vm: (-vm.spec.counted_bytes, -_thick_bytes(vm)))
    trials = []
    for vms, policy in ((datacenter.vms, None), (largest, None), (largest, BEST_FIT)):
        trials.append(_spread(datacenter, vms, policy))
        if not any(trials[-1][0]):
            break
    return min(trials, key=lambda trial: trial[0])[1]


def _thick_bytes(vm: PlannedVm) -> int:
    return sum(volume.size_bytes for volume in vm.spec.volumes if not volume.thin)


def _spread(
    datacenter: Datacenter, vms: Sequence[PlannedVm], tighter: PlacementPolicy | None
) -> tuple[tuple[int, int], dict[str, Decision]]:
    """Return the numbers of VMs without disks and without room to start, and the decisions."""
    catalog, (hosts, request_of) = Catalog(datacenter.arrays), empty_hosts(datacenter)
    room = DiskRoom(catalog, datacenter.clusters, data_of_no_volume(datacenter))
    empty = hosts.working_copy()
    policies = {it.name: tighter or POLICIES[it.placement] for it in datacenter.clusters}
    rows = {name: row for row, name in enumerate(hosts.names)}
    awaited = {vm.spec.name: request_of(vm.spec) for vm in vms}
    found, crowded = dict[str, Decision](), 0
    for vm in vms:
        room.take(vm.spec)
    for vm in sorted(vms, key=lambda it: (not it.at_launch, not _given_host(it))):
        spec, host, policy = vm.spec, _given_host(vm), policies[vm.spec.cluster]
        if hosts.tenancy is not None and awaited[spec.name].rules:
            hosts = replace(hosts, companions=companions(awaited.values(), hosts.tenancy.rules))
        request = awaited.pop(spec.name)
        if not all(volume.array for volume in spec.volumes):
            decision = room.choose(spec, request, hosts, policy)
            if decision.host is None:
                crowded += vm.at_launch
                decision = room.choose(spec, request, empty, policy)
            found[spec.name], host = decision, decision.host or ""
            room.take(replace(spec, volumes=catalog.on_host(spec.volumes, host)))
        elif not host and vm.at_launch:
            host = policy.place(request, hosts).host or ""
        if host and possible(request, hosts)[rows[host]]:
            hosts.commit(rows[host], request)
    return (sum(each.host is None for each in found.values()), crowded), found


def _given_host(vm: PlannedVm) -> str:
    return vm.spec.only_host or vm.initial_host
