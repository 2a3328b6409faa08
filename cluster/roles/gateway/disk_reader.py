"""Reads the entries of clients from the arrays of a site, without their guests or the VRM."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Sequence

import grpc

from cluster.roles.gateway.guest_client import GuestClient
from cluster.rpc.v1 import stored_ledgers_pb2 as pb
from cluster.rpc.v1.stored_ledgers_pb2_grpc import StoredLedgersStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Plane, Stubs
from fusion.spec import ClientSpec
from fusion.storage.pool_spec import Condition
from fusion.storage.stored_ledgers import DiskReading, StoredLedger, combine_ledgers

#: Time after which an array counts as unreachable. The standby node of a pair takes over sooner.
ARRAY_LIMIT_S = 6.0
RETRY_S = 0.5

#: Most clients in one request, so that a live array serves its hosts in between.
CLIENTS_AT_ONCE = 100

_Wanted = pb.FindLedgersRequest.Client


class DiskReader:
    """One reading of the ``arrays`` at the site of ``guests``.

    Each entry has the name of its client, so the arrays find a ledger by its content, wherever
    operators have moved its volume.
    """

    def __init__(self, guests: GuestClient, arrays: Sequence[str], clock: Clock) -> None:
        self._locations = guests.locations
        self._stubs = Stubs(guests.network, StoredLedgersStub, Plane.STORAGE)
        self._arrays = arrays
        self._clock = clock
        self._silent = set[str]()
        self._found = defaultdict[str, list[StoredLedger]](list)  # by client

    async def read(self, clients: Sequence[ClientSpec]) -> dict[str, DiskReading]:
        """Return the entries of each of ``clients``, by its name."""
        wanted = [_Wanted(name=each.name, vm_number=self._vm_numbers(each)) for each in clients]
        located = [each for each in wanted if each.vm_number]
        for start in range(0, len(located), CLIENTS_AT_ONCE):
            await self._ask_all(located[start : start + CLIENTS_AT_ONCE])
        # A volume that was detached outlives its VM, and keeps its entries.
        not_found = [_Wanted(name=each.name) for each in clients if each.name not in self._found]
        if not_found:
            await self._ask_all(not_found)
        all_answered = bool(self._arrays) and not self._silent
        return {
            client.name: combine_ledgers(self._found[client.name], all_answered=all_answered)
            for client in clients
        }

    def _vm_numbers(self, client: ClientSpec) -> list[int]:
        locations = map(self._locations.last_location, client.vms)
        return [each.vm_number for each in locations if each is not None and each.vm_number]

    async def _ask_all(self, clients: Sequence[_Wanted]) -> None:
        request = pb.FindLedgersRequest(clients=clients)
        arrays = [array for array in self._arrays if array not in self._silent]
        await asyncio.gather(*(self._ask(array, request) for array in arrays))

    async def _ask(self, array: str, request: pb.FindLedgersRequest) -> None:
        until_s = self._clock.now() + ARRAY_LIMIT_S
        while (left_s := until_s - self._clock.now()) > 0:
            try:
                reply = await self._stubs[array].FindLedgers(request, timeout=left_s)
            except grpc.aio.AioRpcError:
                await self._clock.sleep(RETRY_S)
                continue
            for each in reply.ledgers:
                ledger = StoredLedger(Condition(each.condition), each.first, each.last)
                self._found[each.client].append(ledger)
            return
        self._silent.add(array)
