"""Speed of guests in the model of a fleet, as their hosts' processors allow it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.fleet.domains import Domains
from fusion.hosts.compute.processors import Processors
from fusion.hosts.compute.waking import wakes_s
from fusion.hosts.vm_table import VmTable
from fusion.settings.scheduler import thread_speed
from fusion.spec import HostSpec


class GuestPaces(NamedTuple):
    """Speed of the guests of a fleet at one instant ``[N]``; it does not change."""

    vm_number: Ints
    host_row: Ints
    #: Speed of a busy vCPU, relative to one that has a core to itself.
    core_pace: Floats
    #: Time that it waits for memory beside its work, relative to the time of the work.
    stalls: Floats
    #: Mean time from the moment at which a vCPU wakes until it has a processor.
    wake_s: Floats
    realtime: Bools

    @property
    def speed(self) -> Floats:
        """Work in a second of processor time, relative to a core and near memory to itself."""
        speed: Floats = self.core_pace / (1.0 + self.stalls)
        return speed


class FleetPaces:
    """Computes the speed of guests when it is asked for.

    Guests are at full speed on hosts that have neither hyper-threads, nor a scheduler, nor costs of
    memory.
    """

    def __init__(self, domains: Domains, hosts: Sequence[HostSpec]) -> None:
        self._domains = domains
        schedulers = [host.scheduler for host in hosts]
        self._time_slice_s = np.array([each.time_slice_s if each else 0.0 for each in schedulers])
        self._cpu_mhz = np.array(
            [host.core_mhz * thread_speed(host.threads_per_core) for host in hosts]
        )
        self._any = any(schedulers) or domains.processors.slows_guests
        self._used_mhz: Floats | None = None  # at the last check, a new array after each change
        self._changes = -1  # of processors, at the last check
        self._paces: GuestPaces | None = None

    def __bool__(self) -> bool:
        """Whether any guest can be slower than at full speed."""
        return self._any or self._domains.processors.by_node

    def use(self) -> GuestPaces | None:
        """Return the speed of guests now; None where all of them are at full speed."""
        domains, vms = self._domains, self._domains.vms
        processors = domains.processors
        if not self:
            return None
        processors.settle(domains.now_s)
        # Waits for memory of NUMA nodes do not follow the load at each tick, unlike all others.
        unchanged = processors.changes == self._changes and not self._any
        if vms.used_mhz is self._used_mhz or unchanged:
            return self._paces
        self._used_mhz, self._changes = vms.used_mhz, processors.changes
        self._paces = self.of(processors, vms)
        return self._paces

    def of(self, processors: Processors, vms: VmTable) -> GuestPaces:
        """Return the speed of ``vms`` with the shares that ``processors`` have given them."""
        host_row = vms.host_row.copy()
        core_pace = np.ones(len(vms))
        if processors.core_pace is not None:
            core_pace = processors.core_pace[host_row]
        busy = vms.demand_mhz / (processors.core_mhz[host_row] * core_pace)
        waiting = processors.waiting
        realtime = vms.realtime == 1
        wake_s = wakes_s(
            host_row,
            np.maximum(processors.capacity_mhz / self._cpu_mhz, 1.0),
            self._time_slice_s,
            busy=np.minimum(busy, vms.vcpus),
            vcpus=vms.vcpus,
            realtime=realtime,
            served=np.ones(len(vms), np.bool_) if waiting is None else waiting <= 0,
        )
        stalls = processors.stalls()
        return GuestPaces(vms.number.copy(), host_row, core_pace, stalls, wake_s, realtime)
