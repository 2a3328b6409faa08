"""Service for the reservations of shared volumes."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from cluster.rpc.errors import unary
from cluster.rpc.reservations import (
    TYPES,
    command_from_message,
    command_to_message,
    reservation_from_message,
)
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1.shared_volumes_pb2_grpc import HostReservationsStub, ReservationsServicer
from fusion.errors import InvalidInput, Refused
from fusion.storage.reservations import Action, Reservation, ReservationCommand, ReservationType
from fusion.vms.states import VmState, vm_id

#: Kind of the events about commands that operators had guests send.
CHANGED = "volume.reservation"


class ReservationHosts(AgentClient):
    """Requests to hosts to have guests send reservation commands."""

    numbering = "reservations-"

    async def send(self, host: Host, vm: Vm, index: int, sent: ReservationCommand) -> Reservation:
        request = pb.SendReservationCommandRequest(
            vm_number=vm.number, index=index, sent=command_to_message(sent)
        )
        reply = await self._call(
            host,
            lambda _: HostReservationsStub(self.network.channel(host.name)).SendReservationCommand,
            request,
        )
        return reservation_from_message(reply.reservation)


@dataclass(eq=False)
class ReservationService(ReservationsServicer):
    """Shows reservations, and passes commands to guests. Only arrays store them."""

    core: Core
    _: KW_ONLY
    volumes: SharedVolumes
    hosts: ReservationHosts

    @unary
    async def GetReservation(self, request: pb.GetReservationQuery) -> pb.ReservationEntry:
        found = self.volumes.find(request.volume)
        return self.entry(found, await self.volumes.reservation(request.volume))

    @unary
    async def ChangeReservation(self, request: pb.ChangeReservationOrder) -> pb.ReservationEntry:
        found, vm = self.volumes.find(request.volume), self.core.inventory.vm(request.vm)
        command = await self._completed(request, vm)
        command.check()
        index = self.volumes.log.member(found, vm).index
        if vm.host is None or vm.state not in (VmState.RUNNING, VmState.MIGRATING):
            raise Refused(f"VM {vm.title} is {vm.state}, and only running guests can send commands")
        state = await self.hosts.send(vm.host, vm, index, command)
        with self.core.store.transaction():
            text = f"VM {vm.title} sent the {command.action} command for volume {found.title}"
            self.core.events.emit_about(vm, Severity.INFO, CHANGED, text)
        return self.entry(found, state)

    async def _completed(self, request: pb.ChangeReservationOrder, vm: Vm) -> ReservationCommand:
        """Return the command of a request, with the defaults for what that leaves out."""
        action, key, wanted = command_from_message(request.command)
        if request.victim and (key or action is not Action.PREEMPT):
            raise InvalidInput("victim: only valid with preempt, instead of a key")
        if request.all_others and (key or request.victim or action is not Action.PREEMPT):
            raise InvalidInput("all_others: only valid with preempt, and without a key or victim")
        if action is Action.REGISTER:
            key = key or vm.number
        elif action is Action.RESERVE:
            wanted = wanted or ReservationType.WRITE_EXCLUSIVE
        elif action is Action.PREEMPT and not request.all_others:
            state = await self.volumes.reservation(request.volume)
            key = key or self._key_of(state, request.volume, request.victim)
            if key != state.holder_key and wanted not in (None, state.type):
                raise Refused(  # SCSI ignores it, and the operator would rely on it
                    "type: can only be set when preempting the holder, or key 0 if all registered "
                    "VMs are holders; remove it"
                )
        return ReservationCommand(action, key, wanted)

    def _key_of(self, state: Reservation, volume: str, victim: str) -> int:
        """Return the key of a VM, by default that of the holder. Raises ``Refused``."""
        other = self.core.inventory.vm(victim) if victim else None
        if other is None and not state.holder:
            raise Refused(
                f"no single VM holds a reservation on {volume}; specify the VM to preempt"
            )
        if other is not None and other.number not in state.keys:
            raise Refused(f"VM {other.title} is not registered, so there is nothing to preempt")
        return state.holder_key if other is None else state.keys[other.number]

    def entry(self, found: FoundVolume, state: Reservation) -> pb.ReservationEntry:
        holder = self.core.inventory.vms.get(state.holder)
        gone = vm_id(state.holder) if state.holder else ""
        return pb.ReservationEntry(
            volume=str(found.id),
            name=found.spec.name,
            type=TYPES[state.type],
            holder=gone if holder is None else holder.name,
            members=[
                pb.ReservationEntry.Member(
                    vm=vm.name,
                    vm_id=vm.id,
                    key=state.keys.get(vm.number, 0),
                    holder=state.holds(vm.number),
                    writes=state.may_write(vm.number),
                    reads=state.may_read(vm.number),
                )
                for vm in found.vms
            ],
        )
