"""Classes of VMs: patterns of names, for which figures are evaluated separately."""

from __future__ import annotations

import re
from collections.abc import Sequence

from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.spec import Experiment

_NUMBER = re.compile(r"[0-9]+$")

#: Limit of the classes that are derived from names, so that the evidence stays small.
MOST_CLASSES = 16


def requested_classes(experiment: Experiment) -> tuple[str, ...]:
    """Return the distinct patterns of VMs in hypotheses and aborts."""
    return _measured(experiment, FigureScope.VM)


def requested_services(experiment: Experiment) -> tuple[str, ...]:
    """Return the distinct patterns of services in hypotheses and aborts."""
    return _measured(experiment, FigureScope.SERVICE)


def requested_alarms(experiment: Experiment) -> tuple[str, ...]:
    """Return the distinct patterns of kinds of alarms in expectations."""
    return tuple(dict.fromkeys(_expected(experiment, FigureScope.ALARM)))


def all_classes(experiment: Experiment, vms: Sequence[str]) -> tuple[str, ...]:
    """Return the patterns in expectations, and those of ``vms`` whose names differ in their numbers
    only.
    """
    asked = _expected(experiment, FigureScope.VM)
    stems = [_NUMBER.sub("*", vm) for vm in vms]
    groups = [stem for stem in dict.fromkeys(stems) if stem.endswith("*") and stems.count(stem) > 1]
    return tuple(dict.fromkeys([*asked, *groups[:MOST_CLASSES]]))


def service_classes(experiment: Experiment, services: Sequence[str]) -> tuple[str, ...]:
    """Return the patterns in expectations, and the names of ``services`` if there are several."""
    names = services[:MOST_CLASSES] if len(services) > 1 else ()
    return tuple(dict.fromkeys([*_expected(experiment, FigureScope.SERVICE), *names]))


def _measured(experiment: Experiment, by: FigureScope) -> tuple[str, ...]:
    conditions = [hypothesis.condition for hypothesis in experiment.hypotheses]
    found = [each for each in (*conditions, *experiment.aborts) if FIGURES[each.figure].by is by]
    return tuple(dict.fromkeys(condition.pattern for condition in found if condition.pattern))


def _expected(experiment: Experiment, by: FigureScope) -> list[str]:
    return [
        condition.pattern
        for condition in experiment.expectations
        if condition.pattern and FIGURES[condition.figure].by is by
    ]
