"""Interface to management outages, during which the VRM process runs but refuses changes."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping

from cluster.roles.vrm.inventory.records import Vm
from fusion.health.accounts.waits import Wait


class Management(ABC):
    """State of management, and of the VMs that the VRM runs in. See ``management/switch.py``."""

    @abstractmethod
    def why_down(self) -> str:
        """Return the reason why management is down, as a clause; empty while it is up."""

    @abstractmethod
    async def wait_until_up(self) -> None:
        """Return once management is up."""

    @abstractmethod
    def active_vm(self) -> str:
        """Return the name of the VM that runs the active VRM; empty if it runs in no VM."""

    @abstractmethod
    def runs_vrm(self, vm: Vm) -> bool:
        """Return whether ``vm`` is one of the VMs that the VRM runs in."""

    @abstractmethod
    def restores_vrm(self, vm: Vm) -> bool:
        """Return whether ``vm`` is one of the VRM's VMs, and none of them is working.

        Such a VM may start in the capacity that is reserved for failovers.
        """

    @abstractmethod
    def is_needed_by_vrm(self, vm: Vm) -> bool:
        """Return whether management is down, and a VM of the VRM needs ``vm`` to boot."""

    @abstractmethod
    def blocks_restart(self, vm: Vm) -> bool:
        """Return whether HA can't restart ``vm`` because management is down."""

    @abstractmethod
    def restart_wait(self, returns_s: Mapping[str, float]) -> Wait | None:
        """Return the wait that an outage of management imposes on restarts, without a VM name.

        ``returns_s`` has the expected return times of the VRM's VMs that are down.
        """


class AlwaysUp(Management):
    """Management that is up for as long as the VRM process runs."""

    def why_down(self) -> str:
        return ""

    async def wait_until_up(self) -> None:
        pass

    def active_vm(self) -> str:
        return ""

    def runs_vrm(self, vm: Vm) -> bool:
        return False

    def restores_vrm(self, vm: Vm) -> bool:
        return False

    def is_needed_by_vrm(self, vm: Vm) -> bool:
        return False

    def blocks_restart(self, vm: Vm) -> bool:
        return False

    def restart_wait(self, returns_s: Mapping[str, float]) -> Wait | None:
        return None
