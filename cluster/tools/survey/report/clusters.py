"""Table of host failures with a row for each cluster."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import section
from cluster.files.reports.tables import Cells, grid
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import SurveyResult
from cluster.tools.survey.terminal.clusters import (
    ClusterFailures,
    by_cluster,
    harmful_hosts,
    harmless_hosts,
    untried_hosts,
)
from fusion.chaos.experiment.formatting import NOTHING


def host_failures(result: SurveyResult) -> Markup | None:
    """Return the section with a table for each kind of host failure; None if the hosts are few.

    Only the table of deaths, which is the first, is unfolded.
    """
    by_event = groupby(by_cluster(result), key=lambda group: group.event)
    tables = [
        element(
            "details",
            element("summary", f"A host {event}"),
            _table(event, list(groups), result.services_from),
            open=None if place else "",
            class_="by-cluster",
        )
        for place, (event, groups) in enumerate(by_event)
    ]
    return section("Host failures by cluster", tables) if tables else None


def _table(event: str, groups: Sequence[ClusterFailures], basis: Basis) -> Markup:
    rows = [_row(group, basis) for group in groups]
    return grid(
        f"Clusters in which a host {event}", ("Cluster", "Harmful", "All VMs recover"), rows
    )


def _row(group: ClusterFailures, basis: Basis) -> Cells:
    untried, harmful = untried_hosts(group), harmful_hosts(group)
    return (
        [group.cluster, element("small", untried) if untried else None],
        element("strong", harmful, class_="down") if harmful else NOTHING,
        harmless_hosts(group, basis) or NOTHING,
    )
