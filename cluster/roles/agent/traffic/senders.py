"""Sending of the requests that the VMs of this process make to other VMs.

A *pair* is a sending VM and a receiving VM, and has one *row* in the table of results. A call for
each request would cost too much, so the requests of one instant form a *round*. The round has a
*part* for each process with receivers, and each part travels in one call:

    round, sent at 12.0 s
      part 0   web-1 -> db-1, web-2 -> db-1   a call to the process of db-1
      part 1   web-1 -> cache-1               no call: the receiver is in this process
      part 2   web-2 -> db-2                  no process: stopped by the switch, or on no host

A part is a ``Batch``, which has its requests in columns. Its ``rows`` are those of the pairs in the
results, and its ``ends`` are the ports of senders and receivers, with the sending VMs.

A request passes through these steps:

1. ``send`` starts a round with each pair that has no request under way.
2. ``_start_round`` delivers each part. The delays of ports are not slept: they are computed,
   and added to the time that has really passed. An infinite latency stands for no answer.
3. ``_collect_part`` stores the latencies of a part. Work on columns costs least for many requests
   at once, so it waits for the other parts, unless a request has got no answer.
4. ``_evaluate_round`` passes the answers through the ports here. A request without an answer is
   repeated in a new round after a pause, if its time limit allows that. All others are finished.
5. ``_finish_requests`` writes the results, and frees the pairs for their next requests.

There are two exceptions. If a receiver moves to another host, the pause or the call is cut short,
and the requests are sent again at once. And a VM that is *protected* by fault tolerance lets out
nothing before its standby has the next checkpoint. A protected sender therefore has parts of its
own, which wait, and requests to a protected receiver leave their round for one of their own.
"""

from __future__ import annotations

import asyncio
import math
import operator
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
from cluster.runtime.interruption import Interruption
from fusion.arrays import Bools, Codes, Floats, every, grown, places, some
from fusion.base.periods import ROUNDING_S
from fusion.errors import Refused
from fusion.networks.traffic.results import RequestResults

#: Pause before a request without an answer is repeated, as in TCP. It doubles each time.
FIRST_REPEAT_S = 0.2


class _PartLatencies(NamedTuple):
    """Latencies of the requests of one part, until their answers reach the ports here."""

    part_index: int
    latency_s: Floats


@dataclass(slots=True, eq=False)
class _Round:
    """One attempt at requests that were first sent at the same instant."""

    #: A part keeps its index, even if all its requests leave the round.
    parts: Sequence[Batch]
    #: Instant of the first attempt. Latencies and time limits count from it, also in a repetition.
    sent_s: float
    #: Pause before the next attempt at the requests that get no answer in this one.
    pause_s: float
    #: Number of parts whose latencies have not been collected yet.
    pending_parts: int
    #: Latencies that have been collected, and not evaluated yet.
    collected: list[_PartLatencies] = field(default_factory=list)

    def remove_requests(self, part_index: int, is_removed: Bools) -> None:
        """Take requests out of a part, because another round goes on with them."""
        parts = list(self.parts)  # the caller of ``send`` uses its list again
        parts[part_index] = parts[part_index].some(~is_removed)
        self.parts = parts


