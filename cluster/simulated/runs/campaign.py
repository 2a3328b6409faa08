"""Simulation of one datacenter under many seeds, over all cores of this machine or of several."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.workers import Workers

if TYPE_CHECKING:
    from cluster.simulated.runs.outcome import RunOutcome
    from cluster.simulated.runs.run import RunRequest

#: Time between two checks for an interruption.
POLL_S = 0.2


class Nodes(Protocol):
    """Machines that run the seeds of campaigns in place of this one."""

    @property
    def jobs(self) -> int:
        """Processes of all of them together."""

    def outcomes[Outcome](
        self, campaign: Campaign[Any, Outcome], interrupted: Callable[[], bool]
    ) -> Iterator[Outcome]:
        """Yield the outcome of every seed, as they end, until ``interrupted`` is true."""


def simulate(request: RunRequest) -> RunOutcome:
    """Return the outcome of a simulated run, which is the usual work of a campaign."""
    from cluster.simulated.runs.run import run  # studies do without the simulated world

    return run(request)


def lost_run(seed: int, failure: RunFailure) -> RunOutcome:
    """Return the outcome of a run of which only the failure is known."""
    from cluster.simulated.runs.outcome import RunOutcome

    return RunOutcome(
        seed=seed, digest="", simulated_s=0.0, wall_s=0.0, events=0, rpcs=0, failure=failure
    )


@dataclass(slots=True)
class Campaign[Request, Outcome]:
    """Runs ``request_of`` every seed; ``work`` is the function that a worker applies to it.

    Workers receive both functions once, and then only seeds, so that the data that all seeds have
    in common crosses no pipe. Both must be picklable. A seed that has no outcome, since its worker
    has died twice or ``work`` has raised an error, counts as ``lost``.

    ``prepare`` makes ``work`` ready in the process of which workers are copies. Where ``work`` uses
    up what was prepared, set ``copies``: every worker that is a copy then runs a single seed.

    If ``work`` writes files, it does so below ``folder``, which it receives under this name.
    ``unwritten`` adds the reason to an outcome whose files came from another machine and could not
    be written.

    With ``nodes``, the seeds run there, and here only if none of them is left.
    """

    request_of: Callable[[int], Request]
    seeds: Sequence[int]
    jobs: int
    work: Callable[..., Outcome] = simulate  # type: ignore[assignment]
    lost: Callable[[int, RunFailure], Outcome] = lost_run  # type: ignore[assignment]
    copies: bool = False
    prepare: Callable[[Any], AbstractContextManager[Any]] = nullcontext
    folder: Path | None = None
    unwritten: Callable[[Outcome, str], Outcome] = lambda outcome, _: outcome
    nodes: Nodes | None = None
    _workers: Workers[Request, Outcome] | None = field(init=False, default=None)
    _prepared: ExitStack = field(init=False, default_factory=ExitStack)

    @property
    def at_once(self) -> int:
        """Seeds that run at the same time."""
        return self.jobs if self.nodes is None else self.nodes.jobs

    def start(self) -> None:
        """Start the workers of this machine, if it has any and they are not running."""
        if self._workers is None and self.nodes is None:
            work = self._prepared.enter_context(self.prepare(self.work))
            if self.folder is not None:
                work = partial(work, folder=self.folder)
            self._workers = Workers(self.request_of, work, self.jobs, self.copies)
            self._workers.start(len(self.seeds))

    def outcomes(self, interrupted: Callable[[], bool] = lambda: False) -> Iterator[Outcome]:
        """Yield the outcome of every seed, as they end, until ``interrupted`` is true."""
        if self.nodes is not None:
            yield from self.nodes.outcomes(self, interrupted)
            return
        with self._prepared:
            self.start()
            workers = self._workers
            assert workers is not None
            try:
                workers.add(self.seeds)
                while workers.busy and not interrupted():
                    for seed, found in workers.ended(POLL_S):
                        if not isinstance(found, RunFailure):
                            yield found
                        elif not interrupted():  # SIGTERM for a process group also ends workers
                            yield self.lost(seed, found)
            finally:
                workers.end()
                self._workers = None
