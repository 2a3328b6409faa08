"""Interface by which the VRM lets the folders of real programs follow their volumes."""

from __future__ import annotations

from abc import ABC, abstractmethod

from fusion.programs.data import DataOrder


class ProgramData(ABC):
    """Owner of the folders, beside the emulated network. Methods raise ``FusionError``."""

    @abstractmethod
    def has_program(self, number: int, vm: str) -> bool:
        """Return whether a real program belongs to the VM with this number and name."""

    @abstractmethod
    async def carry_out(self, order: DataOrder) -> None:
        """Return when ``order`` is done. After a failure, all folders are as they were."""


class NoPrograms(ProgramData):
    """Stand-in for a datacenter whose VMs have no real programs."""

    def has_program(self, number: int, vm: str) -> bool:
        return False

    async def carry_out(self, order: DataOrder) -> None:
        pass
