"""Requests of VMs here to other VMs: those of one instant and one process travel together."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.exchanges import Exchange
from cluster.roles.agent.networks.port_exchanges import PortExchanges
from cluster.roles.agent.traffic.batch import Batch, joined, numbers
from cluster.roles.agent.traffic.calls import ReceiverCalls
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.traffic.plan import plan_batches
from cluster.roles.agent.traffic.receivers import ANSWERED, PROTECTED
from cluster.roles.agent.traffic.recent import EndedRequests, RecentRequests
from cluster.runtime.clock import ROUNDING_S
from cluster.runtime.interruption import Interruption
from fusion.arrays import Bools, Codes, Floats, every, grown, places, some
from fusion.errors import Refused
from fusion.networks.traffic.results import RequestResults

#: Pause before a request without an answer is repeated, as in TCP. It doubles each time.
FIRST_REPEAT_S = 0.2


class _Answer(NamedTuple):
    """Latencies of the part with the index ``part``; infinity where there was no answer."""

    part: int
    latency_s: Floats


@dataclass(slots=True, eq=False)
class _Round:
    """Requests sent at one instant, a part for each process, and ``answers`` not evaluated yet.

    What gets no answer is repeated after ``pause_s``.
    """

    parts: Sequence[Batch]
    sent_s: float
    pause_s: float
    pending: int
    answers: list[_Answer] = field(default_factory=list)


class RequestSenders:
    """Sends the requests of running VMs with a lease, and notes their results.

    Each pair of VMs has at most one request under way. One without an answer is repeated until its
    time limit, and at once when its receiver is found on another host.
    """

    def __init__(
        self,
        context: TrafficContext,
        results: RequestResults,
        calls: ReceiverCalls,
        exchanges: PortExchanges,
    ) -> None:
        self.recent = RecentRequests(context.interval_s)
        self._context = context
        self._results = results
        self._calls = calls
        self._exchanges = exchanges
        self._clock = context.clock
        self._busy_until_s = np.zeros(0)  # by row of the results; infinity: a request is under way
        self._open: dict[_Round, None] = {}  # with answers, while others are pending
        self._last: tuple[Sequence[Batch], Batch] | None = None  # batches that were joined last
        self._waiting: dict[str, dict[asyncio.Event, None]] = {}  # by receiver
        self._called: dict[Interruption, Batch] = {}  # calls under way
        self._moved: dict[str, None] = {}  # receivers, while their calls are ended
        context.peers.moved.follow(self._note_move)

    def send(self, batches: Sequence[Batch]) -> None:
        """Send a request of each pair that has none under way; the others miss their turn."""
        self.evaluate()
        if not batches:
            return
        if len(self._busy_until_s) < len(self._results.pair):
            self._busy_until_s = grown(self._busy_until_s, len(self._results.pair))
        now_s, whole = self._clock.now(), self._join(batches)
        ready = self._busy_until_s[whole.rows] <= now_s + ROUNDING_S
        waiting = ~ready
        if not whole.ends.all_able(self._context.copies, now_s):
            able = whole.ends.able(now_s)
            ready &= able
            waiting &= able
        self._results.turns.begin_requests(whole.rows[ready])
        if not every(ready):
            self._results.miss_turns(whole.rows[waiting])
            bounds = np.cumsum([len(batch.rows) for batch in batches])[:-1]
            parts = zip(batches, np.split(ready, bounds), strict=True)
            batches = [batch.some(wanted) for batch, wanted in parts if some(wanted)]
        if batches:
            self._start(batches, now_s, FIRST_REPEAT_S)

    def evaluate(self) -> None:
        """Note all results up to now, also of rounds that wait for a slow process."""
        for one in list(self._open):
            self._evaluate(one)

    # One round

    def _start(self, parts: Sequence[Batch], sent_s: float, pause_s: float) -> None:
        whole = self._join(parts)
        self._busy_until_s[whole.rows] = math.inf
        delay_s = self._exchanges.send(whole.ends, whole.sizes)
        one, start = _Round(parts, sent_s, pause_s, len(parts)), 0
        for index, part in enumerate(parts):
            end = start + len(part.rows)
            sending_s, start = delay_s[start:end], end
            if not part.process:
                self._note(one, index, np.full(len(part.rows), math.inf))
            elif part.gate is not None:
                work = self._call_after(part.gate.next_checkpoint, one, index, sending_s)
                self._context.background.start("sending requests of a protected VM", work)
            elif part.process == self._context.party:
                self._receive(one, index, sending_s, *self._calls.call_here(part))
            else:
                call = self._call(one, index, sending_s)
                self._context.background.start("sending requests", call)

    async def _call(
        self, one: _Round, index: int, sending_s: Floats, *, waits: bool = False
    ) -> None:
        """Call a process.

        It may hang: if a receiver arrives on another host meanwhile, the requests are sent anew.
        """
        part, moved = one.parts[index], Interruption()
        self._called[moved] = part
        try:
            with moved:
                found = await self._calls.call(part, waits=waits)
        except Refused:
            self._set_apart(one, index, np.ones(len(part.rows), np.bool_))
            self._note(one, index, np.zeros(0))
            self._send_again(part, one.sent_s, one.pause_s)
        else:
            self._receive(one, index, sending_s, *found)
        finally:
            del self._called[moved]

    async def _call_after(
        self, checkpoint: int, one: _Round, index: int, sending_s: Floats
    ) -> None:
        """Let the requests of a protected VM leave after the checkpoint that contains them."""
        part = one.parts[index]
        (copy, *_) = part.ends.copies
        if part.gate is not None:
            await part.gate.pass_output(checkpoint)
        if not (self._context.copies.has(copy) and copy.answers(self._clock.now())):
            self._note(one, index, np.full(len(part.rows), math.inf))
        elif part.process == self._context.party:
            self._receive(one, index, sending_s, *self._calls.call_here(part))
        else:
            await self._call(one, index, sending_s)

    def _receive(
        self, one: _Round, index: int, sending_s: Floats, outcome: Codes, there_s: Floats
    ) -> None:
        """Note the outcomes of a part. Each protected receiver answers later, apart from others."""
        if PROTECTED in outcome.tobytes():
            part, late = one.parts[index], outcome == PROTECTED
            receivers = np.array([request.receiver for request in part.requests])
            for vm in dict.fromkeys(receivers[late].tolist()):
                rows = late & (receivers == vm)
                apart = _Round([part.some(rows)], one.sent_s, one.pause_s, 1)
                work = self._call(apart, 0, sending_s[rows], waits=True)
                self._context.background.start("sending requests to a protected VM", work)
            self._set_apart(one, index, late)
            sending_s, outcome, there_s = sending_s[~late], outcome[~late], there_s[~late]
        self._note(one, index, self._latency_s(one.sent_s, sending_s, outcome, there_s))

    @staticmethod
    def _set_apart(one: _Round, index: int, rows: Bools) -> None:
        """Remove ``rows`` of a part from its round."""
        one.parts = [*one.parts[:index], one.parts[index].some(~rows), *one.parts[index + 1 :]]

    def _latency_s(
        self, sent_s: float, sending_s: Floats, outcome: Codes, there_s: Floats
    ) -> Floats:
        """Return the times from the first attempt until the answers reach the ports here."""
        latency_s: Floats = self._clock.now() - sent_s + sending_s + there_s
        if outcome.tobytes().count(ANSWERED) != len(outcome):
            latency_s[outcome != ANSWERED] = math.inf
        return latency_s

    def _note(self, one: _Round, index: int, latency_s: Floats) -> None:
        """Note the answers to a part. Usually those to all parts are evaluated together."""
        one.answers.append(_Answer(index, latency_s))
        one.pending -= 1
        if one.pending and every(np.isfinite(latency_s)):
            self._open[one] = None
        else:
            self._evaluate(one)

    def _evaluate(self, one: _Round) -> None:
        """Evaluate the answers that have arrived, and repeat requests that got none."""
        self._open.pop(one, None)
        answers, one.answers = sorted(one.answers, key=lambda answer: answer.part), []
        whole = self._join([one.parts[answer.part] for answer in answers])
        if not len(whole.rows):
            return  # all were set apart
        latency_s = answers[0].latency_s
        if len(answers) > 1:
            latency_s = np.concatenate([answer.latency_s for answer in answers])
        answered = np.isfinite(latency_s)
        if every(answered):
            latency_s += self._exchanges.receive(whole.ends, whole.sizes)
        else:
            got, lost = places(answered), places(~answered)
            if len(got):
                latency_s[got] += self._exchanges.receive(
                    whole.ends.take(got), whole.sizes.take(got)
                )
            self._exchanges.lose(whole.ends.take(lost), whole.sizes.take(lost))
        if self._exchanges.captures.active:
            self._capture(whole, one.sent_s, one.sent_s + latency_s)
        unanswered = np.isinf(latency_s)
        if some(unanswered):
            left_s = one.sent_s + whole.limit_s - self._clock.now()
            again = unanswered & (left_s > one.pause_s)
            if some(again):
                work = self._repeat(whole.some(again), one.sent_s, one.pause_s)
                self._context.background.start("repeating requests", work)
                whole, latency_s = whole.some(~again), latency_s[~again]
            self._count_refused(whole, latency_s)
            # A call to a host that hangs takes the whole time limit, and is never repeated.
            for row in places(np.isinf(latency_s)).tolist():
                self._context.peers.request(whole.requests[row].receiver)
        if len(whole.rows):
            self._end(whole, one.sent_s, latency_s)

    def _end(self, batch: Batch, sent_s: float, latency_s: Floats) -> None:
        """Note the results of requests, unless their senders have left or stopped."""
        now_s = self._clock.now()
        late = latency_s > batch.limit_s
        ended_s = sent_s + np.minimum(latency_s, batch.limit_s)
        self._busy_until_s[batch.rows] = np.where(late, np.maximum(ended_s, now_s), ended_s)
        copies, ends = self._context.copies, batch.ends
        if not (copies.version() is batch.states and ends.all_able(copies, now_s)):
            here = np.array(ends.able(now_s)) & [copies.has(copy) for copy in ends.copies]
            self._results.turns.drop_requests(batch.rows[~here])
            if not some(here):
                return
            batch, late = batch.some(here), late[here]
            ended_s, latency_s = ended_s[here], latency_s[here]
        rows = batch.rows
        self.recent.note(EndedRequests(now_s, self._results.pair[rows], sent_s, ended_s, ~late))
        if some(late):
            counts = self._counts(batch, late)
            self._results.turns.drop_requests(rows[~counts])
            latency_s = np.where(late, math.inf, latency_s)
            rows, ended_s, latency_s = rows[counts], ended_s[counts], latency_s[counts]
        if skipped_s := self._clock.skipped_s:
            ended_s = ended_s + skipped_s
        self._results.note(rows, ended_s, latency_s)

    def _counts(self, batch: Batch, lost: Bools) -> Bools:
        """Return the requests that count: all but those ``lost`` before their receivers booted."""
        first = places(lost & ~self._results.begun(batch.rows))
        counts = np.ones(len(lost), np.bool_)
        has_worked = self._context.peers.has_worked
        counts[first] = [has_worked(batch.requests[row].receiver) for row in first.tolist()]
        return counts

    def _count_refused(self, batch: Batch, latency_s: Floats) -> None:
        """Count lost requests that the switch has stopped here."""
        for row in places(np.isinf(latency_s)).tolist():
            reason = batch.reasons[row]
            if reason is not None:
                self._exchanges.counters.refuse(int(batch.ends.vm[row]), 0, reason)

    def _capture(self, batch: Batch, sent_s: float, answered_s: Floats) -> None:
        ends = batch.ends
        rows = zip(ends.senders, ends.receivers, batch.requests, answered_s.tolist(), strict=True)
        for sender, receiver, spec, until_s in rows:
            sizes = spec.request_bytes, spec.response_bytes
            self._exchanges.captures.note(
                Exchange(sender, receiver, spec.port, *sizes, sent_s, until_s, at_sender=True)
            )

    def _join(self, batches: Sequence[Batch]) -> Batch:
        """Return all ``batches`` as one. Usually they are the same as the last time."""
        if self._last is not None:
            last, whole = self._last
            if len(last) == len(batches) and all(map(_is, last, batches)):
                return whole
        self._last = batches, joined(batches)
        return self._last[1]

    # Repetition

    async def _repeat(self, batch: Batch, sent_s: float, pause_s: float) -> None:
        """Send requests again after a pause, to the present hosts of their receivers."""
        await self._wait_for_move(batch, pause_s)
        self._send_again(batch, sent_s, 2 * pause_s)

    def _send_again(self, batch: Batch, sent_s: float, pause_s: float) -> None:
        copies = self._context.copies
        rows = zip(batch.ends.copies, numbers(batch.pair).tolist(), strict=True)
        self._busy_until_s[batch.rows] = self._clock.now()  # also where the sender has left
        wanted = [(copy, pair) for copy, pair in rows if copies.has(copy)]
        if wanted:
            parts = plan_batches(self._context, self._results, wanted)
            self._start(parts, sent_s, pause_s)

    async def _wait_for_move(self, batch: Batch, pause_s: float) -> None:
        """Return after ``pause_s``, or as soon as a receiver is found on another host."""
        moved = asyncio.Event()
        receivers = dict.fromkeys(request.receiver for request in batch.requests)
        for vm in receivers:
            self._waiting.setdefault(vm, {})[moved] = None
            self._context.peers.request(vm)
        try:
            async with self._clock.timeout(pause_s):
                await moved.wait()
        except TimeoutError:
            pass
        finally:
            for vm in receivers:
                del self._waiting[vm][moved]

    def _note_move(self, vm: str) -> None:
        for moved in self._waiting.get(vm, ()):
            moved.set()
        if self._called:
            if not self._moved:
                work = self._end_calls()
                self._context.background.start("sending requests to VMs that moved", work)
            self._moved[vm] = None

    async def _end_calls(self) -> None:
        """End the calls to VMs that moved, for all that moved at one instant."""
        moved, self._moved = self._moved, {}
        for call, part in list(self._called.items()):
            if any(request.receiver in moved for request in part.requests):
                call.interrupt(Refused("a receiver has moved"))


def _is(one: Batch, other: Batch) -> bool:
    return one is other
