"""Rounds of a migration: pages are sent at a limited rate while the guest writes more."""

from __future__ import annotations

import math
from bisect import bisect
from collections.abc import Callable
from functools import partial

from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.packing_load import PackingLoad
from cluster.roles.agent.migration.pages import PageWriter
from cluster.roles.agent.migration.preparation import PagePreparation
from cluster.roles.agent.migration.progress import UNKNOWN_S, ProgressFeed
from cluster.roles.agent.migration.request import MigrationRequest
from cluster.roles.agent.migration.steady_part import SteadyPart
from cluster.roles.agent.migration.stream import PageStream
from cluster.roles.agent.migration.timeouts import MESSAGE_S, PACKING_S
from cluster.rpc.large_messages import lossy_bps
from cluster.rpc.v1.migration_pb2 import Pages
from cluster.runtime.clock import calendar_s
from fusion.base.periods import ROUNDING_S
from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.migration.forecast import Sent, path_of, rest, round_facts
from fusion.migration.page_cost import cost_of
from fusion.migration.precopy import Precopy, PrecopyStep, RoundFacts, SendRound
from fusion.migration.wire import Cost, Path
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.storage.local_volumes import local_bytes

#: Shortest interval for counting the writes of a guest: real messages may take less time.
LEAST_STEP_S = 0.01
#: The forecast of a migration's end is computed again after this time, or after this share of the
#: remaining time if that is longer.
FORECAST_S = 1.0
FORECAST_SHARE = 0.1


