"""A simulated datacenter that has settled, in which an experiment can run."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.api.worlds.simulated_deployment import connect_to
from cluster.simulated.chaos.chaos import check_nodes
from cluster.simulated.chaos.injector import SimulatedInjector
from cluster.simulated.invariants import Violation, Watch
from cluster.simulated.runs.failure import failure_of
from cluster.simulated.runs.journal import silence
from cluster.simulated.runs.run import RunObserver
from cluster.simulated.runs.sampling import sampled
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import (
    Detail,
    ExperimentProgress,
    RunContext,
    RunShortcuts,
    as_planned,
    check_measurements,
    ignore_progress,
    in_full,
    measure,
    never_interrupted,
    settle,
    wait_for_random_phase,
    wait_until_up,
)
from cluster.tools.chaos.simulated import state_history
from cluster.tools.chaos.simulated.array_loads import ArrayLoads
from cluster.tools.chaos.simulated.parts import as_run_of_estate, extracted
from cluster.tools.chaos.simulated.shortcuts import Shortcuts
from fusion.chaos.experiment.evidence import Measurement, Run
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.experiment.verdict import explain_too_many_samples
from fusion.errors import FusionError, Refused

#: Limit of the violations that the evidence of a run lists.
MOST_VIOLATIONS = 20

Watcher = Callable[[ExperimentProgress], None]


@dataclass(frozen=True, slots=True)
class CompletedRun:
    """A run, and the digest of the trace of its world, launch included; none with real programs."""

    run: Run
    digest: str


@contextmanager
def settled_datacenter(
    loaded: Loaded,
    *,
    watcher: Watcher = ignore_progress,
    interrupted: Callable[[], bool] = never_interrupted,
    observers: Sequence[RunObserver] = (),
    holds_vms: bool = False,
) -> Iterator[SettledDatacenter]:
    """Launch the datacenter of ``loaded`` in a world of its own, and wait until all of it runs.

    The result does not depend on the experiment's seed. Raises ``Refused`` if a fault is impossible
    in the simulated world, or if the run would have too many measurements. If it ``holds_vms``, DRS
    and power management only make room for VMs that wait, until the caller allows more.
    """
    check_nodes(loaded.datacenter, (fault.kind for fault in loaded.experiment.faults))
    is_exact = loaded.is_exact or loaded.datacenter.programs is not None
    if is_exact:
        check_measurements(loaded.experiment)
    launched = extracted(loaded)
    with (
        silence(),
        SimulatedWorld(launched.datacenter, launched.datacenter.seed) as world,
        sampled(world, observers),
        ExitStack() as programs,
    ):
        if holds_vms:
            world.policies.hold_vms({cluster.name for cluster in loaded.datacenter.clusters})
        network = world.network("operator")
        context = RunContext(
            datacenter=world.launched,
            clock=world.clock,
            network=network,
            operator=connect_to(world, network, world.clock, "chaos"),
            injector=SimulatedInjector(world),
            watcher=watcher,
            interrupted=interrupted,
        )
        shortcuts = None if is_exact else Shortcuts(world, loaded.experiment)
        context = replace(context, shortcuts=shortcuts)
        with sampled(world, [shortcuts] if shortcuts else ()):
            settled = SettledDatacenter(world, context, launched, programs, estate=loaded)
        if shortcuts and settled.has_settled and (why := shortcuts.why_too_long()):
            raise Refused(
                f"look: too little time can be skipped because {why}, and "
                f"{explain_too_many_samples(loaded.experiment)}"
            )
        yield settled


class SettledDatacenter:
    """A settled datacenter for one run. Failures are recorded in the evidence of the run."""

    def __init__(
        self,
        world: SimulatedWorld,
        context: RunContext,
        loaded: Loaded,
        programs: ExitStack,
        *,
        estate: Loaded,
    ) -> None:
        """``loaded`` is what ``world`` launches: all of ``estate``, or its part."""
        self._estate = estate
        self._programs = programs
        self._world = world
        self._context = context
        self._found: list[Violation] = []
        self._watch = Watch(world, self._found.append)
        world.launch()
        self._failed = self._try(lambda: self._settle(loaded))

    def _settle(self, loaded: Loaded) -> None:
        """Real programs start once all VMs run, since time passes at speed 1 from then on."""
        if loaded.run_programs and loaded.datacenter.programs is not None:
            from cluster.simulated.world.programs import running_programs
            from cluster.tools.chaos.observation.programs import ExperimentPrograms

            world, context = self._world, self._context
            world.run(wait_until_up(loaded.experiment, context))
            folder = Path(self._programs.enter_context(TemporaryDirectory(prefix="fusion-")))
            client = self._programs.enter_context(running_programs(world, folder)).client
            programs = ExperimentPrograms(loaded, client, world.clock, context.interrupted)
            self._context = replace(context, programs=programs, speed=lambda: 1.0)
        self._world.run(settle(loaded.experiment, self._context))

    @property
    def world(self) -> SimulatedWorld:
        return self._world

    @property
    def has_settled(self) -> bool:
        """Whether all of it ran in time, without a violation."""
        return self._failed is None and not self._found

    def set_callbacks(self, watcher: Watcher, interrupted: Callable[[], bool]) -> None:
        """Replace the callbacks of the launch, for a run in a copy of this process."""
        self._context = replace(self._context, watcher=watcher, interrupted=interrupted)

    def placement(self) -> dict[str, str]:
        """Return the host of each VM that is on one, without any effect on later runs."""
        facts = self._world.vrm_facts
        vms = facts.vms() if facts is not None else ()
        return {vm.spec.name: vm.host for vm in vms if vm.host}

    def standbys(self) -> dict[str, str]:
        """Return the host of the standby of each VM that has one."""
        facts = self._world.vrm_facts
        pairs = facts.pairs() if facts is not None else ()
        return {
            pair.vm.spec.name: pair.standby.name
            for pair in pairs
            if pair.under_way and pair.standby is not None
        }

    def set_phase_of_drs(self, failure_s: float, share: float) -> None:
        """Let VMs whose host dies at ``failure_s`` of the next run wait for DRS to make room.

        They wait for ``share`` of the time between two of its samples.
        """
        site = self._world.datacenter
        fenced_s = self._world.loop.now_s + failure_s + site.lease_s + site.renewal_s
        if (vrm := self._world.living_vrm) is not None:
            vrm.shift_samples(fenced_s, share)

    def run(
        self,
        experiment: Experiment,
        *,
        faulted: bool,
        history_file: Path | None = None,
        repaired: Callable[[Sequence[Measurement]], bool] = as_planned,
        finished: Callable[[Sequence[Measurement]], bool] = as_planned,
        detail: Callable[[Sequence[Measurement]], Detail] = in_full,
        has_epilogue: bool = True,
        shortcuts: RunShortcuts | None = None,
    ) -> CompletedRun:
        """Run ``experiment`` under its seed, with or without its faults.

        The faults end early once they are ``repaired``, and the run once it is ``finished``.
        ``detail`` chooses what each measurement covers. ``shortcuts`` are those of a tool that has
        launched an exact datacenter.

        Pictures of it are written to the folder ``history_file``, if given.
        """
        self._context = replace(
            self._context,
            repaired=repaired,
            finished=finished,
            detail=detail,
            has_epilogue=has_epilogue,
            shortcuts=shortcuts or self._context.shortcuts,
        )
        self._world.reseed(experiment.seed)
        run = self._failed
        if run is None:
            with state_history.taken(
                self._world, experiment, history_file, faulted=faulted, part=self._estate.part
            ):
                run = self._try(lambda: self._run(experiment, faulted))
        found = self._found
        texts = tuple(f"'{each.invariant}' at {each.at_s:.3f} s: {each.text}" for each in found)
        outcomes = {**run.outcomes, "violations": float(len(found))}
        run = replace(run, outcomes=outcomes, violations=texts[:MOST_VIOLATIONS])
        return CompletedRun(run, "" if self._context.programs else self._world.trace.digest)

    def _try[T](self, work: Callable[[], T]) -> T | Run:
        """Return the result of ``work``, or an aborted run with the reason of its failure."""
        try:
            return work()
        except FusionError as problem:
            if self._context.interrupted():
                return Run((), {}, aborted="The run was interrupted.")
            return Run((), {}, aborted=f"The experiment could not be run: {problem}.")
        except Exception as error:  # any defect of the tested code
            failure = failure_of(error, self._world.loop.now_s)
            return Run((), {}, aborted=f"The simulation failed: {failure.text}.")

    def _run(self, experiment: Experiment, faulted: bool) -> Run:
        is_part, array_loads = bool(self._estate.part.left_out), ArrayLoads()
        with sampled(self._world, [array_loads] if is_part else (), first_tick=1):
            run = self._world.run(self._measure(experiment, faulted))
        if is_part:
            estate = replace(self._estate, experiment=experiment)
            run = as_run_of_estate(run, estate, array_loads.peaks)
        self._programs.close()
        self._watch.finish(_faults_ended_s(run, self._world))
        return run

    async def _measure(self, experiment: Experiment, faulted: bool) -> Run:
        await wait_for_random_phase(experiment, self._context)
        return await measure(experiment, self._context, faulted=faulted)


def _faults_ended_s(run: Run, world: SimulatedWorld) -> float:
    """Return the instant after which no fault acts on ``world``."""
    return world.loop.now_s - run.lasted_s + max((each.ended_s for each in run.faults), default=0.0)
