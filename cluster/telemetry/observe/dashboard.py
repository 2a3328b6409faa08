"""A Grafana dashboard: variables, annotations and rows of panels, laid out in Grafana's grid."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Any

from cluster.telemetry.observe.features import Feature
from cluster.telemetry.observe.links import SELECTION, path, uid
from cluster.telemetry.observe.panels import DATASOURCE, Colour, Panel
from fusion.spec import Datacenter

#: Tag by which Grafana finds all dashboards.
TAG = "fusion"

_COLUMNS = 24
_HIDDEN = 2  # a variable without label and menu
_SCHEMA_VERSION = 39  # of Grafana 10.4; later versions migrate it automatically


@dataclass(frozen=True, slots=True)
class Variable:
    """A selection at the top: the values of ``label`` among the series of ``selector``."""

    name: str
    title: str
    label: str
    selector: str
    many: bool = False
    all_value: str = ""  # in place of a list of all values
    is_shown: bool = True

    @property
    def query(self) -> str:
        return f"label_values({self.selector}, {self.label})"

    def document(self, first: str = "") -> dict[str, Any]:
        """Return its JSON; ``first`` is selected at the start, if it is among the values."""
        return {
            "name": self.name,
            "label": self.title,
            "type": "query",
            "datasource": DATASOURCE,
            "query": {"query": self.query, "refId": f"variable-{self.name}"},
            "refresh": 2,  # whenever the time range changes
            "sort": 1,
            "multi": self.many,
            "includeAll": self.many,
            **({"current": {"text": ["All"], "value": ["$__all"]}} if self.many else {}),
            **({"current": {"text": first, "value": first}} if first else {}),
            **({"allValue": self.all_value} if self.all_value else {}),
            **({} if self.is_shown else {"hide": _HIDDEN}),
        }


@dataclass(frozen=True, slots=True)
class Annotation:
    """A mark across all panels wherever ``expression`` has a series.

    Each has a switch at the top of the dashboard. Most begin off, since many marks bury the lines.
    """

    name: str
    expression: str
    colour: Colour
    text: str
    is_on: bool = False

    def document(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "datasource": DATASOURCE,
            "enable": self.is_on,
            "iconColor": self.colour.value,
            "expr": self.expression,
            "titleFormat": self.name,
            "textFormat": self.text,
        }


@dataclass(frozen=True, slots=True)
class PanelRow:
    """Panels under a heading, from left to right and top to bottom.

    The row is collapsed for a datacenter that lacks what it ``needs``, and for an unknown one.
    """

    title: str
    panels: tuple[Panel, ...]
    needs: Feature | None = None

    def is_open(self, datacenter: Datacenter | None) -> bool:
        return self.needs is None or (datacenter is not None and self.needs.is_in(datacenter))


@dataclass(frozen=True, slots=True)
class Dashboard:
    """A dashboard. ``name`` is that of its file, and part of its address in Grafana."""

    name: str
    title: str
    description: str
    variables: tuple[Variable, ...]
    rows: tuple[PanelRow, ...]
    annotations: tuple[Annotation, ...] = ()

    def panels(self) -> Iterator[Panel]:
        for row in self.rows:
            yield from row.panels

    def document(
        self, datacenter: Datacenter | None = None, others: Sequence[Dashboard] = ()
    ) -> dict[str, Any]:
        """Return the JSON for Grafana's provisioning, with links to ``others``."""
        first = {"datacenter": datacenter.name} if datacenter else {}
        variables = [each.document(first.get(each.name, "")) for each in self.variables]
        return {
            "uid": uid(self.name),
            "title": f"Fusion / {self.title}",
            "description": self.description,
            "tags": [TAG],
            "schemaVersion": _SCHEMA_VERSION,
            "version": 1,
            "editable": True,
            "graphTooltip": 1,  # one cross-hair over all panels
            "time": {"from": "now-15m", "to": "now"},
            "refresh": "5s",
            "timezone": "browser",
            "links": [_link(other) for other in others if other is not self],
            "templating": {"list": [_DATASOURCE_VARIABLE, *variables]},
            "annotations": {"list": [each.document() for each in self.annotations]},
            "panels": list(self._laid_out(datacenter)),
        }

    def _laid_out(self, datacenter: Datacenter | None) -> Iterator[dict[str, Any]]:
        # A panel has the same number for every datacenter, so that links to it last.
        firsts = accumulate((1 + len(row.panels) for row in self.rows), initial=1)
        selects_clusters = any(it.name == "cluster" and it.is_shown for it in self.variables)
        shown = map(_with_scope, self.rows) if selects_clusters else self.rows
        rows = list(zip(shown, firsts, strict=False))
        if datacenter is not None:
            rows.sort(key=lambda each: not each[0].is_open(datacenter))
        y = 0
        for row, number in rows:
            explained = [_explained(it, it.needs or row.needs, datacenter) for it in row.panels]
            if row.needs is None or row.is_open(datacenter):
                panels, end = _placed(explained, number + 1, y + 1)
                yield from (_heading(row.title, number, y, []), *panels)
                y = end
                continue
            title = f"{row.title} (needs {row.needs.keys})" if datacenter else row.title
            yield _heading(title, number, y, _placed(explained, number + 1, y + 1)[0])
            y += 1


