"""Opening of volumes on their arrays, which precedes every start of a VM."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Coroutine, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

import grpc

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.clock import Clock
from fusion.spec import VmSpec

#: Pause before an array with a standby is called again, as a share of the time limit.
_RETRY_GAP = 1 / 32


@dataclass(frozen=True, slots=True)
class WantedVm:
    """VM that a host is to start, at an epoch."""

    vm: int
    epoch: int
    spec: VmSpec


@dataclass(frozen=True, slots=True)
class OpenedVolumes:
    """End of each VM's leases by array, and the reasons for refusals, both by VM number.

    ``silent`` has the array of a refused VM if that array did not answer, and none has barred it.
    """

    until_s: dict[int, dict[str, float]]
    refused: dict[int, str]
    silent: dict[int, str]

    def add(self, array: str, answer: _OpenAnswer) -> None:
        """Add the ``answer`` of an array."""
        for vm, reason in answer.refused.items():
            if answer.answered:
                self.refused[vm] = reason
                self.silent.pop(vm, None)
            elif vm in self.silent or vm not in self.refused:
                self.refused[vm] = reason
                self.silent[vm] = array
        for vm, until_s in answer.until_s.items():
            self.until_s[vm][array] = until_s


class HostVms(NamedTuple):
    """VMs that an incarnation of a host is to start."""

    host: str
    incarnation: int
    wanted: Sequence[WantedVm]


class _OpenAnswer(NamedTuple):
    """Ends of the leases that an array granted, and reasons for its refusals, by VM number; and
    whether it answered.
    """

    until_s: dict[int, float]
    refused: dict[int, str]
    answered: bool


class VolumeOpener:
    """Opens the volumes of VMs for a host. Without ``names`` of arrays there is nothing to open.

    Calls to ``paired`` arrays are repeated within the time limit, since their other node continues.
    """

    def __init__(
        self,
        names: Sequence[str],
        *,
        paired: Collection[str],
        arrays: ArrayStubs,
        time_limit_s: float,
        clock: Clock,
    ) -> None:
        self._names = tuple(names)
        self._paired = paired
        self._arrays = arrays
        self._time_limit_s = time_limit_s
        self._clock = clock

    @property
    def needed(self) -> bool:
        """Return whether VMs need leases here."""
        return bool(self._names)

    async def open(self, host: str, incarnation: int, wanted: Sequence[WantedVm]) -> OpenedVolumes:
        """Open all volumes of ``wanted``, on all arrays at once."""
        [opened] = await self.open_together([HostVms(host, incarnation, wanted)])
        assert opened is not None, "an array that does not answer a single host refuses its VMs"
        return opened

    async def open_together(self, hosts: Sequence[HostVms]) -> list[OpenedVolumes | None]:
        """Open all volumes of the VMs of several hosts; no VM is on two of them.

        ``None`` stands for a host that an array did not answer, though it answered others.
        """
        opened: list[OpenedVolumes | None] = []
        on: dict[str, dict[int, HostVms]] = {}  # hosts by array and place in ``hosts``
        for place, one in enumerate(hosts):
            refused: dict[int, str] = {}
            if self._names:
                for array, there in self._by_array(one.wanted, refused).items():
                    on.setdefault(array, {})[place] = one._replace(wanted=there)
            opened.append(OpenedVolumes({each.vm: {} for each in one.wanted}, refused, {}))
        opens = [self._open(array, [*there.values()]) for array, there in on.items()]
        answers = await _gather(opens)
        for (array, places), by_host in zip(on.items(), answers, strict=True):
            for place, answer in zip(places, by_host, strict=True):
                volumes = opened[place]
                if answer is None:
                    opened[place] = None
                elif volumes is not None:
                    volumes.add(array, answer)
        return opened

    def _by_array(
        self, wanted: Sequence[WantedVm], refused: dict[int, str]
    ) -> dict[str, list[WantedVm]]:
        on: dict[str, list[WantedVm]] = {}
        for one in wanted:
            for array in one.spec.arrays:
                if array in self._names:
                    on.setdefault(array, []).append(one)
                else:
                    refused[one.vm] = (
                        f"its volume is on storage {array}, which this host is not connected to"
                    )
        return on

    async def _open(self, array: str, hosts: Sequence[HostVms]) -> list[_OpenAnswer | None]:
        """Return the answer of ``array`` for each host; ``None``: it only answered others."""
        requests = [
            storage_pb2.OpenRequest(
                host=one.host,
                incarnation=one.incarnation,
                vm_number=[each.vm for each in one.wanted],
                epoch=[each.epoch for each in one.wanted],
            )
            for one in hosts
        ]
        sent_s = self._clock.now()
        try:
            reply, answered = await self._call(array, requests)
        except grpc.aio.AioRpcError as failure:
            reason = f"storage {array} failed to open its volumes: {reason_of(failure)}"
            refusals = [{each.vm: reason for each in one.wanted} for one in hosts]
            return [_OpenAnswer({}, refused, answered=False) for refused in refusals]
        barred, until_s = frozenset(reply.barred), sent_s + reply.lease_s
        return [
            _answer(array, one.wanted, barred, until_s) if one.host in answered else None
            for one in hosts
        ]

    async def _call(
        self, array: str, requests: Sequence[storage_pb2.OpenRequest]
    ) -> tuple[storage_pb2.OpenReply, set[str]]:
        """Return the reply, and the hosts for which it counts. Raises ``AioRpcError``."""
        stub = self._arrays[array]
        limit_s = self._time_limit_s
        gap_s = _RETRY_GAP * limit_s
        until_s = self._clock.now() + limit_s
        while True:
            try:
                if len(requests) == 1:
                    return await stub.Open(requests[0], timeout=limit_s), {requests[0].host}
                together = storage_pb2.OpenTogetherRequest(requests=requests)
                all_replies = await stub.OpenTogether(together, timeout=limit_s)
                return all_replies.reply, {*all_replies.host}
            except grpc.aio.AioRpcError:
                limit_s = until_s - self._clock.now() - gap_s
                if array not in self._paired or limit_s < gap_s:
                    raise
            await self._clock.sleep(gap_s)


def _answer(
    array: str, wanted: Sequence[WantedVm], barred: Collection[int], until_s: float
) -> _OpenAnswer:
    refused = {
        one.vm: f"storage {array} refused it at epoch {one.epoch}: the VM has a later epoch "
        "there, or no volume"
        for one in wanted
        if one.vm in barred
    }
    return _OpenAnswer({one.vm: until_s for one in wanted if one.vm not in barred}, refused, True)


async def _gather(
    opens: Sequence[Coroutine[Any, Any, list[_OpenAnswer | None]]],
) -> list[list[_OpenAnswer | None]]:
    """Return the results of all ``opens`` at once, in their order."""
    if len(opens) == 1:  # the usual case: a task would cost as much as the call
        return [await opens[0]]
    async with asyncio.TaskGroup() as calls:
        tasks = [calls.create_task(one) for one in opens]
    return [task.result() for task in tasks]
