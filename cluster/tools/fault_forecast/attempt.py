"""One simulation of a fault from the present state of a datacenter."""

from __future__ import annotations

import math
from collections.abc import Container, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial

from cluster.simulated.chaos.guests import impose_fault
from cluster.simulated.runs.skip_conditions import NON_PERIODIC_MODES
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.settled_datacenter import SettledDatacenter, settled_datacenter
from cluster.tools.chaos.simulated.stability_watch import NEVER_S
from cluster.tools.chaos.simulated.unplanned import without_plans
from cluster.tools.fault_forecast.accounts import accounts_of
from cluster.tools.fault_forecast.course import CHANCE_S, SAMPLE_EVERY_S, FaultCourse
from cluster.tools.fault_forecast.effects import (
    ServiceEffect,
    VmEffect,
    service_effects,
    side_effects,
    vm_effects,
    with_volumes,
)
from cluster.tools.fault_forecast.loads import later
from cluster.tools.fault_forecast.operations import EarlierOrder
from cluster.tools.fault_forecast.pool_replay import PoolReplay, with_paused_pools
from cluster.tools.fault_forecast.present import ActiveFault
from cluster.tools.fault_forecast.returning_vms import HeldGuest
from cluster.tools.fault_forecast.timing import RestartTimes
from cluster.tools.fault_forecast.vm_changes import VmChange
from cluster.tools.fault_forecast.vm_replay import VmReplay
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.evidence import Measurement, Run
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import Experiment, PlannedFault, Selector
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.racks import with_arrays_of_rack
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.settings.guest_faults import GuestFault
from fusion.spec import Datacenter, PlannedVm
from fusion.storage.pool_spec import Condition

NAME = "forecast"

#: Time for which a datacenter runs before the first measurement, and then before the first fault.
SETTLE_S, LEAD_S = 5.0, 2.0


@dataclass(frozen=True, slots=True)
class Effects:
    """Effects of a fault that began in a ``phase`` of renewals and of the samples of DRS.

    ``problem`` is the reason why it had none, or why the simulation ``failed``.
    """

    phase: float
    vms: tuple[VmEffect, ...] = ()
    services: tuple[ServiceEffect, ...] = ()
    problem: str = ""
    failed: bool = False
    causes: tuple[str, ...] = ()
    accounts: tuple[OutageAccount, ...] = ()
    #: VMs that restart from a copy of their local volumes.
    from_copies: tuple[str, ...] = ()
    #: Clause on why a part of the fault was extrapolated; empty if none was.
    why_extrapolated: str = ""
    #: Clause on a simulation that has reached its guard, so that all times are lower bounds.
    unfinished: str = ""
    #: Open waits at some instants around the beginning of the fault, from which their times count.
    wait_readings: tuple[tuple[Wait, ...], ...] = ()
    #: Whether the fault has spread beyond the simulated clusters, so that there is no result.
    needs_whole: bool = False

    def restart_times_s(self, without: Container[str]) -> RestartTimes:
        """Return when VMs run again, except those that ``without`` names."""
        vms = (each for each in self.vms if each.vm not in without)
        return {each.vm: each.runs_after_s for each in vms if each.runs_after_s is not None}

    @property
    def downtime_s(self) -> float:
        return sum(each.runs_after_s or each.silent_s or 0.0 for each in self.vms)