class PrecopyRounds:
    """Sends the memory ``ram`` of one guest over one stream, and records that in ``progress``.

    ``check`` is called after every message; it raises if the guest is gone.
    """

    def __init__(
        self,
        request: MigrationRequest,
        ram: GuestRam,
        context: MigrationContext,
        progress: ProgressFeed,
        check: Callable[[], None],
    ) -> None:
        self.ram = ram
        self.precopy = Precopy(request.settings, request.spec.memory_bytes)
        self._request = request
        self._host_group = context.host_group
        self._clock = context.clock
        self._link = context.links.egress[request.host]
        self._hosts = context.hosts
        self._progress = progress
        self._counters = context.counters.migrations
        self._check = check
        self._writer = PageWriter(
            request.seed, request.settings.compression, context.surroundings.sample
        )
        self._load = PackingLoad(
            request.host,
            request.incarnation,
            self._host_group,
            self._clock,
            context.dom0,
            threads=request.settings.compression_threads,
        )
        self._rate_bytes_s = context.links.bytes_s[request.host]  # recent rate on the wire
        self._goodput_bytes_s = self._rate_bytes_s
        self._hog_bytes_s = 0.0  # writes beside the guest's profile, without a throttle
        self._written_s = self._clock.now()  # the guest's writes are counted up to here
        self._forecast_due_s = -math.inf
        self._waited_s = 0.0  # in this round, while the link was free
        self._steady: SteadyPart | None = None  # of the disks or the round under way

    @property
    def counted_until_s(self) -> float:
        """Instant of the calendar up to which ``ram`` has the guest's writes."""
        return self._written_s + self._clock.skipped_s

    def limit(self, bytes_s: float) -> None:
        """Limit the rate to the capacity of the destination's network."""
        self._goodput_bytes_s = min(self._goodput_bytes_s, bytes_s)
        self._rate_bytes_s = self._goodput_bytes_s

    def count_writes(self) -> float:
        """Count the guest's writes up to now; return their pace without a throttle."""
        self._check()
        now_s = self._clock.now()
        pace = self._host_group.write_pace(self._request.host, self._request.vm)
        hog_bytes_s = self._host_group.hogged_bytes_s(self._request.host, self._request.vm)
        self.ram.write(now_s - self._written_s, pace, hog_bytes_s)
        self._written_s = now_s
        unthrottled = 1.0 - self._progress.throttle_share
        self._hog_bytes_s = hog_bytes_s / unthrottled
        return min(1.0, pace / unthrottled)

    async def send_disks(self, stream: PageStream) -> None:
        """Send the size of the VM's local volumes, if it has any, as messages without pages."""
        request, progress = self._request, self._progress
        total_bytes = 0 if request.to_copy else local_bytes(request.spec)
        most_bytes = max(self._best_path().rate_bytes_s * MESSAGE_S, PAGE_BYTES)
        steady = self._steady = SteadyPart(
            self._clock,
            self._best_path().seconds,
            lambda: Cost(wire_bytes=total_bytes - progress.disk_bytes),
        )
        while size_bytes := round(min(total_bytes - progress.disk_bytes, most_bytes)):
            await stream.send(Pages(wire_bytes=size_bytes), ())
            paced_s = self._clock.now() + size_bytes / request.settings.stream_bytes_s
            await self.carry(stream, size_bytes)
            if (wait_s := paced_s - self._clock.now()) > ROUNDING_S:
                await self._clock.sleep(wait_s)
            steady.note(Cost(wire_bytes=size_bytes))
            if paid_s := steady.take_paid_s():
                size_bytes += round(paid_s * self._best_path().rate_bytes_s)
            progress.disk_bytes = min(progress.disk_bytes + size_bytes, total_bytes)
            if self._clock.now() >= self._written_s + FORECAST_S:
                self.count_writes()
        if total_bytes:  # or the first round would measure the wait for the disks
            await self._end_round(stream)
            self.count_writes()

    async def send(self, stream: PageStream, due: PageBatch, step: SendRound) -> RoundFacts:
        """Send a round of the pages in ``due``; return its figures once all were acknowledged."""
        began_s = calendar_s(self._clock)
        self._progress.round += 1
        self._progress.begin_round(self._clock.now(), due.total_pages * PAGE_BYTES)
        self._progress.changed()
        skip_hot = self._request.settings.skip_hot
        sent, passed = Cost(), 0
        whole = self._cost(due)
        if whole.packing_s:
            self._load.expect(whole.packing_s / self._best_path().seconds(whole, step.rate_bytes_s))
        preparation = self._prepare(whole)
        seconds = partial(self._best_path().seconds, rate_bytes_s=step.rate_bytes_s)
        steady = SteadyPart(self._clock, seconds, lambda: self._cost(due.after(passed)))
        self._steady = None if skip_hot else steady  # which pages are hot depends on the instant
        pages_at_most = self._pages_at_most(whole, step.rate_bytes_s)
        pieces = due.split(pages_at_most)
        while (piece := next(pieces, None)) is not None:
            part, waited_s = self.ram.without_hot(piece) if skip_hot else piece, self._waited_s
            sent += (cost := await self._send_part(stream, part, preparation, step.rate_bytes_s))
            passed += piece.total_pages
            steady.note(cost, self._waited_s - waited_s)
            if paid_s := steady.take_paid_s():
                paid = self._first_pages(due.after(passed), paid_s, seconds)
                await self.send_paid(stream, paid, paid.total_pages)
                sent, passed = sent + self._cost(paid), passed + paid.total_pages
                pieces = due.after(passed).split(pages_at_most)
            self._check()
            if self._clock.now() >= self._written_s + LEAST_STEP_S:
                so_far = Sent(calendar_s(self._clock) - began_s, sent)
                self._note(step, due, passed, so_far, self.count_writes())
        await self._end_round(stream)
        self.count_writes()
        done = Sent(calendar_s(self._clock) - began_s, sent)
        self._measure_rate(step, done)
        return round_facts(done, self._cost(self.ram.left()), self._present_path())

    async def send_last(self, stream: PageStream) -> None:
        """Send the rest of a paused guest, as fast as possible."""
        due = self.ram.take()
        self._progress.begin_round(self._clock.now(), due.total_pages * PAGE_BYTES)
        await self.send_at_once(stream, due)
        await self._end_round(stream)

    async def send_at_once(self, stream: PageStream, due: PageBatch) -> None:
        """Send ``due`` as fast as possible, without waiting until all of it is acknowledged."""
        self._progress.round += 1
        # The guest wrote until it was paused, after the figures of the last round were computed.
        self._progress.remaining_bytes = due.total_pages * PAGE_BYTES
        whole = self._cost(due)
        preparation = self._prepare(whole)
        for part in due.split(self._pages_at_most(whole, math.inf)):
            await self._send_part(stream, part, preparation, math.inf)
            self._progress.remaining_bytes -= part.total_pages * PAGE_BYTES
            self._check()

    async def send_paid(self, stream: PageStream, due: PageBatch, pages: int) -> PageBatch:
        """Send the first ``pages`` of ``due``, which take no time because they stand for pages sent
        earlier; return the rest.
        """
        if pages <= 0:
            return due
        for part in next(due.split(pages)).split(self._writer.pages_at_most(math.inf)):
            message, data, cost = self._writer.write(self._progress.round, part)
            message.wire_bytes = 0
            await stream.send(message, data)
            self.sent(cost)
        return due.after(pages)

    def lossy_bytes_s(self) -> float:
        """Return the rate that packet loss now leaves on the way to the destination."""
        return lossy_bps(self._hosts.channel(self._request.destination)) / 8

    async def carry(self, stream: PageStream, size_bytes: float) -> None:
        """Return once the link has carried a message, at the rate that packet loss leaves."""
        counted_s = self._clock.now()
        await self._link.carry(self._request.migration, size_bytes)
        while (bytes_s := self.lossy_bytes_s()) < math.inf:
            size_bytes -= bytes_s * (self._clock.now() - counted_s)
            counted_s = self._clock.now()
            if (wait_s := size_bytes / bytes_s) <= ROUNDING_S:
                return
            await self._clock.sleep(min(wait_s, PACKING_S))  # the loss may end meanwhile
            await stream.keep_alive(self._progress.round)
            self._check()

    def sent(self, cost: Cost) -> None:
        """Add the cost of sent data to the figures."""
        self._progress.raw_bytes += cost.raw_bytes
        self._progress.wire_bytes += cost.wire_bytes
        self._progress.zero_pages += cost.zero_pages
        for last in self._progress.rounds[-1:]:
            last.raw_bytes += cost.raw_bytes
            last.wire_bytes += cost.wire_bytes
            last.zero_pages += cost.zero_pages
        self._counters.raw_bytes += cost.raw_bytes
        self._counters.wire_bytes += cost.wire_bytes

    def skippable_s(self) -> float:
        """Return the time that a simulation may skip from now on."""
        return 0.0 if self._steady is None else self._steady.skippable_s()

    def skip(self, lasting_s: float) -> None:
        """Let ``lasting_s`` count, although the host's clock stands still."""
        if self._steady is not None and self.skippable_s():
            self._waited_s += self._steady.skip(lasting_s)
        self._written_s -= lasting_s
        self._forecast_due_s = -math.inf
        self._progress.began_s -= lasting_s
        if self._progress.ends_s != UNKNOWN_S:
            self._progress.ends_s -= lasting_s

    def update_load(self) -> None:
        """Release processors that compression has not used lately."""
        self._load.packed(0.0)

    def end(self) -> None:
        """Release the processors that compression uses."""
        self._load.end()

    def _cost(self, pages: PageBatch) -> Cost:
        return cost_of(pages, self._request.settings.compression)

    def _first_pages(
        self, due: PageBatch, within_s: float, seconds: Callable[[Cost], float]
    ) -> PageBatch:
        """Return the beginning of ``due`` that takes ``within_s``."""
        counts = range(1, due.total_pages + 1)
        pages = bisect(counts, within_s, key=lambda it: seconds(self._cost(next(due.split(it)))))
        return next(due.split(max(pages, 1)), due)

    def _prepare(self, whole: Cost) -> PagePreparation:
        self._waited_s, threads = 0.0, self._request.settings.compression_threads
        return PagePreparation(whole, threads, self._load, self._clock)

    def _pages_at_most(self, whole: Cost, rate_bytes_s: float) -> int:
        """Return the number of pages in one message of a round of the cost ``whole``."""
        size_bytes = min(self._best_path().rate_bytes_s, rate_bytes_s) * MESSAGE_S
        if preparing_s := Path(math.inf, self._present_path().threads).seconds(whole):
            size_bytes = min(size_bytes, whole.raw_bytes / preparing_s * PACKING_S)
        return self._writer.pages_at_most(size_bytes)

    async def _send_part(
        self, stream: PageStream, part: PageBatch, preparation: PagePreparation, rate_bytes_s: float
    ) -> Cost:
        """Send one message; return once the link carried it and the next one may be sent."""
        if not len(part.group):
            return Cost()
        pages, data, cost = self._writer.write(self._progress.round, part)
        await stream.send(pages, data)
        # Meanwhile the destination's link carries it too, and the next message is prepared.
        preparation.add(cost)
        rate_bytes_s = min(rate_bytes_s, self._request.settings.stream_bytes_s)
        paced_s = self._clock.now() + cost.wire_bytes / rate_bytes_s
        await self.carry(stream, cost.wire_bytes)
        carried_s = self._clock.now()
        while (wait_s := max(preparation.left_s(), paced_s - self._clock.now())) > ROUNDING_S:
            await self._clock.sleep(min(wait_s, PACKING_S))
            await stream.keep_alive(self._progress.round)
        self._waited_s += self._clock.now() - carried_s
        self.sent(cost)
        return cost

    async def _end_round(self, stream: PageStream) -> None:
        self._steady = None
        await stream.end_round(self._progress.round)
        self._progress.checked_pages = stream.checked_pages

    def _note(self, step: SendRound, due: PageBatch, passed: int, sent: Sent, pace: float) -> None:
        """Update the figures of the round under way."""
        progress = self._progress
        dirty_bytes = self.ram.dirty_pages * PAGE_BYTES
        progress.remaining_bytes = (due.total_pages - passed) * PAGE_BYTES + dirty_bytes
        if sent.duration_s > 0:
            progress.rate_bytes_s = sent.cost.raw_bytes / sent.duration_s
            progress.dirty_bytes_s = dirty_bytes / sent.duration_s
        now_s = self._clock.now()
        if now_s >= self._forecast_due_s:
            self._measure_rate(step, sent)
            left_s = self._left_s(step, due.after(passed), sent, pace)
            self._forecast_due_s = now_s + max(FORECAST_S, FORECAST_SHARE * left_s)
            progress.ends_s = now_s + left_s

    def _left_s(self, step: PrecopyStep, due: PageBatch, sent: Sent, pace: float) -> float:
        expected = rest(
            self.ram,
            self.precopy,
            self._request.settings,
            self._present_path(),
            pace,
            hog_bytes_s=self._hog_bytes_s,
            step=step,
            due=due,
            sent=sent,
        )
        return expected.duration_s

    def _measure_rate(self, step: SendRound, sent: Sent) -> None:
        """Take the share of the link from a round at full speed."""
        on_link_s = sent.duration_s - self._waited_s
        if math.isinf(step.rate_bytes_s) and on_link_s >= MESSAGE_S and sent.cost.wire_bytes:
            self._rate_bytes_s = min(sent.cost.wire_bytes / on_link_s, self._goodput_bytes_s)

    def _best_path(self) -> Path:
        return path_of(self._request.settings, self._goodput_bytes_s)

    def _present_path(self) -> Path:
        settings = self._request.settings
        return path_of(settings, self._rate_bytes_s, settings.compression_threads * self._load.pace)
