"""Injects faults into a running datacenter. Each is recorded from before its beginning until its
end.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path

from cluster.live.chaos.active_standby import PairNodeLosses
from cluster.live.chaos.machines import (
    FaultHandler,
    LiveHangs,
    LiveHostCrashes,
    LiveRoleCrashes,
)
from cluster.live.chaos.network_faults import UplinkFaultHandler
from cluster.live.chaos.nodes import NodeLosses
from cluster.live.chaos.process_faults import (
    ACKNOWLEDGED_S,
    GuestFaultHandler,
    HostFaultHandler,
    LinkFaultHandler,
    RoleFaultHandler,
)
from cluster.live.chaos.process_lookup import ProcessLookup
from cluster.live.chaos.reboots import Reboots
from cluster.live.chaos.site_faults import SiteFaults
from cluster.live.run.disk import full_disk, has_room
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.clock import POLL_S
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of
from cluster.programs.places import ProgramPlaces
from cluster.runtime.faults import HealResult
from cluster.runtime.injector import OLD_PORTS, Health
from cluster.runtime.network import Network
from fusion.chaos.faults.kinds import FaultKind, FaultSort
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, NotFound

#: Additional wall time after which a party ends a fault itself if it was not healed.
GRACE_S = 5.0


class LiveInjector:
    """``cluster.runtime.injector.Injector`` for the processes of a running datacenter.

    Its faults belong to this process, unless it is ``ownerless``: when this process is gone,
    ``heal_left`` of another one ends them.
    """

    def __init__(self, run: RunState, network: Network, *, ownerless: bool = False) -> None:
        self._book = FaultRegistry.of(run)
        self._folder = Path(run.folder)
        self._healed = HealedFaults(self._folder)
        self._owner: RecordedProcess | None = None if ownerless else myself("fusion chaos")
        self._vrm_clock = clock_of(run)
        self._clock = Patience(self._vrm_clock)
        lookup = ProcessLookup(run.file, self._clock)
        self._sorts: dict[FaultSort, FaultHandler] = {
            FaultSort.LINK: LinkFaultHandler(lookup, self._book),
            FaultSort.HOST: HostFaultHandler(lookup, self._book),
            FaultSort.GUEST: GuestFaultHandler(lookup, self._book),
            FaultSort.DATASTORE: RoleFaultHandler(
                lookup,
                self._book,
                pending="no array has the datastore {targets}; 'fusion status' shows what runs",
                missed="is on no array that answers",
            ),
            FaultSort.SITE: SiteFaults(run, partial(LiveInjector, ownerless=ownerless)),
            FaultSort.UPLINK: UplinkFaultHandler(lookup, self._book),
            FaultSort.PORT: RoleFaultHandler(
                lookup,
                self._book,
                pending="the VRM has not changed its settings",
                missed=OLD_PORTS,
            ),
        }
        crashes, hangs = LiveRoleCrashes(lookup, self._book), LiveHangs(lookup)
        losses = PairNodeLosses(lookup, self._book, network)
        blackouts = LiveHostCrashes(lookup, self._book, network)
        self._processes: dict[FaultKind, FaultHandler] = {
            FaultKind.HOST_CRASH: blackouts,
            FaultKind.HOST_HANG: hangs,
            FaultKind.POWER_OFF: blackouts,
            FaultKind.REBOOT: Reboots(network, self._book),
            FaultKind.NODE_LOSS: NodeLosses(lookup, network),
            FaultKind.VRM_CRASH: crashes,
            FaultKind.VRM_HANG: hangs,
            FaultKind.ARRAY_CRASH: crashes,
            FaultKind.ARRAY_HANG: hangs,
            FaultKind.GATEWAY_CRASH: crashes,
            FaultKind.GATEWAY_HANG: hangs,
            FaultKind.VRM_NODE_CRASH: crashes,
            FaultKind.VRM_NODE_HANG: hangs,
            FaultKind.VRM_NODE_LOSS: losses,
            FaultKind.ARRAY_NODE_CRASH: crashes,
            FaultKind.ARRAY_NODE_HANG: hangs,
            FaultKind.ARRAY_NODE_LOSS: losses,
        }

    def offers(self, kind: FaultKind) -> bool:
        """Return whether the live world has this kind of fault."""
        return kind.spec.sort in self._sorts or kind in self._processes

    async def inject(self, fault: Fault, request: str = "") -> str:
        handler = self._handler(fault.kind)
        if not has_room(self._folder):
            raise full_disk(self._folder)
        if ProgramPlaces(self._folder).exist:
            from cluster.programs.network.features import check_fault  # it imports numpy

            check_fault(load_datacenter(self._folder), fault)
        lasts_s = fault.lasts_s + GRACE_S * self._vrm_clock.speed if fault.lasts_s else 0.0
        victims = handler.victims(fault)
        dated = replace(fault, at_s=self._vrm_clock.now())
        written = self._book.write(dated, self._owner, victims, lasts_s, request)
        try:
            await handler.begin(written)
        except BaseException:
            await self.heal(written.name)
            raise
        return written.name

    async def heal(self, name: str) -> None:
        """End the fault called ``name``. One that another process has ended is ignored."""
        try:
            written = self._book.fault(name)
        except NotFound:
            return
        until_s = self._vrm_clock.now()
        try:
            await self._handler(written.fault.kind).end(written, self._others(written))
        except TimeoutError as error:
            raise FusionError(f"{written.fault} cannot be healed: it takes too long") from error
        self._healed.keep(name, written.fault, until_s, self._book.struck(name))
        self._book.remove(name)

    async def health(self, name: str) -> Health:
        try:
            written = self._book.fault(name)
        except NotFound:
            return Health(False, "it was healed by another command")
        return await self._handler(written.fault.kind).health(written)

    async def first_health(self, name: str) -> Health:
        """Return the health of a new fault. One of VMs may wait for guests or hosts: then return
        when it has struck all, or after ``ACKNOWLEDGED_S`` of wall time.
        """
        until_s = self._clock.now() + ACKNOWLEDGED_S
        while True:
            health = await self.health(name)
            waits = bool(health.missed) and self._book.fault(name).fault.kind.spec.sort in (
                FaultSort.GUEST,
                FaultSort.PORT,
            )
            if not waits or self._clock.now() > until_s:
                return health
            await self._clock.sleep(POLL_S)

    def under_way(self) -> list[WrittenFault]:
        """Return all active faults of the datacenter, of all owners."""
        return self._book.faults()

    async def heal_left(self) -> list[HealResult]:
        """End the faults whose owners are gone."""
        return [await self.try_to_heal(each) for each in self._book.faults() if each.left_behind]

    async def try_to_heal(self, written: WrittenFault) -> HealResult:
        """End ``written``; a failure is part of the result."""
        try:
            await self.heal(written.name)
        except FusionError as failure:
            return HealResult(written.name, written.fault, str(failure))
        return HealResult(written.name, written.fault)

    def _others(self, written: WrittenFault) -> list[WrittenFault]:
        """Return the other faults of the same handler, including those whose owners are gone."""
        handler = self._handler(written.fault.kind)
        return [
            other
            for other in self._book.faults()
            if other.name != written.name and self._handler(other.fault.kind) is handler
        ]

    def _handler(self, kind: FaultKind) -> FaultHandler:
        handler = self._sorts.get(kind.spec.sort)
        return self._processes[kind] if handler is None else handler
