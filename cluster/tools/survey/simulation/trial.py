"""One trial of a case: its failures begin, are repaired, and the harm to services is measured.

A trial runs in a *world*, a simulated datacenter that has been launched and has settled. It takes
these steps (``Trial.__call__``):

1. A short run of the case, with the shortcuts of the requested ``TrialMethod``.
2. If that run had all hosts packed into one process, and VMs competed for hosts, the packing may
   have changed the outcome. The short run is repeated without it.
3. A short run does not wait for *late effects*, such as the rebuild of a pool or the disk timeout
   of a guest, which may come hours later. If one was scheduled while VMs were down, a long run
   waits for it: one without any repair, one that goes on after the repair, or both.

The times of the repair and of the end of a run are not fixed in advance. The runner of experiments
starts the failures and takes a measurement every second. Before each of its steps it asks the
``_RunMonitor``, which leads the run through these phases:

    until the last failure has begun
      |
    until the world is stable --> end, if everybody is served, or no repair is to be made
      |
    repair, and some measurements
      |
    until everybody is served, or the world is stable again --> end

The world is *stable* if nothing is under way in it, and everybody is *served* if no request has
failed in the last measurements. A guard on the time ends a wait for a world that never becomes
stable.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from enum import Enum, auto
from typing import NamedTuple

from cluster.simulated.world.pool_access import SimulatedPools
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import Detail, in_full, never_interrupted
from cluster.tools.chaos.simulated.array_loads import ArrayLoads
from cluster.tools.chaos.simulated.settled_datacenter import SettledDatacenter, settled_datacenter
from cluster.tools.chaos.simulated.stability_watch import GUARD_S, NEVER_S, StabilityWatch
from cluster.tools.chaos.simulated.steady_periods import AWAKE_S, SteadyOutcomes
from cluster.tools.chaos.simulated.time_skips import ExtrapolatingSkips, TimeSkips
from cluster.tools.chaos.simulated.unplanned import without_plans, without_rare_requests
from cluster.tools.survey.analysis.harm import Case, TrialMethod, TrialResult
from cluster.tools.survey.analysis.late_effects import with_long_recovery, with_run_without_repair
from cluster.tools.survey.analysis.vm_fates import down_until, fates_before_repair
from cluster.tools.survey.simulation.bystanders import Bystanders
from cluster.tools.survey.simulation.shortcuts import depends_on_order, pinned_vms
from fusion.availability.services.clients import EVERY_S
from fusion.cells.spread import hits_manager
from fusion.chaos.experiment.evidence import Measurement, Run
from fusion.chaos.experiment.recovery import STABLE_SAMPLES, all_answered
from fusion.chaos.experiment.shortcut_errors import PROMPT
from fusion.health.vm_fates.fates import Until, VmFate
from fusion.policy.availability.restart_plan import Starter, restart_plans
from fusion.policy.recorded_hosts import NEAR_S, ChosenHost
from fusion.settings.guest_faults import GuestFault
from fusion.spec import Datacenter
from fusion.storage.pool_spec import Condition

#: Time between two samples.
SAMPLE_EVERY_S = 1.0

#: Share of the time between two samples of DRS for which a VM without room waits on average.
AVERAGE_PHASE = 0.5

#: One in so many measurements is always complete, since parties forget old records.
_FULL_EVERY = 30


class TrialRequest(NamedTuple):
    """A case, and the way in which it is tried."""

    case: Case
    method: TrialMethod
    #: Each VM with its new host after the first failure alone. A packed trial repeats the choices.
    restarts: tuple[tuple[str, str], ...] = ()


class _RunKind(Enum):
    """Length of a run. A long one waits for late effects, and skips time in any datacenter."""

    SHORT = auto()
    LONG_WITHOUT_REPAIR = auto()
    LONG_AFTER_REPAIR = auto()


class _EndedRun(NamedTuple):
    """One run of a case, with all that it has recorded."""

    result: TrialResult
    record: Run
    #: Long runs that could change the result.
    needed_long_runs: set[_RunKind]


class Worlds:
    """The datacenter as its file has it, and with packed hosts; each is launched when needed.

    A run uses up its world. So each trial runs in a copy of the process that has launched them.
    """

    def __init__(self, loaded: Loaded, stack: ExitStack, settled_s: float = 0.0) -> None:
        # Each trial chooses its own shortcuts, so the launch takes none.
        self.loaded = replace(loaded, is_exact=True)
        #: Ends a launch or a run early. It may be replaced at any time.
        self.interrupted: Callable[[], bool] = never_interrupted
        #: Instant of a world before which no run begins.
        self.settled_s = settled_s
        self._stack = stack  # closes the worlds
        self._settled: dict[bool, SettledDatacenter] = {}  # by whether hosts are packed

    def settled(self, method: TrialMethod) -> SettledDatacenter:
        """Return the world for trials by ``method``."""
        is_packed = method is TrialMethod.PACKED
        if is_packed not in self._settled:
            loaded = self.loaded
            if is_packed:
                hosts = len(loaded.datacenter.all_hosts)
                packed = replace(loaded.datacenter, hosts_per_actor=hosts)
                loaded = replace(loaded, datacenter=packed)
            launch = settled_datacenter(loaded, interrupted=self._is_interrupted)
            self._settled[is_packed] = self._stack.enter_context(launch)
            self.settle_until(self.settled_s)
        return self._settled[is_packed]

    def settle_until(self, at_s: float) -> None:
        """Let each world run without a failure until ``at_s``, also those launched later."""
        self.settled_s = at_s
        for settled in self._settled.values():
            if settled.has_settled and settled.world.loop.now_s < at_s:
                settled.world.run_until(at_s)

    def _is_interrupted(self) -> bool:
        return self.interrupted()


class Trial:
    """Tries a case in one datacenter, which may be a cell of a larger one."""

    def __init__(
        self, loaded: Loaded, packs: bool, worlds: Worlds | None = None, settled_s: float = 0.0
    ) -> None:
        #: The datacenter, and an experiment without faults.
        self.loaded = loaded
        #: Whether any request is for a packed trial, so that ``launched`` prepares that world too.
        self.packs = packs
        #: None in a process to which this object was sent, since worlds cannot be pickled.
        self.worlds = worlds
        #: See ``Worlds.settled_s``.
        self.settled_s = settled_s

    @staticmethod
    def of(worlds: Worlds, *, packs: bool) -> Trial:
        return Trial(worlds.loaded, packs, worlds, worlds.settled_s)

    def __reduce__(self) -> tuple[type[Trial], tuple[Loaded, bool, None, float]]:
        return Trial, (self.loaded, self.packs, None, self.settled_s)

    def __call__(self, request: TrialRequest) -> TrialResult:
        with ExitStack() as stack:
            worlds = self.worlds or Worlds(self.loaded, stack, self.settled_s)
            short = self._run(request, worlds, _RunKind.SHORT)
            is_packed = request.method is TrialMethod.PACKED
            if is_packed and depends_on_order(short.result, pinned_vms(self.loaded.datacenter)):
                request = TrialRequest(request.case, TrialMethod.ELIDED)
                short = self._run(request, worlds, _RunKind.SHORT)
        result = short.result
        if _RunKind.LONG_WITHOUT_REPAIR in short.needed_long_runs:
            long = self._run_long(request, _RunKind.LONG_WITHOUT_REPAIR)
            result = _with_doubts(result, long.result)
            result = with_run_without_repair(result, long.record, long.result.timed_out_s)
        if _RunKind.LONG_AFTER_REPAIR in short.needed_long_runs:
            long = self._run_long(request, _RunKind.LONG_AFTER_REPAIR)
            result = _with_doubts(result, long.result)
            result = with_long_recovery(result, long.result)
        return result

    def _run_long(self, request: TrialRequest, kind: _RunKind) -> _EndedRun:
        """Run the case in a new world, without anything that would keep it from becoming stable."""
        datacenter = without_rare_requests(without_plans(self.loaded.datacenter))
        loaded = replace(self.loaded, datacenter=datacenter)
        with ExitStack() as stack:
            return self._run(request, Worlds(loaded, stack, self.settled_s), kind)

    def _run(self, request: TrialRequest, worlds: Worlds, kind: _RunKind) -> _EndedRun:
        """Prepare a world, run the case in it once, and evaluate the record of the run."""
        case, method, restarts = request
        settled = worlds.settled(method)
        world = settled.world
        if restarts:
            # A choice holds for NEAR_S before and after its instant, so these hold for twice that.
            at_s = world.loop.now_s + NEAR_S
            world.policies.follow_choices([ChosenHost(at_s, vm, host) for vm, host in restarts])
        pools = SimulatedPools(world)
        settled.set_phase_of_drs(case.last_s, AVERAGE_PHASE)
        monitor = _RunMonitor(case, world, kind)
        lost_before = pools.vms_with(Condition.LOST)

        is_packed = method is TrialMethod.PACKED
        if not (settled.has_settled or is_packed):
            method = TrialMethod.EXACT
        elif method is not TrialMethod.EXACT and settled.has_settled and world.gateway is not None:
            # The gateway runs the clients. It leaves out the requests whose outcome is sure.
            bystanders = Bystanders(world, case, settled.placement(), rough=is_packed)
            world.gateway.spare_requests(SteadyOutcomes(world, bystanders, monitor.expects_change))
            world.gateway.serve_only_readers()
        takes_shortcuts = method is not TrialMethod.EXACT
        skips_time = takes_shortcuts or kind is not _RunKind.SHORT

        # The monitor decides on the repair and on the end, so the experiment plans neither.
        endless = replace(case, lasted_s=NEVER_S)
        experiment = replace(
            self.loaded.experiment,
            faults=endless.faults(),
            duration_s=endless.end_s,
            look_s=SAMPLE_EVERY_S,
        )
        record = settled.run(
            experiment,
            faulted=True,
            has_epilogue=False,
            finished=monitor.is_finished,
            repaired=monitor.is_repair_due,
            detail=monitor.choose_detail if takes_shortcuts else in_full,
            shortcuts=monitor.skips if skips_time else None,
        ).run

        lost_now = pools.vms_with(Condition.LOST)
        lost = {vm: datastore for vm, datastore in lost_now.items() if vm not in lost_before}
        result = TrialResult.of(case, record, outages_last=monitor.outages_last)
        fates = _fates(result.case, record, self.loaded.datacenter, monitor.outages_last)
        result = replace(
            result,
            method=method,
            lost=lost,
            timed_out_s={**result.timed_out_s, **monitor.timed_out_s},
            fates=down_until(Until.NEVER, lost, fates),
            unfinished=monitor.unfinished,
            why_extrapolated=monitor.skips.why_extrapolated,
            array_loads=monitor.array_loads.peaks,
            hits_manager=hits_manager(record, self.loaded.datacenter),
        )
        needed_long_runs = monitor.runs_with_late_effects & _runs_with_vms_down(result, record)
        return _EndedRun(result, record, needed_long_runs)


class _RunMonitor:
    """Follows the measurements of one run, and decides on its repair and on its end.

    Instants count from the beginning of the run, unless they are said to be of the world.
    """

    def __init__(self, case: Case, world: SimulatedWorld, kind: _RunKind) -> None:
        #: Skips time in which the world only waits, up to its ``until_s``, an instant of the world.
        self.skips = (TimeSkips if kind is _RunKind.SHORT else ExtrapolatingSkips)(
            world, SAMPLE_EVERY_S
        )
        #: The long runs that would meet a late effect which this run has not waited for.
        self.runs_with_late_effects: set[_RunKind] = set()
        #: Whether the run has ended with outages that would have gone on.
        self.outages_last = False
        #: Clause on a guard that was reached; empty if the world came to rest.
        self.unfinished = ""
        #: Guests that are past their disk timeouts now, each with the instant when that was seen.
        self.timed_out_s: dict[str, float] = {}
        #: See ``TrialResult.array_loads``.
        self.array_loads = ArrayLoads()
        self._case = case
        self._kind = kind
        self._world = world
        #: Finds out whether the world is stable. Each such question also moves ``skips.until_s``.
        self._watch = StabilityWatch(world, self.skips)
        self._has_disk_timeouts = any(vm.spec.disk_timeout_s for vm in world.datacenter.vms)
        #: False if all failures are events without a duration.
        self._can_be_repaired = any(it.kind.spec.has_duration for _, it in case.failures)
        self._cuts_uplinks = any(it.part.role in ("uplink", "switch") for _, it in case.failures)
        #: Instant of the repair; infinite until it is known that somebody waits for one.
        self._repair_s = math.inf
        #: Instant of the world at which the run began.
        self._began_s = 0.0
        #: Instant of the runner's present step. Only ``is_finished``, asked first, advances it.
        self._now_s = 0.0
        #: Time that had been simulated exactly, since a fault last began or ended, when the run
        #: last had a reason to wait. The guard counts from there.
        self._waited_s = 0.0
        #: Instant from which each measurement has the requests of its own interval.
        self._measured_since_s = 0.0

    def is_finished(self, samples: Sequence[Measurement]) -> bool:
        """Take the run through its phases. Return whether it is to end now."""
        if not samples:
            self._began_s = self._world.loop.now_s
        self._now_s = self._world.loop.now_s - self._began_s
        if self._has_disk_timeouts:
            self._note_timeouts()
        self.array_loads.observe(self._world)
        is_served = all_answered(samples, max(self._measured_since_s, self._case.last_s))

        awaits_last_failure = self._now_s <= self._case.last_s + SAMPLE_EVERY_S
        if awaits_last_failure:
            # The question lets DRS act as it would. The runner ends each skip at the next failure.
            self._watch.is_stable(awaits_plans=True, awaits_late_effects=False)
            self.skips.until_s = math.inf
            return False

        is_repair_undecided = math.isinf(self._repair_s)
        if is_repair_undecided:
            if not self._is_stable(is_served, long_run=_RunKind.LONG_WITHOUT_REPAIR):
                return False
            may_repair = self._can_be_repaired and self._kind is not _RunKind.LONG_WITHOUT_REPAIR
            # After a power cut, VMs have to show whether they return, even if nobody asks them.
            needs_repair = not is_served or self._case.is_power_cut
            if not (needs_repair and may_repair):
                self.outages_last = not is_served
                return True
            # Clients whose requests are elided have to send again for AWAKE_S before the repair.
            self._repair_s = self._now_s + AWAKE_S + SAMPLE_EVERY_S / 2
            return False

        is_around_repair = self._now_s <= self._repair_s + STABLE_SAMPLES * SAMPLE_EVERY_S
        if is_around_repair:
            self.skips.until_s = -math.inf  # nothing is skipped
            return False

        # After a power cut, VMs outside services have to show whether they return too.
        if is_served and not self._case.is_power_cut:
            return True
        is_stable = self._is_stable(is_served, long_run=_RunKind.LONG_AFTER_REPAIR)
        self.outages_last = is_stable and not is_served
        return is_stable

    def is_repair_due(self, samples: Sequence[Measurement]) -> bool:
        return self._now_s >= self._repair_s

    def expects_change(self) -> bool:
        """Return whether a failure may begin or be repaired within ``AWAKE_S``, or has just."""
        changes_s = (*(at_s for at_s, _ in self._case.failures), self._repair_s)
        return any(
            -SAMPLE_EVERY_S <= at_s - self._now_s <= AWAKE_S + SAMPLE_EVERY_S for at_s in changes_s
        )

    def choose_detail(self, samples: Sequence[Measurement]) -> Detail:
        """Return how little the next measurement may show without changing the run's course."""
        settles_in_s = self.skips.activity.settled_s - self._world.loop.now_s
        # Services are measured only for readers, and the world is about to be asked about them.
        is_about_to_settle = 0.0 < settles_in_s < STABLE_SAMPLES * SAMPLE_EVERY_S
        if self.expects_change() or is_about_to_settle or len(samples) % _FULL_EVERY == 0:
            return Detail.ALL
        awaits_restarts = self._now_s < min(
            self._case.last_s + self._case.restart_s, self._repair_s
        )
        stays_busy = settles_in_s > (STABLE_SAMPLES + 2) * SAMPLE_EVERY_S
        if awaits_restarts and stays_busy:
            # The next measurement of requests also reads those that this one leaves. So only the
            # one after that can show that everybody is served.
            self._measured_since_s = self._now_s + 1.5 * SAMPLE_EVERY_S
            return Detail.NONE
        return Detail.REQUESTS

    def _is_stable(self, is_served: bool, *, long_run: _RunKind) -> bool:
        """Return whether the world is stable, or has reached the guard.

        ``long_run`` is the kind of run that waits for late effects in the present phase. Any other
        run only notes that there is one.
        """
        awaits_late_effects = self._kind is long_run
        # VMs wait for an array that boots, even if nobody asks them.
        awaits_arrays = bool(self._world.supply.history.site_power().array_booted_s)
        if awaits_late_effects or awaits_arrays or not is_served:
            self._waited_s = self._watch.exact_s
        # Work that has nothing to do with the failures, such as new VMs, need never end.
        self._watch.guard_s = min(self._waited_s + 2 * self._case.restart_s, GUARD_S)
        awaits_plans = not is_served and self._may_be_helped_by_drs()
        is_stable = self._watch.is_stable(
            awaits_plans=awaits_plans, awaits_late_effects=awaits_late_effects
        )
        if is_stable and math.isfinite(self._watch.next_effect_s()):
            self.runs_with_late_effects.add(long_run)
        self.unfinished = self._watch.unfinished
        return is_stable or bool(self.unfinished)

    def _may_be_helped_by_drs(self) -> bool:
        """Return whether a host lacks an uplink, or is so busy that its guests answer too late."""
        if not any(cluster.planned for cluster in self._world.datacenter.clusters):
            return False
        prompt_s = PROMPT * EVERY_S
        agents = self._world.supply.living_agents()
        delays_s = (agent.guest_service.longest_delay_s(prompt_s) for agent in agents)
        return self._cuts_uplinks or any(delay_s > prompt_s for delay_s in delays_s)

    def _note_timeouts(self) -> None:
        """Ask the hosts, since the record of guests shows a timeout only once storage is back."""
        timed_out_s = {}
        for agent in self._world.supply.living_agents():
            for host, number, fault in agent.faulty_guests():
                copy = agent.copies.get(host, number)
                if fault is GuestFault.DISK_TIMEOUT and copy is not None:
                    timed_out_s[copy.name] = self.timed_out_s.get(copy.name, self._now_s)
        self.timed_out_s = timed_out_s


