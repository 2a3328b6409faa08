"""Reasons why VMs find no host in a cluster."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from fusion.arrays import Floats, Ints, places, some
from fusion.policy.no_host import why_none
from fusion.policy.snapshot import HostsSnapshot, possible
from fusion.studies.capacity.limits import HostLimits
from fusion.studies.capacity.table import Table
from fusion.studies.capacity.units import NOWHERE


class Reasons:
    """Reasons for the units of ``known`` that have no ``host`` ``[N]``."""

    def __init__(self, known: Table, host: Ints, hosts: HostsSnapshot, limits: HostLimits) -> None:
        self._known, self._host, self._limits = known, host, limits
        self._left: Floats = known.room - known.units.held(host)
        self._filled = hosts.working_copy()
        for member, place in zip(known.members, host.tolist(), strict=True):
            for vm in member.vms if place != NOWHERE else ():
                self._filled.commit(int(known.rows[place]), vm.request)

    def by_vm(self) -> dict[str, str]:
        """Return the reason of each VM."""
        return dict(self._each())

    def _each(self) -> Iterator[tuple[str, str]]:
        known: dict[object, str] = {}
        for unit in places(self._host == NOWHERE).tolist():
            vms = self._known.members[unit].vms
            request = vms[0].request
            key = (
                unit
                if request.rules or len(vms) > 1 or vms[0].protected
                else (
                    *(request.vcpus, request.memory_bytes, request.memory_reserved_bytes),
                    *(request.reservation_mhz, request.bound, request.functions, request.gpus),
                )
            )
            if key not in known:
                known[key] = self._why(unit)
            yield from ((vm.request.vm, known[key]) for vm in vms)

    def _why(self, unit: int) -> str:
        vms = self._known.members[unit].vms
        for vm in vms:
            if not some(possible(vm.request, self._filled)):
                return why_none(vm.request, self._filled)
        if len(vms) > 1:
            return f"no host has room for all {len(vms)} VMs that must run together"
        roomy = possible(vms[0].request, self._filled)[self._known.rows]
        short = (self._left[roomy] < self._known.units.needs[unit]).any(axis=0)
        names = {self._known.resources[column] for column in np.flatnonzero(short).tolist()}
        if vms[0].protected and names.isdisjoint(("processors", *self._limits.resources)):
            return "no other host has room for its standby"
        return self._limits.why_full(names, int(roomy.sum()))
