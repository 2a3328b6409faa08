"""All that is known of one design."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.designs.capacity import Capacity, Redundancy
from cluster.tools.survey.designs.redundancy import redundancy_after
from cluster.tools.survey.designs.setup import Setup, setup_of
from cluster.tools.survey.findings.worst_cases import FailureKind, WorstCase
from cluster.tools.survey.result import Surveyed, SurveyResult
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class Column:
    """A design, with a ``name`` that no other one in the comparison has."""

    name: str
    setup: Setup
    capacity: Capacity
    survey: SurveyResult
    #: These two have the kinds of failure for which the design has a part.
    cases: Mapping[FailureKind, WorstCase]
    redundancy: Mapping[FailureKind, Redundancy]
    has_second_site: bool = False

    @staticmethod
    def of(name: str, datacenter: Datacenter, capacity: Capacity, surveyed: Surveyed) -> Column:
        cases = surveyed.worst_cases
        declares_services = surveyed.result.services_from is Basis.FILE
        return Column(
            name=name,
            setup=setup_of(datacenter, declares_services=declares_services),
            capacity=capacity,
            survey=surveyed.result,
            cases=cases,
            redundancy={
                kind: redundancy_after(kind, case, datacenter, capacity)
                for kind, case in cases.items()
            },
            has_second_site=datacenter.second_site is not None,
        )

    def missing_vms(self, other: Column) -> list[str]:
        """Return the VMs that run in the ``other`` design, and are absent or off in this one."""
        return without(other.setup.vms, self.setup.vms)

    def missing_services(self, other: Column) -> list[str]:
        return without(other.setup.services, self.setup.services)

    def services_down_s(self, kind: FailureKind) -> dict[str, float]:
        """Return the worst downtime of the declared services that have any, the longest first."""
        declared = set(self.setup.services)
        down_s = self.cases[kind].services_down_s if kind in self.cases else {}
        return {name: own_s for name, own_s in down_s.items() if name in declared}


def without(names: Iterable[str], others: Iterable[str]) -> list[str]:
    """Return the ``names`` that are not among ``others``."""
    known = set(others)
    return [name for name in names if name not in known]