def _fates(
    case: Case, record: Run, datacenter: Datacenter, outages_last: bool
) -> tuple[VmFate, ...]:
    """Return what has become of each VM with downtime just before the repair."""
    if case.is_power_cut:  # all VMs are down while it lasts, so only the end shows a difference
        return fates_before_repair(record, record.lasted_s, still_to_start=())
    # A run ends as soon as its services answer, perhaps before hosts have started their other VMs.
    has_ended_early = not outages_last
    plans = restart_plans(datacenter)
    autostarts = {vm for vm, plan in plans.items() if plan.starter is Starter.HOST}
    return fates_before_repair(
        record, case.stuck_s, still_to_start=autostarts if has_ended_early else ()
    )


def _runs_with_vms_down(result: TrialResult, record: Run) -> set[_RunKind]:
    """Return the long runs in which a VM would still be down, and not only for an operator."""
    awaiting_repair = {fate.vm for fate in result.fates if fate.until is Until.REPAIR}
    down_at_end = {fate.vm for fate in record.fates if fate.is_down}
    kinds = set()
    if (awaiting_repair or result.awaiting_storage) and not result.case.is_power_cut:
        kinds.add(_RunKind.LONG_WITHOUT_REPAIR)
    if awaiting_repair & down_at_end:
        kinds.add(_RunKind.LONG_AFTER_REPAIR)
    return kinds


def _with_doubts(result: TrialResult, long: TrialResult) -> TrialResult:
    """Return ``result`` with what went wrong in a ``long`` run of its case, or was assumed."""
    return replace(
        result,
        problem=result.problem or long.problem,
        unfinished=result.unfinished or long.unfinished,
        why_extrapolated=result.why_extrapolated or long.why_extrapolated,
        hits_manager=result.hits_manager or long.hits_manager,
        array_loads=Counter(result.array_loads) | Counter(long.array_loads),  # the higher of each
    )


@contextmanager
def launched(trial: Trial) -> Iterator[Trial]:
    """Yield ``trial`` with its worlds launched, in the process of which workers are copies."""
    with ExitStack() as stack:
        worlds = trial.worlds or Worlds(trial.loaded, stack, trial.settled_s)
        worlds.settled(TrialMethod.EXACT)
        if trial.packs:
            worlds.settled(TrialMethod.PACKED)
        yield Trial.of(worlds, packs=trial.packs)
