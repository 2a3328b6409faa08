"""Years of a datacenter with drawn failures, in runs that skip their quiet time."""

from __future__ import annotations

import heapq
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from cluster.rpc.v1.vrm_pb2 import VmOrder
from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.changes import SentRequest
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import OpenRun, RunRequest, never, opened
from cluster.simulated.runs.service_measures import service_measures
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.survey.analysis.harm import OPERATOR_S
from cluster.tools.survey.costs.rates import HOUR_S, MINUTE_S, YEAR_S
from cluster.tools.survey.simulation.trials import watched
from cluster.tools.survey.yearly.drawn_failures import (
    DrawnFailure,
    changes_of,
    draw_failures,
    failures_a_year,
)
from fusion.errors import Refused
from fusion.health.accounts.causes import WaitCause
from fusion.policy.availability.restart_plan import Stop, restart_plans
from fusion.settings.guest_faults import GuestFault
from fusion.spec import Datacenter
from fusion.units import format_duration
from fusion.vms.states import vm_id

#: Failures and years that are simulated unless the operator names a number of years.
USUAL_FAILURES, MOST_USUAL_YEARS = 100, 20

#: Failures above which one run would take hours, so that it covers only the beginning of a year.
MOST_IN_A_RUN = 500

#: Time before a year, in which the datacenter starts.
START_S = HOUR_S

#: Time with every message that a run may need for its launch, and for each failure, beside that of
#: restarts. A year that needs more would take days.
EXACT_S = 10 * MINUTE_S


@dataclass(frozen=True, slots=True)
class SimulatedYear:
    """Time that each service lost through ``failures``, unless the run had a ``problem``."""

    number: int
    lasts_s: float
    failures: Sequence[DrawnFailure] = ()
    lost_s: Mapping[str, float] = field(default_factory=dict)
    skipped_s: float = 0.0
    problem: str = ""


@dataclass(frozen=True, slots=True)
class Years:
    """``runs`` of ``datacenter``, each from its first placement on. ``restart_s`` is the time
    within which its VMs restart after any failure.
    """

    datacenter: Datacenter
    runs: int
    lasts_s: float
    restart_s: float

    @staticmethod
    def of(datacenter: Datacenter, years: float | None, restart_s: float) -> Years:
        """Plan so many ``years``, or else enough for the usual number of failures."""
        a_year = max(failures_a_year(datacenter), 1e-9)
        if years is None and a_year > MOST_IN_A_RUN:
            years = float(f"{USUAL_FAILURES / a_year:.1g}")
        elif years is None:
            years = min(math.ceil(USUAL_FAILURES / a_year), MOST_USUAL_YEARS)
        runs = math.ceil(years * max(a_year / MOST_IN_A_RUN, 1.0))
        return Years(datacenter, runs, years * YEAR_S / runs, restart_s)

    @property
    def planned(self) -> float:
        return round(self.runs * self.lasts_s / YEAR_S, 9)

    def simulate(
        self, jobs: int, nodes: Nodes | None = None, interrupted: Callable[[], bool] = never
    ) -> Iterator[SimulatedYear]:
        """Yield the years in their order, until one has a problem or ``interrupted`` is true.

        None is left out, since the years that end first are those with the fewest failures.
        """

        def lost(number: int, failure: RunFailure) -> SimulatedYear:
            return SimulatedYear(number, self.lasts_s, problem=failure.text)

        campaign = Campaign(int, range(1, self.runs + 1), jobs, self.run, lost, nodes=nodes)
        early, number = dict[int, SimulatedYear](), 1
        for ended in campaign.outcomes(interrupted):
            early[ended.number] = ended
            while year := early.pop(number, None):
                yield year
                if year.problem:
                    return
                number += 1

    def run(self, number: int) -> SimulatedYear:
        """Simulate one year in this process."""
        drawn = draw_failures(self.datacenter, number, self.lasts_s)
        year = simulate_year(self.datacenter, drawn, self.lasts_s, self.restart_s)
        return replace(year, number=number)


def check_skipping(datacenter: Datacenter, interrupted: Callable[[], bool] = never) -> None:
    """Raise ``Refused`` unless the time of a day without failures is skipped."""
    boots_s = max(each.spec.limited_boot_s for each in datacenter.vms)
    problem = simulate_year(datacenter, (), 24 * HOUR_S, boots_s, interrupted).problem
    if problem and not interrupted():
        raise Refused(f"--verify: {problem}")


