"""Stalls and silences during an experiment on several machines, where time waits for nobody."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping

import grpc

from cluster.live.network.network import LiveNetwork
from cluster.live.network.tls import Tls
from cluster.live.run.machines import Silence
from cluster.live.run.run_state import RunState
from cluster.rpc.v1.time_pb2 import ListDelaysRequest
from cluster.rpc.v1.time_pb2_grpc import DelaysStub
from cluster.runtime.parties import ARBITER, BMC
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.faults.kinds import FaultKind
from fusion.units import format_duration

#: Wall time limit for the answer of a process.
ANSWER_S = 5.0

#: Faults that stop processes, whose loops are late because of that.
HANGS = frozenset(kind.value for kind in FaultKind if kind.value.endswith("_hang"))

#: Instants at which a loop ran again, each with its delay.
Delays = Iterable[tuple[float, float]]


async def delays_of_processes(state: RunState) -> dict[str, Delays]:
    """Return the delays of all processes that answer, each by the name of one of its parties."""
    ours = {at: name for name, at in reversed(state.addresses.items()) if name not in state.nodes}
    names = [name for name in ours.values() if name not in (ARBITER, BMC)]
    network = LiveNetwork(state.addresses.__getitem__, tls=Tls.recorded(state.tls))

    async def ask(name: str) -> Delays:
        try:
            stub = DelaysStub(network.channel(name))
            answer = await stub.ListDelays(ListDelaysRequest(), timeout=ANSWER_S)
        except grpc.aio.AioRpcError:
            return ()
        return [(each.until_s, each.late_s) for each in answer.delays]

    try:
        return dict(zip(names, await asyncio.gather(*map(ask, names)), strict=True))
    finally:
        await network.close()


def silences_in(run: Run, silences: Iterable[Silence]) -> Iterator[str]:
    """Yield a sentence for each time in which a machine did not answer during ``run``."""
    lasted_s = run.looks[-1].at_s if run.looks else 0.0
    for machine, from_s, until_s in silences:
        if from_s - run.began_s < lasted_s and (until_s is None or until_s > run.began_s):
            end = "on" if until_s is None else f"to {_instant(until_s - run.began_s)}"
            yield f"machine {machine} did not answer from {_instant(from_s - run.began_s)} {end}"


def late_faults_in(run: Run, delays: Delays, heartbeat_s: float) -> Iterator[str]:
    """Yield a sentence for each order to begin or end a fault that took more than a heartbeat.

    The fault has then not lasted as long as the report says.
    """
    for until_s, late_s in delays:
        if late_s > heartbeat_s and until_s > run.began_s:
            took, at = format_duration(round(late_s, 1)), _instant(until_s - late_s - run.began_s)
            yield f"an order to begin or end a fault took {took} at {at}"


def stalls_in(run: Run, delays: Mapping[str, Delays], heartbeat_s: float) -> Iterator[str]:
    """Yield a sentence for each delay in ``run`` of more than a heartbeat that no hang explains."""
    hangs = [(each.began_s, each.ended_s) for each in run.faults if each.kind in HANGS]
    lasted_s = run.looks[-1].at_s if run.looks else 0.0
    for name, found in delays.items():
        for until_s, late_s in found:
            from_s, to_s = until_s - run.began_s - late_s, until_s - run.began_s
            is_explained = any(
                began_s - heartbeat_s <= from_s and to_s <= ended_s + heartbeat_s
                for began_s, ended_s in hangs
            )
            if late_s > heartbeat_s and to_s > 0 and from_s < lasted_s and not is_explained:
                took = format_duration(round(late_s, 1))
                yield f"{name} did not run for {took} at {_instant(from_s)}"


def _instant(at_s: float) -> str:
    return format_duration(round(max(at_s, 0.0), 1))
