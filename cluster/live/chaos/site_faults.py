"""Losses of whole sites, and cuts of the line between two, in the live world."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from cluster.live.network.beside import network_beside
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.run_state import RecordedProcess, RunState, find
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.run.site_record import other_site
from cluster.live.timing.clock import POLL_S
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of
from cluster.runtime.injector import Health
from cluster.runtime.network import Network
from cluster.runtime.site_loss import faults_of_parts
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.kinds import Extent, FailureMode, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NothingRuns


class PartInjector(Protocol):
    """Injector of the faults of single parts at one site."""

    async def inject(self, fault: Fault, request: str = "", *, of_site: bool = False) -> str: ...

    async def heal(self, name: str) -> None: ...

    async def health(self, name: str) -> Health: ...

    def under_way(self) -> list[WrittenFault]: ...


def with_sites(parties: Parties, run: RunState) -> Parties:
    """Return ``parties`` with both sites, which may have been paired after the launch."""
    other = other_site(run.folder)
    if not other:
        return parties
    return replace(parties, names={**parties.names, PartyRole.SITE: (run.datacenter, other)})


class SiteFaults:
    """Faults of ``run`` and its other site. ``injector`` returns one for the parts of a site.

    A loss consists of crashes of all parts, each recorded at its site as a fault of its own. The
    gateway stays, since clients are elsewhere. A cut is applied by the VRMs while it is recorded.
    """

    def __init__(
        self, run: RunState, injector: Callable[[RunState, Network], PartInjector]
    ) -> None:
        self._run = run
        self._clock = Patience(clock_of(run))
        self._injector = injector

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        for site in fault.targets if fault.kind.spec.extent is Extent.SITE else ():
            self._find(site)
        return ()

    async def begin(self, written: WrittenFault) -> None:
        if written.fault.kind.spec.mode is FailureMode.DISCONNECTION:
            await self._clock.sleep(2 * POLL_S)  # the VRMs read the records at that interval
            return
        for site in written.fault.targets:
            async with self._at(site) as (run, injector):
                datacenter = load_datacenter(Path(run.folder))
                is_one_of_two = bool(other_site(run.folder))
                for part in faults_of_parts(datacenter, written.fault.lasts_s):
                    await injector.inject(part, self._mark(written), of_site=is_one_of_two)

    async def end(self, written: WrittenFault, others: Sequence[WrittenFault]) -> None:
        for site in written.fault.targets:
            with suppress(NothingRuns):  # it was shut down meanwhile
                async with self._at(site) as (_, injector):
                    parts = self._parts_of(written, injector)
                    await asyncio.gather(*(injector.heal(part.name) for part in parts))

    async def health(self, written: WrittenFault) -> Health:
        sites = written.fault.targets
        if written.fault.kind.spec.mode is FailureMode.DISCONNECTION:
            return Health(True, "the site link is cut")
        unaffected = tuple([site for site in sites if not await self._is_lost(written, site)])
        lost = ", ".join(site for site in sites if site not in unaffected)
        if not lost:
            return Health(False, f"parts of {', '.join(unaffected)} are still up", unaffected)
        return Health(True, f"{lost} lost power", unaffected)

    async def _is_lost(self, written: WrittenFault, site: str) -> bool:
        try:
            async with self._at(site) as (_, injector):
                parts = self._parts_of(written, injector)
                found = await asyncio.gather(*(injector.health(part.name) for part in parts))
        except NothingRuns:
            return True
        return bool(found) and all(health.acting for health in found)

    def _find(self, site: str) -> RunState:
        return self._run.reread() if site == self._run.datacenter else find(site)

    def _mark(self, written: WrittenFault) -> str:
        return f"{written.name} of {self._run.folder}"

    def _parts_of(self, written: WrittenFault, injector: PartInjector) -> list[WrittenFault]:
        return [each for each in injector.under_way() if each.request == self._mark(written)]

    @asynccontextmanager
    async def _at(self, site: str) -> AsyncIterator[tuple[RunState, PartInjector]]:
        run = self._find(site)
        network = network_beside(run)
        try:
            yield run, self._injector(run, network)
        finally:
            await network.close()