def simulate_year(
    datacenter: Datacenter,
    drawn: Sequence[DrawnFailure],
    lasts_s: float,
    restart_s: float,
    interrupted: Callable[[], bool] = never,
) -> SimulatedYear:
    """Simulate ``lasts_s`` with ``drawn`` failures, unless too little of it can be skipped."""
    datacenter = replace(watched(datacenter), faults=None)
    request = RunRequest(
        datacenter,
        START_S + lasts_s + 3 * restart_s + OPERATOR_S,  # outages end after the last repair
        changes=changes_of(datacenter, drawn, START_S, restart_s),
        is_cut_off=True,
        skips_quiet=True,
    )
    with opened(request) as running:
        world = running.world

        def is_too_slow() -> bool:
            allowed_s = (1 + len(world.faults)) * (EXACT_S + 2 * restart_s)
            return world.loop.now_s - world.loop.skipped_s > allowed_s or interrupted()

        running.interrupted = is_too_slow
        running.advance(START_S)
        before_s = {each.name: each.lost_s + each.unmeasured_s for each in service_measures(world)}
        if _can_give_up(datacenter):
            _call_operator(running, drawn, restart_s)
        outcome = running.finish()
    lost_s = {
        each.name: each.lost_s + each.unmeasured_s - before_s.get(each.name, 0.0)
        for each in outcome.services
    }
    return SimulatedYear(0, lasts_s, drawn, lost_s, outcome.skipped_s, _problem(outcome))


#: Orders in a row by which an operator tries to bring a VM back.
_ATTEMPTS = 3


def _can_give_up(datacenter: Datacenter) -> bool:
    """Return whether a guest or a start has a timeout, after which it needs an operator."""
    of_guests = (vm.spec.disk_timeout_s or vm.spec.boot_needs_timeout_s for vm in datacenter.vms)
    limits_s = ((it.restart_timeout_s, it.autostart_timeout_s) for it in datacenter.clusters)
    return any(of_guests) or any(both != (None, None) for both in limits_s)


def _call_operator(running: OpenRun, drawn: Sequence[DrawnFailure], restart_s: float) -> None:
    """Run through all failures, and call an operator for the VMs that exceed their timeouts.

    Only the run itself shows these VMs. It is checked after each failure and after each repair,
    again when the longest cold start would be over, and after the orders, which may be in vain.
    """
    datacenter = running.world.datacenter
    needs_s = (vm.spec.boot_needs_timeout_s for vm in datacenter.vms)
    settled_s = restart_s + max(needs_s, default=0.0)
    waits_s = {settled_s, settled_s + _longest_cold_wait_s(datacenter)}
    changes_s = {each.at_s + after_s for each in drawn for after_s in (0.0, each.repair_s)}
    checks = sorted(
        (START_S + at_s + wait_s, _ATTEMPTS) for at_s in changes_s for wait_s in waits_s
    )
    helped_s: dict[str, float] = {}  # the last order for each VM
    while checks:
        checked_s, attempts = heapq.heappop(checks)
        running.advance(checked_s)
        needed = [
            it for it in _needed_orders(running.world) if helped_s.get(it[0], 0.0) < checked_s
        ]
        for vm, method in needed:
            helped_s[vm] = checked_s + OPERATOR_S
            order = VmOrder(request_id=f"help-{vm}-{checked_s}", vm=vm)
            running.change([SentRequest(helped_s[vm], f"/fusion.v1.Vrm/{method}", order)])
        if needed and attempts > 1:
            heapq.heappush(checks, (checked_s + OPERATOR_S + settled_s, attempts - 1))


def _longest_cold_wait_s(datacenter: Datacenter) -> float:
    """Return the time that a cold start can add to the restarts after other failures."""
    plans = restart_plans(datacenter, Stop.POWER_CUT).values()
    of_any_restart = WaitCause.HOST_BOOT, WaitCause.FENCING, WaitCause.GUEST_BOOT
    return max((plan.lasts_s(without=of_any_restart) for plan in plans), default=0.0)


def _needed_orders(world: SimulatedWorld) -> Iterator[tuple[str, str]]:
    """Yield the VMs that have timed out or given up, each with the order that would help now."""
    for agent in world.supply.agents.values():
        for host, number, fault in agent.faulty_guests():
            copy = agent.copies.get(host, number)
            has_storage = copy is not None and copy.disk_wait is None
            if fault in (GuestFault.DISK_TIMEOUT, GuestFault.MISSED_NEEDS) and has_storage:
                yield vm_id(number), "RebootVm"
    for vm in world.vrm_facts.vms() if world.vrm_facts else ():
        if vm.given_up_for and world.array_process(vm.given_up_for) is not None:
            yield vm_id(vm.number), "StartVm"


def _problem(outcome: RunOutcome) -> str:
    after = f"after {format_duration(float(round(outcome.simulated_s)))}"
    if outcome.failure is not None:
        return f"the simulation failed {after}: {outcome.failure.text}"
    if outcome.violations:
        first = outcome.violations[0]
        return f"invariant '{first.invariant}' {after}: {first.text}"
    if outcome.interrupted and outcome.quiet is not None:
        causes = "; ".join(each.why for each in outcome.quiet.not_skipped[:1])
        return f"simulating a year would take days: time can't be skipped because {causes}"
    return ""
