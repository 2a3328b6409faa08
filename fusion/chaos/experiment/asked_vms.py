"""The services and VMs that a condition is about."""

from __future__ import annotations

from fnmatch import fnmatchcase

from fusion.chaos.experiment.downtime_figure import figure_of
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.spec import Condition
from fusion.settings.services import Dependencies
from fusion.spec import Datacenter


def asked_services(condition: Condition, site: Datacenter) -> list[str]:
    """Return the services that ``condition`` matches; none unless it is about services."""
    if FIGURES[condition.figure].by is not FigureScope.SERVICE:
        return []
    names = (service.name for service in site.services)
    return [name for name in names if fnmatchcase(name, condition.pattern or "*")]


def asked_vms(condition: Condition, site: Datacenter) -> set[str]:
    """Return the names of the VMs that ``condition`` is about, and of their guest clusters."""
    if figure_of(condition, site.services).by is FigureScope.SERVICE:
        dependencies = Dependencies(site.services)
        asked = {vm for name in asked_services(condition, site) for vm in dependencies.vms_of(name)}
    else:
        names = [*(vm.spec.name for vm in site.vms), *(it.name for it in site.guest_clusters)]
        asked = {name for name in names if fnmatchcase(name, condition.pattern or "*")}
    return asked.union(*(it.vms for it in site.guest_clusters if it.name in asked))
