"""Faults that people start in a running datacenter: one at a time, from a command or a page."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import grpc

from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.datastores_pb2 import ListLayoutsQuery
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.tools.chaos.chosen_fault import check_switch, chosen_fault
from cluster.tools.chaos.injector import Health
from cluster.tools.chaos.live.injector import HealResult, LiveInjector
from cluster.tools.chaos.live.site_faults import with_sites
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.kinds import FaultKind, FaultSort, PartyRole
from fusion.chaos.faults.parameters import Parameters
from fusion.chaos.faults.reach import Reach, RunningVm, reach
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import Datacenter

#: Time limit of questions to the VRM. Faults begin without its answer, too.
ANSWER_S = 5.0


@dataclass(frozen=True, slots=True)
class StartedFault:
    """A fault that has begun, with its name and its first effect."""

    name: str
    fault: Fault
    health: Health


class FaultService:
    """Starts, lists and ends faults.

    One with a duration belongs to this process: if that dies, the next one ends it. Others last
    until somebody ends them.
    """

    def __init__(self, run: RunState, network: Network) -> None:
        self._run = run
        self._vrm = VrmStub(network.channel(VRM))
        self._datastores = DatastoresStub(network.channel(VRM))
        self._owned = LiveInjector(run, network)
        self._lasting = LiveInjector(run, network, ownerless=True)
        self._vms: list[RunningVm] | None = None

    @cached_property
    def parties(self) -> Parties:
        return with_sites(Parties.of(self._datacenter), self._run)

    @cached_property
    def kinds(self) -> tuple[FaultKind, ...]:
        """Kinds that are possible in this datacenter."""
        return tuple(
            kind
            for kind in FaultKind
            if self._owned.offers(kind)
            and (self.parties.switched or not kind.spec.of_network)
            and self.parties.all_of(kind.spec.targets)
            and (kind is not FaultKind.NODE_LOSS or self._run.ray_address)
        )

    @cached_property
    def _datacenter(self) -> Datacenter:
        return load_datacenter(Path(self._run.folder))

    async def plan(
        self, kind: FaultKind, targets: Sequence[str], lasts_s: float, parameters: Parameters
    ) -> Fault:
        """Return a fault of ``targets``, names or patterns, which has yet to begin.

        Raises ``NotFound`` and ``Refused`` if this datacenter cannot have it.
        """
        check_switch(kind, self.parties)
        parties = self.parties
        if PartyRole.VM in kind.spec.targets:
            names = {**parties.names, PartyRole.VM: await self._names_of_vms()}
            parties = replace(parties, names=names)
        if PartyRole.DATASTORE in kind.spec.targets:
            names = {**parties.names, PartyRole.DATASTORE: await self._names_of_datastores()}
            parties = replace(parties, names=names)
        return chosen_fault(kind, targets, lasts_s, parameters, parties)

    async def _names_of_datastores(self) -> tuple[str, ...]:
        """Return the names of all datastores; without the VRM, those of the launch."""
        try:
            answer = await self._datastores.ListLayouts(ListLayoutsQuery(), timeout=ANSWER_S)
        except grpc.aio.AioRpcError:
            return self.parties.names[PartyRole.DATASTORE]
        return tuple(each.name for array in answer.arrays for each in array.datastores)

    async def _names_of_vms(self) -> tuple[str, ...]:
        """Return the names of all VMs; without the VRM, those of the launch."""
        try:
            answer = await self._vrm.GetStates(vrm.GetStatesRequest(), timeout=ANSWER_S)
        except grpc.aio.AioRpcError:
            return self.parties.names[PartyRole.VM]
        return tuple(answer.vm)

    async def start(self, fault: Fault, request: str = "") -> StartedFault:
        """Begin ``fault``, unless ``request`` has begun it before; return its first effect.

        Raises ``FusionError`` if it has none; then nothing is left of it.
        """
        for earlier in self._lasting.under_way() if request else ():
            if earlier.request == request:
                return StartedFault(earlier.name, fault, await self._health(earlier.name))
        await self.check_guests(fault)
        injector = self._owned if fault.lasts_s else self._lasting
        name = await injector.inject(fault, request)
        health = await injector.first_health(name)
        if not health.acting and fault.kind.spec.sort is FaultSort.GUEST:
            await injector.heal(name)
            raise FusionError(f"{health.detail}; 'fusion status' shows what runs")
        if not fault.kind.spec.has_duration:
            await injector.heal(name)
        return StartedFault(name, fault, health)

    async def check_guests(self, fault: Fault) -> None:
        """Raise ``Refused`` where a VM is on no host, so that it has no guest to affect."""
        if fault.kind.spec.sort is not FaultSort.GUEST:
            return
        request = vrm.ListVmsQuery(vms=fault.targets)
        try:
            answer = await self._vrm.ListVms(request, timeout=ANSWER_S)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in NO_ANSWER:
                return  # the hosts check it as well
            raise error_of(failure) from failure
        for vm in answer.vms:
            if not vm.host:
                state = common.VmState.Name(vm.state).removeprefix("VM_STATE_").lower()
                raise Refused(f"VM {vm.spec.name} is {state.replace('_', '-')}; start it first")

    async def reach(self, fault: Fault) -> Reach:
        """Return whom ``fault`` would hit now; without the VRM, by its last answer.

        Raises ``FusionError`` if there was none.
        """
        request = vrm.ListVmsQuery(without_use=True)
        with suppress(grpc.aio.AioRpcError):
            self._vms = running_vms(await self._vrm.ListVms(request, timeout=ANSWER_S))
        if self._vms is None:
            raise FusionError("the VRM does not answer")
        return reach(fault, self._datacenter, self._vms)

    def under_way(self) -> list[WrittenFault]:
        """Return all active faults of the datacenter, whoever started them."""
        return self._lasting.under_way()

    async def status(self) -> list[tuple[WrittenFault, Health]]:
        """Return all active faults with their effects."""
        return [(each, await self._health(each.name)) for each in self.under_way()]

    async def health(self, name: str) -> Health:
        return await self._lasting.health(name)

    async def _health(self, name: str) -> Health:
        try:
            return await self.health(name)
        except FusionError as failure:
            return Health(False, str(failure))

    async def end(self, name: str) -> None:
        """End a fault. One that somebody else has ended is ignored."""
        await self._lasting.heal(name)

    async def end_all(self, name: str = "") -> list[HealResult]:
        """End the fault called ``name``, or all. Raises ``NotFound`` for an unknown name."""
        wanted = [each for each in self.under_way() if name in ("", each.name)]
        if name and not wanted:
            raise NotFound(f"there is no active fault {name!r}; see 'fusion chaos status'")
        return [await self._lasting.try_to_heal(each) for each in wanted]

    async def end_left(self) -> list[HealResult]:
        """End the faults that processes left when they died."""
        return await self._lasting.heal_left()


def running_vms(answer: vrm.ListVmsAnswer) -> list[RunningVm]:
    """Return the VMs of ``answer`` that are on hosts."""
    return [
        RunningVm(
            vm.spec.name,
            vm.host,
            frozenset(name for each in vm.spec.volumes for name in (each.datastore, each.array)),
        )
        for vm in answer.vms
        if vm.host
    ]
