"""Interface to the distributed switch."""

from __future__ import annotations

from abc import ABC, abstractmethod

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.v1.network_pb2 import VmPorts


class Switch(ABC):
    """Network state that VM starts and the status include. See ``networks/facade.py``."""

    @abstractmethod
    def ports_for_start(self, vm: Vm) -> VmPorts | None:
        """Return the ports of ``vm`` for the host that starts it, and count them as sent."""

    @abstractmethod
    def is_out_of_sync(self, host: Host) -> bool:
        """Return whether ``host`` is missing the latest switch configuration."""

    @abstractmethod
    def change_count(self) -> int:
        """Return a counter that rises with each change of the configuration or a port state."""


class NoSwitch(Switch):
    """Stand-in for a datacenter without a distributed switch."""

    def ports_for_start(self, vm: Vm) -> VmPorts | None:
        return None

    def is_out_of_sync(self, host: Host) -> bool:
        return False

    def change_count(self) -> int:
        return 0
