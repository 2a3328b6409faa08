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
from fusion.units import format_size

#: Hosts that a reason names.
_MOST_NAMED = 3

#: Fact of which a ``shortage`` is the reason.
INCOMPLETE = "replication is incomplete"


class PlannedCopies:
    """Copies that the VMs of a datacenter get at its launch."""

    def __init__(self, datacenter: Datacenter) -> None:
        self._datacenter = datacenter
        #: Hosts that have a copy, by replicated VM.
        self.hosts_of: dict[str, tuple[str, ...]] = {}
        #: Space that copies take, by datastore.
        self.taken_bytes = Counter[str]()
        #: Space that is left beside them, by datastore; empty without replication.
        self.free_bytes = Counter[str]()
        self._refused_bytes = Counter[str]()
        #: VMs of which at least one copy finds no room.
        self.refused_vms: set[str] = set()
        if replicas := Replicas(datacenter):
            self._make_copies(replicas)

    def _make_copies(self, replicas: Replicas) -> None:
        datacenter, free_bytes = self._datacenter, self.free_bytes
        stores = (store for array in datacenter.arrays for store in array.datastores)
        free_bytes.update({store.name: store.capacity_bytes for store in stores})
        free_bytes.subtract(allocated_at_launch(datacenter))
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
                    self._refused_bytes.update(space)
                    self.refused_vms.add(vm.name)
            self.hosts_of[vm.name] = tuple(hosts)

    def added_to(self, uses: Iterable[DatastoreUse]) -> list[DatastoreUse]:
        """Return the use of datastores with the space of the copies."""
        return [
            replace(use, allocated_bytes=use.allocated_bytes + size, copy_bytes=size)
            for use in uses
            for size in (self.taken_bytes[use.name],)
        ]

    @property
    def shortage(self) -> str:
        """Clause on the copies that find no room; empty if all do."""
        if not self.refused_vms:
            return ""
        lacking_bytes = self._refused_bytes - self.free_bytes
        fullest = max(self._refused_bytes, key=lacking_bytes.__getitem__)
        size = format_size(max(lacking_bytes[fullest], 1))
        return f"datastore {fullest} needs {size} more to hold all copies"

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
