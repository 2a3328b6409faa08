"""Real programs in an experiment: their readiness, probes, checks and logs, in both worlds."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any

from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.logs import read_log
from cluster.programs.messages import GuestRow
from cluster.programs.overview import programs_in
from cluster.programs.readiness import explain_unready
from cluster.runtime.clock import Clock
from cluster.simulated.time.guard import suspend_guard
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.observation.measurements import ClientRequests
from fusion.base.request_counts import Turns
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.figures import EXIT_CODE
from fusion.chaos.experiment.program_evidence import (
    CheckResult,
    LogLine,
    ProgramEvent,
    ProgramEvidence,
    thinned,
)
from fusion.errors import FusionError
from fusion.programs.not_applied import not_applied
from fusion.settings.programs import CheckSpec, RunningProgram

#: Time limit for the programs of a launch until they are ready.
READY_S = 120.0

#: Limits of the lines in the evidence: of all VMs together, and the least for each.
MOST_LINES, LEAST_LINES = 1800, 100

#: Time limit of an answer of the supervisor, and the intervals of polling it and checking programs.
_ANSWER_S, _POLL_S, _CHECK_S = 30.0, 0.004, 0.25

#: Position after the end of all attempts.
_END = 1 << 62


class ExperimentPrograms:
    """Asks the supervisor without blocking, since a simulated world has to go on meanwhile."""

    def __init__(
        self,
        loaded: Loaded,
        client: SupervisorClient,
        clock: Clock,
        interrupted: Callable[[], bool],
    ) -> None:
        self._datacenter = loaded.datacenter
        self._checks = loaded.checks
        self._client = client
        self._clock = clock
        self._interrupted = interrupted
        self._position = _END
        self._before: dict[str, Any] = {}

    async def wait_until_ready(self) -> None:
        """Return once the programs of the launch serve, and all probes have begun.

        Raises ``FusionError`` after ``READY_S``, or once a program has failed for good.
        """
        began_s = self._clock.now()
        while True:
            unready = self._unready((await self._ask("status"))["guests"])
            if not unready and all(probe["attempts"] for probe in await self._ask("probes")):
                return
            waited_s = self._clock.now() - began_s
            failed = [guest for guest in unready if self._stays_off(guest)]
            if failed or self._interrupted() or waited_s > READY_S:
                why = (
                    self._explain((failed or unready)[0]) if unready else "a probe hasn't finished"
                )
                raise FusionError(f"after {waited_s:.0f} s, {why}")
            await self._clock.sleep(_CHECK_S)

    async def begin(self) -> None:
        """Begin a run: earlier attempts, pauses and waits do not count."""
        self._position = _END
        await self.attempts()
        self._before = await self._ask("status")

    async def list_programs(self) -> list[RunningProgram]:
        """Return the programs, with those of clones. Raises ``FusionError``."""
        return programs_in(await self._ask("status"))

    async def attempts(self) -> ClientRequests:
        """Return the attempts since the last call, with the index of its probe for each."""
        found = await self._ask("probe-attempts", after=self._position)
        self._position = found["position"]
        columns = zip(*found["attempts"], strict=True) if found["attempts"] else ((),) * 4
        turns = {index: Turns(**fields) for index, fields in enumerate(found["turns"])}
        return replace(ClientRequests.of(*columns), turns=turns)

    async def complete(self, run: Run) -> Run:
        """Run the checks, unless ``run`` was aborted; return it with the evidence of programs."""
        before, after = self._before, await self._ask("status")
        checks = () if run.aborted else tuple([await self._check(it) for it in self._checks])
        with suspend_guard():
            evidence = self._read_logs(run.began_s, after["now_s"])
        delays_syncs = after.get("delays_syncs", False)
        kinds = (fault.kind for fault in run.faults)
        evidence = replace(
            evidence,
            checks=checks,
            pauses=after["pauses"] - before["pauses"],
            waited_s=after["waited_s"] - before["waited_s"],
            not_applied=tuple(not_applied(self._datacenter, kinds, delays_syncs)),
        )
        codes = {
            f"{EXIT_CODE}@{it.name}": float(it.exit_code)
            for it in checks
            if it.exit_code is not None
        }
        aborted = run.aborted or ("The run was interrupted." if self._interrupted() else "")
        return replace(run, programs=evidence, outcomes=run.outcomes | codes, aborted=aborted)

    async def _check(self, check: CheckSpec) -> CheckResult:
        arguments = {"run": check.run, "folder": check.folder, "timeout_s": check.timeout_s}
        found = await self._ask("check", lasts_s=check.timeout_s, **arguments)
        if found is None:
            return CheckResult(check.name, None, problem="it was interrupted")
        return CheckResult(check.name, **found)

    def _read_logs(self, zero_s: float, to_s: float) -> ProgramEvidence:
        places = self._client.places
        states = {guest["vm"]: guest["state"] for guest in self._before["guests"]}
        events = [it for it in read_log(places.events) if zero_s <= it["at_s"] <= to_s]
        vms = dict.fromkeys([*states, *(it["vm"] for it in events if it["vm"])])
        lines, written = list[LogLine](), 0
        for vm in vms:
            own = [
                LogLine(round(it["at_s"] - zero_s, 4), vm, it["text"])
                for it in read_log(places.log(vm))
                if zero_s <= it["at_s"] <= to_s
            ]
            written += len(own)
            lines += thinned(own, max(MOST_LINES // len(vms), LEAST_LINES))
        return ProgramEvidence(
            states=states,
            events=tuple(
                ProgramEvent(round(it["at_s"] - zero_s, 4), it["vm"], it["kind"], it["text"])
                for it in events
            ),
            lines=tuple(sorted(lines, key=lambda line: line.at_s)),
            left_out=written - len(lines),
            late_s=max((it["delay_s"] for it in events if it["kind"] == "late"), default=0.0),
        )

    def _unready(self, guests: Sequence[GuestRow]) -> list[GuestRow]:
        """Return the guests to wait for. A program that has done its work is not among them."""
        lasting = {vm.spec.name for vm in self._datacenter.vms if vm.lasting}
        return [
            guest
            for guest in guests
            if guest["vm"] in lasting
            and guest["state"] != "ready"
            and (guest["state"], guest["exit_code"]) != ("ended", 0)
        ]

    def _stays_off(self, guest: GuestRow) -> bool:
        programs = self._datacenter.programs
        spec = programs and programs.of(guest["vm"])
        return bool(
            spec and guest["state"] == "ended" and not spec.restart.follows(guest["exit_code"] or 0)
        )

    def _explain(self, guest: GuestRow) -> str:
        with suspend_guard():
            return explain_unready(guest, self._client.places)

    async def _ask(self, request: str, *, lasts_s: float = 0.0, **arguments: Any) -> Any:
        """Return the result of a request; ``None`` if one that ``lasts_s`` is interrupted.

        Raises ``FusionError``.
        """
        until_s = self._clock.now() + lasts_s + _ANSWER_S
        with suspend_guard():
            call = self._client.open(request, **arguments)
        with closing(call):
            while not call.is_over:
                if lasts_s and self._interrupted():
                    return None
                if self._clock.now() > until_s:
                    raise SupervisorGone("the program supervisor is not responding")
                await self._clock.sleep(_POLL_S)
                with suspend_guard():
                    call.read(wait=False)
        return call.result
