"""Answers of VMs here to requests of other VMs."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.exchanges import Exchange
from cluster.roles.agent.networks.port_exchanges import PortExchanges, Sizes
from cluster.roles.agent.traffic.batch import Ends, numbers
from cluster.roles.agent.traffic.context import TrafficContext, Version
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.runtime.hooks import Event
from fusion.arrays import Codes, Floats, Ints, places
from fusion.errors import InvalidInput
from fusion.networks.switching.ports import Port
from fusion.settings.traffic import RequestSpec

#: Messages whose rows are known. Each interval of each process repeats its own.
_MOST = 64


#: Outcomes of requests at their receivers, as they are sent. 0 is no answer.
ANSWERED, SENDER_UNKNOWN, PROTECTED = 1, 2, 3


class Arrival(NamedTuple):
    """Rows of a message for VMs that run here, as the switch lets them through.

    ``outcome`` has what is known of all rows ``[N]``; the others belong to ``rows``.
    """

    outcome: Codes
    rows: Ints
    requests: list[RequestSpec]
    sizes: Sizes
    ends: Ends


class RequestReceivers:
    """Answers for running VMs with a lease that the distributed switch lets requests reach."""

    def __init__(self, context: TrafficContext, exchanges: PortExchanges) -> None:
        self._context = context
        self._exchanges = exchanges
        #: Called with the requests that VMs here answer.
        self.answered = Event[[Ends, Sequence[RequestSpec]]]()
        self._arrivals: dict[tuple[bytes, bytes, bool], Arrival] = {}
        self._version: Version | None = None

    def answer(
        self, pair: bytes, epoch: bytes, senders: Iterable[pb.Peer] = (), *, waits: bool = False
    ) -> tuple[Codes, Floats]:
        """Return the outcome of each request ``[N]``, and the delay of its answer.

        Requests to protected VMs are left to ``answer_after_checkpoints``, which ``waits``. Columns
        are as in messages. Raises ``InvalidInput`` where they are no columns.
        """
        context = self._context
        context.peers.note(senders)
        if not context.is_current(self._version) or len(self._arrivals) >= _MOST:
            self._version = context.version()
            self._arrivals.clear()
        arrival = self._arrivals.get((pair, epoch, waits))
        if arrival is None:
            arrival = self._arrivals[pair, epoch, waits] = self._arrive(pair, epoch, waits)
        rows = len(arrival.outcome)
        if not len(arrival.rows):
            return arrival.outcome.copy(), np.zeros(rows)
        now_s = context.clock.now()
        waiting = context.copies.waiting.vms
        if waiting or not arrival.ends.all_able(context.copies, now_s):
            served = np.array([copy.vm not in waiting for copy in arrival.ends.copies])
            kept = places(served & np.array(arrival.ends.able(now_s)))
            arrival = Arrival(
                arrival.outcome,
                arrival.rows[kept],
                [arrival.requests[row] for row in kept.tolist()],
                arrival.sizes.take(kept),
                arrival.ends.take(kept),
            )
        ends = arrival.ends
        delays_s = self._exchanges.answer(ends, arrival.sizes)
        if self._exchanges.captures.active:
            self._capture(arrival, now_s, delays_s)
        if self.answered:
            kept = places(np.isfinite(delays_s))
            answered = [arrival.requests[row] for row in kept.tolist()]
            self.answered(ends.take(kept), answered)
        answers = np.isfinite(delays_s).view(np.int8)
        if len(arrival.rows) == rows:  # the usual case
            return answers, delays_s
        outcome, delay_s = arrival.outcome.copy(), np.zeros(rows)
        outcome[arrival.rows], delay_s[arrival.rows] = answers, delays_s
        return outcome, delay_s

    async def answer_after_checkpoints(
        self, pair: bytes, epoch: bytes, senders: Iterable[pb.Peer] = ()
    ) -> tuple[Codes, Floats]:
        """Return outcomes and delays of requests, once the receivers' standbys have them."""
        outcome, delay_s = self.answer(pair, epoch, senders, waits=True)
        copies = [
            self._running(self._context.requests[number].receiver)
            for number in numbers(pair).tolist()
        ]
        gates = {copy.gate: copy.gate.next_checkpoint for copy in copies if copy and copy.gate}
        for gate, checkpoint in gates.items():
            await gate.pass_output(checkpoint)
        now_s = self._context.clock.now()
        for row, copy in enumerate(copies):  # its host may have lost it meanwhile
            if copy is None or not (self._context.copies.has(copy) and copy.answers(now_s)):
                outcome[row] = 0
        return outcome, delay_s

    def _arrive(self, pair: bytes, epoch: bytes, waits: bool) -> Arrival:
        """Return the rows of a message, as they are until anything changes."""
        try:
            pairs, epochs = numbers(pair).tolist(), numbers(epoch).tolist()
        except ValueError:
            pairs, epochs = [], [0]
        if len(pairs) != len(epochs) or max(pairs, default=-1) >= len(self._context.requests):
            raise InvalidInput("pair, epoch: not valid request columns for this datacenter")
        outcome = np.zeros(len(pairs), np.int8)
        rows, requests, copies = list[int](), list[RequestSpec](), list[VmCopy]()
        ports: list[tuple[Port, Port]] = []
        for row, (number, sender_epoch) in enumerate(zip(pairs, epochs, strict=True)):
            request = self._context.requests[number]
            copy = self._running(request.receiver)
            if copy is None:
                continue
            sender = self._context.peers.find(request.sender)
            if sender is None or sender.epoch < sender_epoch or not sender.ports:
                outcome[row] = SENDER_UNKNOWN
                continue
            ends = self._ends(copy, sender.ports)
            if not ends or sender.epoch != sender_epoch or not self._admits(*ends, request.port):
                continue
            if copy.gate is not None and not waits:
                outcome[row] = PROTECTED
            else:
                rows.append(row)
                requests.append(request)
                copies.append(copy)
                ports.append(ends)
        sizes = Sizes.of(
            [each.request_bytes for each in requests], [each.response_bytes for each in requests]
        )
        return Arrival(outcome, np.array(rows, np.int64), requests, sizes, Ends.of(copies, ports))

    def _running(self, vm: str) -> VmCopy | None:
        """Return the copy of a VM whose guest works here."""
        copies = self._context.copies
        number = self._context.switches.number_of(vm)
        copy = None if number is None else copies.newest(number)
        return copy if copy is not None and self._context.runs(copy) else None

    def _ends(self, copy: VmCopy, sender: tuple[Port, ...]) -> tuple[Port, Port] | None:
        ports = self._context.switches.ports(copy.vm)
        return (sender[0], ports[0]) if sender and ports else None

    def _admits(self, sender: Port, receiver: Port, port: int) -> bool:
        """Return whether a request passes all that these hosts decide on."""
        found = self._context.switches.between(sender, receiver, port)
        return found is not None and found.reason is None

    def _capture(self, arrival: Arrival, now_s: float, delays_s: Floats) -> None:
        ends = arrival.ends
        rows = zip(ends.senders, ends.receivers, arrival.requests, delays_s.tolist(), strict=True)
        for sender, receiver, spec, delay_s in rows:
            if delay_s < math.inf:
                sizes = spec.request_bytes, spec.response_bytes
                self._exchanges.captures.note(
                    Exchange(sender, receiver, spec.port, *sizes, now_s, now_s + delay_s)
                )
