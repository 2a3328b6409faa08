"""State history of a running datacenter: sampled once a second, for all pages together."""

from __future__ import annotations

import math
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from typing import Any

from cluster.runtime.log import Logger
from cluster.telemetry.metrics.outages import OutageFigures
from cluster.telemetry.state_history.health.tables import HealthTables
from cluster.telemetry.state_history.history import CurrentTables, History
from cluster.telemetry.state_history.recorder import Recorder
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.source import Source
from cluster.telemetry.state_history.stopped_hosts import SitePower, silenced, stopped_by
from cluster.tools.console.broadcast import (
    CHANGES,
    FRAME,
    WHOLE,
    Broadcast,
    json_record,
    packed,
    record,
)
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError

log = Logger(__name__)

#: What pages can go back to: an hour, in at most 64 MB.
KEPT_S = 3600.0
MOST_BYTES = 64e6
PERIOD_S = 1.0
#: Real seconds' worth of time without a sample that count as a jump, as by ``fusion time advance``.
JUMP_S = 5.0


TableReader = Callable[[Patch], Awaitable[None]]


class LiveState:
    """Keeps the recent state history of a datacenter, and sends each sample to all open pages."""

    def __init__(
        self,
        about: dict[str, Any],
        recorder: Recorder,
        now_s: Callable[[], float],
        beside: TableReader | None = None,
        without_power: Callable[[], Awaitable[Collection[str]]] | None = None,
        *,
        time_facts: Callable[[], dict[str, Any]] | None = None,
        dashboards: Callable[[], dict[str, str]] | None = None,
        programs: Callable[[float, Patch], Awaitable[None]] | None = None,
        publish: Callable[[OutageFigures], None] | None = None,
        faults: Callable[[], Sequence[Fault]] = tuple,
    ) -> None:
        """``beside`` adds tables that do not come from the VRM.

        ``without_power`` returns hosts, and raises ``FusionError`` if nobody answers.
        ``time_facts`` returns the speed of time, and why it stands still. ``dashboards`` returns
        the addresses to which the name of a host or VM is appended, while Grafana runs.
        ``programs`` adds the tables of real programs to the sample of an instant. ``publish`` gets
        the sums of all accounts whenever they change. ``faults`` returns the active ones.
        """
        self._about = about
        self._recorder = recorder
        self._now_s = now_s
        self._beside = beside
        self._programs = programs
        self._publish = publish
        self._faults = faults
        self._without_power = without_power
        self._time_facts = time_facts
        self._facts = {"time": time_facts, "dashboards": dashboards}
        self._sampled_s = -math.inf
        self._tables = CurrentTables()
        self._health = HealthTables()
        self._power = SitePower(about.get("datacenter", ""))
        self.history = History(len(about["hosts"]), KEPT_S, MOST_BYTES)
        self.pages = Broadcast()
        self._row_of = {name: row for row, name in enumerate(about["hosts"])}
        self._whole = b""  # until something changes
        self._chunk = -1.0  # number of the last one that pages know

    async def run(self, sleep: Callable[[float], Awaitable[object]]) -> None:
        """Take a sample once a second until cancelled."""
        while True:
            began_s = time.monotonic()
            try:
                await self.take_sample()
            except Exception:  # one unexpected answer must not end the sampling
                log.exception("look failed")
            await sleep(max(0.1, PERIOD_S - (time.monotonic() - began_s)))

    async def take_sample(self) -> None:
        now_s = self._now_s()
        stands_still = self._time_facts is not None and now_s == self._sampled_s
        if stands_still and not self.pages.number:
            return
        sample = await self._recorder.take_sample(now_s, self._faults())
        if self._beside:
            await self._beside(sample.patch)
        if self._programs:
            await self._programs(sample.frame.time_s, sample.patch)
        await self._recorder.add_accounts(sample)
        if self._publish and "accounts" in sample.patch.tables:
            self._publish(self._recorder.accounts.figures())
        has_news = bool(sample.patch or sample.hosts)
        for name, read in self._facts.items():
            if read and (facts := read()) != self._tables.facts.get(name):
                sample.patch.facts[name] = facts
        self._add_jump(sample.patch, now_s)
        self._whole = b""
        if sample.hosts:
            self._about |= sample.hosts
            self._row_of = {name: row for row, name in enumerate(self._about["hosts"])}
            self.pages.send(json_record(WHOLE, self.document) + self._present())
        self._tables.apply(sample.patch)
        if stands_still and not has_news:  # a long pause must not fill the history
            self.pages.send(json_record(CHANGES, sample.patch.document()))
            return
        self._sampled_s = now_s
        seen = self._recorder.with_open_outages(sample.frame)
        seen = self._power.shown(seen, sample.patch.tables.get("faults", {}))
        if not seen.gap:
            seen = silenced(seen, self._row_of, await self._stopped(seen.time_s))
        frame = record(FRAME, self.history.add(seen))
        self._add_health(sample.patch)
        changes, chunks = sample.patch.document(), self.history.index()
        if chunks[-1][0] != self._chunk:  # about once a minute
            self._chunk = chunks[-1][0]
            self._tables.forget_before(self.history.first_s)
            changes["chunks"] = chunks
        self.pages.send((json_record(CHANGES, changes) if changes else b"") + frame)
        self._recorder.sampler.forget_before(self.history.first_s)

    def _add_jump(self, patch: Patch, now_s: float) -> None:
        """Add a row if more time has passed since the last sample than its speed explains."""
        times = (facts.get("time", {}) for facts in (self._tables.facts, patch.facts))
        speed = max(1.0, *(each.get("speed", 1.0) for each in times))
        if JUMP_S * speed < now_s - self._sampled_s < math.inf:
            patch.tables["jumps"] = {str(now_s): {"began": self._sampled_s, "ended": now_s}}

    def _add_health(self, patch: Patch) -> None:
        """Add what the last sample has changed of health to its ``patch``, and to the tables."""
        known = self._tables
        source = Source(self._about, known.tables, known.logs, known.facts, self.history.counts)
        health = self._health.follow(source, patch)
        known.apply(health)
        patch.tables |= health.tables
        patch.facts |= health.facts

    async def _stopped(self, at_s: float) -> set[str]:
        """Return hosts that have stopped, whether or not the VRM has detected that."""
        faults = self._tables.tables.get("faults", {}).values()
        stopped = set(stopped_by(faults))
        if self._without_power:
            with suppress(FusionError):
                stopped.update(await self._without_power())
        # While time is advanced, a fault can begin between the sample and this call.
        return stopped - set(stopped_by(it for it in faults if it["began"] > at_s + 1.0))

    @property
    def document(self) -> dict[str, Any]:
        """Everything but the frames."""
        return {
            "about": self._about,
            **self._tables.document(),
            "counts": list(self.history.counts),
            "chunks": self.history.index(),
        }

    def whole(self) -> bytes:
        """Return the update with which the stream of a page begins.

        After a restart, all pages ask for it within a second.
        """
        if not self._whole:
            self._whole = packed(json_record(WHOLE, self.document) + self._present())
        return self._whole

    def _present(self) -> bytes:
        return record(FRAME, self.history.present())
