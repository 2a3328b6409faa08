"""Folders of the real programs of a simulated world, whose supervisor starts after its launch."""

from __future__ import annotations

from cluster.runtime.program_data import ProgramData
from fusion.programs.data import DataOrder


class WorldData(ProgramData):
    """``ProgramData`` that passes everything to its ``owner``, once it has one.

    Until then VMs are models, and ``missed`` has the orders, such as those that a resume finishes.
    """

    def __init__(self) -> None:
        self.owner: ProgramData | None = None
        self.missed: list[DataOrder] = []

    def has_program(self, number: int, vm: str) -> bool:
        return self.owner is not None and self.owner.has_program(number, vm)

    async def carry_out(self, order: DataOrder) -> None:
        if self.owner is None:
            self.missed.append(order)
        else:
            await self.owner.carry_out(order)
