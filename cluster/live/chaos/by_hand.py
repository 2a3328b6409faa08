"""Effects of the faults that operators start in a live datacenter."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager
from pathlib import Path

from cluster.live.chaos.injector import LiveInjector
from cluster.live.chaos.site_faults import with_sites
from cluster.live.run.machines import is_far
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.clock import POLL_S
from cluster.live.timing.shared_clock import clock_of
from cluster.programs.client import SupervisorClient
from cluster.programs.overview import programs_in
from cluster.runtime.clock import Clock
from cluster.runtime.faults import HealResult, StartedFault
from cluster.runtime.injector import Health
from cluster.runtime.network import Network
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.kinds import Extent, FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.settings.programs import RunningProgram
from fusion.spec import PresentDatacenter


class LiveFaults:
    """``cluster.roles.faults.service.FaultWorld`` for the processes of ``run``.

    A fault with a duration belongs to this process: if that dies, the next one ends it. Others last
    until somebody ends them.
    """

    def __init__(self, run: RunState, network: Network) -> None:
        self._run = run
        self._clock = clock_of(run)
        self.clock: Clock = self._clock
        self._owned = LiveInjector(run, network)
        self._lasting = LiveInjector(run, network, ownerless=True)

    def datacenter(self) -> PresentDatacenter:
        return load_datacenter(Path(self._run.folder))

    def parties(self) -> Parties:
        return with_sites(Parties.of(self.datacenter()), self._run)

    def offers(self, kind: FaultKind) -> bool:
        has_nodes = bool(self._run.ray_address)
        return self._owned.offers(kind) and (has_nodes or kind.spec.extent is not Extent.MACHINE)

    async def inject(self, fault: Fault, request: str) -> tuple[str, Health]:
        injector = self._owned if fault.lasts_s else self._lasting
        name = await injector.inject(fault, request)
        return name, await injector.first_health(name)

    async def heal(self, name: str) -> None:
        await self._lasting.heal(name)

    async def health(self, name: str) -> Health:
        return await self._lasting.health(name)

    def under_way(self) -> list[StartedFault]:
        now_s = self._clock.now()
        return [
            StartedFault(
                each.name,
                each.fault,
                age_s=now_s - each.fault.at_s,
                left_s=0.0 if each.is_over(now_s) else each.until_s - now_s,
                owner_pid=each.owner.pid if each.owner and not is_far(each.owner) else None,
                request=each.request,
            )
            for each in self._lasting.under_way()
        ]

    def spans(self) -> Sequence[FaultSpan]:
        return self._lasting.spans()

    async def heal_left(self) -> list[HealResult]:
        return await self._lasting.heal_left()

    async def list_programs(self) -> Sequence[RunningProgram]:
        supervisor = SupervisorClient(Path(self._run.folder))
        return programs_in(supervisor.status()) if supervisor.places.exist else ()

    async def settle_programs(self) -> None:
        # Hosts confirm the beginning of a fault, but find its end only at their next poll.
        await self._lasting.settle_programs(after_s=1.5 * POLL_S)

    def holding_time(self) -> AbstractContextManager[object]:
        return self._clock.join("fusion chaos inject")
