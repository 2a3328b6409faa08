"""Volumes of a VM that got a new epoch: opened on all arrays, with the writes that were missing."""

from __future__ import annotations

from collections.abc import Mapping

import grpc

from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import RETRY_GAP
from cluster.roles.agent.vms.ledgers.writer import BATCH, order_at
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import storage_pb2
from fusion.errors import Refused
from fusion.spec import VolumeSpec, indexed
from fusion.vms.guest.ledger import Ledger, pack, unpack
from fusion.vms.states import vm_id


async def open_volumes(
    context: MigrationContext, host: str, incarnation: int, wanted: WantedVm
) -> Mapping[str, float]:
    """Open the volumes on all arrays; return the ends of the leases.

    The home array has granted the epoch, and is left out if it is the only one. Others are called
    until they answer. Raises ``Refused`` if one has a later epoch.
    """
    while len(wanted.spec.arrays) > 1:
        opened = await context.opener.open(host, incarnation, [wanted])
        if wanted.vm not in opened.refused:
            return opened.until_s[wanted.vm]
        if wanted.vm not in opened.silent:
            raise Refused(opened.refused[wanted.vm])
        await context.clock.sleep(RETRY_GAP * context.surroundings.renewal_s)
    return {}


async def replay_writes(context: MigrationContext, wanted: WantedVm, ledgers: bytes) -> bytes:
    """Write what a primary may not have written, in its order; return the ledgers after that.

    If a datastore is full, the rest is left to the guest. Raises ``Refused`` if an array has a
    later epoch.
    """
    volumes = dict(indexed(wanted.spec.volumes))
    found = unpack(ledgers, {index: volume.size_bytes for index, volume in volumes.items()})
    for index, ledger in found.items():
        while ledger.pending:
            if not await _write(context, wanted, index, volumes[index], ledger):
                break
    return pack(found)


async def _write(
    context: MigrationContext, wanted: WantedVm, index: int, volume: VolumeSpec, ledger: Ledger
) -> bool:
    """Write the oldest pending entries; return False if there is no room for them."""
    blocks = ledger.next_blocks(BATCH)
    request = storage_pb2.WriteRequest(
        vm_number=wanted.vm,
        index=index,
        epoch=wanted.epoch,
        attachment=volume.attachment,
        order=order_at(context.clock.now()),
    )
    for offset, size_bytes, _, data in blocks:
        request.blocks.add(offset=offset, size_bytes=size_bytes, data=data)
    limit_s = context.surroundings.renewal_s
    try:
        await context.arrays[volume.array].Write(request, timeout=limit_s)
    except grpc.aio.AioRpcError as failure:
        match failure.code():
            case grpc.StatusCode.RESOURCE_EXHAUSTED:
                return False
            case grpc.StatusCode.FAILED_PRECONDITION:
                raise Refused(f"VM {vm_id(wanted.vm)}: {reason_of(failure)}") from None
            case _:
                await context.clock.sleep(RETRY_GAP * limit_s)
    else:
        ledger.written(blocks)
    return True
