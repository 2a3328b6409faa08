"""Section of a page on what did not carry over to other hardware."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.datacenter.carried import Dropped
from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.page import section
from cluster.files.reports.tables import Cells, grid
from fusion.base.names import capitalised, some_of

_TITLE = "Dropped in the move"


def dropped_section(dropped: Sequence[Dropped]) -> Markup | None:
    rows: list[Cells] = [(it.key, some_of(it.names), capitalised(it.why)) for it in dropped]
    return section(_TITLE, grid(_TITLE, ("Key", "Names", "Reason"), rows)) if rows else None
