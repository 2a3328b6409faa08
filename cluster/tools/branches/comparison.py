"""Comparison of a branch with its original: events, figures, and the last state of each VM."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from cluster.tools.branches.differences import Difference, differences
from cluster.tools.branches.figures import figures
from cluster.tools.branches.result import BranchResult, FinalVm
from fusion.chaos.experiment.formatting import NOTHING, FigureKey

#: Smaller differences are not worth a word: 0.05 %, or 0.05 points of shares.
LEAST = 0.0005


@dataclass(frozen=True, slots=True)
class ComparedFigure:
    """A figure in both runs, over their whole time; None where a run does not have it."""

    key: FigureKey
    original: float | None
    branch: float | None

    @property
    def differs(self) -> bool:
        """Whether it does by more than ``LEAST``, relative to the larger value."""
        if self.original is None or self.branch is None:
            return False
        whole = 1.0 if self.key.unit == "share" else max(abs(self.original), abs(self.branch))
        return abs(self.branch - self.original) > LEAST * whole

    @property
    def difference(self) -> float | None:
        if self.original is None or self.branch is None:
            return None
        return self.branch - self.original

    @property
    def shown_difference(self) -> str:
        difference = self.difference
        return NOTHING if difference is None else self.key.shown_difference(difference)


@dataclass(frozen=True, slots=True)
class DifferingVm:
    """A VM that ends in another state or on another host; None where it does not exist."""

    name: str
    original: FinalVm | None
    branch: FinalVm | None

    @property
    def only_host(self) -> bool:
        """Whether its state is the same."""
        return bool(self.original and self.branch and self.original.state == self.branch.state)


@dataclass(frozen=True, slots=True)
class BranchComparison:
    """Everything in which ``branch`` differs from ``original``, which has the same past.

    If one of them ended early, only their events until then can be compared.
    """

    original: BranchResult
    branch: BranchResult
    events: tuple[Difference, ...]
    figures: tuple[ComparedFigure, ...] = ()
    vms: tuple[DifferingVm, ...] = ()

    @property
    def complete(self) -> bool:
        """Whether both runs reached the same end."""
        ours, theirs = self.original.outcome, self.branch.outcome
        return ours.simulated_s == theirs.simulated_s and not (ours.failure or theirs.failure)

    @property
    def differs(self) -> bool:
        return bool(self.events or self.vms or any(figure.differs for figure in self.figures))


def compared(original: BranchResult, branch: BranchResult) -> BranchComparison:
    """Return the differences of ``branch`` from ``original``."""
    names = {name for vm in (*original.vms, *branch.vms) for name in (vm.name, vm.host)}
    until_s = min(original.outcome.simulated_s, branch.outcome.simulated_s)
    ours, theirs = (
        [event for event in run.events if branch.began_s <= event.time_s <= until_s]
        for run in (original, branch)
    )
    found = BranchComparison(original, branch, tuple(differences(ours, theirs, names)))
    known = figures(branch) if found.complete else {}
    return replace(
        found,
        figures=tuple(_figures(figures(original), known)),
        # A VRM that is just starting has no VMs.
        vms=tuple(_vms(original.vms, branch.vms))
        if found.complete and original.vms and branch.vms
        else (),
    )


def _figures(ours: Mapping[str, float], theirs: Mapping[str, float]) -> Iterator[ComparedFigure]:
    for key in dict.fromkeys((*ours, *theirs)):
        yield ComparedFigure(FigureKey.parsed(key), ours.get(key), theirs.get(key))


def _vms(original: Sequence[FinalVm], branch: Sequence[FinalVm]) -> Iterator[DifferingVm]:
    ours, theirs = ({vm.name: vm for vm in vms} for vms in (original, branch))
    for name in dict.fromkeys((*ours, *theirs)):
        if ours.get(name) != theirs.get(name):
            yield DifferingVm(name, ours.get(name), theirs.get(name))


def rows(
    comparisons: Sequence[BranchComparison],
) -> tuple[list[Sequence[ComparedFigure]], list[FigureKey]]:
    """Return the figures in which any branch differs, each for all branches, and those in which
    none does. Unmeasured time is left out if there is none.
    """
    differing, same = list[Sequence[ComparedFigure]](), list[FigureKey]()
    found = [{figure.key: figure for figure in each.figures} for each in comparisons]
    for key in dict.fromkeys(key for each in found for key in each):
        row = [each.get(key, ComparedFigure(key, None, None)) for each in found]
        if any(figure.differs for figure in row):
            differing.append(row)
        elif key.figure != "service_unmeasured_s" or any(figure.original for figure in row):
            same.append(key)
    return differing, same


def to_json(comparison: BranchComparison) -> dict[str, Any]:
    """Return a comparison; docs/reference/json.md defines every key."""
    branch = comparison.branch
    return {
        "name": branch.name,
        "began_s": branch.began_s,
        "changes": [{"at_s": change.at_s, "what": str(change)} for change in branch.changes],
        "differs": comparison.differs,
        "complete": comparison.complete,
        "events": [asdict(event) for event in comparison.events],
        "figures": {
            str(figure.key): {
                "original": figure.original,
                "branch": figure.branch,
                "difference": figure.difference,
            }
            for figure in comparison.figures
        },
        "vms": [
            {"name": vm.name, "original": _vm(vm.original), "branch": _vm(vm.branch)}
            for vm in comparison.vms
        ],
    }


def _vm(vm: FinalVm | None) -> dict[str, str] | None:
    return None if vm is None else {"state": vm.state, "host": vm.host}
