"""Loads that the VRM knows from heartbeats, which each process of hosts sends at its own time."""

from __future__ import annotations

import math

import numpy as np

from fusion.arrays import Floats
from fusion.hosts.heartbeats import POWER_ON_S, delays_s
from fusion.studies.estate import Estate
from fusion.studies.state import State

#: Instants during an interval at which loads are evaluated. With more processes, those that send
#: their heartbeats at nearly the same time share one.
MOST_INSTANTS = 16


class Heartbeats:
    """Heartbeats of the hosts of an estate, at the instants that a simulation gives them."""

    def __init__(self, estate: Estate) -> None:
        self._estate, size = estate, estate.hosts_per_actor
        processes = math.ceil(estate.hosts / size)
        late_s = delays_s(estate.seed, estate.heartbeat_s, processes)
        if processes > MOST_INSTANTS:
            step_s = estate.heartbeat_s / MOST_INSTANTS
            late_s = (late_s // step_s + 0.5) * step_s
        self._first_s, group = np.unique(POWER_ON_S + late_s, return_inverse=True)
        self._group = group[np.arange(estate.hosts) // size]
        self._now_s = -math.inf
        self._demand_mhz = np.zeros(0)

    def demand_mhz(self, state: State) -> Floats:
        """Return the demand ``[V]`` in the last heartbeats; 0 for VMs without a host."""
        if state.now_s != self._now_s:
            self._now_s, self._demand_mhz = state.now_s, self._reported(state)
        return self._demand_mhz

    def _reported(self, state: State) -> Floats:
        every_s, host = self._estate.heartbeat_s, state.vm_host
        last_s = self._first_s + (state.now_s - self._first_s) // every_s * every_s
        last_s = np.maximum(last_s, 0.0)  # VMs that start are reported at once
        load, latest_s = self._estate.load, float(last_s.max())
        if load.stays(float(last_s.min()), latest_s):
            return np.where(host >= 0, load.demand_mhz(latest_s), 0.0)
        group = np.where(host >= 0, self._group[host], -1)
        demand_mhz = np.zeros(len(host))
        for place in np.argsort(last_s).tolist():
            np.copyto(demand_mhz, load.demand_mhz(float(last_s[place])), where=group == place)
        return demand_mhz
