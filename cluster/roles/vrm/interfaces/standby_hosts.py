"""Interface to the hosts that power management has put on standby."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

import numpy as np

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.tasks import Task
from fusion.arrays import Bools


class StandbyHosts(ABC):
    """Hosts that can be powered on for VMs. See ``hosts/standby_hosts.py``.

    Mappings are by VM number. ``among`` limits some VMs to the hosts in a mask ``[H]``.
    """

    @abstractmethod
    def available(self) -> Bools:
        """Return a mask ``[H]`` of the hosts that can be requested."""

    @abstractmethod
    def choose(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> Mapping[int, Host]:
        """Return the hosts that ``request`` would power on, without doing so."""

    @abstractmethod
    def request(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> Mapping[int, Task]:
        """Power on hosts for ``vms``, most important VM first, and return the tasks that do so.

        VMs that would fit on none of these hosts are left out.
        """

    @abstractmethod
    def make_room(self, vms: Sequence[Vm]) -> Mapping[int, Task]:
        """Make room for ``vms``, which no active host can take, and return the tasks that do so.

        This powers on hosts, or else moves the VMs that a keep-together rule binds them to.
        """


class NoStandbyHosts(StandbyHosts):
    """Stand-in until the operations on hosts are built."""

    def available(self) -> Bools:
        return np.zeros(0, np.bool_)

    def choose(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> Mapping[int, Host]:
        return {}

    def request(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> Mapping[int, Task]:
        return {}

    def make_room(self, vms: Sequence[Vm]) -> Mapping[int, Task]:
        return {}
