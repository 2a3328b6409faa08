"""Disturbances of a run: faults, requests of operators, and VMs that come and go."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from cluster.simulated.chaos import FaultRunner
from cluster.simulated.chaos.aimed_faults import AimedFaults
from cluster.simulated.invariants import Violation, settling_s
from cluster.simulated.operators.operations import EVERYTHING, MIXES, Operations
from cluster.simulated.operators.site_orders import KINDS, REGROUPING, SiteOrders
from cluster.simulated.runs.changes import (
    AddedFault,
    CallStep,
    FollowedChoices,
    GivenOrder,
    LeftOutFault,
    ReplacedPolicy,
    RunChange,
    SentRequest,
)
from cluster.simulated.runs.outside_calls import OutsideCalls
from cluster.simulated.runs.sent_requests import SentRequests
from cluster.simulated.world.world import SimulatedWorld
from fusion.base import seeds
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.faults.drawing import draw
from fusion.chaos.faults.schedule import Schedule
from fusion.errors import Refused
from fusion.spec import Datacenter

if TYPE_CHECKING:
    from cluster.simulated.runs.run import RunRequest

#: Time between the last action of the operator and the end, in multiples of ``settling_s``.
REST_SETTLINGS = 2

#: Share of a run in which the operator is busy in any case.
_LEAST_BUSY_SHARE = 1 / 3


class Disturbances:
    """Disturbances of a run: faults, actions of an operator, and VMs that come and go."""

    def __init__(self, world: SimulatedWorld, request: RunRequest) -> None:
        self._world = world
        self._chaos: FaultRunner | None = None
        self._operators: list[tuple[SimulatedWorld, Operations]] = []
        self._site_orders: SiteOrders | None = None
        self._aimed: AimedFaults | None = None
        self._outside = OutsideCalls(world)
        self._requests = SentRequests(world, request.for_s)
        schedule, elsewhere = schedule_of(request), second_schedule_of(request)
        #: Faults of both sites that were drawn or added.
        self.faults = [*schedule, *elsewhere]
        if schedule or elsewhere or request.aimed_faults:
            self._chaos = FaultRunner(world, schedule)
            world.spawn(self._chaos.run())
            for fault in elsewhere:
                assert self._chaos.second_site is not None
                self._chaos.second_site.add(fault)
        if self._chaos is not None and request.aimed_faults:
            generator = seeds.generator(request.seed, "aimed faults")
            self._aimed = AimedFaults(world, self._chaos, generator, orders_until_s(request))
        if request.orders_every_s is not None:
            self._order(request, request.orders_every_s)

    def _order(self, request: RunRequest, mean_gap_s: float) -> None:
        """Start an operator; with all kinds of orders, the second site has one too."""
        everything = request.orders_for == EVERYTHING
        vms = [vm.spec.name for vm in request.datacenter.vms]
        for site in self._world.sites if everything else [self._world]:
            is_first = site is self._world
            operator = Operations(
                site.datacenter,
                site.network("operator"),
                site.clock,
                seeds.generator(request.seed, "operator" if is_first else "second operator"),
                mean_gap_s=mean_gap_s,
                kinds=MIXES.get(request.orders_for),
                more_vms=() if is_first else vms,
            )
            self._operators.append((site, operator))
            site.spawn(operator.run(orders_until_s(request)))
        if request.datacenter.site_groups:
            self._order_at_sites(request, mean_gap_s, KINDS | REGROUPING if everything else KINDS)

    def _order_at_sites(
        self, request: RunRequest, mean_gap_s: float, kinds: Mapping[str, int]
    ) -> None:
        first, second = (site.network("operator") for site in self._world.sites)
        generator = seeds.generator(request.seed, "operators of sites")
        orders = SiteOrders(
            request.datacenter, (first, second), self._world.clock, generator, kinds
        )
        self._site_orders = orders
        self._world.spawn(orders.run(mean_gap_s, orders_until_s(request)))

    def apply(self, change: RunChange) -> None:
        """Carry out ``change`` now. Raises ``FusionError`` where that is not possible."""
        match change:
            case CallStep():
                self._outside.take(change)
            case SentRequest() | GivenOrder():
                self._requests.send(change)
            case AddedFault():
                if self._chaos is None:
                    self._chaos = FaultRunner(self._world, ())
                self._chaos.add(change.fault)
                self.faults.append(change.fault)
            case LeftOutFault():
                if self._chaos is None:
                    raise Refused(f"{change.fault}: this run has no faults")
                self._chaos.leave_out(change.fault)
            case ReplacedPolicy():
                self._world.policies.replace(change.cluster, change.policy)
            case FollowedChoices():
                self._world.policies.follow_choices(change.chosen)
                self._world.supply.starts_at_once = True

    def requests(self) -> tuple[OperatorRequest, ...]:
        """Return the requests of changes, with their outcomes at this instant."""
        return self._requests.outcomes()

    def lost_orders(self) -> list[Violation]:
        """Return a violation for each order that a VRM with a standby accepted, and has lost."""
        now_s = self._world.loop.now_s
        lost = (each.accepted.lost(site.vrm_facts, now_s) for site, each in self._operators)
        return [violation for of_site in lost for violation in of_site]

    @property
    def calm_since_s(self) -> float:
        """Instant since which there was no disturbance; the current one while there are any."""
        now_s = self._world.loop.now_s
        last_s = max(_last_change_s(self._world.datacenter, now_s), self._requests.last_s)
        for operator in (*(each for _, each in self._operators), self._site_orders):
            if operator is not None:
                last_s = max(last_s, operator.last_order_s)
        if self._chaos is None:
            return last_s
        healed_at_s = self._chaos.healed_at_s
        if healed_at_s is None or (self._aimed is not None and not self._aimed.idle):
            return now_s
        aimed_s = self._aimed.healed_at_s if self._aimed is not None else 0.0
        return max(last_s, healed_at_s, aimed_s)


def _last_change_s(datacenter: Datacenter, now_s: float) -> float:
    """Return when the file last had a VM created or deleted; 0 if it has not since the launch."""
    times_s = (each for vm in datacenter.vms for each in (vm.created_s, vm.deleted_s))
    return max((each for each in times_s if each <= now_s), default=0.0)


def orders_until_s(request: RunRequest) -> float:
    """Return when the operator and aimed faults stop. A short run cuts the rest after that."""
    rest_s = REST_SETTLINGS * settling_s(request.datacenter)
    return max(request.for_s - rest_s, _LEAST_BUSY_SHARE * request.for_s)


def schedule_of(request: RunRequest) -> Schedule:
    """Return the faults that are drawn for ``request``.

    Raises ``InvalidInput`` where its plan has more faults of one kind than a run supports.
    """
    plan = request.datacenter.faults
    if plan is None:
        return ()
    return draw(plan, request.datacenter, request.for_s, request.seed)


def second_schedule_of(request: RunRequest) -> Schedule:
    """Return the faults that are drawn for the second site, by the plan of the first one."""
    plan, site = request.datacenter.faults, request.datacenter.second_site
    if plan is None or site is None:
        return ()
    return draw(plan, site.datacenter, request.for_s, site.seed(request.seed))
