"""Interface by which the VRM lets the folders of real programs follow their volumes."""

from __future__ import annotations

from typing import Protocol

from fusion.programs.data import DataOrder


class ProgramData(Protocol):
    """Owner of the folders, beside the emulated network. Methods raise ``FusionError``."""

    def has_program(self, number: int, vm: str) -> bool:
        """Return whether a real program belongs to the VM with this number and name."""

    async def carry_out(self, order: DataOrder) -> None:
        """Return when ``order`` is done. After a failure, all folders are as they were."""
