"""Volumes, as other capabilities see them through ``core.volumes``."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.vrm.interfaces.volumes import Volumes
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.live_moves import LiveMoves
from cluster.roles.vrm.volumes.volume_log import VolumeLog


@dataclass(frozen=True)
class VolumesFacade(Volumes):
    log: VolumeLog
    checks: VolumeChecks
    live_moves: LiveMoves

    def local_titles(self, host: str) -> Sequence[str]:
        return self.log.titles_on(host)

    def has_snapshots(self, vm: Vm) -> bool:
        return self.checks.has_snapshots(vm)

    def is_detaching(self, array: str, vm_number: int) -> bool:
        return self.log.is_moving(array, vm_number)

    async def settle_moves(self, vm: Vm) -> None:
        await self.live_moves.settle(vm)
