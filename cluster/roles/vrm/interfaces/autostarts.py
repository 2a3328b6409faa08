"""Interface to the VM starts that a host triggers when it comes back, without HA."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection

from cluster.roles.vrm.inventory.records import Host, Vm


class Autostarts(ABC):
    """Starts that are pending. See ``vms/repeated_starts.py``."""

    @abstractmethod
    def is_pending(self, vm: Vm) -> bool:
        """Return whether the host of ``vm`` has come back, and is going to start it."""

    @abstractmethod
    def pending_hosts(self) -> Collection[Host]:
        """Return the hosts that are going to start a VM."""


class NoAutostarts(Autostarts):
    """Stand-in until the parts for VMs are built."""

    def is_pending(self, vm: Vm) -> bool:
        return False

    def pending_hosts(self) -> Collection[Host]:
        return ()
