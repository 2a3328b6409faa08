"""Simulated trials of failures, each in copies of the settled cells that it can reach."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace

from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.failure import RunFailure
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.survey.analysis.disk_timeouts import with_disk_timeouts
from cluster.tools.survey.analysis.failures import Failure, Part
from cluster.tools.survey.analysis.harm import FIRST_S, Case, TrialMethod, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.late_effects import with_lost_writes, with_rebuilds
from cluster.tools.survey.analysis.merging import CellResult, merged
from cluster.tools.survey.analysis.missed_needs import with_missed_needs
from cluster.tools.survey.analysis.restart_time import longest_restart_s
from cluster.tools.survey.costs.rates import rates_of, repairs_s
from cluster.tools.survey.simulation.estate import CellCase, CellRequest, Estate, launched_cells
from cluster.tools.survey.simulation.shortcuts import depends_on_order, pinned_vms
from cluster.tools.survey.simulation.trial import TrialRequest
from fusion.availability.services.clients import with_service_clients
from fusion.cells.split import Cell, cells_of
from fusion.chaos.experiment.spec import Experiment
from fusion.errors import Refused
from fusion.spec import Datacenter

SETTLE_S = 5.0


@dataclass(frozen=True, eq=False)
class _Plan:
    """The runs that give the result of a ``request``, each with its ``CellCase.delay_s``."""

    request: TrialRequest
    runs: Mapping[CellRequest, float]
    is_whole: bool


class Trials:
    """Tries cases, and remembers their results. Each depends on the case and its method alone.

    ``quickest`` is the method with most shortcuts that is used. Single failures are never packed:
    their times are those of the forecast, and decide when the second failure of a pair comes.
    """

    def __init__(
        self, estate: Estate, jobs: int, nodes: Nodes | None = None, *, exact: bool = False
    ) -> None:
        datacenter = self.datacenter = estate.datacenter
        self.cells = estate.cells
        self.services = datacenter.services
        self.known: dict[Case, TrialResult] = {}
        self.quickest = TrialMethod.EXACT if exact else estate.quickest_method()
        #: Results that a more exact trial has refuted.
        self.refuted: list[TrialResult] = []
        #: Cases whose repetition did not end, each with the reason. They keep their results.
        self.unrepeated: dict[Case, str] = {}
        self._estate = estate
        #: Results of the cells. Racks and arrays reach many cells, and pairs need them again.
        self._of_cells: dict[CellRequest, TrialResult] = {}
        self._impact = ImpactModel(datacenter)
        self._pinned = pinned_vms(datacenter)
        self._jobs, self._nodes = jobs, nodes
        #: Host of each VM before any failure.
        self.placement: Mapping[str, str] = estate.placement
        #: Length of failures to which the harms of all trials are converted.
        self.lasts_s = longest_restart_s(datacenter, self.placement)
        vms = [vm for service in self.services for vm in service.vms]
        if homeless := [vm for vm in vms if vm not in self.placement]:
            raise Refused(
                f"VM {homeless[0]}, which a service needs, isn't running after launch; 'fusion "
                "validate' may show why"
            )

    def run(
        self, cases: Sequence[Case], interrupted: Callable[[], bool] = never_interrupted
    ) -> Iterator[TrialResult]:
        """Yield the results of ``cases`` in their order, until ``interrupted`` returns true.

        Only these are remembered, so nothing depends on the number of processes.
        """
        new = [case for case in dict.fromkeys(cases) if case not in self.known]
        requests = [] if new and interrupted() else [self._request_for(case) for case in new]
        for result in in_order(cases, self.known, self._results(requests, interrupted)):
            self.known[result.case] = result
            yield result

    def repeat(
        self,
        methods: Mapping[Case, TrialMethod],
        interrupted: Callable[[], bool] = never_interrupted,
    ) -> Iterator[tuple[TrialResult, TrialResult]]:
        """Try known cases again by their ``methods``; yield each result and its replacement.

        A missing result neither replaces another one, nor is it compared with one.
        """
        # Results have the time for which their failures lasted, which a new trial finds itself.
        requests = [
            TrialRequest(Case(it.failures, it.restart_s), method) for it, method in methods.items()
        ]
        for result in in_order(methods, {}, self._results(requests, interrupted)):
            if result.is_missing:
                self.unrepeated[result.case] = result.problem
                continue
            before = self.known[result.case]
            self.known[result.case] = result
            if not before.is_missing:
                yield before, result

    def _request_for(self, case: Case) -> TrialRequest:
        """Pack a pair of deaths unless the restarts after its first one could go another way."""
        failures = [failure for _, failure in case.failures]
        first = self.known.get(Case.of(failures[0], case.restart_s))
        # All VMs of one host are lost at one instant in either datacenter.
        is_host = failures[0].part.role == "host"
        if (
            self.quickest is TrialMethod.PACKED
            and len(failures) > 1
            and all(failure.deadly for failure in failures)
            and (is_host if first is None else not depends_on_order(first, self._pinned))
        ):
            restarts = tuple((each.vm, each.to_host) for each in first.recoveries) if first else ()
            return TrialRequest(case, TrialMethod.PACKED, restarts)
        return TrialRequest(case, min(self.quickest, TrialMethod.ELIDED))

    def cells_reached(self, failure: Failure) -> tuple[Cell, ...]:
        """Return the cells that ``failure`` can affect, unless its trial shows that it spreads."""
        return self.cells if self._hits_manager(failure) else self._estate.cells_reached(failure)

    def _hits_manager(self, failure: Failure) -> bool:
        return any(
            failure.part == Part("VM", vm) or self._impact.carries(failure, vm, self.placement)
            for vm in self.datacenter.manager.vms
        )

    def _slowest_repair_s(self, case: Case) -> float:
        rates = (rate for _, each in case.failures for rate in rates_of(self.datacenter, each))
        # A failure without a rate is not in the forecast, so nothing limits its repair.
        return max((float(repairs_s(rate).max()) for rate in rates), default=math.inf)

    def _results(
        self, requests: Sequence[TrialRequest], interrupted: Callable[[], bool]
    ) -> Iterator[TrialResult]:
        """Yield the result of each request, once its runs in all cells have ended."""
        plans = [self._plan(it, is_whole=self._needs_whole(it.case)) for it in requests]
        while plans:
            with closing(self._ended(plans, interrupted)) as ended:
                for plan, results in ended:
                    if not plan.is_whole and self._has_spread(results):
                        # A new campaign follows, so that this case keeps its place in the queue.
                        plans[plans.index(plan)] = self._plan(plan.request, is_whole=True)
                        break
                    plans.remove(plan)
                    yield self._merged(plan, results)
                else:
                    return  # all are done, or it was interrupted

    def _needs_whole(self, case: Case) -> bool:
        """Return whether ``case`` is known to affect all cells at once."""
        failures = [failure for _, failure in case.failures]
        tried = (case, *(Case.of(failure, case.restart_s) for failure in failures))
        has_spread = any(self.known[each].has_spread for each in tried if each in self.known)
        return len(self.cells) == 1 or has_spread or any(map(self._hits_manager, failures))

    def _plan(self, request: TrialRequest, *, is_whole: bool) -> _Plan:
        """Return the runs of ``request``: one in the whole, or one in each cell that it reaches."""
        estate, case = self._estate, request.case
        runs = {}
        for own in [CellCase(estate.whole, case)] if is_whole else estate.cases_of_cells(case):
            is_pair = len(own.case.failures) > 1
            in_cell = request._replace(case=own.case)
            if request.method is TrialMethod.PACKED and not (is_pair and estate.packs(own.cell)):
                in_cell = TrialRequest(own.case, TrialMethod.ELIDED)
            runs[CellRequest(own.cell, in_cell)] = own.delay_s
        return _Plan(request, runs, is_whole)

    def _ended(
        self, plans: Sequence[_Plan], interrupted: Callable[[], bool]
    ) -> Generator[tuple[_Plan, list[TrialResult]]]:
        """Carry out the runs of ``plans``. Yield each plan as soon as it is done."""
        results = dict(self._of_cells)
        awaiting: dict[CellRequest, list[_Plan]] = {}
        for plan in plans:
            for run in plan.runs:
                if run not in results:
                    awaiting.setdefault(run, []).append(plan)

        def complete(among: Iterable[_Plan]) -> Iterator[tuple[_Plan, list[TrialResult]]]:
            for plan in [it for it in among if it.runs.keys() <= results.keys()]:
                yield plan, [results[run] for run in plan.runs]

        yield from complete(plans)
        if interrupted():
            return
        for run, result in self._outcomes(list(awaiting), interrupted):
            results[run] = result
            if run.cell != self._estate.whole and not result.is_missing:
                self._of_cells[run] = result
            yield from complete(awaiting[run])

    def _outcomes(
        self, runs: Sequence[CellRequest], interrupted: Callable[[], bool]
    ) -> Iterator[tuple[CellRequest, TrialResult]]:
        def lost(number: int, failure: RunFailure) -> tuple[CellRequest, TrialResult]:
            case, method, _ = runs[number].request
            missing = TrialResult(case, problem=failure.text, method=method, is_missing=True)
            return runs[number], missing

        if runs:
            campaign: Campaign[CellRequest, tuple[CellRequest, TrialResult]] = Campaign(
                runs.__getitem__,
                range(len(runs)),
                self._jobs,
                self._estate.work_for(runs),
                lost,
                copies=True,
                prepare=launched_cells,
                nodes=self._nodes,
            )
            yield from campaign.outcomes(interrupted)

    def _has_spread(self, results: Sequence[TrialResult]) -> bool:
        """Return whether the ``results`` of cells show an effect on other cells."""
        is_busy = self._estate.shared_arrays.is_any_busy(it.array_loads for it in results)
        return is_busy or any(it.hits_manager for it in results)

    def _merged(self, plan: _Plan, results: Sequence[TrialResult]) -> TrialResult:
        case, method, _ = plan.request
        completed = [self._with_late_effects(result, case) for result in results]
        if plan.is_whole:
            return replace(completed[0], has_spread=len(self.cells) > 1)
        cells = list(map(CellResult, completed, plan.runs.values()))
        return merged(case, method, cells, (service.name for service in self.services))

    def _with_late_effects(self, result: TrialResult, case: Case) -> TrialResult:
        result = with_disk_timeouts(result, self._impact, self._slowest_repair_s(case))
        result = with_rebuilds(with_missed_needs(result, self._impact), self._impact)
        return with_lost_writes(result, self._impact)


def in_order(
    cases: Iterable[Case], known: Mapping[Case, TrialResult], ended: Iterable[TrialResult]
) -> Iterator[TrialResult]:
    """Yield the result of each case, in the order of ``cases``: from ``known``, or else from
    ``ended``, where one that is early waits. At the end, those without a result are left out.
    """
    found, waiting = dict(known), deque(dict.fromkeys(cases))
    while waiting and waiting[0] in found:
        yield found[waiting.popleft()]
    for result in ended:
        found[result.case] = result
        while waiting and waiting[0] in found:
            yield found[waiting.popleft()]
    yield from (found[case] for case in waiting if case in found)


def watched(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a client for each VM of its services, in place of its own."""
    clients = with_service_clients((), datacenter.services, datacenter.vms, datacenter.clients)
    return replace(datacenter, clients=clients)


@contextmanager
def trials(
    datacenter: Datacenter,
    source: str,
    jobs: int,
    nodes: Nodes | None = None,
    *,
    interrupted: Callable[[], bool] = never_interrupted,
    exact: bool = False,
    splits: bool = True,
) -> Iterator[Trials]:
    """Launch ``datacenter`` in a simulated world, with clients of all VMs of its services.

    Cases run on ``nodes``, if given, else in ``jobs`` processes here; if ``exact``, without any
    shortcut. Unless it ``splits`` the datacenter into cells, each case runs in all of it. Raises
    ``KeyboardInterrupt`` if ``interrupted`` returns true during the launch.
    """
    experiment = Experiment(
        "survey", "", source, FIRST_S, (), settle_s=SETTLE_S, seed=datacenter.seed
    )
    whole = tuple(cluster.name for cluster in datacenter.clusters)
    # The survey's own clients only measure, so they don't count as a load that joins clusters.
    cells = cells_of(datacenter) if splits and not exact else [whole]
    with ExitStack() as stack:
        estate = Estate(Loaded(source, experiment, watched(datacenter)), cells, stack, interrupted)
        yield Trials(estate, jobs, nodes, exact=exact)
