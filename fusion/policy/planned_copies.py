"""Copies of replicated volumes right after a launch: where they have room, and what they allow.

Every answer that simulates nothing takes the space of copies, and the restarts from them, from
here. Hosts get the copies in the order of the VMs, as the VRM asks for them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property

import numpy as np

from fusion.base.names import format_names
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.policy.launch import empty_hosts
from fusion.policy.launch_space import allocated_at_launch
from fusion.policy.placement import Mask, PlacementRequest
from fusion.spec import Datacenter, VmSpec
from fusion.storage.datastores import DatastoreUse
from fusion.storage.local_copies import Replicas, copy_bytes, has_room_for_copy
from fusion.storage.local_volumes import unbound

#: Hosts that a reason names.
_MOST_NAMED = 3


class PlannedCopies:
    """Copies that the VMs of a datacenter get at its launch."""

    def __init__(self, datacenter: Datacenter) -> None:
        self._datacenter = datacenter
        #: Hosts that have a copy, by replicated VM.
        self.hosts_of: dict[str, tuple[str, ...]] = {}
        #: Space that copies take, by datastore.
        self.taken_bytes = Counter[str]()
        #: Space of the copies that find no room, by datastore.
        self.refused_bytes = Counter[str]()
        #: VMs of which at least one copy finds no room.
        self.refused_vms: set[str] = set()
        if replicas := Replicas(datacenter):
            self._make_copies(replicas)

    def _make_copies(self, replicas: Replicas) -> None:
        datacenter = self._datacenter
        allocated_bytes = allocated_at_launch(datacenter)
        stores = (store for array in datacenter.arrays for store in array.datastores)
        free_bytes = Counter({it.name: it.capacity_bytes for it in stores})
        free_bytes.subtract(allocated_bytes)
        on = {host.name for host in datacenter.hosts if host.start}
        for vm in (planned.spec for planned in datacenter.vms if not planned.created_s):
            if not replicas.interval_s(vm):
                continue
            receivers = replicas.other_hosts(vm) if vm.local_host in on else []
            hosts = []
            for host in (host for host in receivers if host in on):
                space = copy_bytes(vm, host)
                if all(has_room_for_copy(size, free_bytes[it]) for it, size in space.items()):
                    free_bytes.subtract(space)
                    self.taken_bytes.update(space)
                    hosts.append(host)
                else:
                    self.refused_bytes.update(space)
                    self.refused_vms.add(vm.name)
            self.hosts_of[vm.name] = tuple(hosts)

    def added_to(self, uses: Iterable[DatastoreUse]) -> list[DatastoreUse]:
        """Return the use of datastores with the space of the copies."""
        return [
            replace(use, allocated_bytes=use.allocated_bytes + self.taken_bytes[use.name])
            for use in uses
        ]

    @cached_property
    def move_requests(self) -> dict[str, PlacementRequest]:
        """Requests of the VMs that can migrate to a copy, for their own host and those with one."""
        vms = [vm.spec for vm in self._datacenter.vms if self.hosts_of.get(vm.spec.name)]
        if not vms:
            return {}
        hosts, request_of = empty_hosts(self._datacenter)
        masks: dict[tuple[object, ...], Mask] = {}  # VMs with equal constraints share theirs

        def request_for(vm: VmSpec) -> PlacementRequest:
            request = request_of(unbound(vm))
            with_disks = sorted({vm.local_host, *self.hosts_of[vm.name]})
            key = id(request.allowed), *with_disks
            if key not in masks:
                mask = np.isin(hosts.names, with_disks)
                masks[key] = mask if request.allowed is None else mask & request.allowed
            bound = f"it needs a copy of its disks ({format_names(with_disks, _MOST_NAMED)})"
            return replace(request, allowed=masks[key], bound=bound)

        return {vm.name: request_for(vm) for vm in vms if not vm.pinned_to}

    @cached_property
    def restart_requests(self) -> dict[str, PlacementRequest]:
        """Those of the ``move_requests`` whose VMs have HA, since only HA restarts from a copy."""
        with_ha = vms_with_ha(self._datacenter) if self.move_requests else ()
        return {vm: request for vm, request in self.move_requests.items() if vm in with_ha}
