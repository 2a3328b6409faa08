"""Probes: the users' view of the programs, from among the clients."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from dataclasses import asdict
from itertools import islice
from typing import Any

from cluster.programs.contacts import TIMEOUT, attempt
from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from fusion.programs.probe_figures import ProbeFigures
from fusion.settings.programs import ProbeSpec

#: Attempts that are kept for experiments, which read them at each measurement.
KEPT_ATTEMPTS = 100_000

#: Time after the first start of a program at which probes begin, even if some are not ready.
BEGIN_WITHIN_S = 60.0

#: Share of its limit for which an attempt has to last in emulated time, if it times out.
_WHOLE = 0.9

_POLL_S = 0.05


class Probes:
    """Runs all probes. Each makes one attempt at a time, as a client of the ledger does."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._specs = supervisor.programs.probes
        self._figures = [ProbeFigures(spec.every_s) for spec in self._specs]
        self._attempts: deque[tuple[int, float, float, bool]] = deque(maxlen=KEPT_ATTEMPTS)
        self._position = 0

    async def start(self) -> None:
        if self._specs:
            self._supervisor.spawn(self._run())

    def describe(self) -> list[dict[str, Any]]:
        """Return each probe with its figures since its first attempt, as JSON."""
        now_s = self._supervisor.clock.now()
        return [
            {"name": spec.name, "every_s": spec.every_s, "timeout_s": spec.timeout_s}
            | figures.at(now_s)
            for spec, figures in zip(self._specs, self._figures, strict=True)
        ]

    async def figures(self, _: Request) -> list[dict[str, Any]]:
        return self.describe()

    async def attempts(self, request: Request) -> dict[str, Any]:
        """Return the attempts ``after`` a position: probe's index, begin, end, and success.

        ``turns`` has the present turns of each probe.
        """
        count = max(0, self._position - request.arguments["after"])
        newest_first = [*islice(reversed(self._attempts), count)]
        now_s = self._supervisor.clock.now()
        turns = [asdict(figures.count_turns(now_s)) for figures in self._figures]
        return {"position": self._position, "attempts": newest_first[::-1], "turns": turns}

    async def _run(self) -> None:
        await self._wait_for_programs()
        for index, spec in enumerate(self._specs):
            self._supervisor.spawn(self._repeat(index, spec))

    async def _wait_for_programs(self) -> None:
        """Return once the programs of the launch are ready, so that it counts as no outage."""
        supervisor = self._supervisor
        lasting = {vm.spec.name for vm in supervisor.datacenter.vms if vm.lasting}
        guests = [guest for guest in supervisor.guests.values() if guest.name in lasting]
        while guests and not any(guest.program.starts for guest in guests):  # noqa: ASYNC110
            await asyncio.sleep(_POLL_S)
        with suppress(TimeoutError):
            async with asyncio.timeout(BEGIN_WITHIN_S):
                for guest in guests:
                    await guest.until(lambda it=guest.program: it.is_ready or it.is_done)  # type: ignore[misc]

    async def _repeat(self, index: int, spec: ProbeSpec) -> None:
        supervisor, figures = self._supervisor, self._figures[index]
        clock, wall = supervisor.clock, asyncio.get_running_loop().time
        figures.begin(clock.now())
        due_s = wall()
        while True:
            await asyncio.sleep(due_s - wall())
            due_s = max(due_s + spec.every_s, wall())
            if clock.paused:
                continue
            pauses, sent_s = clock.pauses, clock.now()
            figures.begin_attempt(sent_s)
            failure = await attempt(
                spec.contact, supervisor.clients, supervisor.addresses.by_vm, spec.timeout_s
            )
            due_s = max(due_s, wall())
            # The limit of an attempt is wall time, of which a slow machine may have used up most.
            is_cut_short = failure == TIMEOUT and clock.now() - sent_s < _WHOLE * spec.timeout_s
            if pauses == clock.pauses and not (supervisor.is_ending or is_cut_short):
                self._add(index, sent_s, failure)
            else:
                figures.drop_attempt()

    def _add(self, index: int, sent_s: float, failure: str) -> None:
        supervisor, figures, name = self._supervisor, self._figures[index], self._specs[index].name
        if failure and not figures.failure:
            text = f"probe {name} is failing: {failure}"
            supervisor.log_event("probe-failed", "", text, probe=name, failure=failure)
        elif figures.failure and not failure:
            supervisor.log_event("probe-answered", "", f"probe {name} is passing", probe=name)
        ended_s = supervisor.clock.now()
        figures.add(sent_s, ended_s, failure)
        self._attempts.append((index, sent_s, ended_s, not failure))
        self._position += 1
