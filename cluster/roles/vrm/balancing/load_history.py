"""Samples of the processor demand of hosts and VMs from the inventory."""

from __future__ import annotations

import numpy as np

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.rpc.enumerations import VM_STATES
from fusion.arrays import Floats, Ints
from fusion.policy.balancing.load_samples import LoadSamples
from fusion.vms.states import VmState

_RUNNING = VM_STATES[VmState.RUNNING], VM_STATES[VmState.MIGRATING]


class LoadHistory(LoadSamples):
    """Recent demand of the hosts ``rows`` of a cluster, and of its VMs by their numbers."""

    def __init__(self, inventory: Inventory, cluster: str) -> None:
        super().__init__(0)
        self._inventory = inventory
        self._cluster = cluster
        self.rows: Ints = np.zeros(0, dtype=np.int64)
        self._read_hosts()
        inventory.hooks.hosts_changed.follow(lambda _: self._read_hosts())

    def _read_hosts(self) -> None:
        place_of = {row: place for place, row in enumerate(self.rows.tolist())}
        rows = [host.row for host in self._inventory.hosts_of(self._cluster)]
        self.change_hosts(np.array([place_of.get(row, -1) for row in rows], dtype=np.int64))
        self.rows = np.array(rows, dtype=np.int64)

    def sample(self, at_s: float, every_s: float) -> None:
        """Add the present demand; the next sample follows after ``every_s``."""
        usage, figures, hosts = self._inventory.usage, self._inventory.host_figures, self.rows
        demand_mhz = usage.vms.cpu_demand_mhz
        state = self._inventory.vm_figures.state
        running = np.zeros(len(demand_mhz), dtype=np.bool_)
        running[: len(state)] = np.isin(state[: len(demand_mhz)], _RUNNING)
        self.record(
            at_s,
            every_s,
            hosts=usage.hosts.cpu_demand_mhz[hosts] / np.maximum(figures.cpu_mhz[hosts], 1.0),
            demand_mhz=demand_mhz,
            running=running,
        )

    def vms(self, numbers: Ints) -> tuple[Floats, Floats]:
        """Return the mean demand of VMs in MHz, and its standard deviation."""
        return self.means(numbers, self._inventory.usage.vms.cpu_demand_mhz[numbers])