class RequestSenders:
    """Sends the requests of the VMs of this process, and notes their results."""

    def __init__(
        self,
        context: TrafficContext,
        results: RequestResults,
        calls: ReceiverCalls,
        exchanges: PortExchanges,
    ) -> None:
        #: Requests that have ended lately. The gateway reads them to measure services.
        self.recent = RecentRequests(context.interval_s)
        #: The VMs of this process, the locations of their peers, and the background tasks.
        self._context = context
        #: Counts and latencies of requests, with a row for each pair.
        self._results = results
        #: Carries a part to the process of its receivers.
        self._calls = calls
        #: Delays, counters and packet captures of the ports here.
        self._exchanges = exchanges
        self._clock = context.clock
        #: Instant from which each row may send again. It is infinite while a request is under way,
        #: so a pair never has two. Later it may still be ahead, by the computed delays.
        self._busy_until_s = np.zeros(0)
        #: Rounds that have collected latencies, and still wait for other parts. This dictionary
        #: and the others with values of ``None`` are sets with a fixed order.
        self._unevaluated_rounds: dict[_Round, None] = {}
        #: Argument and result of the last ``_join``.
        self._last_join: tuple[Sequence[Batch], Batch] | None = None
        #: Events that end the pauses before repetitions, by the receivers whose move sets them.
        self._pauses_by_receiver: dict[str, dict[asyncio.Event, None]] = {}
        #: Part of each call that is under way, by the means to interrupt the call.
        self._open_calls: dict[Interruption, Batch] = {}
        #: VMs that have just moved. While there are any, ``_interrupt_calls`` is about to run.
        self._moved_vms: dict[str, None] = {}
        context.peers.moved.follow(self._note_move)

    def send(self, batches: Sequence[Batch]) -> None:
        """Send a request of each pair that has none under way; the others miss their turn.

        A VM that is frozen or lacks its lease sends nothing, and misses no turn either.
        """
        self.evaluate()
        if not batches:
            return
        if len(self._busy_until_s) < len(self._results.pair):
            self._busy_until_s = grown(self._busy_until_s, len(self._results.pair))
        now_s = self._clock.now()
        due = self._join(batches)
        sends = self._busy_until_s[due.rows] <= now_s + ROUNDING_S
        misses_turn = ~sends
        if not due.ends.all_able(self._context.copies, now_s):
            may_send = due.ends.able(now_s)
            sends &= may_send
            misses_turn &= may_send
        self._results.turns.begin_requests(due.rows[sends])
        if not every(sends):
            self._results.miss_turns(due.rows[misses_turn])
            batches = _select_requests(batches, sends)
        if batches:
            self._start_round(batches, now_s, FIRST_REPEAT_S)

    def evaluate(self) -> None:
        """Note all results up to now, also of rounds that wait for a slow process."""
        for round_ in list(self._unevaluated_rounds):
            self._evaluate_round(round_)

    # Delivery of the parts of a round

    def _start_round(self, parts: Sequence[Batch], sent_s: float, pause_s: float) -> None:
        """Pass requests through the ports of their senders, and deliver each part."""
        batch = self._join(parts)
        self._busy_until_s[batch.rows] = math.inf
        all_delays_s = self._exchanges.send(batch.ends, batch.sizes)
        round_ = _Round(parts, sent_s, pause_s, pending_parts=len(parts))
        start = 0
        for part_index, part in enumerate(parts):
            end = start + len(part.rows)
            sender_delay_s = all_delays_s[start:end]
            start = end
            if not part.process:
                self._collect_part(round_, part_index, _no_answers(part))
            elif part.gate is not None:
                checkpoint = part.gate.next_checkpoint
                work = self._call_after_checkpoint(checkpoint, round_, part_index, sender_delay_s)
                self._context.background.start("sending requests from a protected VM", work)
            elif part.process == self._context.party:
                self._call_here(round_, part_index, sender_delay_s)
            else:
                work = self._call(round_, part_index, sender_delay_s)
                self._context.background.start("sending requests", work)

    def _call_here(self, round_: _Round, part_index: int, sender_delay_s: Floats) -> None:
        """Deliver a part to receivers in this process, which takes no time."""
        outcome, receiver_delay_s = self._calls.call_here(round_.parts[part_index])
        self._receive_reply(round_, part_index, sender_delay_s, outcome, receiver_delay_s)

    async def _call(
        self,
        round_: _Round,
        part_index: int,
        sender_delay_s: Floats,
        *,
        waits_for_checkpoint: bool = False,
    ) -> None:
        """Deliver a part by a call to the process of its receivers.

        That process may hang. If a receiver moves meanwhile, the whole part is sent again.
        """
        part = round_.parts[part_index]
        interruption = Interruption()
        self._open_calls[interruption] = part
        try:
            with interruption:
                outcome, receiver_delay_s = await self._calls.call(part, waits=waits_for_checkpoint)
        except Refused:  # from ``_interrupt_calls``
            round_.remove_requests(part_index, np.ones(len(part.rows), np.bool_))
            self._collect_part(round_, part_index, np.zeros(0))
            self._send_again(part, round_.sent_s, round_.pause_s)
        else:
            self._receive_reply(round_, part_index, sender_delay_s, outcome, receiver_delay_s)
        finally:
            del self._open_calls[interruption]

    async def _call_after_checkpoint(
        self, checkpoint: int, round_: _Round, part_index: int, sender_delay_s: Floats
    ) -> None:
        """Deliver a part of a protected sender after the checkpoint that contains its requests."""
        part = round_.parts[part_index]
        sender = part.ends.copies[0]  # such a part has only one
        if part.gate is not None:
            await part.gate.pass_output(checkpoint)
        may_still_send = self._context.copies.has(sender) and sender.answers(self._clock.now())
        if not may_still_send:
            self._collect_part(round_, part_index, _no_answers(part))
        elif part.process == self._context.party:
            self._call_here(round_, part_index, sender_delay_s)
        else:
            await self._call(round_, part_index, sender_delay_s)

    def _receive_reply(
        self,
        round_: _Round,
        part_index: int,
        sender_delay_s: Floats,
        outcome: Codes,
        receiver_delay_s: Floats,
    ) -> None:
        """Turn the reply to a part, an outcome and a delay for each request, into latencies."""
        if PROTECTED in outcome.tobytes():  # much faster than a comparison of the array
            is_protected = outcome == PROTECTED
            self._call_protected_receivers(round_, part_index, sender_delay_s, is_protected)
            sender_delay_s = sender_delay_s[~is_protected]
            outcome = outcome[~is_protected]
            receiver_delay_s = receiver_delay_s[~is_protected]
        elapsed_s = self._clock.now() - round_.sent_s
        latency_s: Floats = elapsed_s + sender_delay_s + receiver_delay_s
        if outcome.tobytes().count(ANSWERED) != len(outcome):
            latency_s[outcome != ANSWERED] = math.inf
        self._collect_part(round_, part_index, latency_s)

    def _call_protected_receivers(
        self, round_: _Round, part_index: int, sender_delay_s: Floats, is_protected: Bools
    ) -> None:
        """Give each protected receiver a round of its own, so that its wait delays no other VM."""
        part = round_.parts[part_index]
        receivers = np.array([request.receiver for request in part.requests])
        for vm in dict.fromkeys(receivers[is_protected].tolist()):
            is_to_vm = is_protected & (receivers == vm)
            own_round = _Round([part.some(is_to_vm)], round_.sent_s, round_.pause_s, 1)
            work = self._call(own_round, 0, sender_delay_s[is_to_vm], waits_for_checkpoint=True)
            self._context.background.start("sending requests to a protected VM", work)
        round_.remove_requests(part_index, is_protected)

    # Evaluation of the answers

    def _collect_part(self, round_: _Round, part_index: int, latency_s: Floats) -> None:
        """Store the latencies of a part.

        The round is evaluated after its last part, or now if a request may need a repetition.
        """
        round_.collected.append(_PartLatencies(part_index, latency_s))
        round_.pending_parts -= 1
        if round_.pending_parts and every(np.isfinite(latency_s)):
            self._unevaluated_rounds[round_] = None
        else:
            self._evaluate_round(round_)

    def _evaluate_round(self, round_: _Round) -> None:
        """Finish or repeat the requests of the parts that have been collected."""
        self._unevaluated_rounds.pop(round_, None)
        collected = sorted(round_.collected, key=lambda each: each.part_index)
        round_.collected = []
        batch = self._join([round_.parts[each.part_index] for each in collected])
        if not len(batch.rows):
            return  # all requests have left for other rounds
        latency_s = collected[0].latency_s
        if len(collected) > 1:
            latency_s = np.concatenate([each.latency_s for each in collected])

        self._pass_answers_through_ports(batch, latency_s)
        if self._exchanges.captures.active:
            self._capture_packets(batch, round_.sent_s, round_.sent_s + latency_s)

        is_unanswered = np.isinf(latency_s)
        if some(is_unanswered):
            time_left_s = round_.sent_s + batch.limit_s - self._clock.now()
            is_repeated = is_unanswered & (time_left_s > round_.pause_s)
            if some(is_repeated):
                work = self._repeat(batch.some(is_repeated), round_.sent_s, round_.pause_s)
                self._context.background.start("retrying requests", work)
                batch = batch.some(~is_repeated)
                latency_s = latency_s[~is_repeated]
            given_up = places(np.isinf(latency_s)).tolist()
            self._count_switch_refusals(batch, given_up)
            # A call to a host that hangs takes the whole time limit, and is never repeated. So the
            # VRM is asked for the locations of the receivers here too, and not only in a pause.
            for index in given_up:
                self._context.peers.request(batch.requests[index].receiver)
        if len(batch.rows):
            self._finish_requests(batch, round_.sent_s, latency_s)

    def _pass_answers_through_ports(self, batch: Batch, latency_s: Floats) -> None:
        """Count the traffic at the ports of the senders, and add their delays to ``latency_s``.

        The delay is infinite where a port drops the answer.
        """
        ends, sizes = batch.ends, batch.sizes
        is_answered = np.isfinite(latency_s)
        if every(is_answered):
            latency_s += self._exchanges.receive(ends, sizes)
            return
        answered = places(is_answered)
        if len(answered):
            delay_s = self._exchanges.receive(ends.take(answered), sizes.take(answered))
            latency_s[answered] += delay_s
        lost = places(~is_answered)
        self._exchanges.lose(ends.take(lost), sizes.take(lost))

    def _finish_requests(self, batch: Batch, sent_s: float, latency_s: Floats) -> None:
        """Free the pairs for their next requests, and note the results that count.

        A request has failed if its answer takes longer than its time limit. It does not count if
        its sender has left, is frozen or lacks its lease, or if its receiver has yet to boot.
        """
        now_s = self._clock.now()
        has_failed = latency_s > batch.limit_s
        ended_s = sent_s + np.minimum(latency_s, batch.limit_s)
        self._busy_until_s[batch.rows] = np.where(has_failed, np.maximum(ended_s, now_s), ended_s)

        copies, ends = self._context.copies, batch.ends
        are_vms_unchanged = copies.version() is batch.states
        if not (are_vms_unchanged and ends.all_able(copies, now_s)):
            has_sender = np.array(ends.able(now_s)) & [copies.has(copy) for copy in ends.copies]
            self._results.turns.drop_requests(batch.rows[~has_sender])
            if not some(has_sender):
                return
            batch = batch.some(has_sender)
            has_failed = has_failed[has_sender]
            ended_s = ended_s[has_sender]
            latency_s = latency_s[has_sender]

        rows = batch.rows
        pairs = self._results.pair[rows]
        self.recent.note(EndedRequests(now_s, pairs, sent_s, ended_s, answered=~has_failed))
        if some(has_failed):
            is_too_early = self._failed_before_boot(batch, has_failed)
            self._results.turns.drop_requests(rows[is_too_early])
            rows = rows[~is_too_early]
            ended_s = ended_s[~is_too_early]
            latency_s = np.where(has_failed, math.inf, latency_s)[~is_too_early]
        # The results also count the quiet time that a simulation has skipped; the clock does not.
        if skipped_s := self._clock.skipped_s:
            ended_s = ended_s + skipped_s
        self._results.note(rows, ended_s, latency_s)

    def _failed_before_boot(self, batch: Batch, has_failed: Bools) -> Bools:
        """Return which requests have failed at a receiver that is not known to have booted.

        That excuses a failure only until the first request of the pair has counted.
        """
        first_failures = places(has_failed & ~self._results.begun(batch.rows))
        is_too_early = np.zeros(len(has_failed), np.bool_)
        has_booted = self._context.peers.has_worked
        is_too_early[first_failures] = [
            not has_booted(batch.requests[index].receiver) for index in first_failures.tolist()
        ]
        return is_too_early

    def _count_switch_refusals(self, batch: Batch, given_up: Sequence[int]) -> None:
        """Count those of the requests with the indexes ``given_up`` that the switch has stopped."""
        for index in given_up:
            reason = batch.reasons[index]
            if reason is not None:
                sender = int(batch.ends.vm[index])
                self._exchanges.counters.refuse(sender, vnic=0, reason=reason)

    def _capture_packets(self, batch: Batch, sent_s: float, answered_s: Floats) -> None:
        ends = batch.ends
        columns = ends.senders, ends.receivers, batch.requests, answered_s.tolist()
        for sender, receiver, spec, until_s in zip(*columns, strict=True):
            sizes = spec.request_bytes, spec.response_bytes
            self._exchanges.captures.note(
                Exchange(sender, receiver, spec.port, *sizes, sent_s, until_s, at_sender=True)
            )

    def _join(self, batches: Sequence[Batch]) -> Batch:
        """Return all ``batches`` as one. Usually they are the same objects as the last time."""
        if self._last_join is not None:
            last_batches, last_joined = self._last_join
            if len(last_batches) == len(batches) and all(map(operator.is_, last_batches, batches)):
                return last_joined
        batch = joined(batches)
        self._last_join = batches, batch
        return batch

    # Repetition, and receivers that move

    async def _repeat(self, batch: Batch, sent_s: float, pause_s: float) -> None:
        await self._pause_unless_moved(batch, pause_s)
        self._send_again(batch, sent_s, 2 * pause_s)

    def _send_again(self, batch: Batch, sent_s: float, pause_s: float) -> None:
        """Start a new round, to the present hosts of the receivers, for senders that are left."""
        # A pair whose sender has left would otherwise stay busy forever.
        self._busy_until_s[batch.rows] = self._clock.now()
        requests = zip(batch.ends.copies, numbers(batch.pair).tolist(), strict=True)
        remaining = [(copy, pair) for copy, pair in requests if self._context.copies.has(copy)]
        if remaining:
            parts = plan_batches(self._context, self._results, remaining)
            self._start_round(parts, sent_s, pause_s)

    async def _pause_unless_moved(self, batch: Batch, pause_s: float) -> None:
        """Ask the VRM where the receivers are. Return after ``pause_s``, or once one has moved."""
        moved = asyncio.Event()
        receivers = dict.fromkeys(request.receiver for request in batch.requests)
        for vm in receivers:
            self._pauses_by_receiver.setdefault(vm, {})[moved] = None
            self._context.peers.request(vm)
        try:
            async with self._clock.timeout(pause_s):
                await moved.wait()
        except TimeoutError:
            pass
        finally:
            for vm in receivers:
                del self._pauses_by_receiver[vm][moved]

    def _note_move(self, vm: str) -> None:
        """Cut short the pauses and the calls of requests to a VM whose location has changed."""
        for moved in self._pauses_by_receiver.get(vm, ()):
            moved.set()
        if self._open_calls:
            # One task serves all VMs that move at one instant, so each call is searched only once.
            if not self._moved_vms:
                work = self._interrupt_calls()
                self._context.background.start("sending requests to VMs that moved", work)
            self._moved_vms[vm] = None

    async def _interrupt_calls(self) -> None:
        moved_vms = self._moved_vms
        self._moved_vms = {}
        for interruption, part in list(self._open_calls.items()):
            if any(request.receiver in moved_vms for request in part.requests):
                interruption.interrupt(Refused("a receiver has moved"))


def _select_requests(batches: Sequence[Batch], is_wanted: Bools) -> list[Batch]:
    """Return the batches with only the wanted requests, and without those that become empty.

    ``is_wanted`` has an entry for each request of all batches, in their order.
    """
    boundaries = np.cumsum([len(batch.rows) for batch in batches])[:-1]
    masks = np.split(is_wanted, boundaries)
    return [batch.some(mask) for batch, mask in zip(batches, masks, strict=True) if some(mask)]


def _no_answers(part: Batch) -> Floats:
    """Return the latencies of a part whose requests reach no receiver."""
    return np.full(len(part.rows), math.inf)
