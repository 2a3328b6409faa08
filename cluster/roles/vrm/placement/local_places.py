"""Places of new and moved volumes on local datastores."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.placement.placer import Placer
from fusion.base.reasons import ObstacleKind, blocked_by, caused_by
from fusion.errors import InvalidInput, Refused
from fusion.policy.disk_hosts import DiskRoom
from fusion.policy.snapshot import NORMAL
from fusion.spec import VmSpec, VolumeSpec
from fusion.storage.attached_volumes import with_volume
from fusion.storage.catalog import Catalog
from fusion.storage.used_data import data_of_no_volume
from fusion.vms.validation import check_spec


@dataclass(eq=False)
class LocalPlaces:
    """Chooses hosts for volumes, and raises ``FusionError`` where a VM would not reach them."""

    core: Core
    catalog: Catalog
    placer: Placer

    def placed(self, spec: VmSpec, *, is_empty: bool = False) -> VmSpec:
        """Return a new VM with the datastore, array and host of each volume that can have them.

        If it ``is_empty``, nothing is written before its start, so a host on standby will do.
        """
        spec = replace(spec, volumes=self.catalog.on_host(spec.volumes, ""))
        if any(self.catalog.needs_host(volume.datastore) for volume in spec.volumes):
            host = spec.only_host or self._choose(spec, with_standby=is_empty)
            spec = replace(spec, volumes=self._on_host(spec.volumes, host))
        if spec.local_host:
            self._check_spec(spec)
            for volume in spec.volumes:
                if not (is_empty and self._is_on_standby(volume.host)):
                    self.check_usable(volume)
        return spec

    def place_volume(self, volume: VolumeSpec, vm: Vm | None = None) -> VolumeSpec:
        """Return a single volume with its datastore, array and host, if it can have them."""
        host = ""
        if self.catalog.needs_host(volume.datastore):
            host = self._host_for(volume, vm)
        (volume,) = self._on_host([volume], host)
        if volume.host and volume.shared:
            raise InvalidInput(
                f"datastore: only {volume.host} can access local datastore {volume.datastore}, so "
                "it can't hold shared volumes; choose an array or a pool"
            )
        self.check_usable(volume)
        return volume

    def check_usable(self, volume: VolumeSpec) -> None:
        """Check that the disks of a local volume are in a host that works."""
        if why := volume.host and self.why_unusable(volume.host):
            raise Refused(
                f"datastore {volume.datastore} is local to {volume.host}, which {why}; 'fusion "
                "datastore list' shows the working datastores"
            )

    def check_reaches(
        self, vm: Vm, index: int, volume: VolumeSpec, spec: VmSpec | None = None
    ) -> None:
        """Check that ``vm``, as it is or with ``spec``, can have ``volume`` at ``index``."""
        if not volume.host:
            return
        if vm.host is not None and vm.host.name != volume.host:
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"datastore {volume.datastore} is local to {volume.host}, but VM {vm.title} "
                    f"is on {vm.host.name}; stop the VM or migrate it, with its disks if "
                    f"necessary ('fusion vm migrate {vm.name} --with-disks')",
                )
            )
        self.check_usable(volume)
        try:
            self._check_spec(with_volume(spec or vm.spec, index, volume))
        except InvalidInput as problem:
            why = str(problem).partition(": ")[2]
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} cannot use datastore {volume.datastore}: {why}",
                )
            ) from None

    def why_unusable(self, name: str) -> str:
        """Return why the disks of a host take no volumes, as a clause about it, if so."""
        host = self.core.inventory.known_host(name)
        if host is None or host.removed or host.added:
            return "was removed with its disks"
        if not host.reachable:
            return f"is {host.state}"
        is_served = all(map(self.core.pools.is_served, self.catalog.local_to[name]))
        return "" if is_served else "has no working disks"

    def _is_on_standby(self, name: str) -> bool:
        host = self.core.inventory.known_host(name)
        return host is not None and host.standby and not host.added

    def _check_spec(self, spec: VmSpec) -> None:
        check_spec(spec, [host.spec for host in self.core.inventory.hosts_of(spec.cluster)])

    def _on_host(self, volumes: Sequence[VolumeSpec], host: str) -> tuple[VolumeSpec, ...]:
        placed = self.catalog.on_host(volumes, host)
        for volume in placed:
            if self.catalog.needs_host(volume.datastore):
                lacked = f"local datastore {volume.datastore}".rstrip()
                raise Refused(
                    blocked_by(
                        ObstacleKind.DISKS,
                        f"host {host} has no {lacked}; choose another host or datastore",
                    )
                )
        return placed

    def _host_for(self, volume: VolumeSpec, vm: Vm | None) -> str:
        if vm is not None:
            alone = replace(vm.spec, volumes=(volume,))
            return vm.host.name if vm.host else vm.spec.only_host or self._choose(alone)
        for host in self.catalog.local_to:
            (there,) = self.catalog.on_host([volume], host)
            if there.array and not (
                there.datastore in self.catalog.closed or self.why_unusable(host)
            ):
                return host
        raise Refused("no running host has a local datastore for the volume; power one on")

    def _choose(self, spec: VmSpec, *, with_standby: bool = False) -> str:
        """Return the best host, if possible with room beside the stopped VMs on its disks."""
        inventory, placer = self.core.inventory, self.placer
        unusable = [host for host in self.catalog.local_to if self.why_unusable(host)]
        now = placer.snapshot(placer.kept_back(avoided=unusable))
        later = now.working_copy()
        unowned_bytes = data_of_no_volume(inventory.datacenter)
        room = DiskRoom(self.catalog, inventory.clusters.values(), unowned_bytes)
        for vm in inventory.vms.values():
            room.take(vm.spec)
            if vm.host is None and (own := inventory.known_host(vm.spec.local_host)):
                later.commit(own.row, placer.request_of(vm.spec))
        request, policy = placer.request_of(spec), placer.policy_of(inventory.cluster(spec.cluster))
        wakes = np.array([with_standby and self._is_on_standby(name) for name in now.names])
        woken = replace(later, state=np.full_like(now.state, NORMAL), kept_back=~wakes)
        # In order of preference: room beside the stopped VMs, a host on standby, room at present,
        # and room on an empty host.
        for hosts in (later, woken, now, now.emptied()):
            decision = room.choose(spec, request, hosts, policy)
            if decision.host is not None:
                return decision.host
        raise Refused(
            caused_by(
                f"no host can take the volumes of VM {spec.name}: {decision.why}", decision.why
            )
        )
