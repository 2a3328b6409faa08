"""Calls to guests: each is sent to the host of its VM, and again if the VM moves meanwhile."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from operator import attrgetter
from typing import Any, Protocol

import grpc

from cluster.roles.gateway.pending_calls import PendingCalls
from cluster.roles.gateway.wakes import Wakes
from cluster.roles.vm_locations import VmLocation, VmLocations
from cluster.rpc.v1 import common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1.pools_pb2 import ListUnservedQuery
from cluster.rpc.v1.pools_pb2_grpc import PoolsStub
from cluster.rpc.v1.service_pb2_grpc import GuestStub
from cluster.rpc.v1.snapshots_pb2 import ListRestoresRequest
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Plane, Stubs
from cluster.runtime.parties import VRM
from fusion.errors import FusionError, Refused
from fusion.storage.pool_spec import Condition
from fusion.vms.guest.client_log import RequestOutcome, Restore
from fusion.vms.states import vm_id

log = Logger(__name__)

_OUTCOMES = {
    grpc.StatusCode.UNAVAILABLE: RequestOutcome.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED: RequestOutcome.TIMED_OUT,
    grpc.StatusCode.NOT_FOUND: RequestOutcome.NOT_FOUND,
}

#: States of a VM that can only run again after a boot.
_WITHOUT_MEMORY = (
    common_pb2.VM_STATE_STOPPED,
    common_pb2.VM_STATE_STARTING,
    common_pb2.VM_STATE_FAULT_RESUMING,
)


class Reply(Protocol):
    """Answer of a guest, with the epoch at which its host holds the VM."""

    @property
    def epoch(self) -> int: ...


#: Method of a guest's service.
type Method[R: Reply] = Callable[[GuestStub], grpc.aio.UnaryUnaryMultiCallable[Any, R]]

_APPEND: Method[pb.AppendReply] = attrgetter("Append")
_READ_LEDGER: Method[pb.ReadLedgerReply] = attrgetter("ReadLedger")


class GuestUnavailable(FusionError):
    """No valid answer to a call; ``vm_number`` is 0 if unknown."""

    def __init__(
        self, code: grpc.StatusCode, sentence: str, location: VmLocation | None = None
    ) -> None:
        super().__init__(sentence)
        self.code = code
        self.outcome = _OUTCOMES.get(code, RequestOutcome.FAILED)
        self.vm_number = location.vm_number if location is not None else 0


class Outdated(GuestUnavailable):
    """The answer came at an old epoch, from a host that lost the VM."""

    def __init__(self, vm: str, location: VmLocation) -> None:
        sentence = f"{location.host} responded for VM {vm} with an outdated epoch"
        super().__init__(grpc.StatusCode.UNAVAILABLE, sentence, location)
        self.outcome = RequestOutcome.OUTDATED


class GuestClient:
    """Calls the ledgers of all VMs on their present hosts.

    A failed call is repeated only if its VM is found on another host. While a call takes longer
    than ``interval_s``, its VM is located again, and the call is cancelled once the VM has left its
    host.
    """

    def __init__(
        self, *, clock: Clock, network: Network, interval_s: float, elsewhere: bool = False
    ) -> None:
        self.outdated_total = 0
        #: Whether the VMs are those of another datacenter.
        self.elsewhere = elsewhere
        #: Heartbeat interval of hosts.
        self.interval_s = interval_s
        self.locations = VmLocations(
            ask=self._ask_vrm, clock=clock, interval_s=interval_s, changed=self._abandon
        )
        self.network = network
        self._clock = clock
        self._pending = PendingCalls(clock, interval_s, self.locations.request_location)
        self._stubs = Stubs(network, GuestStub, Plane.SERVICE)
        self._wakes = Wakes(
            clock=clock, network=network, interval_s=interval_s, locations=self.locations
        )

    def check_host(self, host: str) -> None:
        """Raise ``NotFound`` if there is no such host."""
        _ = self._stubs[host]

    def append(
        self, request: pb.AppendRequest, time_limit_s: float
    ) -> Awaitable[tuple[VmLocation, pb.AppendReply]]:
        """Append an entry to the ledger of ``request.vm``, which becomes the VM's identity.

        A hibernated VM wakes for it, if its plan allows that. Raises ``GuestUnavailable``.
        """
        return self._answer(_APPEND, request, time_limit_s, wakes=True)

    def append_to_member(
        self, request: pb.AppendRequest, time_limit_s: float
    ) -> Awaitable[tuple[VmLocation, pb.AppendReply]]:
        """Append an entry at a member of a guest cluster. It is not woken: others serve."""
        return self._answer(_APPEND, request, time_limit_s, refusal=grpc.StatusCode.ABORTED)

    async def append_together(
        self, host: str, vms: Sequence[str], request: pb.AppendTogetherRequest, time_limit_s: float
    ) -> Sequence[tuple[int, float]]:
        """Append an entry to the ledger of each of ``vms``, all of which are on ``host``.

        Returns the epoch of each answer, and the time after which it arrives. Epoch 0 is for VMs to
        be called individually: ``append`` follows a VM that moves, and raises the reason if there
        is no answer.
        """
        nothing = [(0, 0.0)] * len(vms)
        call = self._stubs[host].AppendTogether(request, timeout=time_limit_s)
        self._pending.add(vms, call)
        try:
            reply = await call
        except grpc.aio.AioRpcError:
            return nothing
        except asyncio.CancelledError:
            if _is_task_cancelled():
                raise
            return nothing
        finally:
            self._pending.remove(call)
        is_current = self.locations.is_current
        delays_s = reply.delay_s or [0.0] * len(vms)
        return [
            (epoch if epoch and is_current(vm_number, epoch) else 0, delay_s)
            for vm_number, epoch, delay_s in zip(
                request.vm_number, reply.epoch, delays_s, strict=True
            )
        ]

    def read_ledger(
        self, request: pb.ReadLedgerRequest, time_limit_s: float
    ) -> Awaitable[tuple[VmLocation, pb.ReadLedgerReply]]:
        """Read the entries of a client in the ledger of ``request.vm``, like ``append``."""
        return self._answer(_READ_LEDGER, request, time_limit_s)

    async def _answer[R: Reply](
        self,
        method: Method[R],
        request: Any,
        time_limit_s: float,
        *,
        wakes: bool = False,
        refusal: grpc.StatusCode | None = None,
    ) -> tuple[VmLocation, R]:
        """Call the VM wherever it is; the status ``refusal`` shows that it is still there."""
        vm: str = request.vm
        until_s = self._clock.now() + time_limit_s
        location = self.locations.last_location(vm)
        if location is None or not location.host:
            location = await self._locate(vm, until_s)
        while True:
            if not location.host:
                location = await self._woken(vm, location, until_s, wakes=wakes)
            try:
                return location, await self._attempt(vm, location, method, request, until_s)
            except GuestUnavailable as failure:
                if failure.code is refusal:
                    raise
                moved = await self._new_location(vm, location, until_s)
                if moved is None:
                    raise
                location = moved

    async def _locate(self, vm: str, until_s: float) -> VmLocation:
        """Locate ``vm`` through the VRM."""
        location = await self.locations.locate(vm, until_s)
        if location is None:
            sentence = f"VM {vm} can't be located: the VRM is not responding"
            raise GuestUnavailable(grpc.StatusCode.UNAVAILABLE, sentence)
        if location.vm_number == 0:
            raise GuestUnavailable(grpc.StatusCode.NOT_FOUND, f"VM {vm} not found")
        return location

    async def _woken(
        self, vm: str, location: VmLocation, until_s: float, *, wakes: bool
    ) -> VmLocation:
        """Return the location of ``vm``, which is on no host, after its wake."""
        code = grpc.StatusCode.UNAVAILABLE
        if not (wakes and location.waits):
            raise GuestUnavailable(code, f"VM {vm} is not on any host", location)
        try:
            found = await self._wakes.wait_until_awake(vm, location, until_s)
        except Refused as refusal:
            raise GuestUnavailable(code, str(refusal), location) from None
        if found is None:
            late = f"VM {vm} was hibernated and didn't wake in time"
            raise GuestUnavailable(grpc.StatusCode.DEADLINE_EXCEEDED, late, location)
        return found

    async def _new_location(
        self, vm: str, location: VmLocation, until_s: float
    ) -> VmLocation | None:
        """Return the present location of ``vm`` if that differs from ``location``."""
        known = self.locations.last_location(vm)
        if known == location:
            known = await self.locations.locate(vm, until_s)
        if known is None or known == location or not (known.host or known.waits):
            return None
        return known

    async def _attempt[R: Reply](
        self, vm: str, location: VmLocation, method: Method[R], request: Any, until_s: float
    ) -> R:
        request.vm = vm_id(location.vm_number)
        left_s = max(0.0, until_s - self._clock.now())
        call = method(self._stubs[location.host])(request, timeout=left_s)
        self._pending.add((vm,), call)
        try:
            reply = await call
        except grpc.aio.AioRpcError as failure:
            raise _to_unavailable(failure, location) from failure
        except asyncio.CancelledError:
            if _is_task_cancelled():
                raise
            sentence = f"VM {vm} left {location.host} before it responded"
            raise GuestUnavailable(grpc.StatusCode.UNAVAILABLE, sentence, location) from None
        finally:
            self._pending.remove(call)
        if not self.locations.is_current(location.vm_number, reply.epoch):
            self.outdated_total += 1
            log.warning(
                "response from an older epoch", vm=vm, host=location.host, epoch=reply.epoch
            )
            raise Outdated(vm, location)
        return reply

    async def _ask_vrm(self, vms: Sequence[str], time_limit_s: float) -> Sequence[VmLocation]:
        stub = vrm_pb2_grpc.VrmStub(self.network.channel(VRM))
        reply = await stub.Locate(vrm_pb2.LocateRequest(vms=vms), timeout=time_limit_s)
        waits = reply.waits or [False] * len(reply.vm_number)
        works = reply.works or [False] * len(reply.vm_number)
        rows = zip(reply.vm_number, reply.host, reply.epoch, waits, works, strict=True)
        return [
            VmLocation(number, host, epoch, waits=waiting, works=working)
            for number, host, epoch, waiting, working in rows
        ]

    async def read_restores(self, vm: str, time_limit_s: float) -> list[Restore]:
        """Return the returns of ``vm`` to snapshots; none while the VRM does not answer."""
        stub = VmSnapshotsStub(self.network.channel(VRM))
        try:
            reply = await stub.ListRestores(ListRestoresRequest(vm=vm), timeout=time_limit_s)
        except grpc.aio.AioRpcError:
            return []
        pairs = zip(reply.since_s, reply.epoch, strict=True)
        return [Restore(*pair, self.logged_number(reply.vm_number)) for pair in pairs]

    async def read_lost_volumes(self, time_limit_s: float) -> set[tuple[str, str]]:
        """Return each name of a lost volume after its VM; none while the VRM does not answer."""
        stub = PoolsStub(self.network.channel(VRM))
        try:
            reply = await stub.ListUnserved(ListUnservedQuery(), timeout=time_limit_s)
        except grpc.aio.AioRpcError:
            return set()
        lost = (each for each in reply.volumes if each.condition == Condition.LOST)
        return {(each.vm, name) for each in lost for name in each.names}

    async def read_ended_guests(self, vms: Sequence[str], time_limit_s: float) -> set[str]:
        """Return those of ``vms`` whose memory is gone; none while the VRM does not answer."""
        if not vms:
            return set()
        stub = vrm_pb2_grpc.VrmStub(self.network.channel(VRM))
        try:
            states = await stub.GetStates(vrm_pb2.GetStatesRequest(), timeout=time_limit_s)
        except grpc.aio.AioRpcError:
            return set()
        rows = zip(states.vm, states.vm_state, strict=True)
        return set(vms) - {vm for vm, state in rows if state not in _WITHOUT_MEMORY}

    def logged_number(self, vm_number: int) -> int:
        """Return the number of a VM in the log of clients: each site numbers its VMs itself."""
        return -vm_number if self.elsewhere else vm_number

    def _abandon(self, vm: str, before: VmLocation | None) -> None:
        """Cancel the calls to the former host of ``vm``: their answers would not count."""
        self._wakes.note_move(vm)
        if before is not None:
            self._pending.cancel(vm)


def _to_unavailable(failure: grpc.aio.AioRpcError, location: VmLocation) -> GuestUnavailable:
    # NOT_FOUND from a host means that the VM is not there, not that there is none.
    absent = failure.code() is grpc.StatusCode.NOT_FOUND
    code = grpc.StatusCode.UNAVAILABLE if absent else failure.code()
    return GuestUnavailable(code, failure.details() or code.name, location)


def _is_task_cancelled() -> bool:
    """Return whether the present task was cancelled, and not just one of its calls."""
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0
