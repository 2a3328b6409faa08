"""Requests that the VMs here can send, by the process of their receivers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.port_exchanges import Sizes
from cluster.roles.agent.traffic.batch import Batch, Ends, column
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.vms.vm_copy import VmCopy
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason
from fusion.networks.traffic.results import RequestResults


class Row(NamedTuple):
    """Request with the copy of its sender, the ports of its ends, and the reason that stops it."""

    pair: int
    copy: VmCopy
    ports: tuple[Port, Port]
    reason: Reason | None = None


#: Stands for ports that have not arrived, and receivers that are not known.
_NOWHERE = Port("", "", "", "")


def plan_batches(
    context: TrafficContext, results: RequestResults, wanted: Iterable[tuple[VmCopy, int]]
) -> list[Batch]:
    """Return the requests ``wanted``, given by the copies of their senders and their numbers.

    There is a batch for each process of receivers, and one without a process for requests that
    these hosts do not let out, or whose receivers are on no host. Each protected sender has batches
    of its own, because they wait for its checkpoints.
    """
    ways: dict[tuple[str, VmCopy | None], list[Row]] = {}
    for copy, pair in wanted:
        process, row = _way(context, copy, pair)
        ways.setdefault((process, copy if copy.gate else None), []).append(row)
    return [_batch(context, results, process, rows) for (process, _), rows in ways.items()]


def _way(context: TrafficContext, copy: VmCopy, pair: int) -> tuple[str, Row]:
    """Return the process that a request is sent to."""
    request, ports = context.requests[pair], context.switches.ports(copy.vm)
    location = context.peers.find(request.receiver)
    if not ports or location is None or not location.host or not location.ports:
        return "", Row(pair, copy, (ports[0] if ports else _NOWHERE, _NOWHERE))
    ends = ports[0], location.ports[0]
    found = context.switches.between(*ends, request.port)
    if found is None or found.reason is not None:
        return "", Row(pair, copy, ends, None if found is None else found.reason)
    return context.peers.process_of(location.host), Row(pair, copy, ends)


def _batch(
    context: TrafficContext, results: RequestResults, process: str, rows: Sequence[Row]
) -> Batch:
    requests = [context.requests[pair] for pair, *_ in rows]
    places = np.array([results.row(pair) for pair, *_ in rows], np.int64)
    epochs = np.array([copy.epoch for _, copy, *_ in rows], np.int64)
    results.epoch[places] = epochs
    return Batch(
        process=process,
        requests=requests,
        rows=places,
        pair=column([pair for pair, *_ in rows]),
        epoch=column(epochs),
        limit_s=np.array([request.time_limit_s for request in requests]),
        sizes=Sizes.of(
            [request.request_bytes for request in requests],
            [request.response_bytes for request in requests],
        ),
        ends=Ends.of([row.copy for row in rows], [row.ports for row in rows]),
        states=context.copies.version(),
        reasons=[row.reason for row in rows],
    )