@dataclass(frozen=True, slots=True)
class Attempt:
    """Simulates ``fault`` while earlier ``faults`` last, and earlier ``orders`` take effect.

    A ``settled`` datacenter cannot be sent to a new process, which launches its own.
    """

    datacenter: Datacenter
    faults: Sequence[ActiveFault]
    fault: Fault
    orders: Sequence[EarlierOrder] = ()
    #: Guests that aren't responding already.
    held: Sequence[HeldGuest] = ()
    changes: Sequence[VmChange] = ()
    part: EstatePart = WHOLE
    settled: SettledDatacenter | None = None

    def __reduce__(self) -> tuple[type[Attempt], tuple[object, ...]]:
        present = self.datacenter, self.faults, self.fault, self.orders, self.held, self.changes
        return Attempt, (*present, self.part)

    def experiment(self, began_s: float) -> Experiment:
        """Return the faults and orders, for a run in which the present is ``began_s``."""
        plan = partial(_planned, Parties.of(self.datacenter))
        planned = [
            plan(f"earlier-{number}", each.fault, began_s - _age_s(each), began_s + each.left_s)
            for number, each in enumerate(self.faults, 1)
        ]
        for number, part in enumerate(with_arrays_of_rack(self.fault, self.datacenter)):
            name = f"{NAME}-{number}" if number else NAME
            planned.append(plan(name, part, began_s, self._healed_s(began_s)))
        steps = tuple(each.before(began_s) for each in self.orders)
        name = self.datacenter.name
        return Experiment(
            NAME, "", name, NEVER_S, tuple(planned), orders=steps, look_s=SAMPLE_EVERY_S
        )

    @contextmanager
    def prepared(self) -> Iterator[Attempt]:
        """Yield this attempt with a datacenter that has settled."""
        with self._launched() as settled:
            yield replace(self, settled=settled)

    def __call__(self, phase: float) -> Effects:
        if self.settled is not None:
            return self._simulate(phase, self.settled)
        with self._launched() as settled:
            return self._simulate(phase, settled)

    @contextmanager
    def _launched(self) -> Iterator[SettledDatacenter]:
        datacenter = with_paused_pools(_before_replay(self.datacenter, self._replay_s()))
        experiment = Experiment(NAME, "", datacenter.name, 0.0, (), settle_s=SETTLE_S)
        # Otherwise DRS could move VMs to or from the targets before the fault begins.
        loaded = Loaded(datacenter.name, experiment, datacenter, is_exact=True, part=self.part)
        with settled_datacenter(loaded, holds_vms=True) as settled:
            yield settled

    def _simulate(self, phase: float, settled: SettledDatacenter) -> Effects:
        datacenter, fault = self.datacenter, self.fault
        began_s = LEAD_S + phase * datacenter.reporting_period_s + self._replay_s()
        settled.set_phase_of_drs(began_s, phase)
        _hold_guests(settled.world, self.held, began_s)
        ends_s = [began_s + each.left_s for each in self.faults if math.isfinite(each.left_s)]
        course = FaultCourse(
            settled.world, began_s, self._healed_s(began_s), max(ends_s, default=0.0)
        )
        storage = PoolReplay(settled.world, datacenter, course)
        replay = VmReplay(settled.world, self.changes, course)

        def finished(samples: Sequence[Measurement]) -> bool:
            storage.follow()
            is_finished = course.is_finished(samples)
            replay.follow()
            return is_finished

        run = settled.run(
            self.experiment(began_s),
            faulted=True,
            finished=finished,
            has_epilogue=False,
            shortcuts=course.skips,
        ).run
        if run.why_spread:
            return Effects(phase, needs_whole=True)
        if problem := _why_failed(run, course):
            return Effects(phase, problem=problem, failed=True)
        (injected,) = (each for each in run.faults if each.name == NAME)
        instants = course.instants(run.lasted_s)
        lost = storage.pools.vms_with(Condition.LOST)
        effects = vm_effects(run, datacenter, instants, settled.world.guests.record)
        vms = with_volumes(effects, datacenter, storage.blocked, lost)
        return Effects(
            phase,
            tuple(vms),
            tuple(service_effects(run, datacenter, instants, lost)),
            ""
            if injected.observed
            else f"the fault would have no effect right now: {injected.unseen}",
            causes=tuple(side_effects(run, datacenter, fault, instants)),
            accounts=tuple(accounts_of(run, instants)),
            from_copies=tuple(dict.fromkeys(each.vm for each in run.from_local_copies)),
            why_extrapolated=course.skips.why_extrapolated,
            unfinished=course.unfinished,
            wait_readings=tuple(replay.readings),
        )

    def _healed_s(self, began_s: float) -> float:
        is_endless = self.fault.has_duration and not self.fault.lasts_s
        return math.inf if is_endless else began_s + self.fault.lasts_s

    def _replay_s(self) -> float:
        """Return the time from the first fault, order or change that is replayed to the present."""
        ages_s = (*(order.age_s for order in self.orders), *(it.age_s for it in self.changes))
        return max((0.0, *map(_age_s, self.faults), *filter(math.isfinite, ages_s)))


def _hold_guests(world: SimulatedWorld, held: Sequence[HeldGuest], present_in_s: float) -> None:
    """Repeat the state of guests. Waits for needs begin at the present, when these are down too."""
    for vm, fault, age_s in held:
        if fault is GuestFault.AWAITS_NEEDS:
            # Until then it must not work either, or the VRM would release the guests that need it.
            impose_fault(world, vm, GuestFault.MISSED_NEEDS)
            world.loop.call_later(present_in_s, impose_fault, world, vm, fault, age_s)
        else:
            impose_fault(world, vm, fault)


def _why_failed(run: Run, course: FaultCourse) -> str:
    if run.aborted:
        return run.aborted
    # An order that the new fault interrupts has been repeated as it should.
    earlier = (each for each in run.orders if (each.ended_s or 0.0) <= course.began_s)
    if refused := next((each for each in earlier if each.refused), None):
        return f"'{refused.action} {refused.vm or refused.host}' failed: {refused.refused}"
    has_begun = any(each.name == NAME for each in run.faults)
    return "" if has_begun else f"with the active faults, {course.unfinished}"


def _age_s(active: ActiveFault) -> float:
    """Return how long ago a fault is replayed. One that acts by chance leaves no traces."""
    is_by_chance = active.fault.kind.spec.mode in NON_PERIODIC_MODES
    return min(active.age_s, CHANCE_S) if is_by_chance else active.age_s


def _before_replay(present: Datacenter, replay_s: float) -> Datacenter:
    """Return the datacenter whose loads and calendar are the ``present`` ones after the replay."""

    def earlier(vm: PlannedVm) -> PlannedVm:
        return replace(vm, spec=replace(vm.spec, workload=later(vm.spec.workload, -replay_s)))

    starts_at = present.starts_at - timedelta(seconds=replay_s)
    vms = tuple(map(earlier, present.vms))
    return without_plans(replace(present, vms=vms, starts_at=starts_at))


def _planned(parties: Parties, name: str, fault: Fault, from_s: float, to_s: float) -> PlannedFault:
    parameters, peers = fault.parameters, None
    if isinstance(parameters, LinkFault):
        # The default peers need not all be simulated.
        if set(parameters.peers) != set(parties.all_others(fault.targets)):
            peers = Selector(names=parameters.peers)
        parameters = replace(parameters, peers=())
    lasts_s = min(to_s, NEVER_S) - from_s if fault.has_duration else 0.0
    targets = Selector(names=fault.targets)
    planned = PlannedFault(name, fault.kind, from_s, lasts_s, targets, peers, parameters)
    return replace(planned, is_power_cut=fault.is_power_cut)
