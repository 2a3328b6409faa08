"""Runs of one experiment whose faults have different targets, from a single launch.

Each run takes place in a copy of the process that holds the settled datacenter. Where no copy is
possible, each run has its own launch, with the same result.
"""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from cluster.simulated.runs.campaign import POLL_S
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.workers import Workers
from cluster.system.children import can_copy
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import ignore_progress
from cluster.tools.chaos.simulated.control import can_share_launch
from cluster.tools.chaos.simulated.settled_datacenter import (
    SettledDatacenter,
    Watcher,
    settled_datacenter,
)
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world, without_close_calls
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.spec import Selector
from fusion.errors import FusionError


class RunLostError(FusionError):
    """A run has no result, as when its process has died twice."""

    def __init__(self, failure: RunFailure) -> None:
        super().__init__(f"The run produced no result: {failure.text}.")


class SharedLaunch:
    """Keeps the last launch for as long as it suits the next run. The caller has to close this."""

    def __init__(self, watcher: Watcher = ignore_progress) -> None:
        self._watcher = watcher
        self._launch = ExitStack()
        #: The datacenter, and the experiment without targets for which it was launched.
        self._datacenter: SettledDatacenter | None = None
        self._launched_for: Loaded | None = None

    def run(self, loaded: Loaded) -> Run:
        """Return the run of ``loaded`` with its faults. Raises ``FusionError``."""
        if not (can_copy() and can_share_launch(loaded)):
            return run_in_new_world(loaded, faulted=True, watcher=self._watcher).run
        work = partial(self._run_in_copy, self._settled_for(loaded))
        workers = Workers(loaded.with_seed, work, jobs=1, copies=True)
        try:
            workers.add([loaded.experiment.seed])
            while True:
                for _, outcome in workers.ended(POLL_S):
                    if isinstance(outcome, RunFailure):
                        raise RunLostError(outcome)
                    if isinstance(outcome, str):
                        raise FusionError(outcome)
                    return outcome
        finally:
            workers.end()

    def close(self) -> None:
        self._datacenter = self._launched_for = None
        self._launch.close()

    def _settled_for(self, loaded: Loaded) -> SettledDatacenter:
        wanted = _without_targets(loaded)
        if self._datacenter is None or wanted != self._launched_for:
            self.close()
            launch = settled_datacenter(loaded, watcher=self._watcher)
            self._datacenter = self._launch.enter_context(launch)
            self._launched_for = wanted
            self._datacenter.world.loop.release()
        return self._datacenter

    def _run_in_copy(self, datacenter: SettledDatacenter, loaded: Loaded) -> Run | str:
        """Return the run, or the reason why its exact repetition was refused."""
        first = datacenter.run(loaded.experiment, faulted=True)
        try:
            return without_close_calls(loaded, first, faulted=True, watcher=self._watcher).run
        except FusionError as problem:
            return str(problem)


def _without_targets(loaded: Loaded) -> Loaded:
    """Return all that can influence a launch. Even conditions do, since they limit shortcuts."""
    faults = tuple(replace(fault, targets=Selector()) for fault in loaded.experiment.faults)
    return replace(loaded, experiment=replace(loaded.experiment, faults=faults))
