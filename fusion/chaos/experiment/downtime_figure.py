"""The figure ``downtime_s``: of the services that its pattern matches, or else of such VMs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Protocol

from fusion.base.names import WILDCARD
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.figures import DOWNTIME, FIGURES, Downtime, Figure, FigureScope
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.service_figures import matching, service_outcomes
from fusion.chaos.experiment.spec import Condition, Experiment
from fusion.health.vm_fates.downtime import VmDowntime

_OF_VMS = replace(FIGURES[DOWNTIME], by=FigureScope.VM, downtime=Downtime.VMS)


class Named(Protocol):
    """A service, or its result."""

    @property
    def name(self) -> str: ...


def figure_of(condition: Condition, services: Iterable[Named]) -> Figure:
    """Return the figure of ``condition``, with the scope that it has among these ``services``."""
    if condition.figure != DOWNTIME:
        return FIGURES[condition.figure]
    is_of_services = any(fnmatchcase(each.name, condition.pattern or "*") for each in services)
    return FIGURES[DOWNTIME] if is_of_services else _OF_VMS


def is_of_vms(condition: Condition, services: Iterable[Named]) -> bool:
    """Return whether ``condition`` is about the downtime of VMs."""
    return figure_of(condition, services) is _OF_VMS


def matching_vms(downtimes: Iterable[VmDowntime], pattern: str) -> list[VmDowntime]:
    return [each for each in downtimes if fnmatchcase(each.vm, pattern or "*")]


def downtime_outcomes(
    experiment: Experiment, run: Run, downtimes: Sequence[VmDowntime]
) -> Iterator[tuple[str, float]]:
    """Yield the figure for all, and for each pattern that is asked for.

    ``downtimes`` has all VMs that were meant to run, and none if the guest record is incomplete.
    """
    asked = (each.pattern for each in experiment.expectations if each.figure == DOWNTIME)
    for pattern in dict.fromkeys(("", *asked)):
        if matching(run.services, pattern):
            of_services = dict(service_outcomes(run.services, pattern))
            value_s = of_services.get(str(FigureKey("service_lost_s", pattern)))
        else:
            totals_s = (each.total_s(run.lasted_s) for each in matching_vms(downtimes, pattern))
            value_s = max(totals_s, default=None)
        if value_s is not None:
            yield str(FigureKey(DOWNTIME, pattern)), value_s


def whose_downtime(condition: Condition, run: Run) -> str:
    """Return ``for service erp``, or ``for VM db-1``; empty for other figures."""
    if condition.figure != DOWNTIME:
        return ""
    kind = "VM" if is_of_vms(condition, run.services) else "service"
    if condition.pattern and not WILDCARD.search(condition.pattern):
        # The title of the figure has its name, which a VM may share with the service.
        is_ambiguous = kind == "service" and matching_vms(run.downtimes, condition.pattern)
        return "for the service" if is_ambiguous else ""
    worst = longest_down(condition, run)
    return f"for {kind} {worst}" if worst else f"for every {kind}"


def longest_down(condition: Condition, run: Run) -> str:
    """Return the service or VM whose downtime is the figure; empty if none has any."""
    lost_s = {each.name: each.lost_s for each in matching(run.services, condition.pattern)}
    if not lost_s:
        vms = matching_vms(run.downtimes, condition.pattern)
        lost_s = {each.vm: each.total_s(run.lasted_s) for each in vms}
    return max(lost_s, key=lambda name: lost_s[name]) if any(lost_s.values()) else ""


def why_no_downtime(condition: Condition, run: Run) -> str:
    """Return why the downtime of VMs has no value; empty for other figures."""
    if not is_of_vms(condition, run.services):
        return ""
    return run.unrecorded or "no such VM was supposed to be running"
