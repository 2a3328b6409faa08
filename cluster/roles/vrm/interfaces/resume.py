"""Interface to the resume of a saved datacenter, which starts the VMs that were running."""

from __future__ import annotations

from abc import ABC, abstractmethod

from cluster.roles.vrm.inventory.records import Vm


class Resume(ABC):
    """Progress of a resume, so that others leave its VMs alone. See ``resume/procedure.py``."""

    @abstractmethod
    def is_resuming(self, vm: Vm) -> bool:
        """Return whether a resume has yet to finish with ``vm``."""

    @abstractmethod
    async def wait_for(self, vm: Vm) -> None:
        """Return once no resume is working on ``vm``."""

    @abstractmethod
    def last_active_s(self) -> float:
        """Return the last instant at which a resume was under way; 0 if there was none."""


class NoResume(Resume):
    """Stand-in until the resume procedure is built."""

    def is_resuming(self, vm: Vm) -> bool:
        return False

    async def wait_for(self, vm: Vm) -> None:
        pass

    def last_active_s(self) -> float:
        return 0.0
