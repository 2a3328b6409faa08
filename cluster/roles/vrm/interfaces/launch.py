"""Interface to the launch, which deploys the VM groups of the datacenter file."""

from __future__ import annotations

from abc import ABC, abstractmethod

from cluster.roles.vrm.inventory.records import Vm


class Launch(ABC):
    """Progress of the launch. See ``vms/deployment.py``."""

    @abstractmethod
    def waives_boot_needs(self, vm: Vm) -> bool:
        """Return whether the launch or a resume is starting ``vm``, which skips ``boot_needs``."""


class NoLaunch(Launch):
    """Stand-in until the launch procedure is built."""

    def waives_boot_needs(self, vm: Vm) -> bool:
        return False
