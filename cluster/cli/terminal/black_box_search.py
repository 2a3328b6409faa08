"""Search for all copies of the black boxes of a host, whichever parties are dead."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from pathlib import Path

import grpc

from cluster.live.network.addresses import is_loopback
from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.shared_clock import clock_of
from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply, ReadBlackBoxesRequest
from cluster.rpc.v1.black_boxes_pb2_grpc import BlackBoxesStub
from cluster.runtime.parties import VRM
from cluster.telemetry.black_boxes.run_folder import read_files, read_stored
from fusion.base.names import suggestion
from fusion.errors import NotFound

#: Time limit for a party; the VRM has a renewal interval more, for which it waits for others.
ANSWER_S = 2.0


def search(run: RunState, host: str) -> ReadBlackBoxesReply:
    """Return the copies in files and at parties, and name those that gave none.

    Raises ``NotFound`` for an unknown host.
    """
    folder = Path(run.folder)
    datacenter = load_datacenter(folder)
    names = [each.name for each in datacenter.hosts]
    if host not in names:
        hint = suggestion(host, names, "see 'fusion host list'")
        raise NotFound(f"there is no host {host}; {hint}")
    [found] = asyncio.run(
        _ask_all(run, [VRM], host, ANSWER_S + datacenter.renewal_s / min(clock_of(run).speed, 1.0))
    )
    if found is None:
        found = ReadBlackBoxesReply(missing=["the VRM does not answer"])
        for database in sorted(folder.rglob("vrm.sqlite")):  # two, with a standby
            found.MergeFrom(read_stored(database, (host,)))
        parties = {host: "host"} | {array.name: "array" for array in datacenter.arrays}
        replies = asyncio.run(_ask_all(run, parties, host, ANSWER_S))
        for (party, kind), reply in zip(parties.items(), replies, strict=True):
            silent = ReadBlackBoxesReply(missing=[f"{kind} {party} does not answer"])
            found.MergeFrom(silent if reply is None else reply)
    found.MergeFrom(read_files(folder, (host,)))
    return found


async def _ask_all(
    run: RunState, parties: Iterable[str], host: str, limit_s: float
) -> list[ReadBlackBoxesReply | None]:
    return await asyncio.gather(*(_ask(run, party, host, limit_s) for party in parties))


async def _ask(run: RunState, party: str, host: str, limit_s: float) -> ReadBlackBoxesReply | None:
    address = run.addresses.get(party, "")
    # After the end of a launcher, its ports may belong to others.
    if not is_loopback(address) or not processes.alive(run.launcher):
        return None
    network = LiveNetwork(lambda _: address)
    try:
        reply: ReadBlackBoxesReply = await BlackBoxesStub(network.channel(party)).ReadBlackBoxes(
            ReadBlackBoxesRequest(hosts=[host]), timeout=limit_s
        )
    except grpc.aio.AioRpcError:
        return None
    finally:
        await network.close()
    return reply
