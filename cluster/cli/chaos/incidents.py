"""``chaos random --datacenter``: random faults in a running datacenter, until it is stopped."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from cluster.api import values
from cluster.api.worlds.remote import RemoteConnection, opened
from cluster.api.worlds.silence import find_living
from cluster.cli.chaos.by_hand import report_left
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.time_rows import noting_pauses
from cluster.live.run import processes
from cluster.live.run.ending import end_of
from cluster.live.run.run_state import RunState
from cluster.live.timing.shared_clock import clock_of
from cluster.tools.chaos.incidents import IncidentReport, Incidents, IncidentStep
from cluster.tools.chaos.random_faults import KINDS, draw_faults, launched_parties
from fusion.chaos.faults.parameters import LinkFault
from fusion.errors import Aborted, InvalidInput, NothingRuns
from fusion.units import format_duration

#: Real time between two checks for Ctrl-C and for the end of the datacenter.
POLL_S = 0.2

#: Shortest mean interval. Faults last for seconds, so more of them would only exclude each other.
SHORTEST_EVERY_S = 1.0


@dataclass(frozen=True, slots=True)
class IncidentOptions:
    """A fault every ``every_s`` on average; ``for_s`` is infinite without ``--for``."""

    every_s: float
    for_s: float
    seed: int
    json: bool

    @staticmethod
    def parse(every: str, duration: str | None, seed: int, *, json: bool) -> IncidentOptions:
        """Parse and check the options. Raises ``InvalidInput``."""
        every_s = values.duration(every, "--every")
        for_s = math.inf if duration is None else values.duration(duration, "--for")
        if not SHORTEST_EVERY_S <= every_s < for_s:
            raise InvalidInput(
                f"--every: must be at least {SHORTEST_EVERY_S:g}s, and shorter than --for if "
                "specified; for example, --every 1m"
            )
        return IncidentOptions(every_s, for_s, seed, json)


def refuse_experiment_options(options: Mapping[str, object]) -> None:
    """Raise ``InvalidInput`` for the first of these ``options`` that was given."""
    given = [name for name, value in options.items() if value is not None and value is not False]
    if given:
        raise InvalidInput(
            f"{given[0]}: only applies to experiments, so it can't be used with --datacenter"
        )


def inject_until_stopped(datacenter: str, options: IncidentOptions) -> int:
    """Inject random faults, and heal them at the end. Raises ``FusionError``."""
    run = find_living(datacenter)
    if run.phase != "up":
        raise NothingRuns(f"datacenter {run.datacenter} is still launching; try again shortly")

    async def session(interrupted: Callable[[], bool]) -> int:
        async with opened(run) as connection:
            report_left(await connection.faults.end_left())
            with noting_pauses(run):
                return await _IncidentSession(connection, options).run(interrupted)

    try:
        with first_interrupt() as interrupted:
            return asyncio.run(session(interrupted))
    except KeyboardInterrupt:
        output.note(
            f"some faults may still be active; see 'fusion chaos status -d {run.datacenter}'"
        )
        return ExitCode.ABORTED


class _IncidentSession:
    """Prints the incidents of one datacenter, and ends with it or on request."""

    def __init__(self, connection: RemoteConnection, options: IncidentOptions) -> None:
        self._connection = connection
        self._run = connection.run
        self._options = options
        self._clock = clock_of(connection.run)
        self._unhealed: list[str] = []
        self._output_error: OSError | None = None

    async def run(self, interrupted: Callable[[], bool]) -> int:
        options, control = self._options, self._connection.faults
        parties = launched_parties(self._connection.deployment.spec())
        offered = (await control.offer()).kinds
        kinds = [kind for kind in KINDS if kind in offered]
        faults = draw_faults(parties, options.seed, options.every_s, options.for_s, kinds=kinds)
        incidents = Incidents(control, self._clock, parties, self._print)
        self._introduce()
        injecting = asyncio.create_task(incidents.inject(faults, options.every_s, options.for_s))
        try:
            await self._finish(injecting, unless=lambda: interrupted() or bool(self._output_error))
        finally:
            try:
                await self._finish(asyncio.create_task(incidents.heal()))
            finally:
                await incidents.abandon()
        if self._unhealed:
            raise Aborted(
                f"{', '.join(self._unhealed)} could not be healed; try "
                f"'fusion chaos heal -d {self._run.datacenter}'"
            )
        if self._output_error is not None:
            raise self._output_error
        is_cut_short = interrupted() and math.isfinite(options.for_s)
        return ExitCode.ABORTED if is_cut_short else ExitCode.DONE

    async def _finish(
        self, task: asyncio.Task[None], unless: Callable[[], bool] = lambda: False
    ) -> None:
        """Wait for ``task``, or cancel it. Raises ``FusionError`` if the datacenter has ended."""
        try:
            while not (task.done() or unless() or _has_ended(self._run)):
                await asyncio.wait([task], timeout=POLL_S)
            if _has_ended(self._run):
                name = self._run.datacenter
                raise Aborted(
                    f"datacenter {name} has gone down, so no more faults will be injected"
                )
            if task.done():
                task.result()
        finally:
            task.cancel()

    def _introduce(self) -> None:
        options = self._options
        span = f" for {format_duration(options.for_s)}" if math.isfinite(options.for_s) else ""
        output.note(
            f"injecting a fault into {self._run.datacenter} about every "
            f"{format_duration(options.every_s)}{span}, with seed {options.seed}; press Ctrl-C to "
            "heal them and stop"
        )

    def _print(self, report: IncidentReport) -> None:
        if _has_ended(self._run):  # that explains all failures, and has its own message
            return
        if report.step is IncidentStep.NOT_HEALED:
            self._unhealed.append(report.name)
        now_s = self._clock.now()
        try:
            if self._options.json:
                output.line(_row(report, now_s))
            else:
                output.sentence(_sentence(report), f"{tables.clock(now_s)}  ")
        except OSError as error:  # such as a closed pipe; the faults have to be healed first
            self._output_error = error


def _has_ended(run: RunState) -> bool:
    is_shut_down = end_of(Path(run.folder)) is not None or not run.file.exists()
    return is_shut_down or not processes.alive(run.launcher)


def _peers(report: IncidentReport) -> tuple[str, ...]:
    parameters = report.fault.parameters
    return parameters.peers if isinstance(parameters, LinkFault) else ()


def _row(report: IncidentReport, now_s: float) -> dict[str, object]:
    fault = report.fault
    return {
        "time_s": now_s,
        "step": report.step.value,
        "id": report.name or None,
        "kind": fault.kind.value,
        "targets": list(fault.targets),
        "peers": list(_peers(report)),
        "lasts_s": fault.lasts_s if fault.has_duration else None,
        "detail": report.detail or None,
    }


def _sentence(report: IncidentReport) -> str:
    fault = report.fault
    label = f"{fault.kind} on {', '.join(fault.targets)}"
    match report.step:
        case IncidentStep.BEGAN:
            span = f" for {format_duration(fault.lasts_s)}" if fault.has_duration else ""
            if report.detail.startswith(label):
                return f"{report.name}: {report.detail},{span}".removesuffix(",")
            return f"{report.name}: {label}{span}: {report.detail}"
        case IncidentStep.HEALED:
            return f"healed {report.name} ({label})"
        case IncidentStep.SKIPPED:
            return f"skipped {label}: {report.detail}"
        case IncidentStep.NOT_HEALED:
            return f"cannot heal {report.name} ({label}): {report.detail}"