def _with_scope(row: PanelRow) -> PanelRow:
    """Return ``row`` with a remark wherever the selection of clusters has no effect."""
    if not any(panel.follows_selection for panel in row.panels):
        return replace(row, title=f"{row.title} (all clusters)")
    panels = tuple(
        panel
        if panel.follows_selection
        else replace(panel, description=f"{panel.description} Covers all clusters.")
        for panel in row.panels
    )
    return replace(row, panels=panels)


def _explained(panel: Panel, needs: Feature | None, datacenter: Datacenter | None) -> Panel:
    """Return ``panel`` with the reason why it is empty, if the datacenter lacks what it needs."""
    if needs is None or (datacenter is not None and needs.is_in(datacenter)):
        return panel
    may_have_it = datacenter is None
    reason = f"{panel.absent}. {needs.hint}" if panel.absent and may_have_it else needs.hint
    return replace(panel, absent=reason)


def _placed(panels: Sequence[Panel], first: int, y: int) -> tuple[list[dict[str, Any]], int]:
    """Return ``panels`` with numbers from ``first`` on, placed below ``y``, and their lower end."""
    placed = []
    x = height = 0
    for number, panel in enumerate(panels, first):
        if x + panel.width > _COLUMNS:
            x, y, height = 0, y + height, 0
        placed.append(panel.document(number, x, y))
        x, height = x + panel.width, max(height, panel.height)
    return placed, y + height


def _link(dashboard: Dashboard) -> dict[str, Any]:
    """Return a link that passes clusters on, but not hosts: *Host* cannot select several."""
    return {
        "title": dashboard.title,
        "type": "link",
        "url": path(dashboard.name, SELECTION, "${cluster:queryparam}"),
        "tags": [],
        "asDropdown": False,
        "includeVars": False,
        "keepTime": True,
        "targetBlank": False,
        "icon": "dashboard",
        "tooltip": dashboard.description,
    }


_DATASOURCE_VARIABLE = {
    "name": "datasource",
    "label": "Prometheus",
    "type": "datasource",
    "query": "prometheus",
    "refresh": 1,
    "multi": False,
    "includeAll": False,
}


def _heading(title: str, number: int, y: int, hidden: list[dict[str, Any]]) -> dict[str, Any]:
    return {
        "id": number,
        "type": "row",
        "title": title,
        "collapsed": bool(hidden),
        "gridPos": {"x": 0, "y": y, "w": _COLUMNS, "h": 1},
        "panels": hidden,
    }
