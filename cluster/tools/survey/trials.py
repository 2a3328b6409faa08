"""Simulated trials of failures, each in a copy of one settled datacenter."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace

from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.outcome import RunFailure
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.chaos.settled_datacenter import SettledDatacenter, settled_datacenter
from cluster.tools.survey.harm import FIRST_S, Case, Result
from cluster.tools.survey.restart_time import longest_restart_s
from cluster.tools.survey.run_monitor import RunMonitor
from fusion.availability.services.clients import with_service_clients
from fusion.chaos.experiment.spec import Experiment
from fusion.errors import Refused
from fusion.spec import Datacenter

SETTLE_S = 5.0


class Trials:
    """Tries cases, and remembers their results. Each depends on the case alone."""

    def __init__(
        self, loaded: Loaded, settled: SettledDatacenter, jobs: int, nodes: Nodes | None = None
    ) -> None:
        self.datacenter = loaded.datacenter
        self.services = loaded.datacenter.services
        self.known: dict[Case, Result] = {}
        self._try = _Trial(loaded, settled)
        self._jobs, self._nodes = jobs, nodes
        #: Host of each VM before any failure.
        self.placement: Mapping[str, str] = settled.placement()
        #: Time for which each failure lasts.
        self.lasts_s = longest_restart_s(loaded.datacenter, self.placement)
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

        def lost(number: int, failure: RunFailure) -> Result:
            return Result(new[number], problem=failure.text)

        numbers = range(len(new))
        campaign: Campaign[Case, Result] = Campaign(
            _Cases(new),
            numbers,
            self._jobs,
            self._try,
            lost,
            copies=True,
            prepare=_launched,
            nodes=self._nodes,
        )
        for result in in_order(cases, self.known, campaign.outcomes(interrupted)):
            self.known[result.case] = result
            yield result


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


class _Cases:
    """Returns cases by their number; unlike a method of a list, it can be sent to a new process."""

    def __init__(self, cases: Sequence[Case]) -> None:
        self._cases = cases

    def __call__(self, number: int) -> Case:
        return self._cases[number]


class _Trial:
    """Tries a case in ``settled``. That cannot be sent to a new process, which launches its own."""

    def __init__(self, loaded: Loaded, settled: SettledDatacenter | None = None) -> None:
        self.loaded = loaded
        self.settled = settled

    def __reduce__(self) -> tuple[type[_Trial], tuple[Loaded]]:
        return _Trial, (self.loaded,)

    def __call__(self, case: Case) -> Result:
        if self.settled is not None:
            return self._run(case, self.settled)
        with settled_datacenter(self.loaded) as settled:
            return self._run(case, settled)

    def _run(self, case: Case, settled: SettledDatacenter) -> Result:
        experiment = replace(self.loaded.experiment, faults=case.faults(), duration_s=case.end_s)
        course = RunMonitor(case, self.loaded.datacenter, settled.restarts)
        run = settled.run(
            experiment, disturbed=True, repaired=course.repaired, finished=course.finished
        ).run
        return Result.of(case, run)


@contextmanager
def _launched(trial: _Trial) -> Iterator[_Trial]:
    """Yield ``trial`` with a settled datacenter, which it lacks on another machine."""
    if trial.settled is not None:
        yield trial
        return
    with settled_datacenter(trial.loaded) as settled:
        yield _Trial(trial.loaded, settled)


@contextmanager
def trials(
    datacenter: Datacenter,
    source: str,
    jobs: int,
    nodes: Nodes | None = None,
    *,
    interrupted: Callable[[], bool] = never_interrupted,
) -> Iterator[Trials]:
    """Launch ``datacenter`` in a simulated world, with clients of all VMs of its services.

    Cases run on ``nodes``, if given, else in ``jobs`` processes here. Raises ``KeyboardInterrupt``
    if ``interrupted`` returns true during the launch.
    """
    watched = replace(
        datacenter, clients=with_service_clients((), datacenter.services, datacenter.clients)
    )
    experiment = Experiment(
        "survey", "", source, FIRST_S, (), settle_s=SETTLE_S, seed=datacenter.seed
    )
    loaded, launches = Loaded(source, experiment, watched), True
    with settled_datacenter(loaded, interrupted=lambda: launches and interrupted()) as settled:
        if interrupted():
            raise KeyboardInterrupt
        launches = False  # runs have a time limit of their own
        yield Trials(loaded, settled, jobs, nodes)
