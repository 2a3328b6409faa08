"""Schedule of the requests of VMs here: those with one interval are sent together."""

from __future__ import annotations

import zlib

import numpy as np

from cluster.roles.agent.host.schedule import IntervalSchedule, Signal
from cluster.roles.agent.traffic.batch import Batch
from cluster.roles.agent.traffic.context import TrafficContext, Version
from cluster.roles.agent.traffic.plan import plan_batches
from cluster.roles.agent.traffic.senders import RequestSenders
from cluster.runtime.clock import calendar_s
from fusion.arrays import Ints
from fusion.networks.traffic.results import RequestResults


class SendingInterval:
    """Requests that are sent every ``every_s``, all at one instant."""

    def __init__(
        self,
        senders: RequestSenders,
        context: TrafficContext,
        results: RequestResults,
        every_s: float,
    ) -> None:
        self._senders = senders
        self._context = context
        self._results = results
        self._every_s = every_s
        self._requests_of = context.surroundings.traffic_index.requests_of
        # Processes send at different instants, the same ones in each run.
        phase = zlib.crc32(context.party.encode()) / (1 << 32)
        self._beats = IntervalSchedule(every_s * phase, every_s)
        self._version: Version | None = None
        self._batches: list[Batch] = []
        self._rows: Ints = np.zeros(0, np.int64)
        self._changed = Signal()
        context.switches.changed.follow(self._changed.set)
        self._idle = -1  # version of the ports for which there are no senders here

    async def keep_sending(self) -> None:
        """Send all requests at every interval while there are senders here, until cancelled."""
        clock = self._context.clock
        while True:
            while not self._senders_here():
                await self._changed.wait()
            self._beats.advance(clock.now())
            await clock.sleep(self._beats.due_s - clock.now())
            if not self._context.is_current(self._version):
                self._plan()
            self._senders.send(self._batches)

    def _senders_here(self) -> bool:
        """Return whether there are VMs here that send, perhaps not yet."""
        if len(self._rows):
            return True
        switches = self._context.switches
        if self._idle != switches.version and self._requests_of.keys().isdisjoint(switches.vms):
            self._idle = switches.version
        return self._idle != switches.version

    def _plan(self) -> None:
        """Update the requests that VMs here can send."""
        context = self._context
        self._version = context.version()
        wanted = (
            (copy, pair)
            for copy in context.copies.active()
            if copy.name in self._requests_of and context.runs(copy)
            for pair in self._requests_of[copy.name]
            if context.requests[pair].every_s == self._every_s
        )
        self._batches = plan_batches(context, self._results, wanted)
        rows = np.concatenate([self._rows[:0], *(batch.rows for batch in self._batches)])
        self._results.resume(np.setdiff1d(rows, self._rows), calendar_s(context.clock))
        self._rows = rows
