"""Changes of the recorded faults by a command, on several machines.

The supervisor keeps the book, and each relay has a copy of it. A command asks the supervisor for a
new record. Every later change is a mark, which the command also leaves in the local copy: there it
acts at once, and from there it reaches a supervisor that was away.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Collection, Iterable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import grpc

from cluster.live.chaos.book import Book
from cluster.live.network.beside import network_beside
from cluster.live.network.run_token import token_metadata
from cluster.live.run.disk import has_room
from cluster.live.run.fault_registry import Mark, WrittenFault, name_of_mark, record_of
from cluster.live.run.machines import (
    Machines,
    global_identity,
    machine_of,
    machines_of,
    own_machine,
)
from cluster.live.run.run_state import RunState
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import machines_pb2 as pb
from cluster.rpc.v1.machines_pb2_grpc import FaultBookStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import BMC
from fusion.chaos.faults.kinds import Extent
from fusion.errors import FusionError, NotFound, Refused

#: Wall time limit for an answer of the supervisor, which may wait twice for a silent machine, or
#: be restarted meanwhile.
ANSWER_S = 20.0
_RETRY_S = 0.2


class NotReached(FusionError):
    """A fault has ended on this machine, and ends on others when they are reached."""


class SharedBook(Book):
    """``Book`` of a ``run`` whose supervisor is on ``network``; ``clock`` has wall time."""

    def __init__(self, run: RunState, network: Network, clock: Clock) -> None:
        super().__init__(Path(run.folder))
        self._state = run
        self._network = network
        self._clock = clock
        self._emulated = clock_of(run)

    async def refresh(self) -> None:
        if not await self._send(()):
            raise self._refusal()

    async def write(self, unnamed: WrittenFault) -> WrittenFault:
        writing = asyncio.ensure_future(self._write(unnamed))
        try:
            return self.records.fault(await asyncio.shield(writing))
        except (asyncio.CancelledError, NotFound) as error:  # the caller will not get its name
            with suppress(FusionError):
                await self._send([name_of_mark(await writing, Mark.HEALED)])
            if isinstance(error, NotFound):
                raise FusionError("this machine's relay hasn't stored the fault") from error
            raise

    async def _write(self, unnamed: WrittenFault) -> str:
        """Return the name that the supervisor gives a fault."""
        request = pb.WriteFaultRequest(
            record=json.dumps(record_of(unnamed.with_identities(global_identity)))
        )
        try:
            async with self._timed(), self._clock.timeout(ANSWER_S):
                reply = await self._stub().WriteFault(request, metadata=token_metadata(self._run))
        except (TimeoutError, grpc.aio.AioRpcError) as failure:
            if isinstance(failure, TimeoutError) or failure.code() in NO_ANSWER:
                raise FusionError(
                    f"{self._silence()}, but may have recorded the fault; check 'fusion chaos "
                    "status' when it is back"
                ) from failure
            raise error_of(failure, "the datacenter") from failure
        return reply.name

    async def inject(self, written: WrittenFault, disks: Collection[str] = ()) -> None:
        # One mark has both, so that no relay can have only a part of the order.
        if not await self._mark(written, Mark.SIGNAL, " ".join(disks)):
            raise FusionError(self._silence())

    async def end(self, written: WrittenFault) -> None:
        if not await self._mark(written, Mark.ENDED):
            raise self._not_reached(self._others())

    async def remove(self, written: WrittenFault, until_s: float | None) -> None:
        processes = {*self.records.applied_by(written.name), *(it.what for it in written.victims)}
        is_sent = await self._mark(written, Mark.HEALED, "" if until_s is None else repr(until_s))
        if until_s is None:
            return  # the caller has the reason why it did not begin
        if not is_sent:
            raise self._not_reached(self._others())
        if written.fault.kind.spec.extent is Extent.MACHINE:
            return  # its machines are silent by its own effect, and have nothing to undo
        run = self._state.reread()
        concerned = {machine_of(run, name) for name in processes}
        if silent := [machine for machine in self._machines().silent if machine in concerned]:
            raise self._not_reached(silent)

    async def _mark(self, written: WrittenFault, mark: Mark, entity: str = "") -> bool:
        return await self._send([self.records.mark(written.name, mark, entity)])

    async def _send(self, marks: Iterable[str]) -> bool:
        """Return whether the supervisor has taken ``marks``, with the others of this machine."""
        async with self._timed():
            return await self._send_with_retries(
                pb.MarkFaultsRequest(marks=sorted({*marks, *self.records.marks()}))
            )

    async def _send_with_retries(self, request: pb.MarkFaultsRequest) -> bool:
        """Return whether the supervisor has accepted ``request`` within ``ANSWER_S``."""
        until_s = self._clock.now() + ANSWER_S
        while not self._machines().is_cut_off and (left_s := until_s - self._clock.now()) > 0:
            try:
                async with self._clock.timeout(left_s):
                    await self._stub().MarkFaults(request, metadata=token_metadata(self._run))
            except TimeoutError:
                break
            except grpc.aio.AioRpcError as failure:
                if failure.code() not in NO_ANSWER:
                    raise error_of(failure, "the datacenter") from failure
                await self._clock.sleep(_RETRY_S)
            else:
                return True
        return False

    @asynccontextmanager
    async def _timed(self) -> AsyncIterator[None]:
        """Add the emulated duration of the block to ``delays``."""
        began_s = self._emulated.now()
        yield
        self.delays.append((self._emulated.now(), self._emulated.now() - began_s))

    def _stub(self) -> FaultBookStub:
        return FaultBookStub(self._network.channel(BMC, Plane.BMC))

    def _machines(self) -> Machines:
        return machines_of(self._run) or Machines("", is_cut_off=True)

    def _others(self) -> list[str]:
        machines, own = self._machines(), own_machine(self._state)
        return [machine for machine in (*machines.answering, *machines.silent) if machine != own]

    def _silence(self) -> str:
        return f"the supervisor on machine {self._machines().supervisor} is not responding"

    def _refusal(self) -> Refused:
        return Refused(f"{self._silence()}, and faults can't be injected without it; try again")

    def _not_reached(self, machines: Collection[str]) -> NotReached:
        return NotReached(
            f"the fault is healed on this machine, but {', '.join(sorted(machines))} could not be "
            "reached; it will be healed there when the connection is restored"
        )


async def refresh_machines(run: RunState) -> str:
    """Wait until each machine has answered anew, or is silent.

    Return the reason if the record of the machines may be out of date all the same.
    """
    if machines_of(Path(run.folder)) is None:
        return ""
    network = network_beside(run)
    try:
        await SharedBook(run, network, Patience(clock_of(run))).refresh()
    except Refused:
        return "the supervisor wasn't responding at the end"
    finally:
        await network.close()
    return "" if has_room(Path(run.folder)) else f"the disk on machine {own_machine(run)} was full"
