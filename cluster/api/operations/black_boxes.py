"""Black boxes of a host, from whichever party or file still has them."""

from __future__ import annotations

import asyncio
import math

import grpc

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply, ReadBlackBoxesRequest
from cluster.rpc.v1.black_boxes_pb2_grpc import BlackBoxesStub
from cluster.runtime.parties import VRM
from cluster.telemetry.black_boxes import choice, rows
from cluster.telemetry.black_boxes.journal import Source
from fusion.base.host_names import HostNames
from fusion.base.names import suggestion
from fusion.errors import NotFound

#: Time limit for a party; the VRM has a renewal interval more, for which it waits for others.
ANSWER_S = 2.0


async def black_box(
    connection: Connection,
    host: str,
    *,
    last: values.Duration | None = None,
    source: str | None = None,
    everything: bool = False,
) -> Row:
    """Return the last minute of ``host`` and that before its last loss, or ``everything``."""
    last_s = math.inf if last is None else values.duration(last, "--last")
    source = None if source is None else values.word(Source, source, "--source")
    values.switch(everything, "all")
    host = _full_name(connection, host)
    found = await _search(connection, host)
    copies = [one for one in found.copies if source in (None, one.source)]
    if not copies:
        files = connection.deployment.place_of_files
        place = f" from source {source}" if source else f" in {files} or on any component"
        raise NotFound("; ".join([f"black box of host {host!r} not found{place}", *found.missing]))
    chosen = choice.distinct(copies) if everything else choice.latest(copies)
    boxes = [rows.document(copy, last_s) for copy in chosen]
    return {"host": host, "boxes": boxes, "missing": [*found.missing]}


def _full_name(connection: Connection, written: str) -> str:
    """Return the name of a host, which may have been removed. Raises ``FusionError``."""
    names = [each.name for each in connection.deployment.spec().all_hosts]
    host = HostNames(names).full_name(written)
    if host not in names:
        hint = suggestion(host, names, "see 'fusion host list'")
        raise NotFound(f"host {host!r} not found; {hint}")
    return host


async def _search(connection: Connection, host: str) -> ReadBlackBoxesReply:
    """Return the copies in files and at parties, and name those that gave none."""
    deployment = connection.deployment
    datacenter = deployment.spec()
    renewal_s = datacenter.renewal_s / min(deployment.time_status().speed, 1.0)
    found = await _ask(connection, VRM, host, ANSWER_S + renewal_s)
    if found is None:
        found = ReadBlackBoxesReply(missing=["the VRM is not responding"])
        found.MergeFrom(deployment.stored_boxes(host))
        parties = {host: "host"} | {array.name: "array" for array in datacenter.arrays}
        replies = await asyncio.gather(*(_ask(connection, it, host, ANSWER_S) for it in parties))
        for (party, kind), reply in zip(parties.items(), replies, strict=True):
            silent = ReadBlackBoxesReply(missing=[f"{kind} {party} is not responding"])
            found.MergeFrom(silent if reply is None else reply)
    found.MergeFrom(deployment.box_files(host))
    return found


async def _ask(
    connection: Connection, party: str, host: str, limit_s: float
) -> ReadBlackBoxesReply | None:
    if not connection.deployment.may_call(party):
        return None
    stub = BlackBoxesStub(connection.network.channel(party))
    try:
        return await stub.ReadBlackBoxes(ReadBlackBoxesRequest(hosts=[host]), timeout=limit_s)
    except grpc.aio.AioRpcError:
        return None
