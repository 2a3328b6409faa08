"""The surveyed datacenter in cells: the worlds of each, and the runs that a case needs there."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import NamedTuple

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.observation.warm_up import warm_up_s
from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.survey.analysis.failures import Failure, host_death
from cluster.tools.survey.analysis.harm import FIRST_S, Case, TrialMethod, TrialResult
from cluster.tools.survey.simulation.shortcuts import quickest_method
from cluster.tools.survey.simulation.trial import (
    SAMPLE_EVERY_S,
    Trial,
    TrialRequest,
    Worlds,
    launched,
)
from fusion.cells.extraction import only_clusters
from fusion.cells.split import Cell, FaultReach
from fusion.cells.spread import SharedArrays
from fusion.chaos.experiment.selection import candidates


class CellCase(NamedTuple):
    """The failures of a case that reach a ``cell``, as a ``case`` that begins ``delay_s`` early.

    It begins as early as it can at the same point between two lease renewals, so that many cases of
    the estate share its run.
    """

    cell: Cell
    case: Case
    delay_s: float = 0.0


class CellRequest(NamedTuple):
    """One trial in one cell."""

    cell: Cell
    request: TrialRequest


class Estate:
    """The worlds of ``cells``, and those of the ``whole`` datacenter, which is one more cell.

    The whole is launched only if a trial needs it.
    """

    def __init__(
        self,
        loaded: Loaded,
        cells: Sequence[Cell],
        stack: ExitStack,
        interrupted: Callable[[], bool],
    ) -> None:
        """Launch all cells. Raises ``KeyboardInterrupt`` if ``interrupted`` meanwhile."""
        self.datacenter = loaded.datacenter
        self.cells = tuple(cells)
        self.whole: Cell = tuple(cluster.name for cluster in self.datacenter.clusters)
        self.worlds = {
            cell: Worlds(replace(loaded, datacenter=only_clusters(self.datacenter, cell)), stack)
            for cell in (*self.cells, self.whole)
        }
        self.shared_arrays = SharedArrays([self.worlds[it].loaded.datacenter for it in self.cells])
        #: Host of each VM before any failure.
        self.placement: dict[str, str] = {}
        self._reach = FaultReach(self.datacenter, self.cells)
        self._reached: dict[Failure, tuple[Cell, ...]] = {}
        self._packs: dict[Cell, bool] = {}
        #: Cells that campaigns launch, each with whether they also need its packed world.
        self._used = dict.fromkeys(self.cells, False)
        self._launch(interrupted)

    def _launch(self, interrupted: Callable[[], bool]) -> None:
        own_worlds = [self.worlds[cell] for cell in self.cells]
        for worlds in own_worlds:
            worlds.interrupted = interrupted
            worlds.settled(TrialMethod.EXACT)
            if interrupted():
                raise KeyboardInterrupt
            worlds.interrupted = never_interrupted  # runs have a time limit of their own
        if len(own_worlds) > 1:
            self._align(own_worlds)
        hosts = [worlds.settled(TrialMethod.EXACT).placement() for worlds in own_worlds]
        self.placement = {vm: host for each in hosts for vm, host in each.items()}

    def _align(self, own_worlds: Sequence[Worlds]) -> None:
        """Let runs in all cells begin when they would in the whole, which waits for the slowest.

        Failures then come at the same point between two lease renewals.
        """
        launches = [worlds.settled(TrialMethod.EXACT) for worlds in own_worlds]
        settled_s = max((it.world.loop.now_s for it in launches if it.has_settled), default=0.0)
        begins_s = settled_s + warm_up_s(self.datacenter, SAMPLE_EVERY_S)
        for worlds in own_worlds:
            worlds.settle_until(begins_s - warm_up_s(worlds.loaded.datacenter, SAMPLE_EVERY_S))

    def quickest_method(self) -> TrialMethod:
        """Return the method with most shortcuts that suits any cell, or the whole."""
        return max(quickest_method(worlds.loaded.datacenter) for worlds in self.worlds.values())

    def packs(self, cell: Cell) -> bool:
        """Return whether packing suits ``cell``, and keeps its VMs and standbys on their hosts."""
        if cell not in self._packs:
            worlds = self.worlds[cell]
            # With several cells, the method of a request may be one that suits only another.
            method = quickest_method(worlds.loaded.datacenter)
            suits = len(self.cells) == 1 or method is TrialMethod.PACKED
            self._packs[cell] = suits and _settles_alike_when_packed(worlds)
        return self._packs[cell]

    def cells_reached(self, failure: Failure) -> tuple[Cell, ...]:
        """Return the cells that depend on the targets of ``failure``."""
        if len(self.cells) == 1:
            return self.cells
        if failure not in self._reached:
            roles, parties = failure.kind.spec.targets, self._reach.parties
            # Failures of links may target any party, but those of a survey only target hosts.
            targets = candidates(failure.targets, roles[:1], parties)
            cells = {*self._reach.cells_with(roles[0], targets)}
            cells.update(cell for each in failure.arrays for cell in self.cells_reached(each))
            self._reached[failure] = tuple(cell for cell in self.cells if cell in cells)
        return self._reached[failure]

    def cases_of_cells(self, case: Case) -> Iterator[CellCase]:
        """Yield what ``case`` means for each cell that it reaches."""
        for cell in self.cells:
            own = [(at_s, it) for at_s, it in case.failures if cell in self.cells_reached(it)]
            if own:
                renewal_s = self.datacenter.renewal_s
                delay_s = (own[0][0] - FIRST_S) // renewal_s * renewal_s
                failures = tuple((at_s - delay_s, self._within(cell, it)) for at_s, it in own)
                yield CellCase(cell, Case(failures, case.restart_s), delay_s)

    def _within(self, cell: Cell, failure: Failure) -> Failure:
        """Return ``failure``, or the death of a host if that is all that ``cell`` has in a rack."""
        if failure.part.role != "rack":
            return failure
        hosts = self.worlds[cell].loaded.datacenter.hosts
        inside = [host.name for host in hosts if host.rack == failure.part.name]
        return failure if failure.arrays or inside[1:] else host_death(inside[0])

    def work_for(self, requests: Iterable[CellRequest]) -> CellTrials:
        """Return the work of a campaign with these ``requests``.

        It keeps the worlds of earlier campaigns, since Ray nodes launch anew if their work changes.
        """
        used = self._used
        for cell, request in requests:
            used[cell] = used.get(cell, False) or request.method is TrialMethod.PACKED
        return CellTrials({cell: Trial.of(self.worlds[cell], packs=used[cell]) for cell in used})


@dataclass(frozen=True, slots=True)
class CellTrials:
    """Tries a case in one of several cells. A campaign gives this work to its workers."""

    trials: Mapping[Cell, Trial]

    def __call__(self, run: CellRequest) -> tuple[CellRequest, TrialResult]:
        return run, self.trials[run.cell](run.request)


@contextmanager
def launched_cells(work: CellTrials) -> Iterator[CellTrials]:
    """Yield ``work`` with its worlds launched, in the process of which workers are copies."""
    with ExitStack() as stack:
        trials = work.trials.items()
        yield CellTrials({cell: stack.enter_context(launched(trial)) for cell, trial in trials})


def _settles_alike_when_packed(worlds: Worlds) -> bool:
    exact, packed = map(worlds.settled, (TrialMethod.EXACT, TrialMethod.PACKED))
    same = packed.placement() == exact.placement() and packed.standbys() == exact.standbys()
    return packed.has_settled and same
