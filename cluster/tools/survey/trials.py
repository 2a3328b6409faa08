"""Simulated trials of failures, each in a copy of one settled datacenter."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import cached_property

from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.outcome import RunFailure
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.chaos.settled_datacenter import SettledDatacenter, settled_datacenter
from cluster.tools.survey.bystanders import Bystanders
from cluster.tools.survey.harm import FIRST_S, Case, Method, Result
from cluster.tools.survey.restart_time import longest_restart_s
from cluster.tools.survey.run_monitor import RunMonitor
from cluster.tools.survey.shortcuts import quickest_method
from fusion.availability.services.clients import with_service_clients
from fusion.chaos.experiment.spec import Experiment
from fusion.errors import Refused
from fusion.spec import Datacenter

SETTLE_S = 5.0


#: A case, and the way in which it is tried.
_Order = tuple[Case, Method]


class Trials:
    """Tries cases, and remembers their results. Each depends on the case and its method alone.

    ``quickest`` is the method with most shortcuts that is used. Single failures are never packed:
    their times are those of the forecast, and decide when the second failure of a pair comes.
    """

    def __init__(
        self, worlds: _Worlds, jobs: int, nodes: Nodes | None = None, *, exact: bool = False
    ) -> None:
        datacenter = self.datacenter = worlds.loaded.datacenter
        self.services = datacenter.services
        self.known: dict[Case, Result] = {}
        self.quickest = Method.EXACT if exact else quickest_method(datacenter)
        #: Results that a more exact trial has refuted.
        self.refuted: list[Result] = []
        self._worlds = worlds
        self._jobs, self._nodes = jobs, nodes
        #: Host of each VM before any failure.
        self.placement: Mapping[str, str] = worlds.settled(Method.EXACT).placement()
        #: Time for which each failure lasts.
        self.lasts_s = longest_restart_s(datacenter, self.placement)
        vms = [vm for service in self.services for vm in service.vms]
        if homeless := [vm for vm in vms if vm not in self.placement]:
            raise Refused(
                f"VM {homeless[0]} of a service does not run after the launch; 'fusion validate' "
                "may tell why"
            )

    def run(
        self, cases: Sequence[Case], interrupted: Callable[[], bool] = never_interrupted
    ) -> Iterator[Result]:
        """Yield the results of ``cases`` in their order, until ``interrupted`` returns true.

        Only these are remembered, so nothing depends on the number of processes.
        """
        new = [case for case in dict.fromkeys(cases) if case not in self.known]
        orders = [] if new and interrupted() else [(case, self._method_of(case)) for case in new]
        for result in in_order(cases, self.known, self._results(orders, interrupted)):
            self.known[result.case] = result
            yield result

    def repeat(
        self, methods: Mapping[Case, Method], interrupted: Callable[[], bool] = never_interrupted
    ) -> Iterator[tuple[Result, Result]]:
        """Try known cases again by their ``methods``; yield each result and its replacement."""
        # Results have the time for which their failures lasted, which a new trial finds itself.
        orders = [(replace(case, lasted_s=0.0), method) for case, method in methods.items()]
        for result in in_order(methods, {}, self._results(orders, interrupted)):
            before, self.known[result.case] = self.known[result.case], result
            yield before, result

    def _method_of(self, case: Case) -> Method:
        if len(case.failures) == 1 or not all(failure.deadly for _, failure in case.failures):
            return min(self.quickest, Method.SPARED)
        return self.quickest if self.quickest < Method.PACKED or self._packs else Method.SPARED

    @cached_property
    def _packs(self) -> bool:
        """Whether the packed datacenter settles with the same placement."""
        packed = self._worlds.settled(Method.PACKED)
        return packed.has_settled and packed.placement() == self.placement

    def _results(
        self, orders: Sequence[_Order], interrupted: Callable[[], bool]
    ) -> Iterator[Result]:
        def lost(number: int, failure: RunFailure) -> Result:
            case, method = orders[number]
            return Result(case, problem=failure.text, method=method)

        if orders:
            trial = _Trial(self._worlds.loaded, {method for _, method in orders}, self._worlds)
            campaign: Campaign[_Order, Result] = Campaign(
                _Orders(orders),
                range(len(orders)),
                self._jobs,
                trial,
                lost,
                copies=True,
                prepare=_launched,
                nodes=self._nodes,
            )
            yield from campaign.outcomes(interrupted)


def in_order(
    cases: Iterable[Case], known: Mapping[Case, Result], ended: Iterable[Result]
) -> Iterator[Result]:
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


class _Orders:
    """Returns orders by their number; unlike a method of a list, it can be sent to a process."""

    def __init__(self, orders: Sequence[_Order]) -> None:
        self._orders = orders

    def __call__(self, number: int) -> _Order:
        return self._orders[number]


class _Worlds:
    """The datacenter as its file has it, and with packed hosts; each is launched when needed."""

    def __init__(
        self, loaded: Loaded, stack: ExitStack, interrupted: Callable[[], bool] = never_interrupted
    ) -> None:
        self.loaded = loaded
        self.interrupted = interrupted
        self._stack = stack
        self._settled: dict[bool, SettledDatacenter] = {}

    def settled(self, method: Method) -> SettledDatacenter:
        packed, loaded = method is Method.PACKED, self.loaded
        if packed not in self._settled:
            if packed:
                hosts = len(loaded.datacenter.all_hosts)
                loaded = replace(
                    loaded, datacenter=replace(loaded.datacenter, hosts_per_actor=hosts)
                )
            launch = settled_datacenter(loaded, interrupted=self._is_interrupted)
            self._settled[packed] = self._stack.enter_context(launch)
        return self._settled[packed]

    def _is_interrupted(self) -> bool:
        return self.interrupted()


class _Trial:
    """Tries a case by one of ``methods`` in ``worlds``. Those cannot be sent to a new process,
    which launches its own.
    """

    def __init__(
        self, loaded: Loaded, methods: Collection[Method], worlds: _Worlds | None = None
    ) -> None:
        self.loaded, self.methods, self.worlds = loaded, methods, worlds

    def __reduce__(self) -> tuple[type[_Trial], tuple[Loaded, Collection[Method]]]:
        return _Trial, (self.loaded, self.methods)

    def __call__(self, order: _Order) -> Result:
        case, method = order
        with ExitStack() as stack:
            worlds = self.worlds or _Worlds(self.loaded, stack)
            return self._run(case, method, worlds.settled(method))

    def _run(self, case: Case, method: Method, settled: SettledDatacenter) -> Result:
        experiment = replace(self.loaded.experiment, faults=case.faults(), duration_s=case.end_s)
        course, world = RunMonitor(case, self.loaded.datacenter, settled.restarts), settled.world
        packed = method is Method.PACKED
        bystanders = Bystanders(world, case, settled.placement(), rough=packed)
        if method and bystanders and settled.has_settled and world.gateway is not None:
            world.gateway.spare_requests(bystanders)
        elif not packed:
            method = Method.EXACT
        run = settled.run(
            experiment, disturbed=True, repaired=course.repaired, finished=course.finished
        ).run
        return replace(Result.of(case, run), method=method)


@contextmanager
def _launched(trial: _Trial) -> Iterator[_Trial]:
    """Yield ``trial`` with its settled datacenters, which it lacks on another machine."""
    with ExitStack() as stack:
        worlds = trial.worlds or _Worlds(trial.loaded, stack)
        for method in sorted(trial.methods):
            worlds.settled(method)
        yield _Trial(trial.loaded, trial.methods, worlds)


def watched(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a client for each VM of its services, in place of its own."""
    clients = with_service_clients((), datacenter.services, datacenter.clients)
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
) -> Iterator[Trials]:
    """Launch ``datacenter`` in a simulated world, with clients of all VMs of its services.

    Cases run on ``nodes``, if given, else in ``jobs`` processes here; if ``exact``, without any
    shortcut. Raises ``KeyboardInterrupt`` if ``interrupted`` returns true during the launch.
    """
    experiment = Experiment(
        "survey", "", source, FIRST_S, (), settle_s=SETTLE_S, seed=datacenter.seed
    )
    with ExitStack() as stack:
        worlds = _Worlds(Loaded(source, experiment, watched(datacenter)), stack, interrupted)
        worlds.settled(Method.EXACT)
        if interrupted():
            raise KeyboardInterrupt
        worlds.interrupted = never_interrupted  # runs have a time limit of their own
        yield Trials(worlds, jobs, nodes, exact=exact)
